//! What the files of an account's phones need from all of its devices, callflows and contacts.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_model::{Callflow, Fields};
use fipple_store::documents::{Documents, TYPE_INDEX};

use super::mac_address;
use crate::contacts::{self, SMALLEST_DIRECTORY};
use crate::desk_phones::{Brand, Extensions, extension_of};

/// The most entries in a directory: those of Yealink's remote phone book.
const BOOK_MAX: usize = 5_000;

/// How many devices to read at once.
const PAGE: usize = 100;

pub(super) struct Office {
    /// The IDs of the devices, by MAC address.
    pub(super) devices: BTreeMap<String, String>,
    pub(super) extensions: Extensions,
    pub(super) pickup: String,
    /// Extensions come first, so that a full directory lacks only contacts.
    book: Vec<(String, String)>,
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
        let callflows = documents.without_lost_values(database, "callflow").await?;
        let callflows: Vec<_> = callflows.into_values().collect();
        let extensions = Extensions::read(documents, database).await?;
        let mut book = book(&callflows);
        book.extend(contacts::directory(documents, database).await?);
        book.truncate(BOOK_MAX);
        book.shrink_to_fit();
        Ok(Self { devices, extensions, pickup: pickup(&callflows), book })
    }

    /// As much of the directory as a brand's phones hold.
    pub(super) fn book_for(&self, brand: Brand) -> Vec<(String, String)> {
        let most = match brand {
            Brand::Polycom => SMALLEST_DIRECTORY,
            Brand::Grandstream | Brand::Snom => 1_000,
            Brand::Yealink => BOOK_MAX,
        };
        // Polycom identifies an entry by its number.
        let mut seen = BTreeSet::new();
        let all =
            self.book.iter().filter(|it| brand != Brand::Polycom || seen.insert(it.1.as_str()));
        all.take(most).cloned().collect()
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
    book
}
