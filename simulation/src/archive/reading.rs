//! Reads the tenant's data back through one node's REST API.

use std::collections::BTreeMap;

use bytes::Bytes;
use fipple_emulator::Time;
use serde::Deserialize;
use serde_json::Value;

use super::items::Kind;
use super::tenant::ACCOUNT;
use crate::clock;
use crate::engine::Api;
use crate::prepaid::millionths;

/// Small, so that a run's listings take several pages.
const PAGE_ROWS: usize = 60;

/// An entry of any listing.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Row {
    #[serde(alias = "uuid")]
    pub(super) id: String,
    #[serde(alias = "price")]
    amount: Value,
}

impl Row {
    pub(super) fn amount(&self) -> u64 {
        millionths(&self.amount)
    }
}

/// All pages of a listing.
pub(super) struct Listing {
    pub(super) rows: Vec<Row>,
    /// Whether no page said that something may be missing.
    pub(super) claims_whole: bool,
}

pub(super) struct Reading {
    pub(super) node: usize,
    pub(super) began: Time,
    /// The sums for the invoice. They are read before the CDRs.
    pub(super) charges: Result<Listing, String>,
    pub(super) listings: BTreeMap<Kind, Result<Listing, String>>,
    /// Audio files by the IDs of their documents.
    pub(super) audio: BTreeMap<String, Result<Bytes, String>>,
}

/// Reads all listings, and the audio of these documents.
pub(super) async fn read(api: Api, node: usize, with_audio: Vec<String>) -> Reading {
    let began = clock::now();
    let charges = list(&api, &format!("{ACCOUNT}/charges")).await;
    let mut listings = BTreeMap::new();
    for (kind, path) in [
        (Kind::Cdr, RECORDS.to_owned()),
        (Kind::Booking, format!("{ACCOUNT}/ledgers/per-minute-voip")),
        (Kind::Change, format!("{ACCOUNT}/history")),
        (Kind::Text, "/v2/accounts/office/sms".to_owned()),
        (Kind::Payment, format!("{ACCOUNT}/ledgers/bank")),
        (Kind::Media, format!("{ACCOUNT}/media")),
        (Kind::Recording, format!("{ACCOUNT}/recordings")),
    ] {
        listings.insert(kind, list(&api, &path).await);
    }
    let mut audio = BTreeMap::new();
    for id in with_audio {
        let collection = if id.starts_with("recording-") { "recordings" } else { "media" };
        let file = api.raw("GET", &format!("{ACCOUNT}/{collection}/{id}/raw"), Bytes::new()).await;
        audio.insert(id, file);
    }
    Reading { node, began, charges, listings, audio }
}

const RECORDS: &str = "/v2/records";

async fn list(api: &Api, path: &str) -> Result<Listing, String> {
    #[derive(Deserialize)]
    struct Page {
        data: Vec<Row>,
        #[serde(alias = "next_start_key")]
        next: Option<String>,
        #[serde(default)]
        unanswered: Vec<Value>,
    }
    let (size, start) = match path {
        RECORDS => ("account=archive&limit", "after"),
        _ => ("page_size", "start_key"),
    };
    let mut listing = Listing { rows: Vec::new(), claims_whole: true };
    let mut rest = String::new();
    loop {
        let body =
            api.raw("GET", &format!("{path}?{size}={PAGE_ROWS}{rest}"), Bytes::new()).await?;
        let page: Page = serde_json::from_slice(&body).map_err(|error| error.to_string())?;
        listing.rows.extend(page.data);
        listing.claims_whole &= page.unanswered.is_empty();
        let Some(next) = page.next else { return Ok(listing) };
        let escaped: String = next.bytes().map(|byte| format!("%{byte:02x}")).collect();
        rest = format!("&{start}={escaped}");
    }
}
