//! Carriers fail, each in its own time and way. The seed picks one that never does.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::Time;
use fipple_emulator::pstn::{Carrier, address_of};

use super::account::{APPROVED_SERVER, TRUNKS, Trunk};
use crate::engine::{Place, World};
use crate::history::{self, Event, Kind};

/// A server that is none of the agency's carriers.
pub(super) const FOREIGN_SERVER: &str = "203.0.113.66";

/// From an outage that calls hardly notice to one that pings and registrations do.
const LENGTH_MS: std::ops::RangeInclusive<u64> = 5_000..=60_000;

pub(super) struct Outages {
    draw: Stream,
    /// The trunk whose carrier always works.
    pub(super) spared: Trunk,
    /// What the others do instead, and until when, by their places in [`TRUNKS`].
    ongoing: BTreeMap<usize, (Carrier, Time)>,
}

impl Outages {
    pub(super) fn new(seed: u64) -> Self {
        let mut draw = Stream::new(seed, "carriers");
        // With the first one, no call would need a failover.
        let spared = *draw.choose(&TRUNKS[1..]).unwrap_or(&TRUNKS[1]);
        Self { draw, spared, ongoing: BTreeMap::new() }
    }

    /// Breaks a carrier that works, if one is left.
    pub(super) fn begin(&mut self, now: Time) {
        let works =
            |place: &usize| TRUNKS[*place] != self.spared && !self.ongoing.contains_key(place);
        let Some(place) = (0..TRUNKS.len()).find(works) else { return };
        let ways = [
            Carrier::Silent,
            Carrier::Rejects(503),
            Carrier::Rejects(403),
            Carrier::Stalls,
            Carrier::Redirects(address_of(APPROVED_SERVER)),
            Carrier::Redirects(address_of(FOREIGN_SERVER)),
        ];
        let way = self.draw.choose(&ways).cloned().unwrap_or(Carrier::Silent);
        let text = format!("the carrier {} {}", TRUNKS[place].0, describe(&way));
        history::note(Event::new(Kind::Fault, Place::Client, "carrier", text));
        let length = Duration::from_millis(self.draw.in_range(LENGTH_MS));
        self.ongoing.insert(place, (way, now + length));
    }

    /// Ends the outages that are over, and tells each switch, which may have restarted.
    pub(super) fn apply(&mut self, world: &mut World) {
        let now = world.now();
        for (place, _) in self.ongoing.extract_if(.., |_, (_, until)| *until <= now) {
            let text = format!("the carrier {} works again", TRUNKS[place].0);
            history::note(Event::new(Kind::Repair, Place::Client, "carrier", text));
        }
        for (place, trunk) in TRUNKS.iter().enumerate() {
            let server: IpAddr = address_of(&trunk.server());
            let way = self.ongoing.get(&place).map(|(way, _)| way.clone()).unwrap_or_default();
            for switch in 0..world.switch_count() {
                world.act(switch, |switch, now| switch.set_carrier(now, server, way.clone()));
            }
        }
    }
}

pub(super) fn describe(carrier: &Carrier) -> String {
    match carrier {
        Carrier::Up => "takes calls".into(),
        Carrier::Silent => "is silent".into(),
        Carrier::Rejects(status) => format!("rejects calls with {status}"),
        Carrier::Stalls => "sends only 100 Trying".into(),
        Carrier::Redirects(server) => format!("redirects calls to {server}"),
    }
}
