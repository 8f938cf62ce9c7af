//! `fipple probes`

use clap::{Args, Subcommand};
use fipple_callflow::number::{account_country, normalized};
use fipple_model::{Document, Summary};
use fipple_rest::account::{Probe, ProbeCost, ProbeListing, ProbeResult};
use fipple_rest::{read, read_data};
use hyper::Method;
use serde_json::{Value, json};

use crate::Error;
use crate::cli::client::{Client, segment};
use crate::cli::existing::{Existing, IfMissing};
use crate::cli::lookup::find_account;
use crate::cli::output::{print, print_json};
use crate::cli::table::{Table, cell, moment, or_dash};

pub(super) const EXAMPLES: &str = "\
Examples:
  fipple probes
  fipple probes add +442079460142 --account Bakery --through telco
  fipple probes add sydney --from london --delay-ms 800
  fipple probes results probe-switches london~sydney

The far end has to send the sound back: see docs/operator/probes.md.";

#[derive(Args)]
pub(crate) struct Options {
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
    #[command(flatten)]
    if_missing: IfMissing,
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
    let all: Vec<Probe> = read(&client.get("/v2/probes").await?)?;
    let account = all.iter().find(|probe| probe.id == id).map(|probe| probe.account_id.as_str());
    Ok(match account.unwrap_or_default() {
        "" => format!("/v2/probes/{}", segment(id)),
        account => format!("/v2/accounts/{account}/probes/{}", segment(id)),
    })
}

fn figure(value: Option<impl Into<f64>>, unit: &str) -> String {
    or_dash(value.map(|number| format!("{} {unit}", number.into())))
}

async fn list_all(client: &Client, json: bool) -> Result<(), Error> {
    let envelope = client.get_envelope("/v2/probes").await?;
    let uptime = read::<ProbeListing>(&envelope)?.uptime_percent;
    if json {
        let probes: Value = read_data(&envelope)?;
        return print_json(&json!({ "probes": probes, "uptime_percent": uptime }));
    }
    let probes: Vec<Probe> = read_data(&envelope)?;
    let mut table = Table::new(["PROBE", "PATH", "STATE", "UP-TIME", "DELAY", "LOST", "PROBLEM"]);
    let paths = probes.iter().flat_map(|probe| probe.paths.iter().map(move |path| (probe, path)));
    let mut paths = paths.peekable();
    if paths.peek().is_none() {
        return print("No probe has a path yet. To add one:  fipple probes add --help");
    }
    for (probe, path) in paths {
        let last = path.last.as_ref();
        table.row([
            cell(&probe.id),
            cell(if path.switches.is_none() { &probe.to } else { &path.path }),
            cell(&path.state),
            figure(path.uptime_percent, "%"),
            figure(last.and_then(|call| call.delay_ms), "ms"),
            figure(last.and_then(|call| call.lost_percent), "%"),
            last.map(|call| call.reason.clone()).unwrap_or_default(),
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
    for call in read::<Vec<ProbeResult>>(calls)? {
        table.row([
            moment(call.at_ms, client.now_ms()),
            cell(&call.from),
            call.verdict,
            figure(call.ring_ms, "ms"),
            figure(call.answer_ms, "ms"),
            figure(call.delay_ms, "ms"),
            figure(call.lost_percent, "%"),
            figure(call.level_db, "dB"),
            cell(&call.reason),
        ]);
    }
    print(&table.render())
}

/// The ID of the probe that makes the same calls. `account` is its REST path.
async fn probe_of(
    client: &Client,
    account: Option<&String>,
    (from, to, through): (Option<&str>, &str, &str),
) -> Result<Option<String>, Error> {
    let Some(account) = account else {
        let all: Vec<Probe> = read(&client.get("/v2/probes?paginate=false").await?)?;
        let from = from.unwrap_or("*");
        let is_same = |probe: &Probe| {
            let ends = (probe.from.as_str(), probe.to.as_str());
            probe.account_id.is_empty() && [(from, to), (to, from)].contains(&ends)
        };
        return Ok(all.into_iter().find(is_same).map(|probe| probe.id));
    };
    let to = normalized(to, &account_country(Document::of(&client.get(account).await?).0));
    let all: Vec<Probe> = read(&client.get(&format!("{account}/probes?paginate=false")).await?)?;
    let is_same = |probe: &Probe| {
        probe.to == to && probe.from == from.unwrap_or_default() && probe.through == through
    };
    Ok(all.into_iter().find(is_same).map(|probe| probe.id))
}

async fn add(client: &Client, wanted: Add, json: bool) -> Result<(), Error> {
    let Add { to, account, from, mut through, every, delay_ms, lost_percent, if_missing } = wanted;
    let place = match &account {
        Some(name) => find_account(client, name).await?.path(),
        None => "/v2".to_owned(),
    };
    if let Some(name) = &mut through {
        let carriers = client.get(&format!("{place}/resources?paginate=false")).await?;
        let named = Summary::all(&carriers).find(|it| it.name().eq_ignore_ascii_case(name));
        *name = named.map_or_else(|| name.clone(), |carrier| carrier.id().to_owned());
    }
    let path = (from.as_deref(), to.as_str(), through.as_deref().unwrap_or_default());
    if let Some(id) = probe_of(client, account.is_some().then_some(&place), path).await? {
        let advice = format!("To replace it, first run:  fipple probes remove {id}");
        let existing = Existing { what: format!("the probe {id}"), id: &id, advice };
        return if_missing.found(&existing, json);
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
    let Probe { id, to, through, every_minutes, .. } = read(&probe)?;
    let mut lines = vec![format!("added {id}. `fipple probes` shows its first result soon.")];
    if account.is_some() {
        let (to, through) = (segment(&to), segment(&through));
        let query = format!("to={to}&through={through}&every_minutes={every_minutes}");
        let cost = client.get(&format!("{place}/probes/cost?{query}")).await?;
        let ProbeCost { calls, seconds, amount, currency } = read(&cost)?;
        let price = match amount {
            Some(amount) => format!("cost {amount} {}", cell(&currency.unwrap_or_default())),
            None => "the carrier bills".to_owned(),
        };
        lines.push(format!("In 30 days it makes {calls} calls of {seconds} s, which {price}."));
    }
    print(&lines.join("\n"))
}
