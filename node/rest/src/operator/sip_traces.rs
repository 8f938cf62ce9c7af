//! The SIP that managed switches have captured.

use std::fmt;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

/// The SIP messages of a call, or of one Call-ID.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SipTrace {
    /// The oldest first.
    pub messages: Vec<SipMessage>,
    /// How many messages are left out, because there were too many.
    pub omitted: usize,
    /// The switches whose messages are missing.
    pub gaps: Vec<SipGap>,
}

/// A SIP message that a switch has sent or received.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SipMessage {
    /// Unix time in microseconds, by the switch's clock.
    pub at_us: u64,
    /// The switch's name.
    pub switch: String,
    /// Its Call-ID.
    pub call_id: String,
    /// Whether the switch sent it.
    pub is_sent: bool,
    /// The switch's address and listening port.
    pub local: SocketAddr,
    /// The peer's address and port.
    pub peer: SocketAddr,
    /// `UDP`, `TCP`, `TLS` or `WSS`.
    pub transport: String,
    /// Its method or status, such as `200 OK (INVITE, SDP)`.
    pub summary: String,
    /// The whole message, with an `X` for each masked byte.
    pub text: String,
}

/// The Call-IDs that switches have seen most recently.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SipDialogs {
    /// Up to 100, the latest first.
    pub dialogs: Vec<SipDialog>,
    /// The switches whose dialogs are missing.
    pub gaps: Vec<SipGap>,
}

/// The messages with one Call-ID on one switch.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SipDialog {
    /// Unix time of a call's first message, or otherwise of the last request.
    pub at_ms: u64,
    /// The switch's name.
    pub switch: String,
    /// Its Call-ID.
    pub call_id: String,
    /// Its first method.
    pub method: String,
    /// The user and host in `From`.
    pub from: String,
    /// The user and host in `To`.
    pub to: String,
    /// The peer's address and port.
    pub peer: SocketAddr,
    /// The response to that method, such as `403 Forbidden`; empty without one.
    pub status: String,
}

/// A switch whose SIP is not available.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SipGap {
    /// Its name.
    pub switch: String,
    /// Why.
    pub reason: SipGapReason,
}

/// Why a switch's SIP is not available.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum SipGapReason {
    /// It was not started with `fipple up`.
    NotManaged,
    /// Its capture is off.
    Off,
    /// Its capture is off, and its FreeSWITCH would lose Via headers with it.
    LosesVia,
    /// Its keeper is not running, or is of an earlier release.
    NoKeeper,
    /// Its node or keeper did not answer.
    #[serde(other)]
    NoAnswer,
}

impl fmt::Display for SipGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let why = match self.reason {
            SipGapReason::NotManaged => "captures no SIP: it was not started with `fipple up`",
            SipGapReason::Off => "has SIP capture off: see `fipple switch show`",
            SipGapReason::LosesVia => {
                "has SIP capture off. With it, its FreeSWITCH fails the calls of proxies that put \
                 several Vias on one line. If none does, run `fipple switch set --sip-capture on`"
            }
            SipGapReason::NoKeeper => "has no keeper that captures SIP: run `fipple up` there",
            SipGapReason::NoAnswer => "did not answer: run this on its machine, or upgrade that",
        };
        write!(f, "switch {} {why}", self.switch)
    }
}
