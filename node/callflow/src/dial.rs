//! Dial strings: the text that tells the switch whom to call. Everything that callflows dial is
//! written here.

use fipple_model::CallDirection;
use fipple_protocol::{Inert, inert};

use crate::BRIDGE_TIMEOUT_MAX_SECONDS;
use crate::STEP_MAX_BYTES;
use crate::caller::Caller;
use crate::carriers::Codes;
use crate::engine::{Application, Turn};
use crate::music::{HOLD_MUSIC, music};
use crate::number::ringing_tone;
use crate::policy::Outside;
use crate::recording::Recording;
use crate::text::{is_plain, words};

/// The longest dial string, in bytes. Variables and the application's name need the rest of a step.
const DIAL_STRING_MAX_BYTES: usize = STEP_MAX_BYTES - 1_024;

/// The most phones that ring at once. FreeSWITCH has room for 128 (`MAX_PEERS`).
const LEGS_MAX: usize = 100;

/// How many more gateways a number in a ring group gets. Four silent ones take a whole 20 s.
const SPARES_MAX: usize = 3;

/// How long somebody who answers has to press the key that he is asked for, in seconds. The prompt
/// takes five.
const CONFIRM_S: u64 = 15;

/// How phones say that nobody wants the call. A phone that is switched off has not said so.
const REJECTS: &str = "USER_BUSY,CALL_REJECTED";

/// The variable for an application that the switch runs on a leg when somebody has answered. Its
/// end is free, and keeps the operator's own variable as it is.
const ANSWERED: &str = "execute_on_pre_bridge_fipple";

/// Offers both laws of G.711 after the caller's codecs. FreeSWITCH would offer those alone, which
/// the called party may lack. A caller with another ptime would cause a second media line.
const OTHER_CODECS: &str =
    "media_mix_inbound_outbound_codecs=true,codec_string='PCMU,PCMA',sdp_m_per_ptime=false";

/// The dialplan context in which callflows begin.
const PHONES: &str = "fipple_phones";

/// Whom to call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    /// A phone, by its SIP user name. The directory knows where it is registered.
    Phone(String),
    /// A number, through a carrier's gateway.
    Outside(Outside),
    /// A callflow of the account, as an outside caller would reach it.
    Callflow(String),
}

/// One phone that rings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Leg {
    pub(crate) target: Target,
    /// How long it waits before it rings, in seconds.
    pub(crate) delay: u64,
    /// How long it rings, in seconds.
    pub(crate) timeout: u64,
    /// Who seems to call, if this differs from the other legs.
    pub(crate) caller: Option<Caller>,
    /// What asks the person who answers to press 1, if they have to. Otherwise, a mobile phone's
    /// own voicemail would take the call.
    pub(crate) confirmation: Option<String>,
    /// What records the conversation if this phone answers.
    pub(crate) recording: Option<String>,
    /// The device that pays for a call to the public network. If there is none, the account has
    /// chosen the number itself, and pays.
    pub(crate) payer: Option<String>,
    /// How long it may take to ring, in seconds, if there is a limit.
    pub(crate) patience: Option<u64>,
    /// What the caller hears while this phone holds the call, if it is not the switch's music.
    pub(crate) music: Option<String>,
    /// What a carrier's settings add, each as `name=value`.
    pub(crate) variables: Vec<Inert>,
    /// What its carrier means by SIP statuses.
    pub(crate) codes: Codes,
    /// The same number through the next gateways.
    pub(crate) spares: Vec<Leg>,
}

/// A call to one or more phones, of which the first to answer gets the caller.
#[derive(Clone, Debug)]
pub(crate) struct Bridge {
    pub(crate) legs: Vec<Leg>,
    pub(crate) caller: Caller,
    /// What the caller hears meanwhile, instead of a ringing tone.
    pub(crate) ringback: Option<String>,
    /// Whether the caller hears the called party's network, which may announce something. With
    /// several legs, the first network with a tone would win.
    pub(crate) hears_network: bool,
    /// Whether one phone that rejects the call ends it for all.
    pub(crate) fails_on_reject: bool,
    /// Whether the phones answer by themselves.
    pub(crate) answers_itself: bool,
    /// Whether this is an emergency call.
    pub(crate) is_emergency: bool,
}

