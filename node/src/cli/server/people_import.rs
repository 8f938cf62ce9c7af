//! `fipple person import`

use std::time::Duration;

use clap::Args;
use fipple_model::{Document, Task, TaskStatus};
use fipple_pbx::accounts::people::is_duplicate;
use fipple_rest::account::{ImportedExtension, PeopleImport, Person};
use fipple_rest::read;
use serde_json::json;
use tokio::sync::watch;
use tokio::time::sleep;

use super::spreadsheets::{Spreadsheet, check, described};
use crate::Error;
use crate::cli::client::Client;
use crate::cli::existing::{Existing, IfMissing};
use crate::cli::lookup::find_account;
use crate::cli::output::{agrees, print, print_json};
use crate::cli::table::{Table, cell};
use crate::cli::terminal::progress::with_count;

/// How often the task is asked how far it is.
const POLL: Duration = Duration::from_millis(250);

#[derive(Args)]
pub(crate) struct Options {
    /// The account's name or ID
    account: String,
    #[command(flatten)]
    spreadsheet: Spreadsheet,
    /// Only show how the file is read
    #[arg(long)]
    dry_run: bool,
    /// Do not ask before adding the people
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    /// Skip the people that exist already
    #[arg(long)]
    if_missing: bool,
}

pub(super) async fn import(client: &Client, wanted: Options, json: bool) -> Result<(), Error> {
    let found = find_account(client, &wanted.account).await?;
    let account = found.path();
    let query = wanted.spreadsheet.query()?;
    let path = format!("{account}/people/raw?{query}&if_missing={}", wanted.if_missing);
    let file = wanted.spreadsheet.read()?;
    let answer = client.upload(&format!("{path}&preview=true"), file.clone()).await?;
    let PeopleImport { people, existing, extensions, refused, notes, layout, .. } = read(&answer)?;
    check(&layout, json)?;
    if people == 0 && existing > 0 {
        let what = "everybody in the list".to_owned();
        let all = Existing { what, id: &found.id, advice: String::new() };
        return IfMissing { if_missing: true }.found(&all, json);
    }
    // The node has skipped nobody, perhaps because it is too old for that.
    if existing == 0 {
        refuse_duplicates(client, &account, &extensions).await?;
    }
    if !json {
        let errors = refused.iter().map(|it| format!("row {}: {}", it.row, it.error));
        let notes = notes.iter().cloned().chain(errors);
        let notes: String = notes.map(|note| cell(&note) + "\n").collect();
        let (columns, extensions) = (described(&layout), listed(&extensions));
        print(&format!("{columns}\n\n{extensions}\n\n{notes}People in the list: {people}."))?;
        if existing > 0 {
            print(&format!("Skipped, because they exist already: {existing}."))?;
        }
    } else if wanted.dry_run {
        print_json(&answer)?;
    }
    if wanted.dry_run || !wanted.yes && !agrees("Add these people?", "add them")? {
        return Ok(());
    }
    let started: PeopleImport = read(&client.upload(&path, file).await?)?;
    let task = format!("{account}/tasks/{}", started.task_id.unwrap_or_default());
    let added = follow(client, &task, people).await?;
    let failures = failures(client, &task).await?;
    if json {
        let rows = failures.iter().map(|(row, error)| json!({ "row": row, "error": error }));
        print_json(&json!({ "added": added, "notes": notes, "failures": Vec::from_iter(rows) }))?;
    } else {
        let rows =
            failures.iter().map(|(row, error)| format!("row {}: {}\n", cell(row), cell(error)));
        print(&format!("{}Added {added} of {people}.", rows.collect::<String>()))?;
    }
    match added < people as u64 {
        true => Err(Error::Incomplete("not everybody in the list was added".to_owned())),
        false => Ok(()),
    }
}

/// A row with an extension cannot make a duplicate: it fails if that is taken.
async fn refuse_duplicates(
    client: &Client,
    account: &str,
    rows: &[ImportedExtension],
) -> Result<(), Error> {
    let all: Vec<Person> = read(&client.get(&format!("{account}/people?paginate=false")).await?)?;
    for row in rows.iter().filter(|row| row.is_assigned) {
        if let Some(person) = all.iter().find(|person| is_duplicate(person, &row.name, None)) {
            let advice = "Add --if-missing to skip those who do, or give a namesake an extension";
            let existing = Existing { what: person.name(), id: &person.id, advice: advice.into() };
            return Err(existing.refusal());
        }
    }
    Ok(())
}

fn listed(extensions: &[ImportedExtension]) -> String {
    let mut table = Table::new(["NAME", "EXTENSION"]);
    for ImportedExtension { name, extension, is_assigned, is_refused } in extensions {
        let remark = match is_assigned {
            _ if *is_refused => " (refused)",
            true => " (new)",
            false => "",
        };
        table.row([cell(name), cell(extension) + remark]);
    }
    table.render().trim_end().to_owned()
}

/// Waits until the task has ended or stopped. Returns how many people it has added.
async fn follow(client: &Client, path: &str, people: usize) -> Result<u64, Error> {
    let (done, counts) = watch::channel(0);
    let polling = async {
        loop {
            let answer = client.get(path).await?;
            let task = Task(Document::of(&answer).0);
            if task.status() != TaskStatus::Executing {
                return Ok(task.succeeded());
            }
            done.send_replace(task.succeeded() + task.failed());
            sleep(POLL).await;
        }
    };
    with_count(|| format!("{} of {people} people", *counts.borrow()), polling).await
}

/// The rows that have failed, and why.
async fn failures(client: &Client, task: &str) -> Result<Vec<(String, String)>, Error> {
    let mut output = Vec::new();
    client.download(&format!("{task}/output"), &mut output).await?;
    let lines = csv::Reader::from_reader(&output[..]).into_deserialize().flatten();
    let failed = lines.filter(|(_, id, _): &(String, String, String)| id.is_empty());
    Ok(failed.map(|(row, _, error)| (row, error)).collect())
}
