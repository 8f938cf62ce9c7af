//! A call of a rehearsal, and what came of it.

use std::collections::BTreeSet;
use std::fmt;
use std::mem::discriminant;
use std::time::Duration;

use super::callflows::StepId;
use super::phones::PhoneId;
use crate::experience::CallerTally;
use crate::office::ties::sip::Leg;

/// The branch of a menu for callers who press nothing.
pub(super) const NO_KEY: &str = "timeout";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Emergency,
    /// From the PSTN to a DID.
    Inbound,
    /// From a phone to the PSTN.
    Outbound,
    /// From a phone to one of the account's numbers.
    Internal,
}

impl Kind {
    pub(super) fn plural(self) -> &'static str {
        match self {
            Self::Emergency => "emergency calls",
            Self::Inbound => "inbound calls",
            Self::Outbound => "outbound calls",
            Self::Internal => "internal calls",
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Call {
    pub(super) office: usize,
    pub(super) kind: Kind,
    /// `None` for an inbound call.
    pub(super) phone: Option<PhoneId>,
    /// That phone's site.
    pub(super) site: Option<String>,
    pub(super) number: String,
    /// The branch that the caller takes in each menu.
    pub(super) keys: Vec<String>,
    /// Whether people answer their phones.
    pub(super) is_answered: bool,
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.number)?;
        for key in &self.keys {
            write!(f, " > {}", if key == NO_KEY { "no key" } else { key })?;
        }
        f.write_str(if self.is_answered { "" } else { " (unanswered)" })
    }
}

/// Where a call ends up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Outcome {
    Phone,
    /// Somebody outside has answered.
    Outside,
    Voicemail,
    Menu,
    /// Another step waits for the caller, as for a PIN.
    Prompt,
    Conference,
    /// The caller still waits in a queue.
    Queue,
    /// A step that a rehearsal does not run.
    StandIn,
    /// The callflow has ended the call, after an announcement or with a response of its choice.
    Ended,
    Unanswered,
    /// The phone reaches none of its switches.
    NoSwitch,
    /// The carrier has no switch for the trunk with this name. It is empty if there is no trunk.
    NoTrunk(String),
    /// No node has taken the call.
    Fallback,
    /// The SIP status or hangup cause.
    Refused(String),
}

impl Outcome {
    pub(super) fn is_failure(&self) -> bool {
        matches!(self, Self::NoSwitch | Self::NoTrunk(_) | Self::Fallback | Self::Refused(_))
    }

    pub(super) fn is_like(&self, other: &Self) -> bool {
        discriminant(self) == discriminant(other)
    }
}

/// What the call does.
impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Phone => "reaches a phone",
            Self::Outside => "reaches an outside number",
            Self::Voicemail => "goes to voicemail",
            Self::Menu => "comes to a menu",
            Self::Prompt => "is asked for input",
            Self::Conference => "joins a conference",
            Self::Queue => "waits in a queue",
            Self::StandIn => "comes to a step that is not rehearsed",
            Self::Ended => "is hung up",
            Self::Unanswered => "is not answered",
            Self::NoSwitch => "fails, because the phone reaches no switch",
            Self::NoTrunk(trunk) if trunk.is_empty() => "cannot arrive, because there is no trunk",
            Self::NoTrunk(trunk) => {
                return write!(f, "cannot arrive, because trunk {trunk} is up on no switch");
            }
            Self::Fallback => "gets a busy tone, because no node controls the switch",
            Self::Refused(cause) if cause == "NORMAL_CLEARING" => "is hung up without an answer",
            Self::Refused(cause) => return write!(f, "fails with {cause}"),
        })
    }
}

/// A call that is over.
#[derive(Debug, Clone)]
pub(super) struct Dialed {
    pub(super) call: Call,
    pub(super) outcome: Outcome,
    pub(super) steps: Vec<StepId>,
    /// The caller's leg, if a switch took the call.
    pub(super) leg: Option<Leg>,
    /// How long the phone waited for a switch that is gone.
    pub(super) delay: Duration,
    /// What is wrong with it, as a sentence.
    pub(super) problem: Option<String>,
    /// What its timeline says about that.
    pub(super) reasons: Vec<String>,
    pub(super) tally: CallerTally,
}

/// What makes a call differ from others, as far as a fault can tell.
pub(super) type Route = (usize, Kind, Option<String>, bool, Option<StepId>, Option<PhoneId>);

impl Dialed {
    pub(super) fn route(&self) -> Route {
        let Call { office, kind, phone, site, is_answered, .. } = self.call.clone();
        let own_gateway = phone.filter(|_| kind == Kind::Emergency);
        (office, kind, site, is_answered, self.steps.last().cloned(), own_gateway)
    }

    /// Whether it works, and has come to an end that a fault could change.
    pub(super) fn is_worth_repeating(&self) -> bool {
        self.problem.is_none() && !matches!(self.outcome, Outcome::Queue | Outcome::Unanswered)
    }

    /// One working call of each kind from each site. Of internal calls, one that rings a phone.
    pub(super) fn samples(calls: &[Self]) -> Vec<Self> {
        let is_typical = |dialed: &&Self| {
            let is_direct = dialed.outcome == Outcome::Phone && dialed.call.keys.is_empty();
            dialed.problem.is_none()
                && dialed.call.is_answered
                && (dialed.call.kind != Kind::Internal || is_direct)
        };
        let mut seen = BTreeSet::new();
        let typical = calls.iter().filter(is_typical);
        let is_first =
            |it: &&Self| seen.insert((it.call.office, it.call.kind, it.call.site.clone()));
        typical.filter(is_first).cloned().collect()
    }
}
