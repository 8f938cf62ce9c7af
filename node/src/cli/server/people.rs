//! `fipple person` and `fipple people`.

use clap::{Args, Subcommand};
use fipple_base::passwords;
use fipple_cluster::net::Host;
use fipple_model::full_name;
use fipple_pbx::accounts::is_same_name;
use fipple_pbx::accounts::people::{is_duplicate, split_name};
use fipple_rest::account::{self as rest, Mention, PhoneSettings};
use fipple_rest::read;
use hyper::Method;
use serde_json::{Value, json};

use crate::Error;
use crate::cli::client::{Client, segment};
use crate::cli::existing::{Existing, IfMissing};
use crate::cli::lookup::find_account;
use crate::cli::output::{print, print_json};
use crate::cli::table::{Table, cell, counted, or_dash};

pub(super) const EXAMPLES: &str = "\
Examples:
  fipple person add Office 'Ada Lovelace'
  fipple person add Office 'Ben Okafor' --extension 120 --number '+44 20 7946 0120' --login ben
  fipple person import Office extensions.csv
  fipple person change Office 120 --may-call national
  fipple person remove Office 'Ben Okafor' --successor 101 --keep-messages
  fipple people Office";

/// The length of a password for the console: 69 random bits.
const PASSWORD_LENGTH: usize = 14;

#[derive(Subcommand)]
pub(crate) enum Person {
    /// Add a person with an extension, a phone and a mailbox, and print what to enter on the phone
    Add {
        /// The account's name or ID
        account: String,
        /// Such as 'Ada Lovelace', 'van Gogh, Vincent' or Kitchen
        name: String,
        /// Add no phone
        #[arg(long)]
        no_phone: bool,
        /// Add them although somebody has the same name
        #[arg(long)]
        namesake: bool,
        #[command(flatten)]
        if_missing: IfMissing,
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
    /// Add the people in a spreadsheet, or in an export of FreePBX, FusionPBX, 3CX or Microsoft 365
    Import(super::people_import::Options),
    /// Give a person another phone, and print what to enter on it
    Phone {
        #[command(flatten)]
        who: Who,
        /// The phone's name, such as Laptop. A person has only one of each name [default: the
        /// person's name]
        #[arg(long)]
        name: Option<String>,
        #[command(flatten)]
        if_missing: IfMissing,
    },
    /// Remove a person with their phones, mailbox and messages, and take them out of groups
    Remove {
        #[command(flatten)]
        who: Who,
        /// Who takes their place in callflows, groups and queues, and gets their DIDs
        #[arg(long, value_name = "PERSON")]
        successor: Option<String>,
        /// Move their voicemail to the successor. Without one, the mailbox stays for the admins
        #[arg(long)]
        keep_messages: bool,
        /// Let their extension ring the successor, who keeps their own too
        #[arg(long, requires = "successor")]
        pass_extension: bool,
    },
}

#[derive(Args)]
pub(crate) struct Who {
    /// The account's name or ID
    account: String,
    /// The person's extension, name or ID
    person: String,
}

#[derive(Args)]
pub(crate) struct Settings {
    /// The extension [default for a new person: the first free one from 101]
    #[arg(long)]
    extension: Option<String>,
    /// A number in the public telephone network, or `none`. Repeat it for more
    #[arg(long)]
    number: Option<Vec<String>>,
    /// The address that gets their voicemail
    #[arg(long)]
    email: Option<String>,
    /// Whether a mailbox takes unanswered calls [default for a new person: true]
    #[arg(long, value_name = "true|false")]
    voicemail: Option<bool>,
    /// Whom they may call. Emergency calls always work
    #[arg(long, value_parser = ["inside", "national", "everywhere"])]
    may_call: Option<String>,
    /// Let them log in to the console with this name, and print a new password
    #[arg(long, value_name = "NAME")]
    login: Option<String>,
    /// Whether they may change everything in the account
    #[arg(long, value_name = "true|false")]
    admin: Option<bool>,
    /// What they may do beyond an employee
    #[arg(long, value_parser = ["receptionist", "supervisor", "none"])]
    role: Option<String>,
    /// The zone whose switches the phones use [default for a new person: an edge's own, or the
    /// account's main zone]
    #[arg(long)]
    zone: Option<String>,
}

impl Settings {
    /// The request, and the new console password in it.
    fn request(self, name: Option<&str>, host: &Host) -> Result<(Value, Option<String>), Error> {
        let names = name.map(split_name);
        let password =
            self.login.as_ref().map(|_| passwords::password(&*host.random, PASSWORD_LENGTH));
        let password = password.transpose()?;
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
            "password": password,
            "is_admin": self.admin,
        });
        // A node of an earlier release would refuse these fields.
        if let Some(zone) = self.zone {
            request["zone"] = zone.into();
        }
        if let Some(role) = self.role {
            request["role"] = if role == "none" { "" } else { &role }.into();
        }
        Ok((request, password))
    }
}

