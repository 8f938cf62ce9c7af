//! What can change while a call runs its callflow.

use std::collections::BTreeMap;

use super::program::Fields;
use crate::speech::SpeechRequest;

/// Something in the account that a step has to know as it is at this moment.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Wanted {
    /// The document with this ID. Give a mailbox with its PIN in plain text. Give a media or a
    /// message with its `path` only if the file is on the call's switch.
    Document(String),
    /// The devices that belong to this user, and those where he has logged in. Leave out his own
    /// ones where somebody else has.
    DevicesOf(String),
    /// The device with this SIP username.
    Login(String),
    /// The user who logs in at phones with this number.
    Hotdesk(String),
    /// The users that this directory lists.
    Listed(String),
    /// The mailboxes that belong to this user.
    MailboxesOf(String),
    /// The mailboxes that have this user as a member.
    MailboxesSharedWith(String),
    /// The mailbox with this number.
    Mailbox(String),
    /// The messages in the mailbox with this ID, those in the folder `deleted` included.
    MessagesOf(String),
    /// The conferences that callers reach by entering this number.
    Conference(String),
    /// The recording with this SHA-256. Give a file with a copy on the call's switch as the ID.
    Sound(String),
    /// The same for hold music that nobody hears yet. Give nothing rather than delay the call.
    HoldMusic(String),
    /// The media that replaces this prompt of fipple, such as `vm-enter_pass`.
    Prompt(String),
    /// The callflow that this number selects, but not the one for `no_match`.
    Callflow(String),
    /// The callflow for `no_match`.
    DefaultRoute,
    /// The carriers that the account may use. `pvt_account_id` is the account that each one belongs
    /// to.
    Carriers,
    /// What a call to this number costs, as the text of a [`Tariff`](fipple_rates::Tariff) in the
    /// field `tariff`. Give the account's price under an empty ID, and each carrier's cost under
    /// its own. The field is missing if a list lacks the number, and the entry if there is no list.
    /// Beside the price, `payers` names the prepaid accounts that pay for the call.
    Tariffs(String),
    /// The channel variable with this name. Give its value as the ID.
    Variable(String),
    /// The ticket for a stream of this call, of which this JSON object says the rest. Give it as
    /// the ID, unless the switch lacks the script.
    Ticket(String),
    /// The switch's own speech engine, if it has one. Give `ENGINE|VOICE` as the ID, or else
    /// [`FLITE`](crate::FLITE).
    Speaker,
    /// The steps with which a web server answers this [`Request`](crate::application::Request), as
    /// JSON. Give the first step, unless the request fails.
    Pivot(String),
    /// An encrypted setting of a step, as JSON. Give its plain text as the ID.
    Secret(String),
    /// The account and its ancestors. Give each one's document as `ID`, its limits as `ID/limits`
    /// and its fraud alarm as `ID/fraud-alarm`. Outbound calls are refused if an `ID` is missing.
    Accounts,
    /// A text as audio. Give files on the call's switch as the IDs. If they say only its beginning,
    /// the last has the byte at which they stop in the field `end`.
    Speech(SpeechRequest),
    /// The audio at this URL. Give files on the call's switch as the IDs.
    Download(String),
    /// Whether the dialplan of the call's switch takes this number for an emergency number. Give
    /// the number as the ID if it does.
    SiteEmergency(String),
    /// Whether the call's node and switch can do this. Give any ID if they can. Otherwise, say in
    /// the timeline that it is left out.
    Ability(Ability),
    /// What a caller has just said. Give the text as the ID, unless there is none.
    Transcript(SpokenInput),
    /// Not a question: these [`Warning`](crate::application::Warning)s, as JSON, belong in the
    /// call's timeline.
    Warnings(String),
}

/// What a step needs beyond any node with any scripts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ability {
    /// Takes speech in place of digits.
    SpeechInput,
    /// Transcribes a recording when the call has ended.
    Transcription,
    /// Runs steps for a called party before the bridge.
    Screening,
    /// Takes a party out of a conference after a time, or at a digit.
    ConferenceExit,
}

