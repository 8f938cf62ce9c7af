//! `/v2/accounts/{account_id}/export` and `import`: an account as lines of JSON.

use std::collections::VecDeque;

use axum::body::{Body, Bytes};
use axum::http::Method;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::Error;
use fipple_base::peer_requests::PeerResult;
use fipple_model::Document;
use fipple_pbx::accounts::export_format::{
    AudioChunk, AudioReference, EXPORT_FORMAT, End, Header, Trailer,
};
use fipple_pbx::accounts::{Accounts, Caller, Imported, Place, Rights, configuration_in};
use fipple_pbx::media::{SOUND_MAX_BYTES, SoundId, Sounds};
use fipple_rest::account::{Import, ImportedAudio, ImportedDocument};
#[cfg(feature = "server")]
use fipple_services::billing::credit::Credit;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::Operator;
use fipple_services::runtime::http::route::Content::{Data, Lines, List};
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_store::documents::database_of;
use futures_util::stream;
use serde_json::{Value, json};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/export",
            Operator,
            export,
            "Export an account",
        )
        .describe("Sends lines of JSON. The last one names what is left out. Needs the admin key.")
        .parameters(&["Secrets", "Audio", "ConfigOnly"])
        .returns(Lines),
        account_route(
            Method::POST,
            "/v2/accounts/{account_id}/import",
            Operator,
            import,
            "Import documents into an account",
        )
        .describe("Needs the admin key.")
        .takes("Import")
        .with_dry_run()
        .returns(List("ImportedDocument")),
        account_route(
            Method::POST,
            "/v2/accounts/{account_id}/import/raw",
            Operator,
            import_audio,
            "Import an audio file or a fax into an account",
        )
        .describe("The body is the file. Import its document first. Needs the admin key.")
        .returns(Data("ImportedAudio"))
        .errors(&[413]),
    ]
}

/// The audio in one line, in bytes: 256 KiB in base64.
const CHUNK_BYTES: usize = 192 * 1024;

/// What belongs to an account, and is in no export.
const LEFT_OUT: [&str; 6] = [
    "CDRs",
    "ledger entries",
    "text messages",
    "the audit log",
    "retention periods",
    "sub-accounts",
];

/// What an export of the configuration lacks besides.
const NO_CONFIGURATION: [&str; 6] =
    ["voicemail", "call recordings", "faxes", "rate decks", "credit", "second factors"];

/// Sends the lines of `accounts::export_format`. Without the last one, the export is incomplete.
async fn export(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, account) = (request.state.accounts.clone(), request.account());
    accounts.rights(&Caller::Operator, account).await?;
    let own = accounts.read(&Rights::All, Place::of_account(account)).await?.data;
    let name = Some(Document::of(&own).name().to_owned()).filter(|name| !name.is_empty()).into();

    let config_only = request.is_on("config_only")?;
    let account_id = account.to_owned();
    let first = json!(Header { fipple_export: EXPORT_FORMAT, account_id, name, config_only });
    let first = stream::once(async move { Ok::<_, Error>(Bytes::from(format!("{first}\n"))) });
    #[cfg(feature = "server")]
    let balance = if config_only {
        None
    } else {
        let balance = request.state.service::<Credit>()?.balance(account).await?;
        balance.exported(request.state.log.now_ms())
    };
    #[cfg(not(feature = "server"))]
    let balance = None;
    let [with_secrets, with_audio] =
        ["secrets", "audio"].map(|name| request.parameter(name) == Some("true"));
    let left_out = LEFT_OUT
        .into_iter()
        .chain(NO_CONFIGURATION.into_iter().filter(|_| config_only))
        .chain((!with_secrets).then_some("passwords, PINs and keys"))
        .chain((!with_audio).then_some("audio and faxes"))
        .chain((!cfg!(feature = "server") && !config_only).then_some("the prepaid balance"));
    let rest = Rest {
        balance,
        accounts,
        sounds: with_audio.then(|| request.state.sounds.clone()),
        account: account.to_owned(),
        after: None,
        page: VecDeque::new(),
        audio: None,
        trailer: Trailer { left_out: left_out.map(str::to_owned).collect(), ..Trailer::default() },
        with_secrets,
        config_only,
        is_complete: false,
    };
    let lines = futures_util::StreamExt::chain(first, stream::try_unfold(rest, Rest::next));
    Ok(([(CONTENT_TYPE, "application/x-ndjson")], Body::from_stream(lines)).into_response())
}

