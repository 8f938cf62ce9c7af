//! A request that waits in a channel variable until its occasion comes.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use fipple_model::{CdrVariables, words};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_64;

use super::{ARRIVED, Report, Request, Status, recordings, request_id, results};

/// The longest variable with cookies, in bytes. It has to fit into a step, beside a dial string.
const WITH_COOKIES_MAX_BYTES: usize = 4_000;

words! {
    /// Why a server is told.
    pub enum Occasion {
        Initiated = "initiated",
        Ringing = "ringing",
        Answered = "answered",
        Completed = "completed",
        /// The call has ended during a step whose result a pivot was to report.
        Action = "action",
        Recording = "recording",
        /// A recording is to be transcribed first.
        Transcription = "transcription",
        /// A text message has arrived, and the response can reply to it.
        Message = "message",
        MessageStatus = "message_status",
    }
}

impl Occasion {
    /// Those that a status callback can subscribe to, in their order.
    pub const OF_STATUS: [Self; 4] =
        [Self::Initiated, Self::Ringing, Self::Answered, Self::Completed];

    /// The variable of a leg's callback. All occasions of its status share one.
    pub fn variable(self, leg: &str) -> String {
        let kind = if Self::OF_STATUS.contains(&self) { "status" } else { self.word() };
        format!("{}{kind}", prefix(leg))
    }
}

/// Transfers and loopbacks copy variables to other legs, so the name says whose they are.
fn prefix(leg: &str) -> String {
    let end = leg.get(leg.len().saturating_sub(8)..).unwrap_or_default();
    format!("fipple_tell_{}_", end.replace(|it: char| !it.is_ascii_alphanumeric(), "_"))
}

/// A request, and when it is due.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Callback {
    request: Request,
    occasions: Vec<String>,
    /// For [`Occasion::Action`]: the steps that would be done when the pivot asks.
    done: u32,
    /// The recording that was running, and its result if it has ended before the call.
    recording: String,
    result: String,
    /// What the paths of a recorded conversation's files begin with. Each gets its own request.
    #[serde(skip_serializing_if = "String::is_empty")]
    files: String,
}

impl Callback {
    /// One for these occasions.
    pub fn new(request: Request, occasions: &[Occasion]) -> Self {
        let occasions = occasions.iter().map(|it| it.word().to_owned()).collect();
        Self { request, occasions, ..Self::default() }
    }

    /// Stands in for the request of a pivot that follows step `step`.
    pub(crate) fn action(request: Request, step: u32) -> Self {
        Self { done: step.saturating_add(1), ..Self::new(request, &[Occasion::Action]) }
    }

    pub(crate) fn during_recording(self, id: &str) -> Self {
        Self { recording: id.to_owned(), ..self }
    }

    pub(crate) fn after_recording(self, id: &str, result: &str) -> Self {
        Self { result: result.to_owned(), ..self.during_recording(id) }
    }

    pub(crate) fn for_files(self, prefix: &str) -> Self {
        Self { files: prefix.to_owned(), ..self }
    }

    /// Tells callbacks apart that may be about the same files.
    fn digest(&self) -> String {
        format!("{:08x}", xxh3_64(format!("{} {}", self.files, self.request.uri).as_bytes()) >> 32)
    }

    /// The name and value of its variable on this leg.
    pub fn variable(mut self, leg: &str) -> (String, String) {
        let occasion = self.occasions().next().unwrap_or(Occasion::Completed);
        let mut name = occasion.variable(leg);
        if !self.files.is_empty() {
            name += &self.digest();
        } else if matches!(occasion, Occasion::Recording | Occasion::Transcription) {
            name.extend(self.recording.chars().rev().take(8));
        }
        if self.encoded().len() > WITH_COOKIES_MAX_BYTES {
            self.request.cookies.clear();
        }
        (name, self.encoded())
    }

    fn encoded(&self) -> String {
        URL_SAFE_NO_PAD.encode(json!(self).to_string())
    }

    /// Reads the value of a variable.
    pub fn read(value: &str) -> Option<Self> {
        serde_json::from_slice(&URL_SAFE_NO_PAD.decode(value).ok()?).ok()
    }

    fn occasions(&self) -> impl Iterator<Item = Occasion> {
        self.occasions.iter().filter_map(|word| Occasion::of(word))
    }

    /// The ID and the request for an occasion during the call, if the server wants it.
    pub fn due(&self, occasion: Occasion, now_ms: u64) -> Option<(String, Request)> {
        let status = match occasion {
            Occasion::Initiated => Status::Initiated,
            Occasion::Ringing => Status::Ringing,
            _ => Status::InProgress,
        };
        self.told(occasion, status, now_ms)
    }