async fn path_of(client: &Client, account: &str) -> Result<String, Error> {
    let account = find_account(client, account).await?;
    Ok(format!("{}/people", account.path()))
}

async fn everybody(client: &Client, path: &str) -> Result<Vec<rest::Person>, Error> {
    Ok(read(&client.get(&format!("{path}?paginate=false")).await?)?)
}

fn existing(person: &rest::Person) -> Existing<'_> {
    Existing {
        what: format!("{} (extension {})", person.name(), cell(&person.extension)),
        id: &person.id,
        advice: "For somebody else of that name, add --namesake".to_owned(),
    }
}

/// The ID of the person with this ID, extension or name.
pub(super) async fn id_of(client: &Client, account: &str, person: String) -> Result<String, Error> {
    let path = Who { account: account.to_owned(), person }.path(client).await?;
    Ok(path.rsplit('/').next().unwrap_or_default().to_owned())
}

impl Who {
    async fn path(&self, client: &Client) -> Result<String, Error> {
        let (Self { account, person }, path) = (self, path_of(client, &self.account).await?);
        let all: Vec<rest::Person> = everybody(client, &path).await?;
        let is_meant = |one: &&rest::Person| {
            [&one.id, &one.extension].contains(&person) || is_same_name(&one.name(), person)
        };
        match all.iter().filter(is_meant).collect::<Vec<_>>()[..] {
            [one] => Ok(format!("{path}/{}", segment(&one.id))),
            [] => Err(Error::Answer {
                status: 404,
                code: "unknown_person".to_owned(),
                message: format!("there is no {person:?}. To list all:  fipple people {account:?}"),
            }),
            _ => Err(Error::Usage(format!(
                "several people are {person:?}: give their extension, name or ID instead"
            ))),
        }
    }
}

