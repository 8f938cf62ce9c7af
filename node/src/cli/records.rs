//! `fipple records`

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use fipple_callflow::{GREGORIAN_1970_S, is_timezone, local_time};
use fipple_model::{Summary, User};
use fipple_pbx::records::export::{COLUMNS, csv_line};
use fipple_pbx::records::{Record, csv};
use fipple_rest::account::RecordNews;
use fipple_rest::{Envelope, entries, read};
use fipple_store::journal::{read_time, time_text};
use serde_json::Value;
use tokio::time::sleep;

use super::client::{Client, segment};
use super::copies::Completeness;
use super::lookup::find_account;
use super::output::print_on;
use super::table::{Table, cell, or_dash};
use super::terminal::progress::with_progress;
use crate::Error;

/// How often `--follow` looks for new records. A node gets them from its switch every five seconds.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(2);

/// How many printed records `--follow` remembers, because nodes can report one twice: 10 MB.
const REMEMBERED_RECORDS: usize = 100_000;

pub(super) const HELP: &str = "\
Every leg of a call has one record: a call between two phones has two. The last leg that ended comes
first. Without --since or --follow, you see the last 50. `fipple calls story UUID` tells what
happened in one of them.

TIME is a date like 2026-12-20 or 2026-12-20T10:54, or how long ago: 30min, 12h, 7d. Times are in
UTC unless you name a zone.

Examples:
  fipple records
  fipple records --since 30d --csv > december.csv
  fipple records --since 30d --account Office --excel > december.csv
  fipple records --number 4711 --since 7d --timezone Europe/Berlin
  fipple records --account Office --user 'Ann Lee' --missed
  fipple records --find lee
  fipple records --since 2026-12-01 --by month,account
  fipple records follow --to postgres://fipple@db.example/billing
  fipple records --follow --account 5e0c8d3a7b1f4e2d9a6c0b8f7e5d4c3b
  fipple records --since 1h --json | jq .hangup_cause";

#[derive(Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(super) struct Options {
    #[cfg(feature = "server")]
    #[command(subcommand)]
    pub(super) command: Option<super::server::sink::Command>,
    /// Add up prices, taxes and costs instead, such as --by month,account
    #[cfg(feature = "server")]
    #[arg(long, value_delimiter = ',', requires = "since", conflicts_with = "follow")]
    by: Vec<super::server::totals::By>,
    /// Print new records as calls end
    #[arg(long)]
    follow: bool,
    /// Print CSV instead of a table
    #[arg(long)]
    csv: bool,
    /// Print a file for spreadsheets: one row for each call, with names and the account's time
    #[cfg(feature = "server")]
    #[arg(long, requires = "account", conflicts_with_all = ["follow", "csv", "by"])]
    excel: bool,
    /// Only the records of this account, by its name or ID
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// Only the calls of this user's phones, by name, username or ID
    #[arg(long, value_name = "USER", requires = "account", conflicts_with = "follow")]
    user: Option<String>,
    /// All records since this time
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Only records before this time
    #[arg(long, value_name = "TIME", conflicts_with = "follow")]
    until: Option<String>,
    /// Only calls from or to this number
    #[arg(long, value_name = "NUMBER", conflicts_with = "follow")]
    number: Option<String>,
    /// Only those with names that begin like this, or a number that ends like this
    #[arg(long, value_name = "TEXT", conflicts_with = "follow")]
    find: Option<String>,
    /// Only the legs of this call
    #[arg(long, value_name = "ID", conflicts_with = "follow")]
    call: Option<String>,
    /// Only calls that nobody took
    #[arg(long, conflicts_with = "follow")]
    missed: bool,
    /// Accept sums and exports that may lack the records of nodes that are down
    #[arg(long, conflicts_with = "follow")]
    partial: bool,
    /// The time zone of the table and of your times, such as Europe/Berlin
    #[arg(long, value_name = "ZONE", default_value = "UTC", value_parser = timezone)]
    timezone: String,
}

