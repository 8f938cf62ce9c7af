//! Whether the next gateway gets a call that one has not put through.

use fipple_model::Trunk;

use crate::engine::Outcome;

/// The cause with which `fipple_outside.lua` refuses a prepaid account that has no money.
pub const NO_CREDIT: &str = "FACILITY_NOT_SUBSCRIBED";

/// How a call without a SIP status ends if the called party has decided, somebody else has taken
/// the call, or the account has no free slot or no money.
const FINAL_CAUSES: [&str; 11] = [
    NO_CREDIT,
    "INVALID_NUMBER_FORMAT",
    "LOSE_RACE",
    "NO_ANSWER",
    "NO_USER_RESPONSE",
    "NUMBER_CHANGED",
    "ORIGINATOR_CANCEL",
    "OUTGOING_CALL_BARRED",
    "PICKED_OFF",
    "UNALLOCATED_NUMBER",
    "USER_BUSY",
];

/// The statuses with which one carrier means something else than most.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Codes {
    next: Vec<u64>,
    last: Vec<u64>,
}

impl Codes {
    /// The statuses after which no other gateway is tried, joined by `+`. SIP has none above 608.
    pub(crate) fn final_statuses(&self) -> String {
        let outcome = |status| Outcome { status: Some(status), ..Outcome::default() };
        let statuses = (300..=608).filter(|status| is_final(&outcome(*status), self));
        statuses.map(|status| status.to_string()).collect::<Vec<_>>().join("+")
    }

    pub(crate) fn of(trunk: Trunk<'_>) -> Self {
        Self { next: trunk.failover_codes().collect(), last: trunk.final_codes().collect() }
    }
}

/// Whether a carrier has not taken the call. The cause can say something else, because a gateway
/// may name one of its own.
pub(crate) fn is_refused_by_carrier(outcome: &Outcome) -> bool {
    matches!(outcome.status, Some(403 | 500..=599))
}

/// Whether it is of no use to try another gateway after this result.
pub(crate) fn is_settled(outcome: &Outcome, codes: &Codes) -> bool {
    // Somebody has answered, and hung up instead of pressing 1, or while they were screened. A
    // challenge leaves its status.
    let has_hung_up = outcome.disposition == "NORMAL_CLEARING"
        && matches!(outcome.status, None | Some(401 | 407));
    has_hung_up || is_final(outcome, codes)
}

/// The same for a leg that nobody has answered. Same in Lua: tests/fixtures/rules.
fn is_final(outcome: &Outcome, codes: &Codes) -> bool {
    let cause = outcome.disposition.as_str();
    match outcome.status {
        // The status answers the switch's own CANCEL.
        _ if cause == "PROGRESS_TIMEOUT" => false,
        None => FINAL_CAUSES.contains(&cause),
        Some(status) if codes.last.contains(&status.into()) => true,
        // Cheap carriers send a 180 at once, and a 503 later.
        _ if is_refused_by_carrier(outcome) => false,
        _ if outcome.has_rung => true,
        Some(status) if codes.next.contains(&status.into()) => false,
        Some(status) => matches!(status, 404 | 410 | 480 | 484 | 486 | 487 | 600..),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_over(result: &str, codes: &Codes) -> bool {
        is_final(&Outcome::read(result), codes)
    }

    #[test]
    fn the_status_decides_whatever_cause_the_carrier_names() {
        let over = [404, 410, 480, 484, 486, 487, 600, 603, 604];
        let next = [302, 400, 401, 402, 403, 407, 408, 488, 500, 502, 503];
        for cause in ["USER_BUSY", "CALL_REJECTED", "NO_ANSWER", "NORMAL_TEMPORARY_FAILURE"] {
            for status in over.into_iter().chain(next) {
                let (result, usual) = (format!("c={cause},p={status}"), Codes::default());
                assert_eq!(is_over(&result, &usual), over.contains(&status), "{result}");
                let is_carriers = status == 403 || (500..600).contains(&status);
                assert_eq!(is_over(&format!("{result},g=1"), &usual), !is_carriers, "{result}");
            }
        }
    }

    #[test]
    fn causes_match_the_shared_vectors() {
        let (cases, usual) = (crate::vectors::cases::<2>("failover_causes"), Codes::default());
        for [cause, decision] in &cases {
            assert_eq!(is_over(&format!("c={cause}"), &usual), decision == "final", "{cause}");
        }
        assert!(FINAL_CAUSES.iter().all(|cause| cases.iter().any(|case| case[0] == *cause)));
        assert!(!is_over("c=PROGRESS_TIMEOUT,p=487", &usual) && !is_over("", &usual));
    }

    #[test]
    fn statuses_match_the_shared_vectors() {
        for case in crate::vectors::cases("failover_statuses") {
            let [status, own, listed, cause, rang, decision] = &case;
            let list = |name: &str| Vec::from_iter(status.parse().ok().filter(|_| own == name));
            let codes = Codes { next: list("next_codes"), last: list("final_codes") };
            assert_eq!(codes.final_statuses().contains(status), listed == "yes", "{case:?}");
            let result = format!("c={cause},p={status}{}", if rang == "yes" { ",g=1" } else { "" });
            assert_eq!(is_over(&result, &codes), decision == "final", "{case:?}");
        }
    }

    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("outside", "NO_CREDIT", super::NO_CREDIT);
    }
}
