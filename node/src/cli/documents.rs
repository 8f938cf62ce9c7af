//! `fipple docs`: the cluster's shared configuration.

use std::io::Read;
use std::path::Path;
use std::time::Duration;

use clap::Subcommand;
use fipple_api::data::documents::API_CHANGES_WAIT_MAX_SECONDS;
use fipple_rest::operator::{
    ChangedDocument, Conflict, DatabaseCopy, Document, DocumentChange, FieldWrite, ResolvedConflict,
};
use fipple_rest::{Envelope, read};
use fipple_store::documents::CLUSTER_DATABASE;
use hyper::Method;
use serde_json::{Value, json};

use super::client::{Client, segment};
use super::existing::{Existing, IfMissing};
use super::output::{print, print_json, print_on};
use super::table::{Table, cell, moment, or_dash};
use super::{conflicts, files};
use crate::Error;

/// How long it waits for a copy of a database: 100,000 documents over a slow link.
pub const CLIENT_PULL_TIMEOUT: Duration = Duration::from_secs(600);

pub(super) const HELP: &str = r#"Examples:
  fipple docs list                                        list the databases
  fipple docs list account.1                              list the documents of a database
  fipple docs get account.1 desk
  fipple docs put account.1 desk '{"name":"Desk"}'        create a document, or replace it
  fipple docs put account.1 desk --merge '{"floor":2}'    change only the given fields
  fipple docs put account.1 menu @menu.json               read a file; - reads standard input
  fipple docs edit account.1 desk
  fipple docs history account.1 desk
  fipple docs restore account.1 desk 4f2a81c0             undo what came after this change
  fipple docs watch account.1                             print changes as they happen
  fipple docs conflicts

You can write on any node, even one that is cut off. If two people change different fields of a
document, both changes stay.

Passwords, keys and PINs (except a conference's) are encrypted. Reading a document shows "(secret)"
instead. If you write "(secret)" back, the secret stays as it is."#;

const RESOLVE_HELP: &str = "Examples:
  fipple docs resolve number 100 account.1 reception    the other documents lose the number
  fipple docs resolve deletion keep account.1 ada       the edit stands
  fipple docs resolve deletion delete account.1 ada     the deletion stands";

#[derive(Subcommand)]
pub(super) enum Docs {
    /// List the databases, or the documents of one
    List {
        /// The database
        database: Option<String>,
        /// Start after this name
        #[arg(long, value_name = "NAME")]
        after: Option<String>,
    },
    /// Show a document
    Get {
        /// The database
        database: String,
        /// The document
        document: String,
        /// Show it as it was after this change. `fipple docs history` lists them
        #[arg(long, value_name = "CHANGE")]
        at: Option<String>,
    },
    /// Create a document, or replace all of its fields
    Put {
        /// The database
        database: String,
        /// The document
        document: String,
        /// The fields as a JSON object, @FILE to read a file, or - to read standard input
        #[arg(value_name = "JSON")]
        fields: String,
        /// Change only the given fields. null removes a field
        #[arg(long, conflicts_with = "if_missing")]
        merge: bool,
        /// Create the database without a warning if it does not exist
        #[arg(long)]
        create: bool,
        /// Write only if the document still has this revision
        #[arg(long, conflicts_with = "if_missing")]
        revision: Option<String>,
        #[command(flatten)]
        if_missing: IfMissing,
    },
    /// Change a document in your editor ($VISUAL or $EDITOR)
    Edit {
        /// The database
        database: String,
        /// The document
        document: String,
    },
    /// Show who changed what in a document, and when
    History {
        /// The database
        database: String,
        /// The document
        document: String,
    },
    /// Erase the earlier versions of a document on all nodes, with their passwords
    #[cfg(feature = "server")]
    EraseHistory {
        /// The database
        database: String,
        /// The document
        document: String,
    },
    /// Restore an earlier version of a document
    Restore {
        /// The database
        database: String,
        /// The document
        document: String,
        /// The change, as listed by `fipple docs history`
        change: String,
    },
    /// Delete a document
    Delete {
        /// The database
        database: String,
        /// The document
        document: String,
    },
    /// Print a line for each changed document in a database, until you stop it
    #[command(
        after_help = "Example:\n  fipple docs watch account.1 --since 0 --json | while read -r \
                      change; do ...; done"
    )]
    Watch {
        /// The database
        database: String,
        /// Start after the change with this number. 0 prints all documents first [default: only
        /// new changes]
        #[arg(long, value_name = "NUMBER")]
        since: Option<u64>,
    },
    /// Fetch a copy of a database that this node does not keep. The copy is not updated
    Pull {
        /// The database
        database: String,
    },
    /// List values that must be unique but are in several documents, deletions that an edit has
    /// undone, and fields to which people have written different values at the same time
    Conflicts,
    /// Decide which document keeps such a value, or whether such a deletion stands
    #[command(after_help = RESOLVE_HELP)]
    Resolve {
        /// The kind of value, as listed by `fipple docs conflicts`
        kind: String,
        /// The value. For a deletion, `keep` or `delete`
        value: String,
        /// The database of the document
        database: String,
        /// The document that keeps the value, or whose deletion was undone
        document: String,
    },
    /// Switch to the newest storage formats: automerge for documents, and files for audio. All
    /// nodes must run this release, and you cannot go back to an older one
    Upgrade,
}

