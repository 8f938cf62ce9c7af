//! Answered calls without audio. They make one notice for each switch, until a call shows that the
//! audio is back.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_pbx::records::{AudioFault, Record, words};
use fipple_store::journal::Search;

use super::{Notice, Notices};

/// How long a silent call counts if nobody tries again, in milliseconds: a weekend.
const WINDOW_MS: u64 = 3 * 86_400_000;

/// So many silent calls within so many milliseconds make a notice.
const SILENT_CALLS: usize = 3;
const TOGETHER_MS: u64 = 3_600_000;

/// Peers that fell silent within so many milliseconds of each other share a cause.
const SAME_CAUSE_MS: u64 = 600_000;

/// The latest silent legs that are read. Each is a term of the search for its partner.
const LEGS_MAX: u32 = 50;

/// The latest legs of each silent peer, among which one with audio is looked for.
const OWN_LEGS_MAX: u32 = 20;

/// How many peers a notice names.
const NAMES_MAX: usize = 3;

/// A switch, with a phone or a carrier.
fn peer(leg: &Record) -> [&str; 3] {
    [&leg.switch, &leg.device, &leg.carrier]
}

/// A leg whose own path lacked audio.
struct Silent<'a> {
    leg: &'a Record,
    fault: AudioFault,
    is_emergency: bool,
    /// Whether its partner lacked audio too, which points at the switch.
    is_mutual: bool,
    /// When its peer's next call with audio began.
    recovered_at_ms: Option<u64>,
}

impl<'a> Silent<'a> {
    fn of(leg: &'a Record, others: &[Record]) -> Option<Self> {
        let has_peer = !leg.device.is_empty() || !leg.carrier.is_empty();
        // An ACK timeout has a notice of its own.
        let fault = leg.audio_fault().filter(|_| has_peer && !leg.ack_timeout)?;
        let partner = others.iter().find(|other| other.uuid == leg.other_leg);
        let partners_fault = partner.and_then(Record::audio_fault);
        // Otherwise the switch had nothing to send.
        let has_spoken = partner.is_some_and(|it| it.mos.is_some());
        if !(fault.is_total() || fault == AudioFault::NotSent && has_spoken) {
            return None;
        }
        let good = others.iter().filter(|other| peer(other) == peer(leg) && other.has_audio());
        let began = good.map(|other| other.created_at_ms);
        Some(Self {
            leg,
            fault,
            is_emergency: leg.emergency || partner.is_some_and(|it| it.emergency),
            is_mutual: partners_fault.is_some_and(|it| it.is_total() == fault.is_total()),
            recovered_at_ms: began.filter(|at_ms| *at_ms > leg.created_at_ms).min(),
        })
    }

    /// Whether its recovery shows that the cause of another's silence is gone.
    fn vouches_for(&self, other: &Self) -> bool {
        let (own, theirs) = (self.leg, other.leg);
        let are_phones = own.carrier.is_empty() && theirs.carrier.is_empty();
        let shares_cause = (self.is_mutual || are_phones)
            && own.ended_at_ms + SAME_CAUSE_MS >= theirs.created_at_ms;
        self.recovered_at_ms > Some(theirs.created_at_ms)
            && (peer(own) == peer(theirs) || shares_cause)
    }
}

fn by_switch<'a>(legs: &'a [Record], others: &[Record]) -> Vec<Vec<Silent<'a>>> {
    let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for silent in legs.iter().filter_map(|leg| Silent::of(leg, others)) {
        all.entry(&silent.leg.switch).or_default().push(silent);
    }
    all.into_values().collect()
}

/// The legs of one switch whose audio is not known to be back, if they make a notice.
fn unresolved<'a>(all: &'a [Silent<'a>]) -> Vec<&'a Silent<'a>> {
    let open: Vec<_> = all.iter().filter(|one| !all.iter().any(|it| it.vouches_for(one))).collect();
    // Their peers' earlier legs count too, because a fault can hit only some of the ports.
    let counts = |one: &&Silent<'_>| open.iter().any(|it| peer(it.leg) == peer(one.leg));
    let is_one_of_several = |one: &Silent<'_>| {
        let legs = all.iter().filter(counts).map(|it| it.leg);
        let near = legs.filter(|leg| leg.ended_at_ms.abs_diff(one.leg.ended_at_ms) <= TOGETHER_MS);
        near.map(|leg| &leg.call).collect::<BTreeSet<_>>().len() >= SILENT_CALLS
    };
    if open.iter().any(|it| it.is_emergency || is_one_of_several(it)) { open } else { Vec::new() }
}

