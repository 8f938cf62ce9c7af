//! Speech, as far as every node knows it: the texts that were rendered ahead of calls.
//!
//! Each is a document of its account, whose audio is kept and copied to switches like any media.
//! So a router or a branch that is cut off needs no engine. A [`Renderer`] of the services layer
//! writes these documents, and renders all other texts during the call.

use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_base::message::Message;
use fipple_callflow::engine::SpokenInput;
use fipple_callflow::{Pace, Utterance};
use fipple_control::switch::scripts::Link;
use fipple_model::{Audio, Engine, Spoken};
use fipple_store::documents::{Documents, database_of};
use ring::digest::{SHA256, digest};

/// The `pvt_type` of a rendered text, and the beginning of its ID.
pub const SPOKEN: &str = "spoken";

/// The ID of the document with a text's audio. It does not depend on the engine, so the old audio
/// plays until a new engine has replaced it.
pub fn spoken_id(Utterance { text, language, is_male }: &Utterance) -> String {
    let hash = digest(&SHA256, format!("{language} {is_male} {text}").as_bytes());
    format!("{SPOKEN}-{}", to_hex(&hash.as_ref()[..16]))
}

/// The switch on which a caller waits for audio.
#[derive(Clone, Copy)]
pub struct Destination<'a> {
    pub name: &'a str,
    /// Identifies its process. The next one may lack this one's files.
    pub run: Option<u64>,
    pub link: &'a dyn Link,
}

/// What has come of a text.
#[derive(Debug, Default)]
pub struct Rendered {
    /// Paths on the switch. Empty if nothing could render it.
    pub files: Vec<String>,
    /// The byte of the text at which they stop, unless they say all of it.
    pub end: Option<usize>,
    /// Why the preferred engine has not rendered it.
    pub problem: Option<Message>,
}

/// Renders texts and downloads audio during calls.
#[async_trait]
pub trait Renderer: Send + Sync {
    /// The engine that an account's texts go to first.
    async fn engine(&self, account: &str) -> Option<Engine>;

    /// Why that engine cannot say this text, found out by trying.
    async fn problem(&self, account: &str, utterance: &Utterance) -> Option<Message>;

    /// Puts a text's audio on a switch, as much of it as `pace` asks for.
    async fn render(
        &self,
        account: &str,
        utterance: &Utterance,
        pace: Pace,
        switch: Destination<'_>,
    ) -> Rendered;

    /// Begins to render texts that a call is about to need.
    fn prepare(&self, account: &str, utterances: Vec<Utterance>);

    /// Puts the audio at a URL on a switch, and returns the files to play. `step` names the call
    /// and its step, which gets the same audio however often it is decided.
    async fn download(
        &self,
        account: &str,
        url: &str,
        step: &str,
        switch: Destination<'_>,
    ) -> Result<Vec<String>, Message>;

    /// Whether an account has a transcription service.
    async fn has_transcription(&self, account: &str) -> Result<bool, Error>;

    /// What a waiting caller has said in this WAV file.
    async fn transcribe(
        &self,
        account: &str,
        audio: &[u8],
        input: &SpokenInput,
    ) -> Result<String, Message>;
}

/// A node's access to speech. Clones share their renderer.
#[derive(Clone)]
pub struct Speech {
    pub(crate) documents: Documents,
    /// None on a router, and until the node has joined its cluster.
    renderer: Arc<OnceLock<Box<dyn Renderer>>>,
}

/// A text that was rendered ahead of calls.
pub(crate) struct Stored {
    pub(crate) hash: String,
    pub(crate) engine: Option<Engine>,
}

impl Speech {
    pub(crate) fn new(documents: Documents) -> Self {
        Self { documents, renderer: Arc::default() }
    }

    pub fn render_by(&self, renderer: Box<dyn Renderer>) {
        let _ = self.renderer.set(renderer);
    }

    pub(crate) fn renderer(&self) -> Option<&dyn Renderer> {
        self.renderer.get().map(|renderer| &**renderer)
    }

    /// See [`Renderer::engine`].
    pub(crate) async fn engine(&self, account: &str) -> Option<Engine> {
        self.renderer()?.engine(account).await
    }

    pub(crate) async fn stored(
        &self,
        account: &str,
        utterance: &Utterance,
    ) -> Result<Option<Stored>, Error> {
        let entry = match self.documents.get(&database_of(account), &spoken_id(utterance)).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
            found => found?,
        };
        let fields = entry.map(|entry| entry.fields()).unwrap_or_default();
        let engine = Spoken(&fields).engine();
        Ok(Audio(&fields).hash().map(|hash| Stored { hash: hash.to_owned(), engine }))
    }
}
