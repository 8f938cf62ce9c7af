//! Several calls with bad sound make one notice: about the phone, the carrier or the switch that
//! they have in common.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_pbx::records::{Record, words};
use fipple_store::journal::Search;

use super::{Notice, Notices};

/// Calls of how long ago count, in milliseconds.
const WINDOW_MS: u64 = 3_600_000;

/// How many bad calls make a notice, and how many phones or carriers with them blame a switch.
const BAD_CALLS: usize = 3;

/// Which part of the calls of a carrier or a switch has to be bad. Both carry calls of mobile
/// phones in tunnels, too.
const BAD_PERCENT: usize = 20;

/// What bad calls can have in common.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Suspect<'a> {
    Switch(&'a str),
    Carrier(&'a str),
    Phone { account: &'a str, device: &'a str },
}

impl<'a> Suspect<'a> {
    /// Who has sent the sound of a leg.
    fn sender(leg: &'a Record) -> Option<Self> {
        match (leg.carrier.as_str(), leg.device.as_str()) {
            ("", "") => None,
            ("", device) => Some(Self::Phone { account: &leg.account, device }),
            (carrier, _) => Some(Self::Carrier(carrier)),
        }
    }

    fn has(&self, leg: &Record) -> bool {
        *self == Suspect::Switch(&leg.switch) || Suspect::sender(leg).as_ref() == Some(self)
    }
}

/// Who is to blame for these bad legs, and for how many. `latest` are legs of any sound.
fn suspects<'a>(bad: &'a [Record], latest: &[Record]) -> BTreeMap<Suspect<'a>, usize> {
    let is_often_bad = |suspect: &Suspect<'_>| {
        let judged = latest.iter().filter(|leg| leg.mos.is_some() && suspect.has(leg));
        let (all, bad) = (judged.clone().count(), judged.filter(|leg| leg.sounds_bad()).count());
        100 * bad >= BAD_PERCENT * all
    };
    let mut senders: BTreeMap<&str, BTreeSet<Suspect<'_>>> = BTreeMap::new();
    for leg in bad {
        senders.entry(&leg.switch).or_default().extend(Suspect::sender(leg));
    }
    senders.retain(|switch, all| all.len() >= BAD_CALLS && is_often_bad(&Suspect::Switch(switch)));
    let mut counts = BTreeMap::new();
    for leg in bad {
        let switch = senders.contains_key(&*leg.switch).then_some(Suspect::Switch(&leg.switch));
        if let Some(suspect) = switch.or_else(|| Suspect::sender(leg)) {
            *counts.entry(suspect).or_default() += 1;
        }
    }
    counts.retain(|suspect, count| {
        *count >= BAD_CALLS && (!matches!(suspect, Suspect::Carrier(_)) || is_often_bad(suspect))
    });
    counts
}

impl Notices {
    pub(super) async fn about_sound(&self) -> Result<Vec<Notice>, Error> {
        // The latest page of each is a large enough sample.
        let since_ms = self.log.now_ms().saturating_sub(WINDOW_MS);
        let all = Search { since_ms, spares_edges: true, ..Search::all(None) };
        let bad = Search { terms: vec![words::bad_sound()], ..all.clone() };
        let bad = self.records.page(bad).await?.records;
        if bad.len() < BAD_CALLS {
            return Ok(Vec::new());
        }
        let (latest, mut found) = (self.records.page(all).await?.records, Vec::new());
        for (suspect, count) in suspects(&bad, &latest) {
            let title = |who: Message| {
                message!("{0} calls of {1} had bad audio within an hour", count, who)
            };
            found.push(match suspect {
                Suspect::Switch(switch) => Notice::new(
                    format!("sound/switch/{switch}"),
                    title(message!("switch {0}", switch)),
                    "People at several phones or carriers hear gaps.",
                    "Check the network and the load of the switch's machine.",
                ),
                Suspect::Carrier(carrier) => {
                    let name = self.name_of_gateway(carrier).await;
                    Notice::new(
                        format!("sound/carrier/{carrier}"),
                        title(message!("the carrier {0}", name)),
                        "People hear gaps when somebody outside speaks.",
                        "Check the line to the carrier, and send it the times from \
                         `fipple records`.",
                    )
                }
                Suspect::Phone { account, device } => {
                    let Some(name) = self.name_of(account, device).await else { continue };
                    let notice = Notice::new(
                        format!("sound/phone/{account}/{device}"),
                        title(message!("the phone {0}", name)),
                        "People who talk to this phone hear gaps.",
                        "Check its cable or Wi-Fi, and whether uploads saturate the site's uplink.",
                    );
                    notice.of_account(account)
                }
            });
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Legs from a phone, or from a carrier if the name starts with `c`.
    fn legs(count: usize, sender: &str, mos: f32) -> Vec<Record> {
        let (carrier, device) = if sender.starts_with('c') { (sender, "") } else { ("", sender) };
        let [switch, account, carrier, device] = ["fs1", "a", carrier, device].map(str::to_owned);
        vec![
            Record { switch, account, carrier, device, mos: Some(mos), ..Record::default() };
            count
        ]
    }

    #[test]
    fn several_bad_calls_blame_what_they_have_in_common() {
        let check = |all: &[Vec<Record>], expected: &[(Suspect<'_>, usize)]| {
            let all = all.concat();
            let bad: Vec<_> = all.iter().filter(|leg| leg.sounds_bad()).cloned().collect();
            assert_eq!(suspects(&bad, &all).into_iter().collect::<Vec<_>>(), expected);
        };
        let desk = Suspect::Phone { account: "a", device: "desk" };
        check(&[legs(2, "desk", 3.0), legs(9, "hall", 4.5)], &[]);
        check(&[legs(3, "desk", 3.9), legs(90, "desk", 4.5)], &[(desk.clone(), 3)]);
        check(&[legs(5, "c1", 3.0), legs(10, "c1", 4.4)], &[(Suspect::Carrier("c1"), 5)]);
        check(&[legs(5, "c1", 3.0), legs(100, "c1", 4.4)], &[]);
        let several = [legs(4, "desk", 3.0), legs(1, "hall", 3.0), legs(1, "c1", 2.0)].concat();
        check(&[several.clone(), legs(5, "lab", 4.5)], &[(Suspect::Switch("fs1"), 6)]);
        check(&[several, legs(500, "lab", 4.5)], &[(desk, 4)]);
    }
}
