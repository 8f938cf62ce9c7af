//! The switches where a phone is registered, as its device's document has them.
//!
//! The document is only written when a phone arrives at a switch or leaves one, so that refreshed
//! registrations cause no traffic between nodes. A table in memory would not do: a node that starts
//! while a site is cut off still has to know where the site's phones are.

use fipple_model::Device;
use serde_json::{Map, Value, json};

/// The switch that rings the phone. Nodes of an earlier release know only this field.
const FIRST: &str = "pvt_switch";

/// For each switch, whether the phone is still there. It is an object, so that the writes for a
/// primary and a backup merge.
const ALL: &str = "pvt_switches";

/// What a switch has seen of a phone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sighting {
    Left,
    /// It was there before the node attached, and may have moved away since.
    Found,
    Refreshed,
    Arrived,
}

/// The patch for a device, if it needs one. A phone that keeps refreshing at two switches belongs
/// to the one that `outranks` the other.
pub(super) fn patch(
    device: &Map<String, Value>,
    switch: &str,
    sighting: Sighting,
    outranks: impl Fn(&str) -> bool,
) -> Option<Value> {
    let device = Device::new("", device);
    let places = device.switches();
    let first = places.first().copied().filter(|it| device.last_switch() == Some(it));
    let is_listed = places.contains(&switch);
    match sighting {
        Sighting::Left => {
            (is_listed && places.len() > 1).then(|| json!({ ALL: { switch: false } }))
        }
        _ if first == Some(switch) => None,
        Sighting::Found | Sighting::Refreshed
            if first.is_some_and(|first| sighting == Sighting::Found || !outranks(first)) =>
        {
            (!is_listed).then(|| json!({ ALL: { switch: true } }))
        }
        _ => {
            // A roaming phone must not collect switches. Any that still has it will say so.
            let known = device.sightings().keys();
            let mut all: Map<_, _> = known.map(|name| (name.to_owned(), Value::Null)).collect();
            all.extend(first.into_iter().chain([switch]).map(|it| (it.to_owned(), true.into())));
            Some(json!({ FIRST: switch, ALL: all }))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Sighting::{Arrived, Found, Left, Refreshed};
    use super::*;

    /// The places after these sightings, and the number of writes. The primary is a.
    fn after(sightings: &[(&str, Sighting)]) -> (String, usize) {
        let (mut device, mut all, mut writes) = (Map::new(), Map::new(), 0);
        for &(switch, sighting) in sightings {
            let Some(change) = patch(&device, switch, sighting, |it| switch < it) else { continue };
            all.extend(change[ALL].as_object().unwrap().clone());
            all.retain(|_, value| !value.is_null());
            device.extend(change.as_object().unwrap().clone());
            device.insert(ALL.into(), all.clone().into());
            writes += 1;
        }
        (Device::new("", &device).switches().concat(), writes)
    }

    #[test]
    fn a_phone_at_two_switches_settles_on_its_primary() {
        let mut sightings = vec![("a", Arrived), ("b", Arrived)];
        sightings.extend([("a", Refreshed), ("b", Refreshed)].repeat(10));
        assert_eq!(after(&sightings), ("ab".into(), 3));
        sightings.push(("a", Left));
        assert_eq!(after(&sightings).0, "b");
    }

    #[test]
    fn a_phone_that_moves_rings_at_its_new_switch() {
        assert_eq!(after(&[("a", Arrived), ("b", Arrived), ("c", Arrived)]).0, "cb");
        assert_eq!(after(&[("b", Arrived), ("a", Found)]).0, "ba");
        assert_eq!(after(&[("a", Found), ("a", Left), ("a", Arrived)]), ("a".into(), 1));
    }
}