impl Bridge {
    /// The application; none if there is nobody to call.
    ///
    /// It sets every variable each time, because those of an earlier step stay on the channel.
    ///
    /// If a phone forwards the call by itself, the outcome has the target. A module that calls
    /// phones must follow it, as [`Attempts`](crate::attempts::Attempts) does.
    pub(crate) fn application(&self, turn: &Turn<'_>) -> Option<Application> {
        let realm = &turn.program.account.realm;
        let recording = self.caller_recording(turn);
        let mut legs = Vec::new();
        let mut length = 0;
        for leg in &self.legs {
            let Some(text) = leg.dial_string(realm, recording.is_none()) else { continue };
            length += text.len() + 1;
            if legs.len() == LEGS_MAX || length > DIAL_STRING_MAX_BYTES {
                break;
            }
            legs.push((leg, text));
        }
        if legs.is_empty() {
            return None;
        }
        let room = DIAL_STRING_MAX_BYTES.saturating_sub(length);
        let spares = add_spares(&mut legs, room, |leg| leg.dial_string(realm, recording.is_none()));
        let legs: Vec<_> = legs.into_iter().map(|(_, text)| text).collect();
        let most = u64::from(BRIDGE_TIMEOUT_MAX_SECONDS);
        let timeout = self.legs.iter().map(Leg::longest).max().unwrap_or_default();
        // With several legs, it would also end those that have no limit.
        let patience = match self.legs.as_slice() {
            [leg] => leg.patience.map(|seconds| seconds.to_string()),
            _ => None,
        };
        let has_phones = !self.legs.iter().all(Leg::is_outside);
        let flag = |is_on: bool| if is_on { "true" } else { "" };
        let tone = ringing_tone(&turn.program.account.country);
        // At the end of a plain file, FreeSWITCH would stop calling.
        let ringback = self.ringback.as_ref().map(|sound| match sound.starts_with('/') {
            true => format!("file_string://{sound}"),
            false => sound.clone(),
        });
        let context = Some(turn.facts.context.as_str()).filter(|name| is_plain(name, "-_."));
        let context = context.unwrap_or_default();
        // The legs need it too: it takes effect on the phone that transfers the call.
        let everyone = [
            (!context.is_empty()).then(|| inert!("force_transfer_context={}", context)),
            Some(OTHER_CODECS.into()),
            self.answers_itself.then(crate::phones::auto_answer),
        ];
        let everyone = Inert::join(everyone.into_iter().flatten(), ",");
        let dial_string = inert!("{{{}}}{}", everyone, Inert::join(legs, ","));
        let mut application = Application::new("bridge", dial_string)
            .with("continue_on_fail", "true")
            .with("hangup_after_bridge", "true")
            .with("call_timeout", timeout.clamp(1, most).to_string())
            .with("ignore_early_media", flag(!self.hears_network))
            .with("bridge_early_media", flag(self.hears_network))
            .with("progress_timeout", patience.unwrap_or_default())
            // With a list of causes, FreeSWITCH no longer ends the call after `call_timeout`, but
            // when each leg has had its own time.
            .with("fail_on_single_reject", if self.fails_on_reject { REJECTS } else { "" })
            .with("ringback", ringback.as_deref().unwrap_or_default())
            // An unanswered caller hears the ringing tone of his own phone.
            .with("transfer_ringback", ringback.as_deref().unwrap_or(tone))
            .with(ANSWERED, recording.unwrap_or_default())
            .with("force_transfer_context", context)
            .with("effective_caller_id_name", Inert::name(&self.caller.name))
            .with("effective_caller_id_number", self.caller.number.as_str())
            .with("fipple_forwards", flag(has_phones))
            .with("fipple_places", self.places())
            .with_some(HOLD_MUSIC, self.caller_music(turn));
        application.variables.extend(spares);
        Some(application)
    }

    /// What the called party hears while the caller holds the call.
    fn caller_music(&self, turn: &Turn<'_>) -> Option<String> {
        // An emergency call must not wait until a file is on the switch.
        let device = turn.facts.device.as_deref().filter(|_| !self.is_emergency)?;
        music(turn, turn.party(Some(device)))
    }

    /// The limit on concurrent calls for scripts that do not read `fipple_slots`; empty if none.
    fn places(&self) -> String {
        let limit = self.legs.iter().find_map(|leg| match &leg.target {
            Target::Outside(outside) => outside.tightest_limit(),
            Target::Phone(_) | Target::Callflow(_) => None,
        });
        limit.map(|calls| calls.to_string()).unwrap_or_default()
    }

    /// What records the conversation because the phone that calls wants it. Otherwise it is left to
    /// the phone that answers.
    fn caller_recording(&self, turn: &Turn<'_>) -> Option<String> {
        turn.facts.device.as_ref()?;
        let is_inside = !self.legs.iter().any(Leg::is_outside);
        let recording =
            Recording::wanted_by(&turn.calling_party(), CallDirection::Outbound, is_inside);
        let is_left = self.legs.iter().any(|leg| leg.recording.is_some());
        let application =
            if self.is_emergency { Recording::application_at_once } else { Recording::application };
        application(&recording, turn).filter(|_| recording.is_automatic() || !is_left)
    }
}