/// A recording of what a caller has said in reply to a question.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SpokenInput {
    /// Its name on the call's switch.
    pub file: String,
    /// A language tag; empty for any language.
    pub language: String,
    /// Words that the caller is likely to say.
    pub hints: String,
}

impl Wanted {
    /// Whether looking it up takes an engine or a download.
    pub(super) fn is_rendered(&self) -> bool {
        matches!(self, Self::Speech(_) | Self::Download(_))
    }
}

/// Whether a digit has stopped the last prompt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Interruption {
    /// None has.
    #[default]
    None,
    /// One has, and means nothing else.
    Stopped,
    /// One has, and the switch keeps it for the next question.
    Answering,
}

impl Interruption {
    /// Reads it from the channel's variables.
    pub fn of_channel(variables: &BTreeMap<String, String>) -> Self {
        let is_set = |name: &str| variables.get(name).is_some_and(|value| !value.is_empty());
        match (is_set("playback_terminator_used"), is_set("fipple_barge_in")) {
            (false, _) => Self::None,
            (true, false) => Self::Stopped,
            (true, true) => Self::Answering,
        }
    }
}

/// The caller, the time, and the current state of documents that people change during calls.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Facts {
    /// The call: the UUID of its first leg.
    pub call: String,
    /// The number of the step that is decided. With the call, it names a recording.
    pub step: u32,
    /// The time, in Unix milliseconds.
    pub now_ms: u64,
    /// The caller's number.
    pub caller_number: String,
    /// The number as the trunk has sent it, if it had to be normalized.
    pub raw_caller_number: Option<String>,
    /// The caller's name.
    pub caller_name: String,
    /// Their name in the account's contacts, even if they withhold the number.
    pub contact_name: Option<String>,
    /// The device that makes the call, if one of the account does.
    pub device: Option<String>,
    /// The device that has transferred the caller to the number that he has come to last, if one
    /// has.
    pub actor: Option<String>,
    /// Whether the call is answered.
    pub is_answered: bool,
    /// The channel variables that begin with [`PREFIX`](crate::PREFIX), without it. Only needed if
    /// [`uses_variables`](super::uses_variables) says so.
    pub variables: BTreeMap<String, String>,
    /// All channel variables, if those are needed.
    pub channel: BTreeMap<String, String>,
    /// For how long the last bridge has been up, if those are needed.
    pub bridged_seconds: u64,
    /// Only needed if [`uses_variables`](super::uses_variables) or
    /// [`is_mid_speech`](super::is_mid_speech) says so.
    pub interruption: Interruption,
    /// The name of the switch that the call is on.
    pub switch: String,
    /// The folder on the switch for fipple's sounds and recordings.
    pub sounds: String,
    /// The dialplan context for calls that a phone transfers.
    pub context: String,
    /// What [`Then::Look`](super::Then::Look) asked for. Things that do not exist have an empty
    /// list.
    pub live: BTreeMap<Wanted, Vec<(String, Fields)>>,
}

impl Facts {
    /// A channel variable; empty if it is not set.
    pub fn variable(&self, name: &str) -> &str {
        self.channel.get(name).map_or("", String::as_str)
    }

    /// The caller ID and the called number, if an application has placed the call. Its steps run
    /// on the first half of a loopback. That of a click-to-call has the button as its device.
    pub(crate) fn placed(&self) -> Option<(&str, &str)> {
        let name = self.variable("channel_name");
        let to = name.strip_prefix("loopback/")?.strip_suffix("-a")?;
        self.device.is_none().then(|| (self.variable("origination_caller_id_number"), to))
    }

    /// The caller's number for applications, which get the carrier's format.
    pub fn caller_as_received(&self) -> &str {
        self.raw_caller_number.as_ref().unwrap_or(&self.caller_number)
    }
}
