//! `fipple person` and `fipple people`.

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Value, json};

use super::client::{Client, segment};
use super::listings::list;
use super::output::{print, print_json};
use super::phones::{find_account, text};
use super::table::{Table, counted, or_dash};
use crate::Error;
use crate::base::passwords;
use crate::net::Host;
use crate::pbx::accounts::people;

pub(super) const EXAMPLES: &str = "\
Examples:
  fipple person add Office 'Ada Lovelace'
  fipple person add Office 'Ben Okafor' --extension 120 --number '+44 20 7946 0120' --login ben
  fipple person change Office 120 --may-call national
  fipple person remove Office 'Ben Okafor'
  fipple people Office";

/// The length of a password for the console: 69 random bits.
const PASSWORD_LENGTH: usize = 14;

#[derive(Subcommand)]
pub(super) enum Person {
    /// Add a person with an extension, a phone and a mailbox, and print what to enter on the phone
    Add {
        /// The account's name or ID
        account: String,
        /// The first and the last name
        name: String,
        /// Give him no phone
        #[arg(long)]
        no_phone: bool,
        #[command(flatten)]
        settings: Settings,
    },
    /// Change a person. What you leave out stays as it is
    Change {
        #[command(flatten)]
        who: Who,
        /// The new first and last name
        #[arg(long)]
        name: Option<String>,
        #[command(flatten)]
        settings: Settings,
    },
    /// Give a person another phone, and print what to enter on it
    Phone(Who),
    /// Remove a person with his phones, mailbox and messages, and take him out of groups
    Remove(Who),
}

#[derive(Args)]
pub(super) struct Who {
    /// The account's name or ID
    account: String,
    /// The person's extension, name or ID
    person: String,
}

#[derive(Args)]
pub(super) struct Settings {
    /// The extension [default for a new person: the first free one from 101]
    #[arg(long)]
    extension: Option<String>,
    /// A number in the public telephone network, or `none`. Repeat it for more
    #[arg(long)]
    number: Option<Vec<String>>,
    /// The address that gets his voicemail
    #[arg(long)]
    email: Option<String>,
    /// Whether a mailbox takes the calls that he does not answer [default for a new person: true]
    #[arg(long, value_name = "true|false")]
    voicemail: Option<bool>,
    /// Whom he may call. Emergency calls always work
    #[arg(long, value_parser = ["inside", "national", "everywhere"])]
    may_call: Option<String>,
    /// Let him log in to the console with this name, and print a new password
    #[arg(long, value_name = "NAME")]
    login: Option<String>,
    /// Whether he may change everything in the account
    #[arg(long, value_name = "true|false")]
    admin: Option<bool>,
    /// The zone whose switches the phones use [default for a new person: an edge's own, or the
    /// account's main zone]
    #[arg(long)]
    zone: Option<String>,
}

impl Settings {
    fn request(self, name: Option<&str>, host: &Host) -> Result<Value, Error> {
        let names = name.map(split_name).transpose()?;
        let password =
            self.login.as_ref().map(|_| passwords::password(&*host.random, PASSWORD_LENGTH));
        let numbers =
            self.number.map(|all| Vec::from_iter(all.into_iter().filter(|n| n != "none")));
        // The node treats null like a field that is left out.
        let mut request = json!({
            "first_name": names.map(|(first, _)| first),
            "last_name": names.map(|(_, last)| last),
            "extension": self.extension,
            "numbers": numbers,
            "email": self.email,
            "voicemail": self.voicemail,
            "may_call": self.may_call,
            "username": self.login,
            "password": password.transpose()?,
            "is_admin": self.admin,
        });
        // A node of an earlier release would refuse the field.
        if let Some(zone) = self.zone {
            request["zone"] = zone.into();
        }
        Ok(request)
    }
}

/// `Ada Lovelace`, or `van Gogh, Vincent`.
fn split_name(name: &str) -> Result<(&str, &str), Error> {
    let advice = "write the first and the last name, such as 'Ada Lovelace' or 'van Gogh, Vincent'";
    people::split_name(name).ok_or(Error::Usage(advice.to_owned()))
}

fn name_of(person: &Value) -> String {
    format!("{} {}", text(person, "first_name"), text(person, "last_name"))
}

async fn path_of(client: &Client, account: &str) -> Result<String, Error> {
    let account = find_account(client, account).await?;
    Ok(format!("/v2/accounts/{}/people", segment(text(&account, "id"))))
}

/// The ID of the person with this ID, extension or name.
pub(super) async fn id_of(client: &Client, account: &str, person: String) -> Result<String, Error> {
    let path = Who { account: account.to_owned(), person }.path(client).await?;
    Ok(path.rsplit('/').next().unwrap_or_default().to_owned())
}

impl Who {
    async fn path(&self, client: &Client) -> Result<String, Error> {
        let (Self { account, person }, path) = (self, path_of(client, &self.account).await?);
        let all = client.get(&format!("{path}?paginate=false")).await?;
        let is_meant = |one: &&Value| {
            [text(one, "id"), text(one, "extension")].contains(&person.as_str())
                || name_of(one).to_lowercase() == person.to_lowercase()
        };
        match list(&all).filter(is_meant).collect::<Vec<_>>()[..] {
            [one] => Ok(format!("{path}/{}", segment(text(one, "id")))),
            [] => Err(Error::Answer {
                status: 404,
                code: "unknown_person".to_owned(),
                message: format!("there is no {person:?}. To list all:  fipple people {account:?}"),
            }),
            _ => Err(Error::Usage(format!("several people are {person:?}: name the extension"))),
        }
    }
}

