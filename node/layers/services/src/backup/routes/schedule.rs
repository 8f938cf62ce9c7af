//! The backup schedule and its results, under `/v2/backup`.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{Method, StatusCode};
use fipple_rest::administration::NewRecoveryKey;

use crate::backup::schedule::{Job, Scheduler, Setup};
use crate::backup::{RecoveryKey, Summary};
use crate::runtime::http::body::{Data, RequestData};
use crate::runtime::http::idempotency::NoKey;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::{Content, Route, route};
use crate::runtime::state::ApiState;

const STATUS: &str = "BackupStatus";

pub(crate) fn routes() -> Vec<Route> {
    let routes = [
        route(Method::GET, "/v2/backup/status", status, "Get the backup schedule and its results")
            .returns(Content::Data(STATUS)),
        route(Method::POST, "/v2/backup/recovery_key", new_key, "Generate a recovery key")
            .describe("Stores nothing. Save the key, then send it with the schedule.")
            .returns(Content::Data("RecoveryKey")),
        route(Method::PUT, "/v2/backup/schedule", set_up, "Schedule backups")
            .describe("Tests the target, and starts a backup. Missing fields keep their values.")
            .takes("BackupSetup")
            .returns(Content::Data(STATUS)),
        route(Method::DELETE, "/v2/backup/schedule", turn_off, "End scheduled backups")
            .describe("The snapshots stay.")
            .returns(Content::Data(STATUS)),
        route(Method::POST, "/v2/backup/run", run, "Run the scheduled backup now").accepts(STATUS),
        route(Method::POST, "/v2/backup/verify", verify, "Verify the latest scheduled backup")
            .accepts(STATUS),
        route(Method::POST, "/v2/backup/manual", note_manual, "Report a manual backup")
            .describe("It then counts as the latest backup. `fipple backup` does this itself.")
            .takes("BackupSummary")
            .returns(Content::Data("BackupSummary")),
    ];
    routes.map(|route| route.errors(&[409, 429, 503])).into()
}

impl RequestData for Setup {
    const EXAMPLE: &'static str =
        r#"{"data":{"target":"/mnt/backup","recovery_key":"KEY","recovery_key_saved":true}}"#;
}

impl RequestData for Summary {
    const EXAMPLE: &'static str = r#"{"data":{"documents":120,"omissions":[]}}"#;
}

type Node = State<Arc<ApiState>>;

async fn status(state: Node) -> Result<Success, Failure> {
    Success::coded(state.service::<Scheduler>()?.status().await?)
}

async fn new_key(state: Node, _: NoKey) -> Result<Success, Failure> {
    let key = RecoveryKey::generate(&state.host)?;
    Success::ok(&NewRecoveryKey { recovery_key: key.text(), id: key.id() })
}

async fn set_up(state: Node, _: NoKey, Data(setup): Data<Setup>) -> Result<Success, Failure> {
    state.service::<Scheduler>()?.set_up(setup).await?;
    status(state).await
}

async fn turn_off(state: Node, _: NoKey) -> Result<Success, Failure> {
    state.service::<Scheduler>()?.turn_off().await?;
    status(state).await
}

async fn run(state: Node, _: NoKey) -> Result<Success, Failure> {
    request(state, Job::Backup).await
}

async fn verify(state: Node, _: NoKey) -> Result<Success, Failure> {
    request(state, Job::Verify).await
}

async fn request(state: Node, job: Job) -> Result<Success, Failure> {
    state.service::<Scheduler>()?.request(job).await?;
    Ok(status(state).await?.status(StatusCode::ACCEPTED))
}

async fn note_manual(
    state: Node,
    _: NoKey,
    Data(summary): Data<Summary>,
) -> Result<Success, Failure> {
    state.service::<Scheduler>()?.note_manual(summary.clone()).await?;
    Success::ok(&summary)
}
