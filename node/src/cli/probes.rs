//! `fipple probes`

use clap::{Args, Subcommand};
use hyper::Method;
use serde_json::{Value, json};

use super::client::{Client, segment};
use super::listings::{list, text};
use super::output::{print, print_json};
use super::phones::find_account;
use super::table::{Table, moment, or_dash};
use crate::Error;

pub(super) const EXAMPLES: &str = "\
Examples:
  fipple probes
  fipple probes add +442079460142 --account Bakery --through telco
  fipple probes add sydney --from london --delay-ms 800
  fipple probes results probe-switches london~sydney

The far end has to send the sound back: see docs/probes.md.";

#[derive(Args)]
pub(super) struct Options {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand)]
enum Command {
    /// Add a probe: to a number with --account, otherwise between switches
    Add(Add),
    /// List the latest calls of a path
    Results {
        /// The probe's ID
        probe: String,
        /// One of its paths, if it has several
        #[arg(default_value = "")]
        path: String,
    },
    /// Delete a probe
    Remove {
        /// The probe's ID
        probe: String,
    },
}

#[derive(Args)]
struct Add {
    /// A number, a switch, or '*' for every switch
    to: String,
    /// The account that calls and pays: its name or ID
    #[arg(long)]
    account: Option<String>,
    /// The switch that calls [default: each in turn]
    #[arg(long, value_name = "SWITCH")]
    from: Option<String>,
    /// The name or ID of one of the account's carriers [default: as for other calls]
    #[arg(long, value_name = "CARRIER", requires = "account")]
    through: Option<String>,
    /// The pause between two calls [default: 30 to a number, 1 between switches]
    #[arg(long, value_name = "MINUTES")]
    every: Option<u64>,
    /// The longest round trip of the sound [default: 500]
    #[arg(long, value_name = "MS")]
    delay_ms: Option<u32>,
    /// How much of the sound may be lost [default: 5]
    #[arg(long, value_name = "PERCENT")]
    lost_percent: Option<u32>,
}

pub(super) async fn run(client: &Client, wanted: Options, json: bool) -> Result<(), Error> {
    match wanted.command {
        None => list_all(client, json).await,
        Some(Command::Add(wanted)) => add(client, wanted, json).await,
        Some(Command::Results { probe, path }) => {
            let url = format!("{}/results?path={}", url_of(client, &probe).await?, segment(&path));
            results(client, &client.get(&url).await?, json)
        }
        Some(Command::Remove { probe }) => {
            let gone = client.send_for_data(Method::DELETE, &url_of(client, &probe).await?).await?;
            if json { print_json(&gone) } else { print(&format!("deleted {probe}")) }
        }
    }
}

async fn url_of(client: &Client, id: &str) -> Result<String, Error> {
    let all = client.get("/v2/probes").await?;
    let account = list(&all).find(|probe| probe["id"] == id).map(|it| it["account_id"].as_str());
    Ok(match account.flatten().unwrap_or_default() {
        "" => format!("/v2/probes/{}", segment(id)),
        account => format!("/v2/accounts/{account}/probes/{}", segment(id)),
    })
}

fn figure(value: &Value, unit: &str) -> String {
    or_dash(value.as_f64().map(|number| format!("{number} {unit}")))
}

async fn list_all(client: &Client, json: bool) -> Result<(), Error> {
    let envelope = client.get_envelope("/v2/probes").await?;
    let (probes, uptime) = (&envelope["data"], &envelope["uptime_percent"]);
    if json {
        return print_json(&json!({ "probes": probes, "uptime_percent": uptime }));
    }
    let mut table = Table::new(["PROBE", "PATH", "STATE", "UP-TIME", "DELAY", "LOST", "PROBLEM"]);
    let paths = list(probes).flat_map(|probe| list(&probe["paths"]).map(move |path| (probe, path)));
    let mut paths = paths.peekable();
    if paths.peek().is_none() {
        return print("No probe has a path yet. To add one:  fipple probes add --help");
    }
    for (probe, path) in paths {
        table.row([
            text(&probe["id"]),
            text(if path["switches"].is_null() { &probe["to"] } else { &path["path"] }),
            text(&path["state"]),
            figure(&path["uptime_percent"], "%"),
            figure(&path["last"]["delay_ms"], "ms"),
            figure(&path["last"]["lost_percent"], "%"),
            path["last"]["reason"].as_str().unwrap_or_default().to_owned(),
        ]);
    }
    print(&format!(
        "{}\n\nUp-time over all paths in 90 days: {}",
        table.render(),
        figure(uptime, "%")
    ))
}

fn results(client: &Client, calls: &Value, json: bool) -> Result<(), Error> {
    if json {
        return print_json(calls);
    }
    let mut table = Table::new([
        "WHEN", "FROM", "VERDICT", "RANG", "ANSWERED", "DELAY", "LOST", "LEVEL", "PROBLEM",
    ]);
    for call in list(calls) {
        table.row([
            moment(call["at_ms"].as_u64().unwrap_or_default(), client.now_ms()),
            text(&call["from"]),
            text(&call["verdict"]),
            figure(&call["ring_ms"], "ms"),
            figure(&call["answer_ms"], "ms"),
            figure(&call["delay_ms"], "ms"),
            figure(&call["lost_percent"], "%"),
            figure(&call["level_db"], "dB"),
            text(&call["reason"]),
        ]);
    }
    print(&table.render())
}

async fn add(client: &Client, wanted: Add, json: bool) -> Result<(), Error> {
    let Add { to, account, from, mut through, every, delay_ms, lost_percent } = wanted;
    let place = match &account {
        Some(name) => format!("/v2/accounts/{}", text(&find_account(client, name).await?["id"])),
        None => "/v2".to_owned(),
    };
    if let Some(name) = &mut through {
        let carriers = client.get(&format!("{place}/resources?paginate=false")).await?;
        let named = list(&carriers).find(|it| text(&it["name"]).eq_ignore_ascii_case(name));
        *name = named.map_or_else(|| name.clone(), |carrier| text(&carrier["id"]));
    }
    let limits = [("delay_ms", delay_ms), ("lost_percent", lost_percent)].into_iter();
    let limits: Value = limits.filter_map(|(name, most)| Some((name, most?))).collect();
    let fields = json!({
        "to": to, "from": from, "through": through, "every_minutes": every, "limits": limits,
    });
    let probe = client.put(&format!("{place}/probes"), fields).await?;
    if json {
        return print_json(&probe);
    }
    let mut lines =
        vec![format!("added {}. `fipple probes` shows its first result soon.", text(&probe["id"]))];
    if account.is_some() {
        let query = ["to", "through", "every_minutes"].map(|name| {
            let value = probe[name].as_str().map_or_else(|| probe[name].to_string(), segment);
            format!("{name}={value}")
        });
        let cost = client.get(&format!("{place}/probes/cost?{}", query.join("&"))).await?;
        let price = match cost["amount"].as_str() {
            Some(amount) => format!("cost {amount} {}", text(&cost["currency"])),
            None => "the carrier bills".to_owned(),
        };
        lines.push(format!(
            "In 30 days it makes {} calls of {} s, which {price}.",
            cost["calls"], cost["seconds"]
        ));
    }
    print(&lines.join("\n"))
}
