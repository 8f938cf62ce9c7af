//! Every way to reach an outside number. Click-to-call reaches the engine as the phone's own call,
//! and a REST transfer as a transfer by a user.

use fipple_callflow::policy::Origination;
use serde_json::{Value, json};

use super::office::{Arrival, Attempt, Office, step};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Way {
    Dialed,
    DialedWithheld,
    DialedThroughCatchAll,
    SpeedDial,
    CustomerTransferred,
    ColleagueTransferred,
    ColleagueTransferredWithheld,
    TransferredByUser,
    Forwarded,
    ForwardedWithheld,
    ForwardedThroughJump,
    ForwardedWhenUnreachable,
    Redirected,
    RingGroup,
    RuleWhenBusy,
    RuleWhenUnanswered,
    RuleWhenUnreachable,
    RuleWithExceptions,
    RuleWithoutPhone,
    RuleAfterColleague,
    ToDid,
    TransferStep,
    Disa,
    Pivot,
    Handoff,
    QueueOverflow,
    Callback,
    Fax,
    Probe,
}

use Way::*;

/// The desk phone chooses the number.
const BY_PHONE: [Way; 7] = [
    Dialed,
    DialedWithheld,
    DialedThroughCatchAll,
    SpeedDial,
    CustomerTransferred,
    ColleagueTransferred,
    ColleagueTransferredWithheld,
];
const FORWARDINGS: [Way; 12] = [
    Forwarded,
    ForwardedWithheld,
    ForwardedThroughJump,
    ForwardedWhenUnreachable,
    RuleWhenBusy,
    RuleWhenUnanswered,
    RuleWhenUnreachable,
    RuleWithExceptions,
    RuleWithoutPhone,
    RuleAfterColleague,
    Redirected,
    RingGroup,
];
const BY_ACCOUNT: [Way; 9] =
    [ToDid, TransferStep, Disa, Pivot, Handoff, QueueOverflow, Callback, Fax, Probe];

const EXTENSION: &str = "2000";

impl Way {
    pub(crate) fn all() -> Vec<Self> {
        [&BY_PHONE[..], &[TransferredByUser], &FORWARDINGS, &BY_ACCOUNT].concat()
    }

    /// Those whose number is not a caller ID, which gets stricter terms.
    pub(crate) fn with_chosen_number() -> Vec<Self> {
        Self::all().into_iter().filter(|way| *way != Callback).collect()
    }

    /// Whether the settings of the document with this ID govern such a call.
    pub(crate) fn answers_to(self, id: &str) -> bool {
        match id {
            "desk" if self == RuleWithoutPhone => false,
            "desk" => BY_PHONE.contains(&self) || FORWARDINGS.contains(&self),
            "ann" => !BY_ACCOUNT.contains(&self),
            _ => true,
        }
    }

    /// Whether nobody on the call has asked for the number.
    pub(crate) fn is_automatic(self) -> bool {
        FORWARDINGS.contains(&self) || [Callback, Fax, Pivot, Probe].contains(&self)
    }

    /// A keypad has only digits, and a feature code is followed by no punctuation.
    pub(crate) fn can_spell(self, number: &str) -> bool {
        match self {
            Disa => number.bytes().all(|byte| byte.is_ascii_digit()),
            DialedWithheld | ColleagueTransferredWithheld | ForwardedWithheld | Redirected => {
                !number.contains("(0)")
            }
            _ => true,
        }
    }

