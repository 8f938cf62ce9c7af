//! mod_valet_parking. Parking follows transcript g_custom_events/fifo_valet, and retrieval follows
//! the module's source.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Started;
use crate::channel::{Channel, Doing, Uuid};
use crate::custom::{Contents, Origin};
use crate::switch::Switch;
use crate::time::Time;

/// How long valet_park takes to announce a slot that it has chosen.
const ANNOUNCEMENT: Duration = Duration::from_secs(3);

/// The module frees vacated slots when the application starts, but at most this often.
const SWEEP_SECONDS: u64 = 5;

/// A slot of a parking lot.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Slot {
    lot: String,
    pub(crate) extension: String,
}

/// A running `valet_park`.
#[derive(Debug, Clone)]
pub(crate) struct Parked {
    pub(crate) slot: Slot,
    announced: bool,
}

/// The slots in use, of all lots.
#[derive(Debug, Default)]
pub(crate) struct Lots {
    tickets: BTreeMap<Slot, Ticket>,
    swept_s: u64,
}

#[derive(Debug)]
struct Ticket {
    uuid: Uuid,
    since_s: u64,
    is_retrieved: bool,
    /// The call has left. `valet_info` hides the slot, but `auto` sees it until the next sweep.
    is_vacated: bool,
}

impl Lots {
    fn sweep(&mut self, now_s: u64) {
        if now_s >= self.swept_s + SWEEP_SECONDS {
            self.swept_s = now_s;
            self.tickets.retain(|_, ticket| !ticket.is_vacated);
        }
    }

    /// The slot that the application's arguments mean. None if the lot is full, or empty.
    fn choose(&self, words: &[&str], now_s: u64) -> Option<Slot> {
        let [lot, extension, rest @ ..] = words else { return None };
        let slot = |extension: String| Slot { lot: (*lot).to_owned(), extension };
        if *extension != "auto" {
            return Some(slot((*extension).to_owned()));
        }
        let [direction @ ("in" | "out"), first, last] = rest else { return None };
        let range = first.parse::<u32>().ok()?..=last.parse().ok()?;
        if *direction == "in" {
            let mut slots = range.map(|number| slot(number.to_string()));
            return slots.find(|slot| !self.tickets.contains_key(slot));
        }
        let candidates = self.tickets.iter().filter(|(slot, ticket)| {
            slot.lot == *lot
                && slot.extension.parse().is_ok_and(|number| range.contains(&number))
                && (ticket.since_s < now_s || !ticket.is_vacated)
        });
        candidates.min_by_key(|(_, ticket)| ticket.since_s).map(|(slot, _)| slot.clone())
    }
}

impl Switch {
    /// `valet_park <lot> <extension>` or `valet_park <lot> auto in|out <first> <last>`. It
    /// retrieves the call in the slot. If there is none it parks this one, even with `out`.
    pub(super) fn start_valet(&mut self, uuid: &Uuid, argument: &str) -> Started {
        let now_s = self.wall_micros() / 1_000_000;
        self.lots.sweep(now_s);
        let words: Vec<&str> = argument.split_ascii_whitespace().collect();
        let Some(slot) = self.lots.choose(&words, now_s) else { return Started::Done(None) };
        if let Some(ticket) = self.lots.tickets.get_mut(&slot)
            && !ticket.is_retrieved
            && self.channels.get(&ticket.uuid).is_some_and(|channel| channel.hangup.is_none())
        {
            ticket.is_retrieved = true;
            let caller = ticket.uuid.clone();
            self.tell_valet(&caller, "577", &slot, "bridge", Some(uuid));
            self.bridge_channels(&caller, uuid);
            return Started::Done(None);
        }
        let ticket =
            Ticket { uuid: uuid.clone(), since_s: now_s, is_retrieved: false, is_vacated: false };
        self.lots.tickets.insert(slot.clone(), ticket);
        self.leave_way_back(uuid, &slot);
        let announces = matches!(words[..], [_, "auto", "in", ..]);
        let until = if announces { self.now + ANNOUNCEMENT } else { self.now };
        Started::Runs(Doing::Valet(Parked { slot, announced: false }), Some(until))
    }

    /// Tells an attended transfer to this call how to park its caller in the same slot.
    fn leave_way_back(&mut self, uuid: &Uuid, Slot { lot, extension }: &Slot) {
        let music = ["valet_hold_music", "hold_music"].map(|name| self.variable(uuid, name));
        let music = music.into_iter().flatten().next().filter(|music| music != "silence");
        let music = music.as_deref().unwrap_or("silence_stream://-1");
        let actions = format!(
            "set:valet_ticket={uuid},set:valet_hold_music='{music}',sleep:1000,\
             valet_park:{lot} {extension}"
        );
        self.set_variable(uuid, "inline_destination", actions);
    }

    /// `valet_info [lot]`: who is parked where.
    pub(crate) fn api_valet_info(&self, wanted: &str) -> String {
        let mut lots: BTreeMap<&str, String> = BTreeMap::new();
        for (Slot { lot, extension }, Ticket { uuid, is_vacated, .. }) in &self.lots.tickets {
            if !is_vacated && (wanted.is_empty() || wanted.eq_ignore_ascii_case(lot)) {
                let line = format!("    <extension uuid=\"{uuid}\">{extension}</extension>\n");
                lots.entry(lot).or_default().push_str(&line);
            }
        }
        let lots =
            lots.iter().map(|(name, slots)| format!("  <lot name=\"{name}\">\n{slots}  </lot>\n"));
        format!("<lots>\n{}</lots>\n", lots.collect::<String>())
    }

    /// The announcement is over, or the call leaves. If it stays, returns until when.
    pub(super) fn go_on_valet(
        &mut self,
        uuid: &Uuid,
        Parked { slot, announced }: Parked,
    ) -> Option<(Parked, Option<Time>)> {
        if !announced {
            self.tell_valet(uuid, "684", &slot, "hold", None);
            self.set_variable(uuid, "valet_lot_extension", slot.extension.as_str());
            if self.channels.get(uuid).is_some_and(Channel::is_ready) {
                let timeout = self.variable(uuid, "valet_parking_timeout").unwrap_or_default();
                let seconds = timeout.parse::<u32>().ok().filter(|seconds| *seconds > 0);
                let until = seconds.map(|seconds| self.now + Duration::from_secs(seconds.into()));
                return Some((Parked { slot, announced: true }, until));
            }
        }
        if let Some(ticket) = self.lots.tickets.get_mut(&slot) {
            ticket.is_vacated = true;
        }
        self.tell_valet(uuid, "749", &slot, "exit", None);
        None
    }

    fn tell_valet(
        &mut self,
        uuid: &str,
        line: &'static str,
        slot: &Slot,
        action: &str,
        retriever: Option<&Uuid>,
    ) {
        let mut before = vec![
            ("Valet-Lot-Name", slot.lot.as_str()),
            ("Valet-Extension", &slot.extension),
            ("Action", action),
        ];
        before.extend(retriever.map(|retriever| ("Bridge-To-UUID", &**retriever)));
        let origin: Origin = ("mod_valet_parking.c", "valet_parking_function", line);
        let contents = Contents {
            before: &before,
            channel: Some(uuid),
            variables: true,
            ..Contents::default()
        };
        self.fire_custom("valet_parking::info", origin, contents);
    }
}
