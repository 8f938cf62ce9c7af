//! `fipple backup schedule`, `run` and `status`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use fipple_rest::operator::{BackupHealth, BackupSchedule, BackupStatus};
use fipple_rest::read;
use fipple_services::backup::schedule::Setup;
use fipple_services::backup::target::{Credentials, is_claimed, is_folder};
use fipple_services::backup::{ObjectStore, Summary};
use hyper::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::Error;
use crate::cli::client::Client;
use crate::cli::output::{agrees, print, print_json};
use crate::cli::table::{counted, moment};

const SCHEDULE: &str = "/v2/backup/schedule";

/// How often a command asks whether its job has finished.
const POLL: Duration = Duration::from_secs(1);

const SCHEDULE_HELP: &str = "\
Tests the target, and starts the first backup. Options that you leave out keep their values. For S3,
set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY: the cluster stores the secret encrypted.

Examples:
  fipple backup schedule /var/backups/fipple --recovery-key fipple.key
  fipple backup schedule 's3://BUCKET?endpoint=https://s3.example.com' --recovery-key fipple.key
  fipple backup schedule --every-hours 6 --keep-days 90";

#[derive(Subcommand)]
pub(super) enum Command {
    /// Back up regularly, to a folder or S3
    #[command(after_help = SCHEDULE_HELP, arg_required_else_help = true)]
    Schedule(Schedule),
    /// Run the scheduled backup now, and wait for it
    Run {
        /// Then read all of it back
        #[arg(long)]
        verify: bool,
    },
    /// Show the schedule and the last backup; fail if there is none or something is wrong
    Status,
}

#[derive(Args)]
pub(super) struct Schedule {
    /// A folder, or s3://BUCKET/PREFIX?endpoint=URL&region=REGION
    target: Option<String>,
    /// The file with the key that encrypts the backups. It is created if it is missing
    #[arg(long, value_name = "FILE")]
    recovery_key: Option<PathBuf>,
    /// The interval; 24 at first
    #[arg(long, value_name = "HOURS")]
    every_hours: Option<u64>,
    /// The start time in UTC; 02:00 at first
    #[arg(long, value_name = "HH:MM")]
    at: Option<String>,
    /// How long snapshots are kept; 30 at first
    #[arg(long, value_name = "DAYS")]
    keep_days: Option<u64>,
    /// Continue the backups of a cluster that is gone for good
    #[arg(long)]
    take_over: bool,
    /// Do not ask whether you have saved the recovery key
    #[arg(long)]
    yes: bool,
    /// End scheduled backups. The snapshots stay
    #[arg(long, conflicts_with_all = ["target", "recovery_key", "every_hours", "at", "keep_days"])]
    off: bool,
}

pub(super) async fn run(client: &Client, command: Command, json: bool) -> Result<(), Error> {
    let response = match command {
        Command::Schedule(wanted) => return show(client, &schedule(client, wanted).await?, json),
        Command::Run { verify } => match run_job(client, "/v2/backup/run").await? {
            saved if !verify || read::<BackupStatus>(&saved)?.health == BackupHealth::Failing => {
                saved
            }
            _ => run_job(client, "/v2/backup/verify").await?,
        },
        Command::Status => status(client).await?,
    };
    show(client, &response, json)?;
    let status: BackupStatus = read(&response)?;
    match status.health {
        BackupHealth::Ok => Ok(()),
        _ => Err(failure(status.problem.unwrap_or_else(|| "there is no backup yet".to_owned()))),
    }
}

fn failure(message: String) -> Error {
    // It can quote an S3 server, and a terminal obeys control characters.
    let message = message.replace(char::is_control, " ");
    Error::Answer { status: 502, code: "backup".to_owned(), message }
}

async fn status(client: &Client) -> Result<Value, Error> {
    client.get("/v2/backup/status").await
}

async fn run_job(client: &Client, path: &str) -> Result<Value, Error> {
    let mut latest = client.send_for_data(Method::POST, path).await?;
    while read::<BackupStatus>(&latest)?.job.is_some() {
        sleep(POLL).await;
        latest = status(client).await?;
    }
    Ok(latest)
}

