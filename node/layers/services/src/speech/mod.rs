//! Text to speech, transcription, and the audio of URLs.
//!
//! `service` talks to an OpenAI-compatible service, and `engines` tries that and the local command.
//! `storing` renders an account's fixed texts ahead of calls. What a call needs beyond those stays
//! in the `cache`, and `placing` puts it on the switch. It can contain codes, so no node keeps it.

mod allowance;
mod cache;
mod download;
mod engines;
mod feature;
mod freshness;
mod live;
mod placing;
pub mod routes;
mod service;
mod storing;
mod transcribing;
mod trying;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

pub(crate) use feature::SpeechFeature;
use fipple_base::fair_share::Shares;
use fipple_base::message::Message;
use fipple_pbx::media::Sounds;
use tokio::time::Instant;

use self::allowance::Allowance;
use self::cache::Cache;
pub use self::engines::{Audio, SpeechCommand};
pub(crate) use self::placing::LocalFolder;
pub use self::storing::Progress;
pub(crate) use self::transcribing::Transcriber;
pub use self::trying::TranscriptionTrial;
// Its name in 0.3.0.
pub use self::trying::TranscriptionTrial as Trial;
use crate::runtime::outbox::Outbox;
use crate::runtime::web_client::WebClient;

/// How many requests a node has open at speech services. A local one renders one at a time anyway.
const REQUESTS_MAX: usize = 32;

/// How many commands run at a time. Each takes a processor.
const COMMANDS_MAX: usize = 4;

/// How many URLs are downloaded at a time. Each can take 32 MB.
const DOWNLOADS_MAX: usize = 8;

/// A node's speech engines. Cloning is cheap.
#[derive(Clone)]
pub struct Synthesizer {
    outbox: Outbox,
    sounds: Sounds,
    /// For calls only: a connection belongs to the thread that has opened it.
    web: Arc<WebClient>,
    command: Option<Arc<SpeechCommand>>,
    cache: Cache,
    allowance: Allowance,
    /// The services that callers do not wait for, until when, and why.
    skipped: Arc<Mutex<BTreeMap<service::ServiceId, (Instant, Message)>>>,
    requests: Shares,
    commands: Shares,
    downloads: Shares,
    local: Option<Arc<dyn LocalFolder>>,
}

impl Synthesizer {
    pub(crate) fn new(outbox: Outbox, sounds: Sounds, command: Option<SpeechCommand>) -> Self {
        Self {
            web: Arc::new(WebClient::new(outbox.clone())),
            outbox,
            sounds,
            command: command.map(Arc::new),
            cache: Cache::default(),
            allowance: Allowance::default(),
            skipped: Arc::default(),
            requests: Shares::new("speech", REQUESTS_MAX, 0),
            commands: Shares::new("speech commands", COMMANDS_MAX, 0),
            downloads: Shares::new("downloads", DOWNLOADS_MAX, 0),
            local: None,
        }
    }

    /// The same for work on another thread than that of the calls.
    pub(crate) fn for_background(&self) -> Self {
        Self { web: Arc::new(WebClient::new(self.outbox.clone())), ..self.clone() }
    }
}