impl Docs {
    /// The database that the command names.
    fn database(&self) -> Option<&str> {
        match self {
            Self::List { database, .. } => database.as_deref(),
            Self::Get { database, .. }
            | Self::Put { database, .. }
            | Self::Edit { database, .. }
            | Self::History { database, .. }
            | Self::Restore { database, .. }
            | Self::Delete { database, .. }
            | Self::Watch { database, .. }
            | Self::Pull { database }
            | Self::Resolve { database, .. } => Some(database),
            #[cfg(feature = "server")]
            Self::EraseHistory { database, .. } => Some(database),
            Self::Conflicts | Self::Upgrade => None,
        }
    }
}

pub(super) async fn run(client: Client, command: Docs, json: bool) -> Result<(), Error> {
    let client = match command {
        Docs::Pull { .. } => client.with_timeout(CLIENT_PULL_TIMEOUT),
        _ => client,
    };
    let database = command.database().map(str::to_owned);
    match (carry_out(&client, command, json).await, database) {
        (Err(Error::Answer { status, code, message }), Some(database))
            if code == "unknown_document" =>
        {
            if !exists(&client, &database).await {
                return Err(unknown_database(&database));
            }
            let hint = format!("To list the documents, run `fipple docs list {database}`");
            Err(Error::Answer { status, code, message: format!("{message}. {hint}") })
        }
        (done, _) => done,
    }
}

/// Whether a database exists, as far as this node can tell.
async fn exists(client: &Client, database: &str) -> bool {
    let path = format!("/v2/databases/{}/documents?limit=1", segment(database));
    match client.get(&path).await {
        Ok(Value::Array(documents)) if !documents.is_empty() => true,
        // All of its documents may have been deleted.
        Ok(_) => match all_pages(client, "/v2/databases", None).await {
            Ok(databases) => {
                database == CLUSTER_DATABASE || databases.iter().any(|name| name == database)
            }
            Err(_) => true,
        },
        // It may be on other nodes.
        Err(_) => true,
    }
}

fn unknown_database(database: &str) -> Error {
    Error::Answer {
        status: 404,
        code: "unknown_database".into(),
        message: format!(
            "there is no database {database}. To list the databases, run `fipple docs list`"
        ),
    }
}

