//! `fipple-sim rehearse`: dials the user's own system while machines and links fail.

use std::io::IsTerminal;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use clap::Args;
use fipple_simulation::{Error, Site, Sources, System, explain_rehearsal, log_to_stderr, rehearse};

use super::{VIOLATED, print, unusable};

/// Dial every number of your own system, while its machines and links fail.
///
/// It starts a backup or exports in simulated machines, and dials each number and menu option from
/// inside and outside, in and out of opening hours. It reports the calls that fail even without a
/// fault, and then what each fault does to the others. It needs no keys, and uses no network.
///
/// Exit status: 0 if every call works and recovers from every fault, 1 if one does not, 2 if the
/// files cannot be rehearsed.
#[derive(Args)]
#[command(after_help = "Examples:
  fipple backup office.jsonl
  fipple-sim rehearse office.jsonl
  fipple-sim rehearse office.jsonl --fault 'machine alpha' --explain alpha.html
  fipple-sim rehearse export.jsonl --site hq=alpha,beta --branch shop=gamma")]
pub(crate) struct RehearseArguments {
    /// A file or folder from `fipple backup`, or files from `fipple export`
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The file with the recovery key of a folder of snapshots. The latest one is rehearsed
    #[arg(long, value_name = "FILE")]
    recovery_key: Option<PathBuf>,
    /// A zone with full members, the primary first. Exports need one [default: as in the backup]
    #[arg(long, value_name = "ZONE=MACHINE,...")]
    site: Vec<Site>,
    /// A zone with edges, which serves the accounts that have phones there
    #[arg(long, value_name = "ZONE=MACHINE,...", requires = "site")]
    branch: Vec<Site>,
    /// A switch's emergency gateway, as a trunk's name or xml:GATEWAY. Repeat it for a second one
    #[arg(long, value_name = "SWITCH=TRUNK", value_parser = assignment)]
    emergency_gateway: Vec<(String, String)>,
    /// Dial only this account, by name or ID. It can be repeated
    #[arg(long, value_name = "NAME")]
    account: Vec<String>,
    /// Try only the faults whose name contains this text. It can be repeated
    #[arg(long, value_name = "TEXT")]
    fault: Vec<String>,
    /// Try no fault
    #[arg(long, conflicts_with = "fault")]
    no_faults: bool,
    /// Also write a page for the browser, with the report and a replay of the first bad call
    #[arg(long, value_name = "FILE")]
    explain: Option<PathBuf>,
    /// Print the report as one JSON object
    #[arg(long)]
    json: bool,
    /// Print the logs of the nodes to standard error, as `run` does
    #[arg(long, value_name = "LEVEL")]
    log: Option<String>,
}

fn assignment(text: &str) -> Result<(String, String), &'static str> {
    let parts = text.split_once('=').filter(|(name, value)| !name.is_empty() && !value.is_empty());
    let (name, value) = parts.ok_or("write a switch and a trunk, such as alpha=Telco")?;
    Ok((name.to_owned(), value.to_owned()))
}

pub(crate) fn run(arguments: &RehearseArguments) -> ExitCode {
    outcome(arguments).unwrap_or_else(|error| unusable("rehearse", &error))
}

#[expect(clippy::disallowed_methods, reason = "exports have no date, and the page is for people")]
fn outcome(arguments: &RehearseArguments) -> Result<ExitCode, Error> {
    arguments.log.as_deref().map(log_to_stderr).transpose()?;
    let branches = arguments.branch.iter().map(|site| Site { is_branch: true, ..site.clone() });
    let system = Arc::new(System::read(&Sources {
        files: arguments.files.clone(),
        recovery_key: arguments.recovery_key.clone(),
        sites: arguments.site.iter().cloned().chain(branches).collect(),
        emergency_gateways: arguments.emergency_gateway.clone(),
        accounts: arguments.account.clone(),
        now_ms: SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64,
    })?);
    let faults = if arguments.no_faults { Vec::new() } else { chosen(&system, &arguments.fault)? };
    let shows_progress = std::io::stderr().is_terminal() || arguments.log.is_some();
    let rehearsal = rehearse(&system, &faults, |what| {
        if shows_progress {
            eprintln!("dialing at {what}");
        }
    })?;
    let text = match arguments.json {
        true => format!("{}\n", serde_json::json!(rehearsal)),
        false => rehearsal.to_string(),
    };
    let code = if rehearsal.has_passed() { ExitCode::SUCCESS } else { VIOLATED.into() };
    let code = print("rehearse", &text, code);
    if let Some(path) = &arguments.explain {
        std::fs::write(path, explain_rehearsal(&system, &rehearsal)?)
            .map_err(|source| Error::File { path: path.clone(), source })?;
    }
    Ok(code)
}

fn chosen(system: &System, wanted: &[String]) -> Result<Vec<String>, Error> {
    let mut faults = system.faults();
    if let Some(text) = wanted.iter().find(|text| !faults.iter().any(|it| it.contains(*text))) {
        let problem = format!("no fault has {text:?} in its name:\n  {}", faults.join("\n  "));
        return Err(Error::Rehearsal { problem });
    }
    faults.retain(|fault| wanted.is_empty() || wanted.iter().any(|text| fault.contains(text)));
    Ok(faults)
}
