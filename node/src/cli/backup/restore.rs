//! `fipple restore`

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use clap::Args;
use fipple_rest::operator::RestoreDestination;
use fipple_rest::read;
use fipple_services::backup::{Head, Item, Machine, Source, Summary, Tally, check};
use fipple_store::documents::BackupKeys;
use fipple_store::journal::{day_of, time_text};
use serde::Deserialize;
use serde_json::json;

use super::outcome::Outcome;
use super::place::{Found, Place};
use super::sending::Order;
#[cfg(all(unix, feature = "server"))]
use super::successor::Inheritance;
use super::{incomplete, name_gaps};
use crate::Error;
use crate::cli::client::{Client, segment};
use crate::cli::files;
use crate::cli::output::{agrees, print, print_json};
use crate::cli::table::counted;

#[derive(Args)]
pub(in crate::cli) struct Restore {
    #[command(flatten)]
    place: Place,
    /// The keys for a file's secrets, if it is from another cluster
    #[arg(long, value_name = "FILE")]
    keys: Option<PathBuf>,
    /// Restore only this database, with its audio and CDRs
    #[arg(long)]
    database: Option<String>,
    /// Give this machine the settings of that one [default in a new cluster: the first one's]
    #[arg(long, value_name = "NAME")]
    machine: Option<String>,
    /// Restore nothing but that machine's settings
    #[arg(long, requires = "machine", conflicts_with = "database")]
    pub(super) settings_only: bool,
    /// Restore what can be read of a damaged or edited backup
    #[arg(long)]
    salvage: bool,
    /// Do not ask
    #[arg(long)]
    yes: bool,
}

#[derive(Default, Deserialize)]
struct Record {
    ended_at_ms: u64,
}

/// A backup that has been read once, before anything changes.
pub(super) struct Plan {
    pub(super) wanted: Restore,
    pub(super) json: bool,
    backup: Found,
    head: Head,
    summary: Summary,
    records_by_day: BTreeMap<u32, u64>,
    /// The one that this machine replaces comes first.
    pub(super) machines: Vec<Machine>,
    keys: Vec<String>,
    /// Those, and the node's own.
    pub(super) all_keys: BackupKeys,
}

pub(in crate::cli) async fn run(data_dir: &Path, wanted: Restore, json: bool) -> Result<(), Error> {
    #[cfg(feature = "server")]
    if super::empty_machine::is_empty(data_dir) && !wanted.settings_only {
        let plan = Plan::read(wanted, Vec::new(), json).await?;
        return Box::pin(super::empty_machine::restore(data_dir, plan)).await;
    }
    let client = Client::open(data_dir)?;
    let own_keys = match client.get("/v2/backup/keys").await {
        // It has lost them with its documents, which may be why it is being restored.
        Err(Error::Answer { code, .. }) if code == "catching_up" => Vec::new(),
        answer => read(&answer?)?,
    };
    let mut plan = Plan::read(wanted, own_keys, json).await?;
    let destination = match client.get(&plan.path()).await {
        // Such a node restores only documents.
        Err(Error::Answer { status: 405, .. }) => RestoreDestination::default(),
        answer => read(&answer?)?,
    };
    #[cfg(feature = "server")]
    let replaces = plan.wanted.machine.is_some()
        || destination.is_alone && !destination.is_same_cluster && plan.wanted.database.is_none();
    #[cfg(all(unix, feature = "server"))]
    let inheritance = if replaces { Inheritance::for_running(&plan, data_dir)? } else { None };
    #[cfg(all(unix, feature = "server"))]
    let held_back: Vec<_> = inheritance.iter().map(|(_, heir)| format!("switch.{heir}")).collect();
    #[cfg(not(all(unix, feature = "server")))]
    let held_back = Vec::new();
    let only_documents = !destination.takes_everything;
    let foreseen = plan.send(&client, &held_back, only_documents, true).await?;
    plan.say(&foreseen.documents("would be"))?;
    if let Some(days) = destination.record_days {
        plan.warn_of_expiry(days, client.now_ms());
    }
    if only_documents {
        eprintln!(
            "warning: this node restores only documents, and one of an earlier release also sets \
             credentials back. For the rest, use a full member of this release"
        );
    }
    let Summary { audio_files, records, entries, .. } = plan.summary;
    let has_work = foreseen.new + foreseen.changed + audio_files + records + entries > 0
        || !held_back.is_empty()
        || !plan.keys.is_empty()
        || plan.wanted.settings_only;
    if !has_work || !plan.is_confirmed("Restore it?")? {
        return if json { print_json(&json!(foreseen)) } else { print("nothing changed") };
    }
    let mut done = plan.send(&client, &held_back, only_documents, false).await?;
    if only_documents && audio_files + records > 0 && !plan.wanted.settings_only {
        done.omissions.push("the audio and the CDRs were not restored".into());
    }
    #[cfg(feature = "server")]
    if replaces {
        super::settings::offer(data_dir, &plan)?;
    }
    #[cfg(all(unix, feature = "server"))]
    if replaces && inheritance.is_none() {
        Inheritance::leave_for_up(&plan, &crate::cli::setup::open(data_dir)?)?;
    }
    #[cfg(all(unix, feature = "server"))]
    if let Some((inheritance, heir)) = inheritance
        && let Err(error) = inheritance.apply(&client, data_dir, &heir).await
    {
        done.omissions.push(format!("switch {heir} has not taken over everything: {error}"));
    }
    plan.report(done)
}