async fn carry_out(client: &Client, command: Docs, json: bool) -> Result<(), Error> {
    match command {
        Docs::List { database: None, after } => databases(client, after, json).await,
        Docs::List { database: Some(database), after } => {
            documents(client, &database, after, json).await
        }
        Docs::Get { database, document, at } => {
            let path = match at {
                Some(change) => path_of_change(client, &database, &document, &change).await?,
                None => path_of(&database, &document),
            };
            let answer = client.get_envelope(&path).await?;
            print_json(if json { &answer } else { &answer["data"] })
        }
        Docs::Put { database, document, fields, merge, create, revision, if_missing } => {
            let fields = read_fields(&fields)?;
            let path = path_of(&database, &document);
            if if_missing.if_missing {
                let what = format!("the document {document}");
                let existing = Existing { what, id: &document, advice: String::new() };
                match client.get(&path).await {
                    Err(Error::Answer { status: 404, .. }) => {}
                    present => return present.and_then(|_| if_missing.found(&existing, json)),
                }
            }
            let method = if merge { Method::PATCH } else { Method::POST };
            let written = client.write(method, &path, &fields, revision.as_deref()).await;
            let written = match written {
                // A document with a revision exists, or was deleted.
                Err(Error::Answer { status: 404, .. }) if !merge && revision.is_none() => {
                    let is_new = !create && !exists(client, &database).await;
                    let written = client.write(Method::PUT, &path, &fields, None).await;
                    if is_new && written.is_ok() {
                        eprintln!(
                            "warning: created the database {database}, which did not exist. If \
                             that is not what you meant, run: fipple docs delete {database} \
                             {document}"
                        );
                    }
                    written
                }
                written => written,
            }?;
            #[cfg(feature = "server")]
            if json!(fields)["enabled"] == false
                && database == fipple_store::documents::database_of(&document)
            {
                super::server::emergency::warn_of_callbacks(client, &document).await;
            }
            let revision = or_dash(read::<Envelope>(&written)?.revision);
            if json {
                print_json(&written)
            } else {
                print(&format!("{document}: written, revision {revision}"))
            }
        }
        Docs::Edit { database, document } => {
            super::edit::edit(client, &path_of(&database, &document), json).await
        }
        Docs::History { database, document } => history(client, &database, &document, json).await,
        #[cfg(feature = "server")]
        Docs::EraseHistory { database, document } => {
            super::server::erasing::erase_history(
                client,
                (&path_of(&database, &document), &document),
                json,
            )
            .await
        }
        Docs::Restore { database, document, change } => {
            let path = path_of_change(client, &database, &document, &change).await?;
            let restored = client.send_for_data(Method::POST, &path).await?;
            if json {
                print_json(&restored)
            } else {
                print(&format!("{document}: restored to change {change}"))
            }
        }
        Docs::Upgrade => super::formats::upgrade(client, json).await,
        Docs::Delete { database, document } => {
            client.send_for_data(Method::DELETE, &path_of(&database, &document)).await?;
            if json {
                print_json(&json!({ "deleted": document }))
            } else {
                print(&format!("{document}: deleted"))
            }
        }
        Docs::Watch { database, since } => watch(client, &database, since, json).await,
        Docs::Pull { database } => {
            let path = format!("/v2/databases/{}/copy", segment(&database));
            let pulled = client.send_for_data(Method::POST, &path).await?;
            if json {
                return print_json(&pulled);
            }
            let DatabaseCopy { documents, from } = read(&pulled)?;
            print(&format!(
                "{documents} documents copied from {from}. The copy stays as it is until you \
                 pull again"
            ))
        }
        Docs::Conflicts => conflicts::list(client, json).await,
        Docs::Resolve { kind, value, database, document } => {
            let asked = json!({
                "index": kind,
                "value": value,
                "database": database,
                "document": document,
            });
            let resolved = client.post("/v2/cluster/conflicts", asked).await?;
            if json {
                return print_json(&resolved);
            }
            let ResolvedConflict { taken_from } = read(&resolved)?;
            let losers: Vec<_> = taken_from.into_iter().map(|[_, document]| document).collect();
            if kind == Conflict::DELETION {
                return print(&match losers[..] {
                    [] => format!("{document} stays"),
                    _ => format!("Deleted again: {}", losers.join(", ")),
                });
            }
            print(&format!(
                "{document} keeps the {kind} {value}. Removed from: {}",
                or_dash(Some(losers.join(", ")))
            ))
        }
    }
}

