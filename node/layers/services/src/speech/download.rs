//! Downloads the audio of a `play` step, under the address guard of webhooks.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use fipple_base::address::without_credentials;
use fipple_base::external::Problem;
use fipple_base::fair_share::Who;
use fipple_base::http_client::Body;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_base::outages::Kind;
use fipple_pbx::media::{SOUND_MAX_BYTES, wav};
use hyper::header::LOCATION;
use hyper::{HeaderMap, Method, StatusCode, Uri};
use tokio::time::timeout;

use super::Synthesizer;
use super::cache::{Clip, Key, Outcome};
use super::freshness::{self, KEPT_FOR_STEP};
use crate::runtime::web_client::ServerResponse;
use crate::runtime::web_client::request::{head, target, with_login};

/// How long a caller waits: as long as a webhook may take.
const CALLER_WAIT: Duration = Duration::from_secs(10);

/// How long the download continues for later callers.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(60);

/// Storage services and URL shorteners take one or two.
const REDIRECTS_MAX: usize = 3;

/// A file up to this size converts as fast as a sentence, so it does not wait behind uploads.
const SHORT_MAX_BYTES: usize = 256 * 1024;

/// How long a caller waits to learn whether audio has changed that could be played as it is.
const CHECK_WAIT: Duration = Duration::from_secs(2);

/// One step's request for audio.
#[derive(Clone)]
struct Download {
    engines: Synthesizer,
    account: String,
    url: String,
    step: String,
    has_arrived: Arc<AtomicBool>,
}

impl Synthesizer {
    pub(super) async fn downloaded(&self, account: &str, url: &str, step: &str) -> Outcome {
        let download = Download {
            engines: self.clone(),
            account: account.to_owned(),
            url: url.to_owned(),
            step: step.to_owned(),
            has_arrived: Arc::default(),
        };
        let outcome = timeout(CALLER_WAIT, download.current()).await;
        let outcome = outcome.unwrap_or_else(|_| Err(late(&download.has_arrived)));
        let outage = Kind::Audio.of(account, &without_credentials(url));
        self.outbox.outages.note_coded(outage, outcome.as_ref().err().cloned());
        outcome
    }
}

impl Download {
    /// The audio that all steps share, or the step's own if that may be out of date.
    async fn current(&self) -> Outcome {
        let cache = &self.engines.cache;
        let shared = Key::of(&[&self.account, &self.url]);
        let own = Key::of(&[&self.account, &self.url, &self.step]);
        if let Some(Ok(clip)) = cache.finished(own).filter(|it| it.as_ref().is_ok_and(has_audio)) {
            return Ok(clip);
        }
        let known = cache.get(shared, self.clone().in_time(HeaderMap::new())).await?;
        let Some(terms) = known.terms.as_ref().filter(|terms| terms.step != self.step) else {
            return Ok(known);
        };
        let check = self.clone().in_time(terms.conditions.clone());
        let checked = cache.get(own, async { Ok((check.await?.0, KEPT_FOR_STEP)) });
        let checked = match terms.is_strict {
            true => Some(checked.await?),
            false => timeout(CHECK_WAIT, checked).await.ok().and_then(Result::ok),
        };
        Ok(checked.filter(has_audio).inspect(|_| cache.forget(shared)).unwrap_or(known))
    }

    async fn in_time(self, conditions: HeaderMap) -> Result<(Clip, Duration), Problem> {
        let audio = timeout(DOWNLOAD_TIMEOUT, self.fetch(&conditions)).await;
        audio.map_err(|_| Problem::Later(late(&self.has_arrived)))?
    }

    /// The clip has no audio if the conditions show that nothing has changed.
    async fn fetch(&self, conditions: &HeaderMap) -> Result<(Clip, Duration), Problem> {
        let Self { engines, account, has_arrived, .. } = self;
        let mut url = self.url.clone();
        let _share = engines.downloads.turn(Who::Account(account.to_owned())).await;
        for _ in 0..=REDIRECTS_MAX {
            let (target, uri) = target(&url)?;
            let mut request = with_login(head(Method::GET, &uri), &uri, None);
            for (name, value) in conditions {
                request = request.header(name, value);
            }
            let request = request.body(Body::empty());
            let request = request.map_err(|error| Problem::Final(error.to_string().into()))?;
            // Each hop passes the guard.
            let server = (Some(account.to_owned()), target);
            let ServerResponse { status, headers, body } =
                engines.web.exchange(server, request, SOUND_MAX_BYTES).await?;
            match headers.get(LOCATION).and_then(|location| location.to_str().ok()) {
                _ if status == StatusCode::NOT_MODIFIED && !conditions.is_empty() => {
                    return Ok((Clip::new(Vec::new()), KEPT_FOR_STEP));
                }
                Some(location) if status.is_redirection() => url = redirected(&uri, location),
                _ if !status.is_success() => return Err(Problem::Answered(status, None)),
                _ => {
                    let why = message!(
                        "the response is truncated, or exceeds {0} bytes",
                        SOUND_MAX_BYTES
                    );
                    let file = Vec::from(body.ok_or(Problem::Final(why))?);
                    has_arrived.store(true, Ordering::Relaxed);
                    let converted = match file.len() {
                        ..=SHORT_MAX_BYTES => engines.sounds.converted_at_once(file).await,
                        _ => engines.sounds.converted(account, file).await,
                    };
                    let converted = converted.map_err(|it| Problem::Final(it.message()))?;
                    let (kept_for, terms) = freshness::of(&headers, &self.step);
                    return Ok((Clip { terms, ..Clip::new(wav::compressed(converted)) }, kept_for));
                }
            }
        }
        Err(Problem::Final(message!("the server redirects more than {0} times", REDIRECTS_MAX)))
    }
}

fn has_audio(clip: &Arc<Clip>) -> bool {
    !clip.wav.is_empty()
}

/// Says whether the server or this node has taken too long.
fn late(has_arrived: &AtomicBool) -> Message {
    match has_arrived.load(Ordering::Relaxed) {
        true => message!("the audio has arrived, but is not converted yet"),
        false => Problem::TimedOut.message(),
    }
}

/// Only a location on the same server keeps the login.
fn redirected(from: &Uri, location: &str) -> String {
    let scheme = from.scheme_str().unwrap_or_default();
    let server = from.authority().map_or("", |it| it.as_str());
    let folder = from.path().rsplit_once('/').map_or("", |(folder, _)| folder);
    match location {
        _ if location.split(['/', '?']).next().is_some_and(|it| it.ends_with(':')) => {
            location.to_owned()
        }
        _ if location.starts_with("//") => format!("{scheme}:{location}"),
        _ if location.starts_with('/') => format!("{scheme}://{server}{location}"),
        _ => format!("{scheme}://{server}{folder}/{location}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_redirect_can_be_relative() {
        let from = Uri::from_static("https://me:secret@a.example/x/1.mp3?k=1");
        for (location, url) in [
            ("2.mp3?to=http://c", "https://me:secret@a.example/x/2.mp3?to=http://c"),
            ("/2.mp3", "https://me:secret@a.example/2.mp3"),
            ("//b.example/2.mp3", "https://b.example/2.mp3"),
            ("http://b.example/2.mp3", "http://b.example/2.mp3"),
        ] {
            assert_eq!(redirected(&from, location), url);
        }
    }
}