async fn schedule(client: &Client, wanted: Schedule) -> Result<Value, Error> {
    let Schedule { target, recovery_key, every_hours, at, keep_days, take_over, yes, off } = wanted;
    if off {
        return client.send_for_data(Method::DELETE, SCHEDULE).await;
    }
    let current: BackupStatus = read(&status(client).await?)?;
    if current.schedule.is_none() && (target.is_none() || recovery_key.is_none()) {
        return Err(Error::Usage(
            "name a target, and a file for the recovery key:\n  \
             fipple backup schedule TARGET --recovery-key FILE"
                .to_owned(),
        ));
    }
    let mut setup = Setup { target, every_hours, at, keep_days, take_over, ..Setup::default() };
    match &mut setup.target {
        Some(folder) if is_folder(folder) => {
            let path = std::path::absolute(&folder).map_err(Error::io("find the folder"))?;
            *folder = path.display().to_string();
        }
        Some(_) => {
            let Credentials { access_key, secret } = Credentials::from_environment();
            [setup.access_key, setup.secret] =
                [access_key, secret].map(|text| (!text.is_empty()).then_some(text));
        }
        None => {}
    }
    if let Some(file) = recovery_key {
        if !file.exists() {
            super::save::create_key(&file)?;
        }
        setup.recovery_key = Some(super::place::read_key(&file)?.text());
        let question = "Have you saved a copy of the recovery key away from these machines?";
        setup.recovery_key_saved =
            yes || agrees(question, "confirm that you have saved the recovery key")?;
    }
    client.put(SCHEDULE, json!(setup)).await
}

fn show(client: &Client, response: &Value, json: bool) -> Result<(), Error> {
    if json {
        return print_json(response);
    }
    let status: BackupStatus = read(response)?;
    let now_ms = client.now_ms();
    let mut lines = vec![format!("last backup   {}", overview(&status, now_ms))];
    if let Some(last) = &status.last {
        lines.push(format!("contents      {}", last.summary));
        let left_out = last.summary.omissions.iter().chain(&last.summary.notes);
        lines.extend(left_out.map(|text| format!("left out      {text}")));
    }
    lines.extend(status.verified_at_ms.map(|ms| format!("verified      {}", moment(ms, now_ms))));
    if let Some(schedule) = &status.schedule {
        let BackupSchedule { every_hours, at, keep_days, .. } = schedule;
        let (every, kept) = (counted(*every_hours, "hour"), counted(*keep_days, "day"));
        let next = match (status.is_backing_up(), &status.running_on) {
            (true, Some(node)) => format!("running on {node}"),
            (true, None) => "starting".to_owned(),
            _ => moment(schedule.next_at_ms, now_ms),
        };
        lines.extend([
            format!("target        {}", schedule.target),
            format!("schedule      every {every} from {at} UTC, kept for {kept}"),
            format!("recovery key  ends in {}", schedule.recovery_key_id),
            format!("next backup   {next}"),
        ]);
    }
    print(&lines.join("\n"))
}

/// The last backup in one line.
pub(in crate::cli) fn overview(status: &BackupStatus, now_ms: u64) -> String {
    let last = status.last.as_ref().map_or("none".to_owned(), |last| {
        let how = if last.is_manual { ", manual" } else { "" };
        format!("{} on {}{how}", moment(last.at_ms, now_ms), last.node)
    });
    let remark = match status.health {
        BackupHealth::Overdue => " (OVERDUE)",
        BackupHealth::Incomplete => " (INCOMPLETE)",
        BackupHealth::Failing => " (FAILING)",
        BackupHealth::Damaged => " (FAILED VERIFICATION)",
        _ if status.schedule.is_none() => ". To schedule backups, run `fipple backup schedule`",
        _ => "",
    };
    last + remark
}

/// Refuses a manual backup into a repository that another cluster has claimed.
pub(super) async fn check_owner(client: &Client, store: &dyn ObjectStore) -> Result<(), Error> {
    // A node that has no schedules has claimed nothing.
    let BackupStatus { cluster_id, .. } = read(&status(client).await.unwrap_or_default())?;
    is_claimed(store, &cluster_id).await.map(drop)
}

/// Tells the cluster about a manual backup. That is saved even if the node cannot note it.
pub(super) async fn report(client: &Client, summary: &Summary) {
    match client.post("/v2/backup/manual", json!(summary)).await {
        Ok(_) | Err(Error::Answer { status: 404, .. }) => {}
        Err(error) => eprintln!("warning: the cluster has not recorded this backup: {error}"),
    }
}
