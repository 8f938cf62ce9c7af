//! What raises a fraud alarm.

use crate::fields::at;
use crate::{FraudAlarm, Limits, List, view};

view! {
    /// An account's fraud thresholds. 0 turns one off.
    pub struct FraudLimits {
        /// The most concurrent PSTN calls.
        calls: u64 = "calls" or 50;
        /// The most concurrent international and premium calls.
        calls_abroad: u64 = "calls_abroad" or 8;
        /// The most recent calls to countries that the account has not called before.
        calls_to_new_destinations: u64 = "calls_to_new_destinations" or 4;
        /// Prefixes that never count as new.
        usual_destinations: List<'a, &'a str> = "usual_destinations";
        /// Whether an alarm also blocks such calls.
        stops_calls: bool = "stop";
    }
}

impl<'a> Limits<'a> {
    /// None if the account has only the default thresholds.
    pub fn fraud(self) -> Option<FraudLimits<'a>> {
        at(self.0, "fraud")
    }
}

impl FraudAlarm<'_> {
    /// When it was last cleared, in Unix milliseconds.
    pub fn cleared_at_ms(self) -> u64 {
        at(self.0, "cleared_at_ms").unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn one_malformed_threshold_leaves_the_others_in_force() {
        let limits = json!({ "fraud": { "calls": "many", "calls_abroad": 2, "stop": true } });
        let fraud = Limits::of(&limits).fraud().unwrap();
        assert_eq!((fraud.calls(), fraud.calls_abroad(), fraud.stops_calls()), (50, 2, true));
    }

    #[test]
    fn an_alarm_keeps_an_unknown_stop() {
        let stops = |word: Option<&str>| FraudAlarm::of(&json!({ "stops": word })).written_stops();
        assert_eq!(stops(Some("mobile")).as_deref(), Some("mobile"));
        assert_eq!(stops(None), None);
    }
}