pub(super) async fn person(
    client: &Client,
    host: &Host,
    command: Person,
    json: bool,
) -> Result<(), Error> {
    let (password, mut person) = match command {
        Person::Add { account, name, no_phone, namesake, if_missing, settings } => {
            let path = path_of(client, &account).await?;
            let extension = settings.extension.as_deref();
            if namesake && if_missing.if_missing && extension.is_none() {
                let why = "with --if-missing, only --extension can tell namesakes apart";
                return Err(Error::Usage(why.to_owned()));
            }
            let all = everybody(client, &path).await?;
            let (first, last) = split_name(&name);
            let find = |extension| {
                all.iter().find(|person| is_duplicate(person, &full_name(first, last), extension))
            };
            if let Some(same) = find(extension).filter(|_| extension.is_some() || !namesake) {
                return if_missing.found(&existing(same), json);
            }
            // A script that is run again cannot know whether somebody has renumbered its person.
            if let Some(other) = find(None).filter(|_| if_missing.if_missing && !namesake) {
                return Err(existing(other).refusal());
            }
            let (mut request, password) = settings.request(Some(&name), host)?;
            request["phone"] = (!no_phone).into();
            (password, client.put(&path, request).await?)
        }
        Person::Change { who, name, settings } => {
            let (request, password) = settings.request(name.as_deref(), host)?;
            (password, client.patch(&who.path(client).await?, request).await?)
        }
        Person::Import(wanted) => return super::people_import::import(client, wanted, json).await,
        Person::Phone { who, name, if_missing } => {
            return add_phone(client, &who, name, if_missing, json).await;
        }
        Person::Remove { who, successor, keep_messages, pass_extension } => {
            let person = who.path(client).await?;
            let mut path =
                format!("{person}?keep_messages={keep_messages}&pass_extension={pass_extension}");
            if let Some(successor) = successor.clone() {
                // A node without this route would ignore the successor.
                client.get(&format!("{}/used_by", person.replace("/people/", "/users/"))).await?;
                path += &format!("&successor={}", id_of(client, &who.account, successor).await?);
            }
            if keep_messages || pass_extension {
                // One without this route would ignore them, and delete the messages.
                let account = find_account(client, &who.account).await?.path();
                client.get(&format!("{account}/overrides")).await?;
            }
            let removed = client.send_for_data(Method::DELETE, &path).await?;
            if json {
                return print_json(&removed);
            }
            let removed: rest::Person = read(&removed)?;
            if !removed.numbers.is_empty() {
                super::emergency::warn_of_callbacks(client, &who.account).await;
            }
            return print(&removal_lines(&removed, successor.as_deref(), pass_extension));
        }
    };
    if !json {
        return print(&person_lines(read(&person)?, password));
    }
    if let Some(password) = password {
        person["password"] = password.into();
    }
    print_json(&person)
}

/// `fipple person phone`
async fn add_phone(
    client: &Client,
    who: &Who,
    name: Option<String>,
    if_missing: IfMissing,
    json: bool,
) -> Result<(), Error> {
    let path = who.path(client).await?;
    let person: rest::Person = read(&client.get(&path).await?)?;
    // Without a name or the flag, the command asks for one more phone, whatever they have.
    let is_same = |phone: &&rest::PersonPhone| match &name {
        Some(name) => is_same_name(&phone.name, name),
        None => if_missing.if_missing,
    };
    if let Some(phone) = person.phones.iter().find(is_same) {
        let advice = "Another one needs its own --name".to_owned();
        let existing =
            Existing { what: format!("the phone {}", phone.name), id: &phone.id, advice };
        return if_missing.found(&existing, json);
    }
    let mut phone = client.post(&format!("{path}/phones"), json!({})).await?;
    if let Some(name) = name {
        let account = find_account(client, &who.account).await?.path();
        let device = format!("{account}/devices/{}", read::<PhoneSettings>(&phone)?.id);
        if let Err(error) = client.patch(&device, json!({ "name": name })).await {
            // The next attempt would not recognize it.
            client.send_for_data(Method::DELETE, &device).await?;
            return Err(error);
        }
        phone["name"] = name.into();
    }
    if json { print_json(&phone) } else { print(&phone_lines(read(&phone)?)) }
}

fn person_lines(person: rest::Person, password: Option<String>) -> String {
    let mut lines = vec![format!("{}, extension {}", person.name(), person.extension)];
    lines.extend(person.pin.map(|pin| format!("The PIN of the mailbox is {pin}.")));
    if let Some(password) = password {
        let name = person.username;
        lines.push(format!("The login to the console is {name}, with the password {password}."));
    }
    lines.extend(person.phone.map(phone_lines));
    lines.extend(person.unassigned_numbers.iter().map(|number| {
        format!("warning: {number} will not ring until it is assigned to this account")
    }));
    lines.join("\n")
}

