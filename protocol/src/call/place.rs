//! The steps of a callflow, as nodes and the switch exchange them.

use std::fmt;

use minicbor::{Decode, Encode};

/// The version of the channel variables of calls that run callflows. Releases that know only
/// version 1 leave such calls alone.
pub const CALLFLOW_FORMAT: u32 = 3;

/// A step that the call's owner has decided.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct DecidedStep {
    /// The dialplan application.
    #[n(0)]
    pub application: String,
    /// Its argument.
    #[n(1)]
    pub argument: String,
    /// What the channel needs besides.
    #[n(2)]
    pub extras: StepExtras,
}

/// What a step of a callflow has beyond an application and its argument.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct StepExtras {
    /// The position in the callflow, which the channel stores when the step is done.
    #[n(0)]
    pub cursor: String,
    /// Channel variables that are set before the application runs, each a name and a value.
    #[n(1)]
    pub variables: Vec<(String, String)>,
}

/// Where a call of an account comes from, as its channel was marked before it parked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Origin {
    /// The account's ID; empty if only the dialled number tells.
    #[n(0)]
    pub account: String,
    /// The device that made the call, authenticated by the switch; empty for calls from outside.
    #[n(1)]
    pub device: String,
    /// The carrier that delivered the call; empty for calls from phones.
    #[n(2)]
    pub carrier: String,
    /// The SIP domain that was called.
    #[n(3)]
    pub realm: String,
    /// The device that has transferred the caller to the present number; empty if none has. Nodes
    /// of earlier releases do not send it.
    #[n(4)]
    #[cbor(default)]
    pub actor: String,
    /// Whether a phone of the call's switch has recently dialed an emergency number, so that this
    /// may be a dispatcher. Nodes and dialplans of earlier releases never say so.
    #[n(5)]
    #[cbor(default)]
    pub is_after_emergency: bool,
}

/// Where a call is in its callflow: the last step that is done, as its channel stores it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Place {
    /// The step's number. 0 if the call has taken over the callflow of another one, whose caller
    /// has transferred it to a phone that rang in vain.
    #[n(0)]
    pub step: u32,
    /// The position that the step was sent with.
    #[n(1)]
    pub cursor: String,
    /// What its application left behind.
    #[n(2)]
    pub outcome: String,
}

impl DecidedStep {
    /// The same position, but the call ends there.
    pub(super) fn hung_up(self) -> Self {
        let extras = StepExtras { variables: Vec::new(), ..self.extras };
        Self {
            application: "hangup".to_owned(),
            argument: "NORMAL_TEMPORARY_FAILURE".to_owned(),
            extras,
        }
    }
}

impl Place {
    /// Reads the channel variable `fipple_place`, `step:cursor:outcome`.
    pub fn read(text: &str) -> Option<Self> {
        let mut parts = text.splitn(3, ':');
        let step = parts.next()?.parse().ok()?;
        let (cursor, outcome) = (parts.next()?.to_owned(), parts.next()?.to_owned());
        Some(Self { step, cursor, outcome })
    }
}

/// As [`Place::read`] reads it.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.step, self.cursor, self.outcome)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As the previous release has it.
    #[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
    struct Earlier {
        #[n(0)]
        account: String,
        #[n(1)]
        device: String,
        #[n(2)]
        carrier: String,
        #[n(3)]
        realm: String,
    }

    #[test]
    fn earlier_releases_read_and_write_where_a_call_comes_from() {
        let earlier = Earlier { account: "a".into(), device: "d".into(), ..Earlier::default() };
        let text = minicbor::to_vec(&earlier).unwrap();
        let present: Origin = minicbor::decode(&text).unwrap();
        assert_eq!(present, Origin { account: "a".into(), device: "d".into(), ..present.clone() });
        assert!(present.actor.is_empty() && !present.is_after_emergency);

        let later = Origin { actor: "d2".into(), is_after_emergency: true, ..present };
        let text = minicbor::to_vec(later).unwrap();
        assert_eq!(minicbor::decode::<Earlier>(&text).unwrap(), earlier);
    }
}
