//! Who gets a text message, and how it reaches a carrier.

use crate::{Limits, Smpp, Step, Trunk};

/// Bounds the cost of a stolen password where no prepaid balance does.
const DEFAULT_SMS_PER_DAY: u64 = 100;

impl Limits<'_> {
    /// How many SMS may be sent in 24 hours; none if unlimited. The default applies only to the
    /// sending account, not to those above it.
    pub fn daily_sms_limit(self, is_sender: bool) -> Option<u64> {
        match self.sms_per_day() {
            Some(limit) => limit.try_into().ok(),
            None => (is_sender && !self.is_prepaid()).then_some(DEFAULT_SMS_PER_DAY),
        }
    }
}

impl<'a> Step<'a> {
    /// The users, devices and groups of the first step on the main path that rings any.
    pub fn sms_recipient_ids(self) -> Vec<&'a str> {
        let mut ids = match self.module() {
            "" => Vec::new(),
            "user" | "device" => vec![self.data().id()],
            "ring_group" => self.data().endpoints().map(|endpoint| endpoint.id()).collect(),
            _ => self.next().map(Self::sms_recipient_ids).unwrap_or_default(),
        };
        ids.retain(|id| !id.is_empty());
        ids
    }
}

impl Trunk<'_> {
    /// SMSCs with lower weights are tried first, as for calls.
    pub fn sms_weight(self) -> u64 {
        self.weight().unwrap_or(Self::USUAL_WEIGHT)
    }
}

impl Smpp<'_> {
    /// `HOST:PORT`, by default with the port that IANA has assigned.
    pub fn address(self) -> String {
        let port = self.port().unwrap_or(if self.uses_tls() { 3_550 } else { 2_775 });
        match self.server() {
            server if server.contains(':') => format!("[{server}]:{port}"),
            server => format!("{server}:{port}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_postpaid_sender_has_a_default_limit() {
        let of = |limits| [true, false].map(|it| Limits::of(&limits).daily_sms_limit(it));
        assert_eq!(of(json!({})), [Some(100), None]);
        assert_eq!(of(json!({ "prepaid": true })), [None; 2]);
        assert_eq!(of(json!({ "sms_per_day": -1 })), [None; 2]);
        assert_eq!(of(json!({ "sms_per_day": 0 })), [Some(0); 2]);
    }

    #[test]
    fn a_message_goes_to_whoever_rings_first() {
        let user = json!({ "module": "user", "data": { "id": "ada" }, "children": {
            "_": { "module": "device", "data": { "id": "deputy" } },
        } });
        let greeting = json!({ "module": "play", "children": { "_": user } });
        assert_eq!(Step::of(&greeting).sms_recipient_ids(), ["ada"]);
        let menu = json!({ "module": "menu", "children": { "1": user } });
        assert!(Step::of(&menu).sms_recipient_ids().is_empty());
        let nobody = json!({ "module": "user", "data": { "id": "" } });
        assert!(Step::of(&nobody).sms_recipient_ids().is_empty());
    }

    #[test]
    fn a_trunk_without_a_weight_is_not_preferred() {
        let trunks = [json!({ "weight_cost": "10" }), json!({})];
        let weights = trunks.map(|it| Trunk::new("", it.as_object().unwrap()).sms_weight());
        assert_eq!(weights, [10, 50]);
    }

    #[test]
    fn the_default_port_depends_on_encryption() {
        assert_eq!(Smpp::of(&json!({ "server": "a.example" })).address(), "a.example:2775");
        assert_eq!(Smpp::of(&json!({ "server": "::1", "tls": "true" })).address(), "[::1]:3550");
    }
}
