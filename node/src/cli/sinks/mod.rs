//! Sinks: where `fipple records follow` writes call records.
//!
//! A sink stores the position in the feed together with the records, and drops those that it has
//! had. `postgres` does both in one transaction. `files` and `web` cannot, so a `ledger` does it
//! for them.

mod files;
mod ledger;
mod postgres;
mod postgres_server;
mod web;

use std::io;
use std::path::Path;
use std::time::Duration;

use async_trait::async_trait;
use fipple_cluster::net::Host;
use ledger::Ledger;
use serde_json::Value;
use tokio::time::timeout;

use crate::Error;

/// How often a sink gets new records. A node gets them from its switch every five seconds.
const INTERVAL: Duration = Duration::from_secs(2);

/// How long a server may take for one page of records, which usually takes under a second.
const SERVER_TIMEOUT: Duration = Duration::from_secs(60);

#[async_trait]
pub(crate) trait Sink: Send {
    /// The position that was stored last; none for a new sink.
    async fn position(&mut self) -> Result<Option<String>, Error>;

    /// Stores the records that are new, and the position after them. Returns how many were new.
    async fn write(&mut self, records: &[Value], position: &str) -> Result<u64, Error>;

    /// How often it wants new records.
    fn interval(&self) -> Duration {
        INTERVAL
    }
}

/// What the command line says about a sink.
pub(crate) struct Settings {
    /// The only account whose records it gets. Each has a position of its own.
    pub(crate) account: Option<String>,
    pub(crate) table: Option<String>,
    pub(crate) is_csv: bool,
    pub(crate) secret: Option<String>,
}

/// The sink that a URL or a path means. No server is asked yet.
///
/// # Errors
/// If it is none, or a setting is for another kind.
pub(crate) fn open(
    host: Host,
    data_dir: &Path,
    to: &str,
    Settings { account, table, is_csv, secret }: Settings,
) -> Result<Box<dyn Sink>, Error> {
    let scheme = to.split_once("://").map(|(scheme, _)| scheme);
    let is_postgres = matches!(scheme, Some("postgres" | "postgresql"));
    let is_web = matches!(scheme, Some("http" | "https"));
    let account = account.unwrap_or_default();
    let wrong = |why: &str| Err(Error::Usage(why.to_owned()));
    match scheme {
        _ if table.is_some() && !is_postgres => wrong("--table is for PostgreSQL"),
        _ if secret.is_some() && !is_web => wrong("--secret works only with an HTTP URL"),
        Some(_) if is_csv => wrong("--csv is for files"),
        _ if is_postgres => Ok(Box::new(postgres::Postgres::new(host, to, table, &account)?)),
        _ if is_web => {
            let web = web::Web::new(host, to, secret)?;
            let name = format!("sink-{:x}.redb", md5::compute(web.name() + &account));
            Ok(Box::new(Ledger::open(&data_dir.join(name), web)?))
        }
        Some(_) => wrong("--to takes postgres://, http://, https:// or a folder"),
        None => {
            let files = files::Files::new(Path::new(to), is_csv)?;
            Ok(Box::new(Ledger::open(
                &Path::new(to).join(format!(".fipple{account}.redb")),
                files,
            )?))
        }
    }
}

type Problem = Box<dyn std::error::Error + Send + Sync>;

/// Waits for a server, and names it in errors. URLs can have passwords, so errors have none.
async fn at_server<T>(
    server: &str,
    work: impl Future<Output = Result<T, Problem>>,
) -> Result<T, Error> {
    let result = timeout(SERVER_TIMEOUT, work).await.unwrap_or_else(|_| Err("no answer".into()));
    result.map_err(|problem| {
        let cause = problem.source().map(|cause| format!(": {cause}")).unwrap_or_default();
        failure(format!("write to {server}"), format!("{problem}{cause}"))
    })
}

/// The error "cannot `action`: `why`".
pub(crate) fn failure(action: impl Into<String>, why: impl ToString) -> Error {
    Error::io(action.into())(io::Error::other(why.to_string()))
}
