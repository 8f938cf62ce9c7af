//! `/v2/restore`: the documents of a backup.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use fipple_base::Error;
use fipple_callflow::engine::text;
use fipple_cluster::Standing;
use fipple_rest::administration::Restore;
use fipple_rest::operator::RestoredDocument;
use fipple_store::documents::{PAYMENT_DOCUMENT, Restored, SavedDocument, TYPE_INDEX};
use serde::Deserialize;

use crate::backup::policy::{Verdict, goes_first, review};
use crate::runtime::http::body::{Data, RequestData};
use crate::runtime::http::idempotency::NoKey;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::query::Parameters;
use crate::runtime::http::route::Content::List;
use crate::runtime::http::route::{Route, route};
use crate::runtime::state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    let summary = "Restore documents from a backup, or report what that would change";
    vec![
        route(Method::POST, "/v2/restore", restore, summary)
            .describe("It never sets back balances, credentials or erasures.")
            .parameters(&["BackupOrigin"])
            .takes("Restore")
            .returns(List("RestoredDocument"))
            .errors(&[409, 429, 503]),
    ]
}

#[derive(Deserialize)]
pub(crate) struct Origin {
    /// The node that took the backup.
    origin: Option<String>,
}

impl Origin {
    pub(crate) fn is_same_cluster(&self, state: &ApiState) -> bool {
        let node = self.origin.as_ref().and_then(|node| node.parse().ok());
        node.is_some_and(|it| state.cluster.registry().borrow().standing(it) != Standing::Unknown)
    }
}

impl RequestData for Restore {
    const EXAMPLE: &'static str = concat!(
        r#"{"data":{"documents":[{"database":"account.1","document":"desk","fields":{}}],"#,
        r#""trial":true}}"#
    );
}

/// `POST /v2/restore`
async fn restore(
    State(state): State<Arc<ApiState>>,
    _: NoKey,
    Parameters(origin): Parameters<Origin>,
    Data(Restore { documents, keys, trial }): Data<Restore>,
) -> Result<Success, Failure> {
    if !trial {
        state.documents.give_up_if_alone();
        state.documents.import_keys(&keys).await?;
    }
    let run = &Run { state: &state, is_same_cluster: origin.is_same_cluster(&state), trial };
    let (first, others): (Vec<_>, Vec<_>) =
        documents.into_iter().enumerate().partition(|(_, saved)| goes_first(saved));
    let mut entries = Vec::new();
    for group in [first, others] {
        #[cfg(feature = "server")]
        match state.retention.refresh().await {
            // A trial has to work on the node that needs the restore. It has its erasures on file.
            Err(Error::CatchingUp) if trial => {}
            refreshed => refreshed?,
        }
        for (_, saved) in &group {
            run.revive_payments(saved).await?;
        }
        let work =
            group.into_iter().map(|(place, saved)| async move { (place, run.entry(saved).await) });
        entries.extend(state.documents.in_bulk(work.collect::<Vec<_>>()).await);
    }
    entries.sort_by_key(|(place, _)| *place);
    Success::ok(&entries.into_iter().map(|(_, entry)| entry).collect::<Vec<_>>())
}

struct Run<'a> {
    state: &'a ApiState,
    is_same_cluster: bool,
    trial: bool,
}

impl Run<'_> {
    /// A deleted account also gets back the payments that it had after the backup.
    async fn revive_payments(&self, account: &SavedDocument) -> Result<(), Error> {
        let documents = &self.state.documents;
        if self.trial
            || text(&account.fields, TYPE_INDEX) != "account"
            || !documents.is_deleted(&account.database, &account.document).await?
        {
            return Ok(());
        }
        let mut deleted = documents.lately_deleted(&account.database, PAYMENT_DOCUMENT).await?;
        deleted.sort_by_key(|saved| !goes_first(saved));
        for saved in &mut deleted {
            self.restore(saved).await?;
        }
        Ok(())
    }

    async fn entry(&self, mut saved: SavedDocument) -> RestoredDocument {
        let (outcome, note, error) = match self.restore(&mut saved).await {
            Ok((outcome, note)) => (Some(outcome), note, None),
            Err(error) => (None, None, Some(error.to_string())),
        };
        let names = ["name", "first_name", "last_name"].map(|field| text(&saved.fields, field));
        let note = note.map(|why| match names.join(" ").trim() {
            "" => why.to_owned(),
            name => format!("{why} ({} {name:?})", text(&saved.fields, TYPE_INDEX)),
        });
        RestoredDocument {
            database: saved.database,
            document: saved.document,
            outcome,
            error,
            note,
        }
    }

    async fn restore(
        &self,
        saved: &mut SavedDocument,
    ) -> Result<(Restored, Option<&'static str>), Error> {
        #[cfg(feature = "server")]
        if self.state.retention.rules().erases_document(&saved.database, &saved.fields) {
            return Ok((Restored::Skipped, None));
        }
        let documents = &self.state.documents;
        let (present, is_deleted) = documents.present(saved).await?;
        let fields = present.as_ref().map(|entry| entry.fields());
        // Deletions are forgotten after a week, but this cluster once had all that its backup has.
        let note = match review(saved, fields.as_ref(), is_deleted || self.is_same_cluster) {
            Verdict::Skip => return Ok((Restored::Skipped, None)),
            Verdict::Withhold(why) => return Ok((Restored::Skipped, Some(why))),
            Verdict::Amend(why) => Some(why),
            Verdict::Restore => None,
        };
        Ok(match documents.restore_one(saved, present.as_deref(), self.trial).await? {
            // A checkpoint has caught up with its switch, which sets nothing back.
            Restored::Changed if saved.document.starts_with(PAYMENT_DOCUMENT) => {
                (Restored::Same, note)
            }
            outcome => (outcome, note),
        })
    }
}
