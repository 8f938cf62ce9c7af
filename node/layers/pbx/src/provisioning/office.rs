//! What the files of an account's phones need from all of its devices and callflows.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_model::{Callflow, Fields};
use fipple_store::documents::{Documents, TYPE_INDEX};

use super::mac_address;
use crate::desk_phones::{Extensions, extension_of};

/// The most names in a telephone book. The smallest phones hold so many.
const BOOK_MAX: usize = 500;

/// How many devices to read at once.
const PAGE: usize = 100;

pub(super) struct Office {
    /// The IDs of the devices, by MAC address.
    pub(super) devices: BTreeMap<String, String>,
    pub(super) extensions: Extensions,
    pub(super) pickup: String,
    pub(super) book: Vec<(String, String)>,
}

impl Office {
    pub(super) async fn read(documents: &Documents, database: &str) -> Result<Self, Error> {
        let (mut devices, mut after) = (BTreeMap::new(), None);
        loop {
            let page = documents.find_entries(database, TYPE_INDEX, "device", after, PAGE).await?;
            let Some(last) = page.last() else { break };
            after = Some(last.document.clone());
            for entry in page {
                if let Some(mac) = mac_address(&entry.fields()) {
                    devices.entry(mac).or_insert_with(|| entry.document.clone());
                }
            }
        }
        let callflows = documents.find_all(database, TYPE_INDEX, "callflow").await?;
        let callflows: Vec<_> = callflows.iter().map(|entry| entry.fields()).collect();
        let extensions = Extensions::read(documents, database).await?;
        Ok(Self { devices, extensions, pickup: pickup(&callflows), book: book(&callflows) })
    }
}

/// SmartPBX has `*87` for pickup, and sends `**` to the mailbox.
fn pickup(callflows: &[Fields]) -> String {
    let code =
        callflows.iter().map(Callflow).find(|it| it.feature_name() == Some("directed_ext_pickup"));
    format!("*{}", code.and_then(Callflow::feature_number).unwrap_or("*"))
}

/// The callflows with a name and an extension: people, groups and rooms.
fn book(callflows: &[Fields]) -> Vec<(String, String)> {
    let entry = |callflow: Callflow<'_>| {
        let extension = extension_of(callflow)?;
        let name = Some(callflow.name()).filter(|name| !name.is_empty())?;
        Some((name.to_owned(), extension.to_owned()))
    };
    let mut book: Vec<_> = callflows.iter().map(Callflow).filter_map(entry).collect();
    book.sort_unstable();
    book.truncate(BOOK_MAX);
    book
}
