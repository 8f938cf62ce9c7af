//! Calls that the switch has dropped because its 200 OK was never acknowledged.

use std::collections::BTreeMap;

use fipple_base::{Error, message};
use fipple_pbx::records::{AudioFault, Record, words};
use fipple_store::journal::Search;

use super::{Notice, Notices};

/// How long a dropped call counts, in milliseconds.
const WINDOW_MS: u64 = 3_600_000;

/// The switch waits 32 seconds for an ACK, so a longer call has had one.
const ACKNOWLEDGED_SECONDS: u64 = 35;

/// On a trunk, it waits 5 seconds: `timer-T1X64` in `external.xml`.
const TRUNK_ACKNOWLEDGED_SECONDS: u64 = 6;

/// One dropped call can be a phone that lost its network. This many point to the configuration.
const CRITICAL_CALLS: usize = 2;

/// Whether a leg proves that its caller's in-dialog requests reach the switch.
fn is_acknowledged(leg: &Record) -> bool {
    let seconds =
        if leg.device.is_empty() { TRUNK_ACKNOWLEDGED_SECONDS } else { ACKNOWLEDGED_SECONDS };
    leg.direction == "inbound"
        && leg.answered_at_ms.is_some()
        && !leg.ack_timeout
        && (leg.billing_seconds >= seconds || leg.hung_up_by == "caller")
}

/// How many calls each switch has dropped since an affected peer last had a good one. Phones and
/// trunks use different SIP profiles, so one kind does not vouch for the other.
fn unresolved<'a>(dropped: &'a [Record], latest: &[Record]) -> BTreeMap<&'a str, usize> {
    let mut by_profile: BTreeMap<_, Vec<&Record>> = BTreeMap::new();
    for leg in dropped {
        by_profile.entry((leg.switch.as_str(), leg.device.is_empty())).or_default().push(leg);
    }
    let mut counts = BTreeMap::new();
    for ((switch, _), legs) in by_profile {
        // If no RTP came either, the whole path was down, and any call shows that it is back.
        let was_down = legs.iter().all(|leg| leg.audio_fault().is_some_and(AudioFault::is_total));
        let is_proof = |good: &&Record| {
            let is_same_peer =
                |bad: &&Record| (&bad.device, &bad.carrier) == (&good.device, &good.carrier);
            let is_good = is_acknowledged(good) || was_down && good.has_audio();
            good.switch == switch && is_good && legs.iter().any(is_same_peer)
        };
        let fixed_at_ms = latest.iter().filter(is_proof).map(|good| good.created_at_ms).max();
        for _ in legs.iter().filter(|bad| Some(bad.created_at_ms) > fixed_at_ms) {
            *counts.entry(switch).or_default() += 1;
        }
    }
    counts
}

impl Notices {
    pub(super) async fn about_dropped_calls(&self) -> Result<Vec<Notice>, Error> {
        let since_ms = self.log.now_ms().saturating_sub(WINDOW_MS);
        let all = Search { since_ms, spares_edges: true, ..Search::all(None) };
        let with = |terms| Search { terms: vec![terms], ..all.clone() };
        let dropped = self.records.page(with(words::ack_timeout())).await?.records;
        if dropped.is_empty() {
            return Ok(Vec::new());
        }
        let mut latest = self.records.page(all.clone()).await?.records;
        // On a busy switch, one phone's good call soon leaves the latest page.
        if let Some(leg) = dropped.iter().find(|leg| !leg.device.is_empty()) {
            let own = with(words::devices(std::iter::once(leg.device.as_str())));
            latest.extend(self.records.page(own).await?.records);
        }
        let notice = |(switch, count)| {
            let notice = Notice::new(
                format!("ack_timeout/{switch}"),
                message!(
                    "Switch {0} drops calls for lack of an ACK: {1} in the last hour",
                    switch,
                    count
                ),
                "Calls end within 32 seconds of being answered. Emergency calls can drop too.",
                message!(
                    "Callers cannot reach the address that the switch advertises. Check its public \
                     address and local networks (`fipple switch check {0}`), and turn off SIP ALG \
                     in the router. `fipple records` shows the calls as dropped.",
                    switch
                ),
            );
            if count >= CRITICAL_CALLS { notice.critical() } else { notice }
        };
        Ok(unresolved(&dropped, &latest).into_iter().map(notice).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn leg(device: &str, created_at_ms: u64, billing_seconds: u64) -> Record {
        Record {
            switch: "fs1".into(),
            direction: "inbound".into(),
            device: device.into(),
            carrier: if device.is_empty() { "telco" } else { "" }.into(),
            created_at_ms,
            answered_at_ms: Some(created_at_ms),
            billing_seconds,
            ..Record::default()
        }
    }

    #[test]
    fn only_a_later_good_call_of_an_affected_peer_shows_that_the_fault_is_fixed() {
        let dropped = [leg("desk", 10, 32), leg("hall", 20, 32), leg("", 20, 5)]
            .map(|leg| Record { ack_timeout: true, ..leg });
        let count = |latest: &[Record]| unresolved(&dropped, latest).get("fs1").copied();
        assert_eq!(count(&dropped), Some(3));
        assert_eq!(count(&[leg("desk", 5, 60), leg("home", 30, 60), leg("desk", 30, 9)]), Some(3));
        assert_eq!(count(&[leg("desk", 30, 60)]), Some(1));
        let short = Record { hung_up_by: "caller".into(), ..leg("", 30, 2) };
        assert_eq!(count(&[leg("desk", 30, 60), short]), None);
    }
}
