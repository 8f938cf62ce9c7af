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
use hyper::header::{CACHE_CONTROL, LOCATION};
use hyper::{HeaderMap, Method, Uri};
use tokio::time::timeout;

use super::Synthesizer;
use super::cache::{KEPT_FOR, Key, Outcome};
use crate::runtime::web_client::ServerResponse;
use crate::runtime::web_client::request::{head, target, with_login};

/// How long a caller waits: as long as a webhook may take.
const CALLER_WAIT: Duration = Duration::from_secs(10);

/// How long the download continues for later callers.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(60);

/// Storage services and URL shorteners take one or two.
const REDIRECTS_MAX: usize = 3;

/// Audio is kept this long whatever its server says: a step can be decided more than once.
const KEPT_MIN: Duration = Duration::from_secs(5);

/// A file up to this size converts as fast as a sentence, so it does not wait behind uploads.
const SHORT_MAX_BYTES: usize = 256 * 1024;

impl Synthesizer {
    pub(super) async fn downloaded(&self, account: &str, url: &str) -> Outcome {
        let (own, owner, address) = (self.clone(), account.to_owned(), url.to_owned());
        let has_arrived = Arc::new(AtomicBool::new(false));
        let arrival = has_arrived.clone();
        let make = async move {
            let audio = timeout(DOWNLOAD_TIMEOUT, own.fetch(&owner, address, &arrival)).await;
            audio.map_err(|_| Problem::Later(late(&arrival)))?
        };
        let outcome = timeout(CALLER_WAIT, self.cache.get(Key::of(&[account, url]), make)).await;
        let outcome = outcome.unwrap_or_else(|_| Err(late(&has_arrived)));
        let outage = Kind::Audio.of(account, &without_credentials(url));
        self.outbox.outages.note_coded(outage, outcome.as_ref().err().cloned());
        outcome
    }

    async fn fetch(
        &self,
        account: &str,
        mut url: String,
        has_arrived: &AtomicBool,
    ) -> Result<(Vec<u8>, Duration), Problem> {
        let _share = self.downloads.turn(Who::Account(account.to_owned())).await;
        for _ in 0..=REDIRECTS_MAX {
            let (target, uri) = target(&url)?;
            let request = with_login(head(Method::GET, &uri), &uri, None).body(Body::empty());
            let request = request.map_err(|error| Problem::Final(error.to_string().into()))?;
            // Each hop passes the guard.
            let server = (Some(account.to_owned()), target);
            let ServerResponse { status, headers, body } =
                self.web.exchange(server, request, SOUND_MAX_BYTES).await?;
            match headers.get(LOCATION).and_then(|location| location.to_str().ok()) {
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
                        ..=SHORT_MAX_BYTES => self.sounds.converted_at_once(file).await,
                        _ => self.sounds.converted(account, file).await,
                    };
                    let converted = converted.map_err(|it| Problem::Final(it.message()))?;
                    return Ok((wav::compressed(converted), lifetime(&headers)));
                }
            }
        }
        Err(Problem::Final(message!("the server redirects more than {0} times", REDIRECTS_MAX)))
    }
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

fn lifetime(headers: &HeaderMap) -> Duration {
    let values = headers.get_all(CACHE_CONTROL).iter().filter_map(|value| value.to_str().ok());
    let seconds = values.flat_map(|value| value.split(',')).filter_map(|rule| {
        match rule.trim().to_ascii_lowercase().as_str() {
            "no-cache" | "no-store" => Some(0),
            other => other.strip_prefix("max-age=")?.parse().ok(),
        }
    });
    seconds.min().map_or(KEPT_FOR, Duration::from_secs).clamp(KEPT_MIN, KEPT_FOR)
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

    #[test]
    fn a_server_can_only_shorten_the_time_in_the_cache() {
        let kept =
            |rule: &str| lifetime(&HeaderMap::from_iter([(CACHE_CONTROL, rule.parse().unwrap())]));
        assert_eq!(kept("public, Max-Age=60"), Duration::from_secs(60));
        assert_eq!(
            [kept("no-store"), kept("max-age=99999"), kept("private")],
            [KEPT_MIN, KEPT_FOR, KEPT_FOR]
        );
    }
}