/// What has not been sent yet. It holds a page of documents and one audio file at most.
struct Rest {
    accounts: Accounts,
    /// None if the client wants no audio.
    sounds: Option<Sounds>,
    account: String,
    /// The last document that was read.
    after: Option<String>,
    page: VecDeque<Value>,
    audio: Option<Audio>,
    trailer: Trailer,
    /// The payment that stands for the account's prepaid credit.
    balance: Option<Value>,
    with_secrets: bool,
    config_only: bool,
    is_complete: bool,
}

/// The audio file that is being sent, and the document that follows it.
struct Audio {
    hash: String,
    rest: Bytes,
    document: Value,
}

impl Rest {
    async fn next(mut self) -> Result<Option<(Bytes, Self)>, Error> {
        if self.is_complete {
            return Ok(None);
        }
        let line = self.line().await?;
        Ok(Some((Bytes::from(format!("{line}\n")), self)))
    }

    async fn line(&mut self) -> Result<Value, Error> {
        loop {
            if let Some(sent) = self.audio.take_if(|audio| audio.rest.is_empty()) {
                self.trailer.audio_files += 1;
                return Ok(sent.document);
            }
            if let Some(Audio { hash, rest, .. }) = &mut self.audio {
                let base64 = STANDARD.encode(rest.split_to(CHUNK_BYTES.min(rest.len())));
                let chunk = AudioChunk { audio: hash.clone(), base64, is_last: rest.is_empty() };
                return Ok(json!(chunk));
            }
            let Some(document) = self.document().await? else {
                self.is_complete = true;
                if self.config_only {
                    return Ok(json!(End { end: true, left_out: self.trailer.left_out.clone() }));
                }
                return Ok(json!(self.trailer));
            };
            self.trailer.documents += 1;
            let Some(reference) = AudioReference::of(&document) else { return Ok(document) };
            let hash = reference.hash().unwrap_or_default().to_owned();
            // Whether it is absent or unknown, the trailer says that the export lacks it.
            let PeerResult::Found(bytes) = self.read(&hash).await? else {
                self.trailer.missing_audio.add(&document["id"]);
                return Ok(document);
            };
            self.audio = Some(Audio { hash, rest: bytes.into(), document });
        }
    }

    async fn document(&mut self) -> Result<Option<Value>, Error> {
        while self.page.is_empty() {
            let (documents, last) =
                self.accounts.export(&self.account, self.after.take(), self.with_secrets).await?;
            if last.is_none() {
                return Ok(None);
            }
            if self.config_only {
                self.page.extend(documents.into_iter().filter_map(configuration_in));
            } else {
                self.page.extend(documents.into_iter().chain(self.balance.take()));
            }
            self.after = last;
        }
        Ok(self.page.pop_front())
    }

    async fn read(&self, hash: &str) -> Result<PeerResult<Vec<u8>>, Error> {
        match (&self.sounds, SoundId::new(&database_of(&self.account), hash)) {
            (Some(sounds), Some(sound)) => sounds.read(&sound).await,
            _ => Ok(PeerResult::Absent),
        }
    }
}

async fn import_audio(request: AccountRequest) -> Result<Response, Failure> {
    let file = request.upload_as_sent(SOUND_MAX_BYTES).await?;
    let is_stored = request.state.sounds.import(request.account(), &file).await?;
    Ok(Success::ok(&ImportedAudio { is_stored })?.into_response())
}

/// Writes documents into an account.
async fn import(request: AccountRequest) -> Result<Response, Failure> {
    #[cfg(feature = "server")]
    if request.state.retention.rules().erases_account(request.account()) {
        let message = "This account was erased, so its ID cannot be used again.";
        return Err(fipple_services::runtime::http::refusal::conflict(
            "erased",
            message.to_owned(),
        ));
    }
    let import: Import = request.data()?;
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let outcomes = accounts.run_import(&requester, request.account(), import).await?;
    let shown = |Imported { id, kind, name, outcome, note, changes }| ImportedDocument {
        id,
        kind,
        name,
        outcome: outcome.into(),
        note,
        changes,
    };
    Ok(Success::ok(&outcomes.into_iter().map(shown).collect::<Vec<_>>())?.into_response())
}