impl Notices {
    pub(super) async fn about_silence(&self) -> Result<Vec<Notice>, Error> {
        let since_ms = self.log.now_ms().saturating_sub(WINDOW_MS);
        let all = Search { since_ms, spares_edges: true, ..Search::all(None) };
        let with = |terms| Search { terms: vec![terms], ..all.clone() };
        let search = Search { limit: LEGS_MAX, ..with(words::missing_audio()) };
        let legs = self.records.page(search).await?.records;
        if legs.is_empty() {
            return Ok(Vec::new());
        }
        let partners = legs.iter().flat_map(|leg| words::call(&leg.uuid)).collect();
        let mut others = self.records.page(with(partners)).await?.records;
        let mut asked = BTreeSet::new();
        for leg in legs.iter().filter(|leg| asked.insert(peer(leg))).collect::<Vec<_>>() {
            // Usually the first search settles it, or none is needed.
            if by_switch(&legs, &others).iter().all(|all| unresolved(all).is_empty()) {
                break;
            }
            let search = Search { limit: OWN_LEGS_MAX, ..with(words::same_peer(leg)) };
            others.extend(self.records.page(search).await?.records);
        }
        let mut found = Vec::new();
        for all in &by_switch(&legs, &others) {
            found.extend(self.about_silent_legs(&unresolved(all)).await);
        }
        Ok(found)
    }

    /// The latest leg comes first.
    async fn about_silent_legs(&self, open: &[&Silent<'_>]) -> Option<Notice> {
        // Behind NAT, a switch that cannot send gets nothing back either.
        let unsent = open.iter().find(|it| !it.fault.is_total());
        let Silent { leg: latest, fault, .. } = unsent.or(open.first())?;
        let (switch, mut names) = (&latest.switch, BTreeSet::new());
        for Silent { leg, .. } in open {
            names.extend(match leg.carrier.as_str() {
                "" => self.name_of(&leg.account, &leg.device).await,
                carrier => Some(self.name_of_gateway(carrier).await),
            });
        }
        // A phone that has been deleted can never show that it works.
        names.first()?;
        // Anybody can use a call button.
        let is_one_phone = names.len() == 1 && matches!(latest.carrier.as_str(), "" | "web");
        let more = (names.len() > NAMES_MAX).then(|| "…".to_owned());
        let names = names.into_iter().take(NAMES_MAX).chain(more).collect::<Vec<_>>().join(", ");
        let is_emergency = open.iter().any(|it| it.is_emergency);
        let title = match fault.is_total() {
            true => message!("Switch {0} gets no audio (RTP) from {1}", switch, names),
            false => message!("Switch {0} cannot send audio (RTP) to {1}", switch, names),
        };
        let effect: Message = match is_emergency {
            true => "An emergency call was answered, but one or both sides heard nothing.".into(),
            false => "Calls are answered, but one or both sides hear nothing.".into(),
        };
        let remedy = message!(
            "{0}. `fipple calls story {1}` shows the latest such call. A call with audio clears \
             this notice.",
            latest.likely_cause()?,
            latest.uuid
        );
        let notice = Notice::new(format!("no_audio/{switch}"), title, effect, remedy);
        Some(if is_emergency || !is_one_phone { notice.critical() } else { notice })
    }
}

#[cfg(test)]
mod tests {
    use fipple_pbx::records::Media;

    use super::*;

    /// How many legs stay in the notice after these calls, a minute apart. Each has two parties:
    /// `t` is the trunk, a capital sent no RTP, and `!` makes it an emergency call.
    fn open_after(calls: &str) -> usize {
        let mut legs = Vec::new();
        for (call, minute) in calls.split(' ').zip(1..) {
            let parties: Vec<_> = call.chars().collect();
            for (own, other) in [(0, 1), (1, 0)] {
                let name = parties[own].to_lowercase().to_string();
                let is_silent = parties[own].is_uppercase();
                let unsent = parties[other].is_uppercase().then_some(AudioFault::NotSent);
                let fault = is_silent.then_some(AudioFault::NotReceived).or(unsent);
                legs.push(Record {
                    uuid: format!("{minute}-{own}"),
                    other_leg: format!("{minute}-{other}"),
                    call: minute.to_string(),
                    created_at_ms: minute * 60_000,
                    ended_at_ms: minute * 60_000 + 9_000,
                    emergency: own == 0 && call.ends_with('!'),
                    carrier: if name == "t" { name.clone() } else { String::new() },
                    device: if name == "t" { String::new() } else { name },
                    mos: (!is_silent).then_some(4.5),
                    media: Some(Media { fault, packets_out: 400, ..Media::default() }),
                    ..Record::default()
                });
            }
        }
        let all: Vec<_> = legs.iter().filter_map(|leg| Silent::of(leg, &legs)).collect();
        unresolved(&all).len()
    }

    #[test]
    fn a_few_silent_calls_make_a_notice_and_so_does_one_emergency_call() {
        assert_eq!(["AB CT", "aT bT cT", "aT!", "At!"].map(open_after), [0, 3, 1, 1]);
        assert_eq!(open_after("aT at aT at aT"), 1);
    }

    #[test]
    fn only_a_call_on_an_affected_path_clears_it() {
        let cleared = ["AB CT DT! ab", "aT aT aT bt", "At Bt Ct at"];
        assert_eq!(cleared.map(open_after), [0; 3]);
        let standing = ["aT aT aT ab", "At At At bt", "AB ab cT cT cT ab"];
        assert_eq!(standing.map(open_after), [3; 3]);
    }
}
