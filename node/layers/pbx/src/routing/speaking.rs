//! Finds the audio for a text or a URL that a step is about to play.

use std::time::Duration;

use fipple_base::address::without_credentials;
use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_callflow::engine::{Account, Fields, Wanted};
use fipple_callflow::language::Language;
use fipple_callflow::{FLITE, Pace, SpeechRequest};
use fipple_control::calls::AccountCall;
use fipple_model::Engine;
use tokio::time::{Instant, timeout, timeout_at};

use super::Router;
use super::lookups::BEFORE_RINGING_WAIT;
use crate::captions::Caption;
use crate::records::steps::Step as Remark;
use crate::speech::{Destination, Rendered};

/// How long a caller waits for all prompts of a step. The rest play in English.
const PROMPTS_WAIT: Duration = Duration::from_secs(3);

/// The answer for the engine, and what the timeline says.
type Found = (Vec<(String, Fields)>, Option<Remark>);

fn destination<'a>(call: &'a AccountCall<'_>) -> Destination<'a> {
    Destination { name: &call.channel.switch, run: call.switch.run(), link: &call.switch }
}

fn no_engine() -> Message {
    message!("this node has no speech engine")
}

fn late() -> Found {
    let why = message!("it takes more than {0} ms for a sentence", PROMPTS_WAIT.as_millis() as u64);
    let Message { value: reason, codes } = why;
    (Vec::new(), Some(Remark::SpeechFailed { reason, codes, is_prompt: true, has_fallback: false }))
}

impl Router {
    /// Answers [`Wanted::Speech`] and [`Wanted::Download`]; none for any other question. The
    /// caller has waited `since` then.
    pub(super) async fn audio(
        &self,
        account: &Account,
        wanted: &Wanted,
        call: &AccountCall<'_>,
        since: Instant,
    ) -> Result<Option<Found>, Error> {
        Ok(match wanted {
            Wanted::Speech(request) if request.pace == Pace::Stored => {
                let speech = Box::pin(self.speech(account, request, call));
                Some(timeout(BEFORE_RINGING_WAIT, speech).await.unwrap_or(Ok(Found::default()))?)
            }
            Wanted::Speech(request) if request.stock_files.is_some() => {
                let speech = Box::pin(self.speech(account, request, call));
                Some(
                    timeout_at(since + PROMPTS_WAIT, speech)
                        .await
                        .unwrap_or_else(|_| Ok(late()))?,
                )
            }
            Wanted::Speech(request) => Some(Box::pin(self.speech(account, request, call)).await?),
            Wanted::Download(url) => Some(Box::pin(self.download(account, url, call)).await),
            _ => None,
        })
    }

    /// The order is: the switch's sound pack, stored audio, and then the renderer's engines. The
    /// switch's own engine comes before espeak-ng, which nobody has chosen.
    async fn speech(
        &self,
        account: &Account,
        SpeechRequest { utterance, stock_files, pace }: &SpeechRequest,
        call: &AccountCall<'_>,
    ) -> Result<Found, Error> {
        let (switch, language) = (&call.channel.switch, &utterance.language);
        if let Some(files) = stock_files.as_ref().filter(|files| !files.is_empty())
            && self.voices.has_all(switch, &call.switch, language, files).await?
        {
            return Ok(Found::default());
        }
        let stored = self.speech.stored(&account.id, utterance).await?;
        let engine = match &stored {
            Some(stored) => stored.engine,
            None => self.speech.engine(&account.id).await,
        };
        let is_english = Language::of(language).is_some_and(Language::is_english);
        if stock_files.is_none()
            && *pace != Pace::Stored
            && engine.is_none_or(|engine| engine == Engine::Espeak)
            && let Some(own) = speaker(call).await?
            && (own != FLITE || is_english || engine.is_none())
        {
            if Caption::is_wanted_by(&own) {
                let caption = Caption::Speech(utterance.text.clone());
                return Ok((vec![(caption.path(), Fields::new())], None));
            }
            return Ok(Found::default());
        }
        if let Some(stored) = stored
            && let copies @ [_] = &self.copy_of(account, &stored.hash, switch).await[..]
        {
            return Ok((copies.to_vec(), None));
        }
        if *pace == Pace::Stored || engine.is_none() && stock_files.is_some() && is_english {
            return Ok(Found::default());
        }
        let Rendered { files, end, problem } = match self.speech.renderer() {
            Some(renderer) => {
                renderer.render(&account.id, utterance, *pace, destination(call)).await
            }
            None => Rendered { problem: Some(no_engine()), ..Rendered::default() },
        };
        let remark = problem.map(|Message { value: reason, codes }| {
            let (is_prompt, has_fallback) = (stock_files.is_some(), !files.is_empty());
            Remark::SpeechFailed { reason, codes, is_prompt, has_fallback }
        });
        let mut found = Vec::from_iter(files.into_iter().map(|file| (file, Fields::new())));
        if let Some((_, last)) = found.last_mut() {
            last.insert("end".to_owned(), end.into());
        }
        Ok((found, remark))
    }

    async fn download(&self, account: &Account, url: &str, call: &AccountCall<'_>) -> Found {
        let channel = &call.channel;
        // A call that still rings is answered by a step of its own, and then gets the same audio.
        let done =
            channel.done + u32::from(channel.answered_at_ms.is_none() && channel.state != "active");
        // Steps count from 1 again after a transfer, in a new epoch.
        let step = format!("{} {} {done}", channel.uuid, channel.epoch);
        let files = match self.speech.renderer() {
            Some(renderer) => renderer.download(&account.id, url, &step, destination(call)).await,
            None => Err(message!("this node cannot download audio")),
        };
        match files {
            Ok(_) if cfg!(feature = "server") && wants_captions(call).await => {
                (vec![(Caption::Url(without_credentials(url)).path(), Fields::new())], None)
            }
            Ok(files) => (files.into_iter().map(|file| (file, Fields::new())).collect(), None),
            Err(Message { value: reason, codes }) => {
                let url = without_credentials(url);
                (Vec::new(), Some(Remark::DownloadFailed { url, reason, codes }))
            }
        }
    }

    /// Where a stored text will be on a switch, for the files that it gets outside of calls. The
    /// prefetch puts it there, so nothing has to ask the switch.
    pub(super) async fn stored_speech(
        &self,
        account: &Account,
        request: &SpeechRequest,
        folder: &str,
    ) -> Result<Vec<(String, Fields)>, Error> {
        let stored = self.speech.stored(&account.id, &request.utterance).await?;
        let path = stored.and_then(|it| crate::media::path_of_copy(folder, &it.hash));
        Ok(Vec::from_iter(path.map(|path| (path, Fields::new()))))
    }
}

pub(super) async fn wants_captions(call: &AccountCall<'_>) -> bool {
    call.switch.global("tts_engine").await.is_ok_and(|engine| Caption::is_wanted_by(&engine))
}

/// See [`Wanted::Speaker`].
pub(super) async fn speaker(call: &AccountCall<'_>) -> Result<Option<String>, Error> {
    let switch = &call.switch;
    Ok(match switch.global("tts_engine").await? {
        engine if engine.is_empty() || engine.starts_with("-ERR") => {
            switch.has_module("mod_flite").await?.then(|| FLITE.to_owned())
        }
        engine => Some(format!("{engine}|{}", switch.global("tts_voice").await?)),
    })
}