    fn told(&self, occasion: Occasion, status: Status, now_ms: u64) -> Option<(String, Request)> {
        self.occasions().find(|it| *it == occasion)?;
        let mut request = self.request.clone();
        let id = format!("{}-{}", Report(&request.fields).call(), occasion.word());
        let mut set = |name: &str, value: Value| request.fields.insert(name.to_owned(), value);
        set("Event", occasion.word().into());
        set("Call-Status", status.word().into());
        set("Time-Ms", now_ms.into());
        if let Some(place) = Occasion::OF_STATUS.iter().position(|it| *it == occasion) {
            let is_wanted = |earlier: &&Occasion| self.occasions().any(|it| it == **earlier);
            set("Sequence", Occasion::OF_STATUS[..place].iter().filter(is_wanted).count().into());
        }
        Some((id, request))
    }

    /// The IDs and requests that are due when a leg has ended. Its status comes last.
    pub fn all_at_end(leg: &str, cdr: CdrVariables<'_>, ended_ms: u64) -> Vec<(String, Request)> {
        let prefix = prefix(leg);
        let own = cdr.0.iter().filter(|(name, _)| name.starts_with(&prefix));
        let all = own.filter_map(|(_, value)| Self::read(value.as_str()?));
        let mut due = Vec::new();
        for callback in all {
            match callback.files.as_str() {
                "" => due.extend(callback.at_end(leg, cdr, ended_ms)),
                _ => due.extend(callback.for_each_file(leg, cdr, ended_ms)),
            }
        }
        due.sort_by_key(|(_, request)| Report(&request.fields).seconds().is_some());
        due
    }

    fn for_each_file(
        &self,
        leg: &str,
        cdr: CdrVariables<'_>,
        ended_ms: u64,
    ) -> Vec<(String, Request)> {
        let request = |(id, result): (String, String)| {
            let (_, mut request) = self.told(Occasion::Recording, Status::Completed, ended_ms)?;
            request.fields.extend(results::of_recording(&result));
            Some((format!("{id}-stored-{}", self.digest()), request))
        };
        recorded(leg, cdr, &self.files).filter_map(request).collect()
    }

    fn at_end(&self, leg: &str, cdr: CdrVariables<'_>, ended_ms: u64) -> Option<(String, Request)> {
        let occasion = self.occasions().last()?;
        let status = Status::at_end(cdr.answered_us() > 0, cdr.hangup_cause());
        let (mut id, mut request) = match occasion {
            _ if Occasion::OF_STATUS.contains(&occasion) => {
                self.told(Occasion::Completed, status, ended_ms)?
            }
            _ => self.told(occasion, status, ended_ms)?,
        };
        let fields = &mut request.fields;
        if !self.recording.is_empty() {
            fields.extend(results::of_recording(&self.recording_result(cdr)?));
            let state = if occasion == Occasion::Transcription { "transcribed" } else { "stored" };
            id = format!("{}-{state}", self.recording);
        } else if occasion == Occasion::Action {
            fields.extend(results::of_dial(&dial_result(cdr)));
            if let Some((_, result)) = recorded(leg, cdr, cdr.named(recordings::OF_VERB)).last() {
                fields.extend(results::of_recording(&result));
            }
        } else {
            let seconds = cdr.billing_seconds().unwrap_or_default();
            fields.insert("Call-Duration".to_owned(), seconds.into());
            fields.insert("Hangup-Cause".to_owned(), cdr.hangup_cause().into());
        }
        if occasion == Occasion::Action {
            id = request_id(leg, self.done, cdr.named(ARRIVED));
        }
        Some((id, request))
    }

    /// None if the caller has hung up before anything was recorded.
    fn recording_result(&self, cdr: CdrVariables<'_>) -> Option<String> {
        let known = [&self.result, cdr.named(results::RECORDING)];
        let known = known.into_iter().find(|result| result.starts_with(&self.recording));
        let seconds = cdr.recorded_ms() / 1_000;
        let cut = || results::recording(&self.recording, seconds, results::HANGUP);
        known.map(str::to_owned).or_else(|| (seconds > 0).then(cut))
    }
}

/// The ID and the result of each file with audio whose path begins like this.
fn recorded(
    leg: &str,
    cdr: CdrVariables<'_>,
    prefix: &str,
) -> impl Iterator<Item = (String, String)> + use<> {
    let files = recordings::files_in(leg, cdr, prefix).into_iter();
    files.filter(|file| file.length_ms > 0).map(|file| {
        let result = results::recording(&file.id, file.length_ms / 1_000, "");
        (file.id, result)
    })
}

/// The result of the dial during or after which a leg has ended.
fn dial_result(cdr: CdrVariables<'_>) -> String {
    let seconds = cdr.ended_us().unwrap_or_default().saturating_sub(cdr.bridged_us()) / 1_000_000;
    match (cdr.named(results::DIAL), cdr.named("originate_disposition")) {
        // A conference dials nobody.
        ("", "") if cdr.conference().is_some() => results::dial(results::ANSWERED, 0, ""),
        ("", results::ANSWERED) => {
            results::dial(results::ANSWERED, seconds, cdr.last_bridged_leg().unwrap_or_default())
        }
        ("", _) => results::dial("NO_ANSWER", 0, ""),
        (known, _) => known.to_owned(),
    }
}