fn path_of(database: &str, document: &str) -> String {
    format!("/v2/databases/{}/documents/{}", segment(database), segment(document))
}

/// The path of a change. Its beginning is enough to name it.
async fn path_of_change(
    client: &Client,
    database: &str,
    document: &str,
    change: &str,
) -> Result<String, Error> {
    let path = format!("{}/history", path_of(database, document));
    let changes: Vec<DocumentChange> = read(&client.get(&path).await?)?;
    let mut found = changes.iter().filter(|one| one.id.starts_with(change));
    match (found.next(), found.next()) {
        (Some(one), None) => Ok(format!("{path}/{}", one.id)),
        (None, _) => Err(Error::Usage(format!(
            "{document} has no change {change}. To list its changes, run `fipple docs history \
             {database} {document}`"
        ))),
        _ => {
            Err(Error::Usage(format!("several changes start with {change}: enter more characters")))
        }
    }
}

fn read_fields(argument: &str) -> Result<Value, Error> {
    let json = match (argument, argument.strip_prefix('@')) {
        ("-", _) => {
            let mut text = String::new();
            std::io::stdin()
                .read_to_string(&mut text)
                .map_err(Error::io("read the standard input"))?;
            text
        }
        (_, Some(path)) => files::read(Path::new(path))?,
        (json, None) => json.to_owned(),
    };
    match serde_json::from_str(json.trim_start_matches(files::BYTE_ORDER_MARK)) {
        Ok(fields @ Value::Object(_)) => Ok(fields),
        _ if Path::new(argument).is_file() => {
            Err(Error::Usage(format!("to read the fields from a file, write @{argument}")))
        }
        Ok(_) => Err(Error::Usage(
            "the fields have to be a JSON object, such as {\"name\":\"Desk\"}".into(),
        )),
        Err(error) => Err(Error::Usage(format!(
            "the fields are not valid JSON: {error}. An example: {{\"name\":\"Desk\"}}"
        ))),
    }
}

/// Fetches every page of a list.
async fn all_pages(
    client: &Client,
    path: &str,
    mut after: Option<String>,
) -> Result<Vec<Value>, Error> {
    let mut all = Vec::new();
    loop {
        let after_it = after.map(|after| format!("&after={}", segment(&after))).unwrap_or_default();
        let mut page = client.get_envelope(&format!("{path}?limit=1000{after_it}")).await?;
        if let Value::Array(rows) = page["data"].take() {
            all.extend(rows);
        }
        after = read::<Envelope>(&page)?.next;
        if after.is_none() {
            return Ok(all);
        }
    }
}

async fn databases(client: &Client, after: Option<String>, json: bool) -> Result<(), Error> {
    let databases = all_pages(client, "/v2/databases", after).await?;
    if json {
        return print_json(&Value::Array(databases));
    }
    print(&read::<Vec<String>>(&databases.into())?.join("\n"))
}

async fn documents(
    client: &Client,
    database: &str,
    after: Option<String>,
    json: bool,
) -> Result<(), Error> {
    let path = format!("/v2/databases/{}/documents", segment(database));
    let documents = all_pages(client, &path, after).await?;
    if documents.is_empty() && !exists(client, database).await {
        return Err(unknown_database(database));
    }
    if json {
        return print_json(&Value::Array(documents));
    }
    let mut table = Table::new(["DOCUMENT", "TYPE", "NAME", "REVISION"]);
    for document in &documents {
        let Document::<Value> { id, revision, fields } = read(document)?;
        let [kind, name] = ["pvt_type", "name"].map(|field| or_dash(fields[field].as_str()));
        table.row([id, kind, name, revision]);
    }
    print(&table.render())
}