/// Lets `fipple_standby.lua` fail over while the other legs ring: a node learns the outcome only
/// afterward. Returns the variables with the spare dial strings that fit into `room` bytes. Older
/// scripts ignore them.
fn add_spares(
    legs: &mut [(&Leg, Inert)],
    mut room: usize,
    dial_string: impl Fn(&Leg) -> Option<Inert>,
) -> Vec<(String, String)> {
    let marked = |leg: &Leg, mark: Option<Inert>| {
        let mut leg = leg.clone().with_final_statuses();
        leg.variables.extend(mark);
        dial_string(&leg)
    };
    let (is_group, mut variables) = (legs.len() > 1, Vec::new());
    for (leg, text) in legs.iter_mut().filter(|(leg, _)| is_group && !leg.spares.is_empty()) {
        let name = format!("fipple_spares_{}", variables.len() + 1);
        let Some(first) = marked(leg, Some(inert!("fipple_spares={}", name))) else { continue };
        let (mut spares, overhead) = (String::new(), first.len() - text.len() + name.len());
        for spare in leg.spares.iter().take(SPARES_MAX).filter_map(|spare| marked(spare, None)) {
            if overhead + spares.len() + spare.len() >= room {
                break;
            }
            spares.extend(["|", &spare]);
        }
        if !spares.is_empty() {
            room -= overhead + spares.len();
            *text = first;
            variables.push((name, spares));
        }
    }
    variables
}

impl Target {
    /// The dial string of a phone; none for other parties.
    pub(crate) fn phone(&self, realm: &str) -> Option<Inert> {
        matches!(self, Self::Phone(_)).then(|| self.text(realm))?
    }

    fn text(&self, realm: &str) -> Option<Inert> {
        match self {
            Self::Phone(name) => {
                let is_safe = is_plain(name, "+._-") && is_plain(realm, "._-");
                is_safe.then(|| inert!("user/{}@{}", name, realm))
            }
            Self::Outside(to) => Some(inert!("sofia/gateway/{}/{}", to.gateway(), to.number())),
            Self::Callflow(number) => {
                is_number(number).then(|| inert!("loopback/{}/{}", number, PHONES))
            }
        }
    }
}

impl Leg {
    /// A leg that rings at once, for so many seconds.
    pub(crate) fn new(target: Target, timeout: u64) -> Self {
        Self {
            target,
            delay: 0,
            timeout,
            caller: None,
            confirmation: None,
            recording: None,
            payer: None,
            patience: None,
            music: None,
            variables: Vec::new(),
            codes: Codes::default(),
            spares: Vec::new(),
        }
    }

    /// For a leg that the switch fails over without a node.
    pub(crate) fn with_final_statuses(mut self) -> Self {
        self.variables.push(inert!("fipple_final={}", self.codes.final_statuses()));
        self
    }

    /// Whether it goes to the public network.
    pub(crate) fn is_outside(&self) -> bool {
        matches!(self.target, Target::Outside(_))
    }

    /// How long the switch has to wait for this leg, in seconds.
    fn longest(&self) -> u64 {
        let confirms = if self.confirmation.is_some() { CONFIRM_S } else { 0 };
        self.delay + self.timeout + confirms
    }

    /// The leg with its variables; none if it does not fit into a dial string.
    pub(crate) fn dial_string(&self, realm: &str, is_recorded: bool) -> Option<Inert> {
        Some(inert!("{}{}", self.variables(is_recorded)?, self.target.text(realm)?))
    }

    /// The variables of this leg alone; none if they cannot name who pays.
    fn variables(&self, is_recorded: bool) -> Option<Inert> {
        let mut variables = vec![inert!("leg_timeout={}", self.timeout.max(1))];
        if self.delay > 0 {
            variables.push(inert!("leg_delay_start={}", self.delay));
        }
        if let Some(files) = &self.confirmation {
            variables.push(inert!("group_confirm_key=1,group_confirm_file={}", words(files)));
            variables.push(inert!("group_confirm_timeout={}", CONFIRM_S));
        }
        if let Some(payer) = &self.payer {
            if !is_plain(payer, "-_.") {
                return None;
            }
            variables.push(inert!("fipple_payer={}", payer));
        }
        if let Some(Caller { name, number }) = &self.caller {
            variables.push(inert!("origination_caller_id_number={}", number));
            variables.push(inert!("origination_caller_id_name={}", Inert::name(name)));
        }
        if let Some(recording) = self.recording.as_ref().filter(|_| is_recorded) {
            variables.push(inert!("{}={}", ANSWERED, words(recording)));
        }
        variables.extend(self.music.iter().map(|music| inert!("{}={}", HOLD_MUSIC, words(music))));
        variables.extend(self.variables.iter().cloned());
        Some(inert!("[{}]", Inert::join(variables, ",")))
    }
}

/// Whether a carrier can be sent this number.
pub(crate) fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || b"+*#".contains(&byte))
}

#[cfg(test)]
mod tests {
    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("agents", "CONFIRM_SECONDS", super::CONFIRM_S);
    }
}