impl Options {
    /// Replaces the names of the account and the user with their IDs.
    async fn resolve(&mut self, client: &Client) -> Result<(), Error> {
        let Some(account) = &mut self.account else { return Ok(()) };
        if !is_id(account) {
            match find_account(client, account).await {
                Ok(found) => *account = found.id,
                Err(_) => eprintln!("warning: no account has the name {account:?}"),
            }
        }
        let Some(user) = &mut self.user else { return Ok(()) };
        let users = format!("/v2/accounts/{}/users?paginate=false", segment(account));
        let users = client.get(&users).await?;
        let is_it = |one: &Summary<'_>| {
            let name = User::new(one.id(), one.0).full_name();
            let names = [&name, one.username(), one.id()];
            names.iter().any(|name| name.to_lowercase() == user.to_lowercase())
        };
        *user = match Summary::all(&users).filter(is_it).collect::<Vec<_>>()[..] {
            [found] => found.id().to_owned(),
            [] => return Err(Error::Usage(format!("--user: the account has no user {user:?}"))),
            _ => {
                return Err(Error::Usage(format!(
                    "--user: several users match {user:?}: use an ID"
                )));
            }
        };
        Ok(())
    }

    /// The parameters that select records.
    fn query(&self) -> String {
        let texts = [
            ("account", &self.account),
            ("user", &self.user),
            ("number", &self.number),
            ("text", &self.find),
            ("call", &self.call),
        ];
        let given = texts.into_iter().filter_map(|(name, value)| Some((name, value.as_ref()?)));
        let mut query: String =
            given.map(|(name, value)| format!("&{name}={}", segment(value))).collect();
        if self.missed {
            query.push_str("&missed=true");
        }
        query
    }

    /// Reads a time of an option.
    fn time(&self, option: &str, text: &str, now_ms: u64) -> Result<u64, Error> {
        let example = "try 2026-12-20, 2026-12-20T10:54 or 12h";
        let read = read_time(text, now_ms);
        let read = read
            .ok_or_else(|| Error::Usage(format!("{option}: {text:?} is not a time: {example}")))?;
        // How long ago something was, and UTC, need no zone.
        let is_local = text.contains('-') && !text.ends_with('Z');
        Ok(if is_local { from_local(read, &self.timezone) } else { read })
    }
}

/// Whether an account is named by its ID, by which its records are found even if it is deleted.
pub(super) fn is_id(account: &str) -> bool {
    account.len() == 32 && account.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Reads the name of a time zone.
pub(super) fn timezone(name: &str) -> Result<String, &'static str> {
    is_timezone(name).then(|| name.to_owned()).ok_or("there is no such zone: try Europe/Berlin")
}

/// A time as clocks in a zone show it: `2026-12-21 14:05`.
pub(super) fn shown(unix_ms: u64, timezone: &str) -> String {
    local_time(unix_ms / 1_000 + GREGORIAN_1970_S, timezone)
}

/// The moment at which clocks in a zone show what clocks in UTC show at `read_ms`.
fn from_local(read_ms: u64, timezone: &str) -> u64 {
    let ahead_ms = |at_ms: u64| {
        let local = read_time(&shown(at_ms, timezone), 0).unwrap_or(at_ms);
        local.cast_signed() - (at_ms - at_ms % 60_000).cast_signed()
    };
    // The zone may have changed its clocks between the two.
    let near_ms = read_ms.saturating_add_signed(-ahead_ms(read_ms));
    read_ms.saturating_add_signed(-ahead_ms(near_ms))
}

/// Shows call records.
pub(super) async fn show(client: &Client, mut wanted: Options, json: bool) -> Result<(), Error> {
    wanted.resolve(client).await?;
    let now_ms = client.now_ms();
    let time = |option, text: &Option<String>| {
        text.as_ref().map(|text| wanted.time(option, text, now_ms)).transpose()
    };
    let since_ms = time("--since", &wanted.since)?;
    let until_ms = time("--until", &wanted.until)?;
    #[cfg(feature = "server")]
    if wanted.excel {
        return spreadsheet(client, &wanted, since_ms, until_ms).await;
    }
    let form = match (json, wanted.csv) {
        (true, _) => Form::Json,
        (false, true) => Form::Csv,
        (false, false) => Form::Table,
    };
    let query = wanted.query();
    let mut printer = Printer { form, has_heading: false, timezone: wanted.timezone.clone() };
    if wanted.follow {
        return follow(client, &query, since_ms.unwrap_or(now_ms), &mut printer).await;
    }
    let limit = if since_ms.is_some() { 1_000 } else { 50 };
    let until = until_ms.map(|until_ms| format!("&until_ms={until_ms}")).unwrap_or_default();
    let since = since_ms.unwrap_or(0);
    let path = format!("/v2/records?limit={limit}&since_ms={since}{until}{query}");
    #[cfg(feature = "server")]
    if !wanted.by.is_empty() {
        let adder = add_up(client, &wanted, &format!("since_ms={since}{until}{query}")).await?;
        return adder.print(client, json, wanted.csv).await;
    }
    let most = if since_ms.is_some() { usize::MAX } else { limit };
    // A table is for looking something up, and a warning will do.
    let is_export = wanted.csv || json && since_ms.is_some();
    pages(client, &path, most, wanted.partial || !is_export, |records| printer.print(records)).await
}

