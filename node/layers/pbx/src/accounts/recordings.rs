//! Lists an account's call recordings, newest first.

use fipple_base::Error;
use fipple_model::Recording;
use fipple_store::documents::database_of;
use fipple_store::documents::recordings::Position;
use serde_json::{Map, Value};

use super::collections::{LIST_BATCH_ROWS, LIST_SCANNED_MAX, show};
use super::filters::{CREATED, Filter};
use super::lists::summary;
use super::types::Type;
use super::{Accounts, Page, Place, Query, Rights};

/// The fields that the parameter `text` searches.
fn searched(recording: Recording<'_>) -> [&str; 5] {
    [
        recording.caller_name(),
        recording.caller_number(),
        recording.dialed_number(),
        recording.callee_name(),
        recording.callee_number(),
    ]
}

/// The filters that the store's orders can answer without reading other documents.
struct Bounds<'a> {
    call: Option<&'a str>,
    earliest_s: u64,
    latest_s: u64,
}

impl<'a> Bounds<'a> {
    fn of(query: &'a Query) -> Self {
        let mut bounds = Self { call: None, earliest_s: 0, latest_s: u64::MAX };
        for filter in &query.filters {
            match filter {
                Filter::Is { path, values, wanted: true }
                    if path == "call" && values.len() == 1 =>
                {
                    bounds.call = values.first().map(String::as_str);
                }
                Filter::Time { field: CREATED, limit_s, is_earliest } => match is_earliest {
                    true => bounds.earliest_s = *limit_s,
                    false => bounds.latest_s = *limit_s,
                },
                _ => {}
            }
        }
        bounds
    }
}

impl Accounts {
    /// A page of the recordings that both `query` and `also` admit.
    pub async fn list_recordings(
        &self,
        rights: &Rights,
        (account, kind): (&str, &'static Type),
        query: &Query,
        also: &(dyn Fn(&Map<String, Value>) -> bool + Sync),
    ) -> Result<Page, Error> {
        let Bounds { call, earliest_s, latest_s } = Bounds::of(query);
        let id = query.start_key.as_deref().unwrap_or_default();
        let named = self.entry(Place { account, kind, id }).await?;
        let start = named.map(|it| Position::of(id, &it.fields())).or_else(|| Position::parse(id));
        let newest = Position { time_s: latest_s, id: String::new() };
        let mut next = start.filter(|start| start.time_s <= latest_s).or(Some(newest));
        let (database, text) = (database_of(account), query.text.to_lowercase());
        let (mut entries, mut scanned) = (Vec::new(), 0);
        while let Some(from) = next.take() {
            let batch = self.documents().recordings(&database, call, from, LIST_BATCH_ROWS + 1);
            for (row, entry) in batch.await?.iter().enumerate() {
                let (id, mut fields) = (&entry.document, entry.fields());
                let position = Position::of(id, &fields);
                if position.time_s < earliest_s {
                    break;
                }
                if row == LIST_BATCH_ROWS {
                    next = Some(position);
                    break;
                }
                fields.insert(CREATED.to_owned(), position.time_s.into());
                let is_wanted = rights.covers(kind.name, id, &fields)
                    && query.admits(&fields)
                    && also(&fields)
                    && searched(Recording(&fields))
                        .iter()
                        .any(|it| it.to_lowercase().contains(&text));
                if (is_wanted && entries.len() == query.page_size) || scanned == LIST_SCANNED_MAX {
                    return Ok(Page {
                        entries,
                        next_start_key: Some(position.to_string()),
                        total: None,
                    });
                }
                scanned += 1;
                if is_wanted && query.is_full {
                    entries.push(show(id, entry.fields()));
                } else if is_wanted {
                    entries.push(summary(kind, id, fields));
                }
            }
        }
        Ok(Page { entries, ..Page::default() })
    }
}