fn phone_lines(phone: PhoneSettings) -> String {
    let server = |address: Option<String>, local: Option<String>, public: Option<String>| {
        let local = local.map(|it| format!(" (on the switch's LAN: {it})"));
        let public = public.map(|it| format!(" (over the internet: {it})"));
        Some(address? + &local.or(public).unwrap_or_default())
    };
    let primary = server(phone.server, phone.local_server, phone.public_server);
    let backup = server(phone.backup_server, phone.local_backup_server, phone.public_backup_server);
    let expiry = backup.is_some().then(|| format!("{} seconds", phone.expiry_seconds));
    let rows = [
        ("username", Some(phone.username)),
        ("password", Some(phone.password)),
        ("domain", Some(phone.realm)),
        ("outbound proxy", primary.or(Some("the address of the switch".to_owned()))),
        ("backup proxy", backup),
        ("or by DNS SRV", phone.srv_domain),
        ("expiry", expiry),
    ];
    let rows = rows.into_iter().filter_map(|(name, it)| Some(format!("\n  {name:16}{}", it?)));
    let link = phone.link.map(|link| format!("\nOr let Linphone fetch it:  {link}"));
    format!("Enter this on the phone:{}", rows.chain(link).collect::<String>())
}

fn removal_lines(
    removed: &rest::Person,
    successor: Option<&str>,
    passes_extension: bool,
) -> String {
    let phones = counted(removed.phones.len() as u64, "phone");
    let messages = counted(removed.deleted_messages.unwrap_or(0), "message");
    let mut lines = vec![format!("removed {}, with {phones} and {messages}", removed.name())];
    let rings = successor.unwrap_or("nobody");
    if let Some(kept) = removed.kept_messages {
        let mailbox = successor.map_or("their mailbox".into(), |it| format!("the mailbox of {it}"));
        lines.push(format!("kept {} in {mailbox}", counted(kept, "message")));
    }
    let numbers = removed.numbers.iter().chain(passes_extension.then_some(&removed.extension));
    lines.extend(numbers.map(|number| format!("{number} rings {rings}")));
    for mention in removed.named_by.iter().flatten() {
        let Mention { collection, name, needs_attention, sends_email, .. } = mention;
        let kind = match collection.as_str() {
            "directories" => "directory",
            "devices" => "phone",
            "vmboxes" => "mailbox",
            "phone_numbers" => "number",
            "resources" => "trunk",
            "connectivity" => "PBX",
            other => other.trim_end_matches('s'),
        };
        lines.push(match needs_attention {
            _ if *sends_email => format!("the {kind} {name} no longer emails {}", removed.email),
            true => format!("choose somebody else in the {kind} {name}"),
            false if successor.is_some() => format!("updated the {kind} {name}"),
            false => format!("taken out of the {kind} {name}"),
        });
    }
    lines.join("\n")
}

/// `fipple people`
pub(super) async fn people(client: &Client, account: &str, json: bool) -> Result<(), Error> {
    let all = client.get(&format!("{}?paginate=false", path_of(client, account).await?)).await?;
    if json {
        return print_json(&all);
    }
    let mut sorted: Vec<rest::Person> = read(&all)?;
    sorted.sort_by_cached_key(|person| (person.extension.len(), person.extension.clone()));
    let mut table =
        Table::new(["EXTENSION", "NAME", "NUMBERS", "PHONES", "MAY CALL", "LOGIN", "DND"]);
    for person in sorted {
        let dnd = match (person.account_do_not_disturb, person.do_not_disturb) {
            (Some(true), _) => "on (account)",
            (_, true) => "on",
            _ => "",
        };
        table.row([
            cell(&person.extension),
            person.name(),
            cell(&person.numbers.join(" ")),
            person.phones.len().to_string(),
            person.limited_to.map_or(person.may_call, |limit| format!("{limit} (account)")),
            or_dash(person.can_log_in.then_some(person.username)),
            cell(dnd),
        ]);
    }
    print(&table.render())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_read_in_both_orders() {
        assert_eq!(split_name(" Mary Ann Evans "), ("Mary Ann", "Evans"));
        assert_eq!(split_name("van Gogh, Vincent"), ("Vincent", "van Gogh"));
        assert_eq!(split_name("Martin King, Jr."), ("Martin", "King, Jr."));
        assert_eq!(split_name("Dana Lee, M.D., PhD"), ("Dana", "Lee, M.D., PhD"));
        assert_eq!(split_name("Acme, Inc."), ("Acme, Inc.", ""));
        assert_eq!(split_name("Cher"), ("Cher", ""));
    }
}