/// `fipple records --by`
#[cfg(feature = "server")]
async fn add_up<'a>(
    client: &Client,
    wanted: &'a Options,
    query: &str,
) -> Result<super::server::totals::Adder<'a>, Error> {
    let mut adder = super::server::totals::Adder::new(&wanted.by, &wanted.timezone);
    let filters = [&wanted.user, &wanted.number, &wanted.find, &wanted.call];
    let is_whole = !wanted.missed && filters.into_iter().all(Option::is_none);
    // Earlier releases lack the route.
    let has_sums = is_whole && client.get("/v2/records/sums?until_ms=0").await.is_ok();
    let list = if has_sums { "/v2/records/sums?" } else { "/v2/records?limit=1000&" };
    let add = |entries: &[Value]| {
        for entry in entries {
            if has_sums { adder.add_sum(read(entry)?) } else { adder.add(read(entry)?) }
        }
        Ok(true)
    };
    pages(client, &format!("{list}{query}"), usize::MAX, wanted.partial, add).await?;
    if is_whole {
        adder.add_stored(client, query).await?;
    }
    Ok(adder)
}

/// Hands over the pages of a list until it has had `most` records, or `take` returns false.
async fn pages(
    client: &Client,
    path: &str,
    most: usize,
    accepts_part: bool,
    mut take: impl FnMut(&[Value]) -> Result<bool, Error>,
) -> Result<(), Error> {
    with_progress(client, read_pages(client, path, most, accepts_part, &mut take)).await
}

async fn read_pages(
    client: &Client,
    path: &str,
    most: usize,
    accepts_part: bool,
    mut take: impl FnMut(&[Value]) -> Result<bool, Error>,
) -> Result<(), Error> {
    let mut completeness = Completeness::new(accepts_part);
    let (mut count, mut after) = (0, String::new());
    loop {
        let page = completeness.get(client, &format!("{path}&after={after}")).await?;
        let records = entries(&page);
        let is_open = take(records)?;
        count += records.len();
        match read::<Envelope>(&page)?.next.as_deref() {
            // A page can have fewer records than there are.
            Some(next) if is_open && count < most => after = segment(next),
            Some(_) if is_open => {
                eprintln!("There are more: use --since to get all of a time.");
                return Ok(());
            }
            _ => return Ok(()),
        }
    }
}

/// `fipple records --excel`
#[cfg(feature = "server")]
async fn spreadsheet(
    client: &Client,
    wanted: &Options,
    since_ms: Option<u64>,
    until_ms: Option<u64>,
) -> Result<(), Error> {
    let times = [("from", since_ms), ("to", until_ms.map(|until_ms| until_ms.saturating_sub(1)))];
    let times = times.into_iter().filter_map(|(name, at_ms)| {
        Some(format!("&created_{name}={}", at_ms? / 1_000 + GREGORIAN_1970_S))
    });
    let (account, query) = (segment(wanted.account.as_deref().unwrap_or_default()), wanted.query());
    let (times, partial) = (times.collect::<String>(), wanted.partial);
    let path = format!("/v2/accounts/{account}/calls?accept=csv&partial={partial}{query}{times}");
    with_progress(client, client.download(&path, &mut std::io::stdout())).await
}