    pub(crate) fn configure(self, office: &mut Office, number: &str) {
        let before_transfer = |mut first: Value| {
            first["children"]["_"] = step("transfer", json!({ "target": number }));
            first
        };
        let to_did = step("resources", json!({ "to_did": number }));
        let flow = match self {
            SpeedDial | ToDid => to_did,
            TransferStep => step("transfer", json!({ "target": number })),
            Disa => step("disa", json!({})),
            Pivot => {
                let uri = "https://crm.example/";
                office.set("server", json!({ "uri": uri, "asked": {}, "answer": to_did }));
                step("pivot", json!({ "voice_url": uri }))
            }
            Handoff => before_transfer(step("stream", json!({ "url": "wss://bot.example/" }))),
            QueueOverflow => {
                office.set("support", json!({ "type": "queue", "enter_when_empty": false }));
                before_transfer(step("acdc_member", json!({ "id": "support" })))
            }
            RingGroup => {
                let members = json!([{ "id": "lobby" }, { "endpoint_type": "user", "id": "ann" }]);
                step("ring_group", json!({ "endpoints": members }))
            }
            RuleWhenBusy | RuleWhenUnanswered | RuleWithoutPhone => {
                step("user", json!({ "id": "ann" }))
            }
            RuleAfterColleague => {
                office.callflow("2001", step("device", json!({ "id": "desk" })));
                let forward = json!({ "enabled": true, "number": "2001" });
                office.set("lobby", json!({ "call_forward": forward }));
                step("device", json!({ "id": "lobby" }))
            }
            _ => step("device", json!({ "id": "desk" })),
        };
        office.callflow(EXTENSION, flow);
        if [DialedThroughCatchAll, ForwardedThroughJump].contains(&self) {
            office.callflow(r"^(\+?[\d#]+|\*31.+)$", step("callflow", json!({ "id": "no_match" })));
        }
        if FORWARDINGS.contains(&self) && self != Redirected {
            let code = if self == ForwardedWithheld { "*67" } else { "" };
            let (number, failover) = (format!("{code}{number}"), self == ForwardedWhenUnreachable);
            let mut forward = json!({ "enabled": true, "number": number, "failover": failover });
            match self {
                RuleWhenBusy => office.set("desk", json!({ "call_forward": { "busy": forward } })),
                RuleWhenUnanswered => {
                    office.set("desk", json!({ "call_forward": { "no_answer": forward } }))
                }
                RuleWhenUnreachable => office.set("ann", json!({ "call_failover": forward })),
                RuleWithExceptions | RuleAfterColleague => {
                    forward["exceptions"] = json!(["+12125550199"]);
                    office.set("ann", json!({ "call_forward": forward }))
                }
                RuleWithoutPhone => {
                    office.delete("desk").set("ann", json!({ "call_forward": forward }))
                }
                _ => office.set("desk", json!({ "call_forward": forward })),
            };
        }
    }

    pub(crate) fn call(self, office: &Office, number: &str) -> Attempt {
        let withheld = &format!("*67{number}");
        let inbound = Arrival { number: EXTENSION, ..Arrival::default() };
        let transfer = Arrival { number, transferor: Some("desk"), ..inbound };
        let colleague = Arrival { device: Some("lobby"), ..transfer };
        let fax = Origination { device: "fax", from: "", to: number, through: "" };
        match self {
            Dialed | DialedThroughCatchAll => office.dial(number),
            DialedWithheld => office.dial(withheld),
            SpeedDial => office.dial(EXTENSION),
            CustomerTransferred => office.call(transfer),
            ColleagueTransferred => office.call(colleague),
            ColleagueTransferredWithheld => office.call(Arrival { number: withheld, ..colleague }),
            TransferredByUser => office.call(Arrival { transferor: Some("ann"), ..transfer }),
            RuleWhenBusy => office.call(Arrival { cause: Some("USER_BUSY"), ..inbound }),
            RuleWhenUnanswered => office.call(Arrival { cause: Some("NO_ANSWER"), ..inbound }),
            Redirected => office.call(Arrival { redirect: Some(number), ..inbound }),
            Disa => office.call(Arrival { digits: number, ..inbound }),
            Callback => super::callback::call_back(office, number),
            Fax => office.originate(&fax),
            Probe => office.originate(&Origination { device: "probe", through: "trunk", ..fax }),
            _ => office.call(inbound),
        }
    }
}