async fn history(client: &Client, database: &str, document: &str, json: bool) -> Result<(), Error> {
    let changes = client.get(&format!("{}/history", path_of(database, document))).await?;
    if json {
        return print_json(&changes);
    }
    let mut table = Table::new(["ID", "WHEN", "BY", "IN EFFECT", "CHANGE"]);
    for change in read::<Vec<DocumentChange>>(&changes)? {
        let when = or_dash(change.time_ms.map(|at_ms| moment(at_ms, client.now_ms())));
        let by = change.author_name.unwrap_or(change.author);
        let counts = if change.counts { "yes" } else { "no" };
        let write = |write: &FieldWrite| {
            let value = if write.removed { "removed".to_owned() } else { write.value.to_string() };
            format!("{}: {}", field_name(&write.path), shortened(&value))
        };
        let writes = change.writes.iter().map(write).collect::<Vec<_>>().join(", ");
        let what = if change.deleted { "deleted".to_owned() } else { writes };
        let id = change.id.chars().take(SHOWN_ID).collect();
        table.row([id, when, by, counts.to_owned(), what]);
    }
    print(&table.render())
}

/// Prints every change of a database, page by page.
async fn watch(
    client: &Client,
    database: &str,
    since: Option<u64>,
    json: bool,
) -> Result<(), Error> {
    let path = format!("/v2/databases/{}/changes?limit=1000", segment(database));
    let (mut last, mut is_now) = (since.unwrap_or_default(), since.is_some());
    if !exists(client, database).await {
        eprintln!("warning: there is no database {database} yet; waiting for its first document");
    }
    loop {
        let wait_seconds = if is_now { API_CHANGES_WAIT_MAX_SECONDS } else { 0 };
        let response =
            client.get(&format!("{path}&since={last}&wait_seconds={wait_seconds}")).await?;
        let changes: Vec<ChangedDocument> = read(&response)?;
        for (index, change) in changes.iter().enumerate() {
            last = change.sequence;
            let what = if change.deleted { "deleted" } else { "changed" };
            let line = if json {
                response[index].to_string()
            } else {
                format!("{last} {} {what}", change.id)
            };
            if is_now && !print_on(&line)? {
                return Ok(());
            }
        }
        // Without --since, the changes before now are skipped.
        is_now |= changes.is_empty();
    }
}

/// How much of a change's ID the history shows: enough to tell the changes of a document apart.
const SHOWN_ID: usize = 8;

pub(super) fn field_name(path: &[String]) -> String {
    path.iter().map(|key| cell(key)).collect::<Vec<_>>().join(".")
}

/// The start of a value. --json prints all of it.
pub(super) fn shortened(value: &str) -> String {
    const SHOWN: usize = 60;
    let cut: String = value.chars().take(SHOWN).collect();
    if cut.len() < value.len() { cut + "..." } else { cut }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_in_place_of_the_fields_needs_an_at_sign() {
        let path = std::env::temp_dir().join(format!("fipple-fields-{}.json", std::process::id()));
        super::super::belonging::write_secret(&path, b"\xef\xbb\xbf{\"name\":\"Desk\"}").unwrap();
        let name = path.to_str().unwrap();
        let said = read_fields(name).unwrap_err().to_string();
        assert!(said.ends_with(&format!("write @{name}")), "{said}");
        assert_eq!(read_fields(&format!("@{name}")).unwrap()["name"], "Desk");
        std::fs::remove_file(&path).unwrap();
        let said = read_fields(name).unwrap_err().to_string();
        assert!(said.contains("not valid JSON"), "{said}");
        assert!(read_fields("[1]").unwrap_err().to_string().contains("JSON object"));
    }
}