pub(super) async fn person(
    client: &Client,
    host: &Host,
    command: Person,
    json: bool,
) -> Result<(), Error> {
    let (request, mut person) = match command {
        Person::Add { account, name, no_phone, settings } => {
            let mut request = settings.request(Some(&name), host)?;
            request["phone"] = (!no_phone).into();
            (request.clone(), client.put(&path_of(client, &account).await?, request).await?)
        }
        Person::Change { who, name, settings } => {
            let request = settings.request(name.as_deref(), host)?;
            (request.clone(), client.patch(&who.path(client).await?, request).await?)
        }
        Person::Phone(who) => {
            let path = format!("{}/phones", who.path(client).await?);
            let phone = client.post(&path, json!({})).await?;
            return if json { print_json(&phone) } else { print(&phone_lines(&phone)) };
        }
        Person::Remove(who) => {
            let removed = client.send_for_data(Method::DELETE, &who.path(client).await?).await?;
            if !json && list(&removed["numbers"]).next().is_some() {
                super::emergency::warn_of_callbacks(client, &who.account).await;
            }
            return if json { print_json(&removed) } else { print(&removal_lines(&removed)) };
        }
    };
    if request["password"].is_string() {
        person["password"] = request["password"].clone();
    }
    if json { print_json(&person) } else { print(&person_lines(&person)) }
}

fn person_lines(person: &Value) -> String {
    let mut lines = vec![format!("{}, extension {}", name_of(person), text(person, "extension"))];
    lines.extend(person["pin"].as_str().map(|pin| format!("The PIN of the mailbox is {pin}.")));
    if let Some(password) = person["password"].as_str() {
        let name = text(person, "username");
        lines.push(format!("The login to the console is {name}, with the password {password}."));
    }
    if person["phone"].is_object() {
        lines.push(phone_lines(&person["phone"]));
    }
    let unassigned = list(&person["unassigned_numbers"]).filter_map(Value::as_str);
    lines.extend(unassigned.map(|number| {
        format!("warning: {number} will not ring until it is assigned to this account")
    }));
    lines.join("\n")
}

fn phone_lines(phone: &Value) -> String {
    let field = |name: &str| phone[name].as_str().map(str::to_owned);
    let server = |name: &str| {
        let others = [("local", "on the switch's LAN"), ("public", "over the internet")];
        let other = |(side, at)| Some(format!(" ({at}: {})", field(&format!("{side}_{name}"))?));
        Some(field(name)? + &others.into_iter().find_map(other).unwrap_or_default())
    };
    let rows = [
        ("username", field("username")),
        ("password", field("password")),
        ("domain", field("realm")),
        ("outbound proxy", server("server").or(Some("the address of the switch".to_owned()))),
        ("backup proxy", server("backup_server")),
        ("or by DNS SRV", field("srv_domain")),
        ("expiry", field("backup_server").map(|_| format!("{} seconds", phone["expiry_seconds"]))),
    ];
    let rows = rows.into_iter().filter_map(|(name, it)| Some(format!("\n  {name:16}{}", it?)));
    let link = field("link").map(|link| format!("\nOr let Linphone fetch it:  {link}"));
    format!("Enter this on the phone:{}", rows.chain(link).collect::<String>())
}

fn removal_lines(removed: &Value) -> String {
    let phones = counted(list(&removed["phones"]).count() as u64, "phone");
    let messages = counted(removed["deleted_messages"].as_u64().unwrap_or(0), "message");
    let mut lines = vec![format!("removed {}, with {phones} and {messages}", name_of(removed))];
    let numbers = list(&removed["numbers"]).filter_map(Value::as_str);
    lines.extend(numbers.map(|number| format!("{number} rings nobody")));
    lines.extend(list(&removed["named_by"]).map(|one| {
        let kind = match text(one, "collection") {
            "directories" => "directory",
            "devices" => "phone",
            other => other.trim_end_matches('s'),
        };
        match one["needs_attention"] == true {
            true => format!("choose somebody else in the {kind} {}", text(one, "name")),
            false => format!("taken out of the {kind} {}", text(one, "name")),
        }
    }));
    lines.join("\n")
}

/// `fipple people`
pub(super) async fn people(client: &Client, account: &str, json: bool) -> Result<(), Error> {
    let all = client.get(&format!("{}?paginate=false", path_of(client, account).await?)).await?;
    if json {
        return print_json(&all);
    }
    let mut sorted: Vec<_> = list(&all).collect();
    sorted.sort_by_key(|person| (text(person, "extension").len(), text(person, "extension")));
    let mut table = Table::new(["EXTENSION", "NAME", "NUMBERS", "PHONES", "MAY CALL", "LOGIN"]);
    for person in sorted {
        let numbers: Vec<_> = list(&person["numbers"]).filter_map(Value::as_str).collect();
        let filled = |text: &str| or_dash(Some(text).filter(|text| !text.is_empty()));
        table.row([
            filled(text(person, "extension")),
            name_of(person),
            filled(&numbers.join(" ")),
            list(&person["phones"]).count().to_string(),
            text(person, "may_call").to_owned(),
            or_dash(person["username"].as_str().filter(|_| person["can_log_in"] == true)),
        ]);
    }
    print(&table.render())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_read_in_both_orders() {
        assert_eq!(split_name(" Mary Ann Evans ").unwrap(), ("Mary Ann", "Evans"));
        assert_eq!(split_name("van Gogh, Vincent").unwrap(), ("Vincent", "van Gogh"));
        assert!(split_name("Cher").is_err());
    }
}