impl Plan {
    async fn read(wanted: Restore, own_keys: Vec<String>, json: bool) -> Result<Self, Error> {
        let backup = wanted.place.find().await?;
        let mut reader = backup.read().await?;
        let mut keys = reader.keys().await?;
        keys.extend(wanted.keys.as_deref().map(read_keys).transpose()?.unwrap_or_default());
        keys.retain(|key| !own_keys.contains(key));
        let all_keys = BackupKeys::new(keys.iter().chain(&own_keys))?;
        let (mut machines, mut lacks_key, mut has_database) = (Vec::new(), false, false);
        let mut records_by_day = BTreeMap::new();
        // A snapshot's audio is checked on its way, to download it only once.
        let summary = check(&mut reader, matches!(backup, Found::File(_)), |item| match item {
            Item::Machine(machine) => machines.push(*machine),
            Item::Record(line) => {
                let record: Record = serde_json::from_str(line.get()).unwrap_or_default();
                *records_by_day.entry(day_of(record.ended_at_ms)).or_default() += 1;
            }
            Item::Document(saved) => {
                lacks_key |= all_keys.lacks(&saved);
                has_database |= wanted.database.as_ref() == Some(&saved.database);
            }
            _ => {}
        })
        .await?;
        if let Some(damage) = summary.damage.first().filter(|_| !wanted.salvage) {
            return Err(Error::Damaged {
                file: wanted.place.file.display().to_string(),
                detail: format!("{damage}. Nothing was restored; --salvage restores the rest"),
            });
        }
        if let Some(name) = &wanted.machine {
            machines.sort_by_key(|machine| machine.name != *name);
            let names: BTreeSet<_> = machines.iter().map(|machine| &machine.name).collect();
            if !names.contains(name) {
                let names = json!(names);
                return Err(Error::Usage(format!("the backup has no {name}, but only {names}")));
            }
        }
        let head = reader.head().clone();
        let plan =
            Self { wanted, json, backup, head, summary, records_by_day, machines, keys, all_keys };
        let time = time_text(plan.head.taken_at_ms);
        plan.say(&format!("the backup of {time} has {}", plan.summary))?;
        name_gaps(&plan.summary);
        if let Some(database) = plan.wanted.database.as_ref().filter(|_| !has_database) {
            return Err(Error::Usage(format!("the backup has no database {database}")));
        }
        if lacks_key && plan.wanted.keys.is_some() && !plan.wanted.salvage {
            let why = "the file after --keys lacks a key of this backup. Name the one that was \
                       written with it, or add --salvage to do without those passwords";
            return Err(Error::Usage(why.into()));
        }
        if lacks_key {
            eprintln!(
                "warning: its passwords, PINs and configuration files cannot be decrypted, so \
                 phones, trunks and logins will not work. Add the file from `fipple backup \
                 --keys`: --keys FILE"
            );
        }
        Ok(plan)
    }

    pub(super) fn warn_of_expiry(&self, record_days: u16, now_ms: u64) {
        let old = self.records_by_day.range(..day_of(now_ms).saturating_sub(record_days.into()));
        if let count @ 1.. = old.map(|(_, count)| count).sum::<u64>() {
            eprintln!(
                "warning: this node's record_days is {record_days}, so it will delete {} of the \
                 backup, and log entries of that age, unless a retention period is longer. To \
                 keep them, raise record_days first",
                counted(count, "older CDR")
            );
        }
    }

    fn path(&self) -> String {
        format!("/v2/restore?origin={}", segment(&self.head.node))
    }

    pub(super) fn say(&self, text: &str) -> Result<(), Error> {
        if self.json { Ok(()) } else { print(text) }
    }

    pub(super) fn is_confirmed(&self, question: &str) -> Result<bool, Error> {
        Ok(self.wanted.yes || agrees(question, "restore")?)
    }

    pub(super) async fn send(
        &mut self,
        client: &Client,
        held_back: &[String],
        only_documents: bool,
        is_trial: bool,
    ) -> Result<Outcome, Error> {
        if self.wanted.settings_only {
            return Ok(Outcome::default());
        }
        let (backup, path, keys) = (&self.backup, &self.path(), &self.keys);
        let database = self.wanted.database.as_deref();
        let order = Order { client, backup, path, keys, database, held_back, only_documents };
        order.send(is_trial, &mut self.summary).await
    }

    pub(super) fn report(&self, mut done: Outcome) -> Result<(), Error> {
        let has_failed = self.summary.has_failures(&self.head) || !done.omissions.is_empty();
        self.say(&format!("{}\n{}", done.documents("were"), done.others()))?;
        if done.expired > 0 {
            eprintln!(
                "warning: {} CDRs and log entries are not kept: they are erased, or older than \
                 their retention period or this node's record_days",
                done.expired
            );
        }
        done.omissions.extend(self.summary.damage.iter().cloned());
        done.omissions.iter().for_each(|text| eprintln!("warning: {text}"));
        done.omissions.extend(self.summary.omissions.iter().cloned());
        if self.json {
            print_json(&json!(done))?;
        }
        match done.refusals {
            0 if has_failed => Err(incomplete("restore everything")),
            0 => Ok(()),
            count => Err(Error::Usage(format!("{} rejected", counted(count, "document")))),
        }
    }
}

fn read_keys(path: &Path) -> Result<Vec<String>, Error> {
    serde_json::from_str(&files::read(path)?).map_err(|error| Error::Damaged {
        file: path.display().to_string(),
        detail: format!("it is not from `fipple backup --keys`: {error}"),
    })
}