/// Prints new records until the command is stopped.
async fn follow(
    client: &Client,
    account: &str,
    mut after_ms: u64,
    printer: &mut Printer,
) -> Result<(), Error> {
    let mut printed = BTreeSet::new();
    let mut has_answered = false;
    let mut seen = String::new();
    loop {
        let path = format!("/v2/records/new?after={after_ms}{seen}{account}");
        match client.get_envelope(&path).await {
            Ok(news) => {
                has_answered = true;
                let mut new = Vec::new();
                for sent in entries(&news) {
                    let Record { ended_at_ms, uuid, .. } = read(sent)?;
                    if printed.insert((ended_at_ms, uuid)) {
                        new.push(sent.clone());
                    }
                }
                if !printer.print(&new)? {
                    return Ok(());
                }
                while printed.len() > REMEMBERED_RECORDS {
                    printed.pop_first();
                }
                let next = read::<Envelope>(&news)?.next.and_then(|next| next.parse().ok());
                let has_advanced = next > Some(after_ms);
                after_ms = next.unwrap_or(after_ms);
                let RecordNews { seen: seen_ms } = read(&news)?;
                seen = seen_ms.map(|ms| format!("&seen={ms}")).unwrap_or_default();
                if !seen.is_empty() && has_advanced {
                    continue;
                }
            }
            Err(error) if !has_answered => return Err(error),
            // The node may have been restarted. No record is lost meanwhile.
            Err(error) => eprintln!("warning: {error}"),
        }
        sleep(FOLLOW_INTERVAL).await;
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Table,
    Csv,
    Json,
}

struct Printer {
    form: Form,
    has_heading: bool,
    timezone: String,
}

impl Printer {
    /// Prints records, and returns whether the output is still open.
    fn print(&mut self, records: &[Value]) -> Result<bool, Error> {
        let is_first = !std::mem::replace(&mut self.has_heading, true);
        let text = match self.form {
            Form::Json => records.iter().map(|record| format!("{record}\n")).collect(),
            Form::Csv => {
                let heading = is_first.then(|| csv::heading(&COLUMNS));
                let lines = records.iter().map(csv_line);
                heading.into_iter().chain(lines).collect()
            }
            Form::Table => {
                let table = table_of(records, &self.timezone)?;
                let heading = table.find('\n').map_or(table.len(), |end| end + 1);
                if is_first { table } else { table[heading..].to_owned() }
            }
        };
        if text.is_empty() { Ok(true) } else { print_on(&text) }
    }
}

/// Somebody's number, and the name if it says more.
fn person(number: &str, name: &str) -> String {
    let number = cell(number);
    if name.is_empty() || name == number { number } else { format!("{number} {name}") }
}

fn callee(record: &Record) -> String {
    if record.is_between_switches() {
        return "(between switches)".to_owned();
    }
    // A phone is called under the name of its contact.
    let number =
        if record.is_outbound() { record.party_number() } else { &record.callee_id_number };
    person(number, record.callee_id_name.trim_start_matches("Outbound Call"))
}

fn table_of(records: &[Value], timezone: &str) -> Result<String, Error> {
    let mut table = Table::new([
        "ENDED", "FROM", "TO", "RESULT", "RINGING", "BILLED", "CAUSE", "HUNG UP", "SOUND",
        "SWITCH", "UUID",
    ]);
    let seconds = |seconds: u64| format!("{seconds} s");
    for record in records {
        let record: Record = read(record)?;
        let [result, cause] = match record.ack_timeout {
            true => ["dropped", "no ACK"],
            false => [record.disposition.as_str(), &record.hangup_cause],
        };
        table.row([
            match timezone {
                "UTC" => time_text(record.ended_at_ms),
                zone => shown(record.ended_at_ms, zone),
            },
            // With --follow, each part of the table is aligned by itself.
            format!("{:<20}", person(&record.caller_id_number, &record.caller_id_name)),
            format!("{:<20}", callee(&record)),
            format!("{:<9}", cell(result)),
            format!("{:<7}", seconds(record.ringing_seconds)),
            format!("{:<7}", seconds(record.billing_seconds)),
            format!("{:<17}", cell(cause)),
            format!("{:<7}", cell(&record.hung_up_by)),
            format!("{:<9}", or_dash(record.sound()).replace('_', " ")),
            cell(&record.switch),
            cell(&record.uuid),
        ]);
    }
    Ok(table.render())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn csv_has_times_that_people_can_read() {
        let record =
            json!({ "ended_at_ms": 1_797_764_083_885_u64, "uuid": "a", "answered_at_ms": null });
        let line = csv_line(&record);
        assert!(line.starts_with("2026-12-20T10:54:43Z,a,,"), "{line}");
        assert_eq!(line.matches(',').count(), COLUMNS.len() - 1);
        let table = table_of(&[record], "UTC").unwrap();
        assert!(table.starts_with("ENDED ") && table.lines().count() == 2, "{table}");
    }

    #[test]
    fn a_name_follows_the_number_only_if_it_says_more() {
        assert_eq!(["", "100", "Ann"].map(|name| person("100", name)), ["100", "100", "100 Ann"]);
        assert_eq!(person("", ""), "-");
    }

    #[test]
    fn times_can_be_in_any_zone() {
        let summer_ms = read_time("2026-07-01T10:00", 0).unwrap();
        assert_eq!(shown(summer_ms, "Europe/Berlin"), "2026-07-01 12:00");
        for zone in ["UTC", "Europe/Berlin", "America/St_Johns", "Asia/Kathmandu"] {
            // The clocks in Berlin change on 25 October 2026.
            for day in ["2026-07-01T12:00", "2026-10-24T12:00", "2026-10-26T12:00"] {
                let at_ms = from_local(read_time(day, 0).unwrap(), zone);
                assert_eq!(shown(at_ms, zone), day.replace('T', " "), "{zone}");
            }
        }
    }
}
