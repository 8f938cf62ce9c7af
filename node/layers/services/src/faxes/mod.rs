//! Sends faxes.
//!
//! A fax is a document, and its pages are kept like a recording. A PDF is drawn when it is uploaded
//! (`converting`). One node then hands the fax to a switch and asks for the result (`sending`). The
//! switch dials and sends by itself, so no death of a node breaks a fax off. The callflow module
//! `receive_fax` and `records/faxes.rs` receive them.

mod converting;
mod feature;
mod header;
mod routes;
mod sending;

use std::sync::Arc;

pub use converting::{COMMAND, serve};
pub(crate) use feature::FaxesFeature;
use fipple_base::Error;
use fipple_base::fair_share::Shares;
use fipple_base::message::Message;
use fipple_base::peer_requests::PeerResult;
use fipple_callflow::GREGORIAN_1970_S;
use fipple_crdt::{Edit, Write};
use fipple_model::{Audio, Fields};
use fipple_pbx::media::{Refused, SoundId, Sounds};
use fipple_pbx::routing::Router;
use fipple_pbx::routing::outside::Outgoing;
use fipple_store::documents::{NOTIFY_INDEX, TYPE_INDEX, database_of};
use serde_json::json;

use crate::runtime::outbox::Outbox;
use crate::runtime::stewards::Stewards;

/// The `pvt_type` of a fax, and what its ID begins with.
pub const FAX: &str = "fax";
const ID_PREFIX: &str = "fax-";

/// What `notify` says while a fax is still to be sent.
const SEND: &str = "send";

/// How many faxes of an account may wait: some hours of work for its four lines.
const WAITING_MAX: usize = 200;

/// The faxes of all accounts. Cloning is cheap.
#[derive(Clone)]
pub struct Faxes {
    outbox: Outbox,
    stewards: Stewards,
    sounds: Sounds,
    router: Arc<Router>,
    /// One PDF is drawn at a time: it takes a processor.
    converting: Arc<Shares>,
}

/// A fax that somebody wants to send.
pub struct Order {
    pub from_number: String,
    pub from_name: String,
    pub to_number: String,
    pub retries: u64,
    /// Who asks, for the log of changes.
    pub requester: Fields,
}

/// Why a fax was not accepted.
pub enum Rejected {
    /// The parameter, and what is wrong with it.
    Invalid(&'static str, Message),
    /// Too many faxes wait, or the account has no room.
    Full(String),
    Node(Error),
}

impl From<Error> for Rejected {
    fn from(error: Error) -> Self {
        Self::Node(error)
    }
}

impl Faxes {
    pub(crate) fn new(
        outbox: Outbox,
        stewards: Stewards,
        sounds: Sounds,
        router: Arc<Router>,
    ) -> Self {
        let converting = Arc::new(Shares::new("drawing faxes", 1, 0));
        Self { outbox, stewards, sounds, router, converting }
    }

    /// Stores a PDF as a fax that is to be sent. Returns the ID of its document.
    ///
    /// # Errors
    /// [`Rejected`]. Nothing is sent then.
    pub async fn accept(
        &self,
        (account, id): (&str, &str),
        Order { from_number, from_name, to_number, retries, requester }: Order,
        pdf: Vec<u8>,
    ) -> Result<String, Rejected> {
        let (database, documents) = (database_of(account), &self.outbox.documents);
        let verdict = self.router.authorize(&call_of(account, &from_number, &to_number)).await?;
        verdict.map_err(|denial| Rejected::Invalid("to_number", denial.reason.message()))?;
        if documents.find(&database, NOTIFY_INDEX, SEND, None, WAITING_MAX).await?.len()
            >= WAITING_MAX
        {
            return Err(Rejected::Full(format!("{WAITING_MAX} faxes of the account wait already")));
        }
        let drawn = self.draw(account, pdf).await?;
        let (tiff, pages) = drawn.map_err(|why| Rejected::Invalid("file", why))?;
        let sound = self.sounds.keep_within_limit(account, &tiff).await.map_err(|it| match it {
            Refused::Full(limit) => {
                Rejected::Full(format!("the account may keep {limit} MB of faxes and sound"))
            }
            Refused::Unreadable(why) => Rejected::Invalid("file", why),
            Refused::Failed(error) => error.into(),
        })?;
        let fields = json!({
            TYPE_INDEX: FAX,
            NOTIFY_INDEX: SEND,
            "direction": "outbound",
            "status": "pending",
            "from_number": from_number,
            "from_name": from_name,
            "to_number": to_number,
            "pages": pages,
            "retries": retries,
            "attempts": 0,
            "timestamp": self.outbox.log.now_ms() / 1_000 + GREGORIAN_1970_S,
            "sound": sound,
        });
        let (id, fields) = (format!("{ID_PREFIX}{id}"), fields.as_object().cloned());
        let write = Write::new(database, &*id, Edit::Create(fields.unwrap_or_default()));
        documents.write(Write { requester: Some(requester), ..write }).await?;
        Ok(id)
    }

    /// The pages of a fax as a PDF; none if they cannot be fetched at the moment.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn pdf(&self, account: &str, fax: &Fields) -> Result<Option<Vec<u8>>, Error> {
        let Some(pages) = pages_of(account, fax) else { return Ok(None) };
        let PeerResult::Found(tiff) = self.sounds.read(&pages).await? else { return Ok(None) };
        Ok(fipple_fax::to_pdf(&tiff))
    }
}

fn call_of<'a>(account: &'a str, from: &'a str, to: &'a str) -> Outgoing<'a> {
    Outgoing { account, device: FAX, from, to, through: "" }
}

fn pages_of(account: &str, fax: &Fields) -> Option<SoundId> {
    SoundId::new(&database_of(account), Audio(fax).hash()?)
}
