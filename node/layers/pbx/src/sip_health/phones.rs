//! Which phones have stopped answering the switch's OPTIONS pings.
//!
//! `show registrations` lists a phone until its registration expires, even after mod_sofia has
//! dropped it. Only mod_sofia's own table has the ping status, and a dump of it takes 700 bytes per
//! phone. So phones are looked up one by one: all after attaching, then those that an event names.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_cluster::net::Clock;
use fipple_control::switch::service::SwitchApi;
use fipple_protocol::esl::{Event, names};
use fipple_protocol::peer::Refusal;
use fipple_protocol::{Inert, inert};
use tokio::sync::watch;
use tokio::time::sleep;

use super::Report;
use crate::directory::{Directory, device_of_registration, registered_name};
use crate::phone_profiles;

/// Since when phones have been unreachable, in Unix milliseconds, by registration name.
pub(crate) type Unreachable = BTreeMap<String, u64>;

/// The latest event about each phone, by registration name.
pub(super) type Changes = BTreeMap<String, Change>;

pub(super) const SUBCLASSES: [&str; 4] =
    ["sofia::register", "sofia::unregister", "sofia::expire", "sofia::sip_user_state"];

/// The realm in the switch's hash that has [`Unreachable`].
const REALM: &str = "fipple_unreachable";

/// Twice the phones of a large switch.
const CHANGES_MAX: usize = 100_000;

/// mod_sofia fires an event before it has updated its table.
const SETTLING: Duration = Duration::from_secs(2);

/// The pause after a lookup, so that a site's outage does not slow down other sites' calls.
const LOOKUP_PAUSE: Duration = Duration::from_millis(10);

/// How many phones of the initial sweep are looked up between two batches of events.
const SWEEP_BATCH: usize = 100;

/// A phone that has been gone for a day was probably unplugged on purpose.
const FORGOTTEN_AFTER_MS: u64 = 86_400_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    Registered,
    Unregistered,
    /// Its ping status has changed or is unknown, or its registration has expired.
    InDoubt,
}

pub(super) fn note(changes: &mut Changes, event: Event<'_>) {
    let Some(name) = event.get("from-user").or_else(|| event.get("user")) else { return };
    let change = match event.get(names::EVENT_SUBCLASS) {
        Some(subclass) if subclass.is("sofia::register") => Change::Registered,
        Some(subclass) if subclass.is("sofia::unregister") => Change::Unregistered,
        _ => Change::InDoubt,
    };
    if changes.len() < CHANGES_MAX {
        let known = changes.entry(name.text().into_owned()).or_insert(change);
        // A refresh does not reset the ping status, so it settles no doubt.
        if change != Change::Registered {
            *known = change;
        }
    }
}

pub(super) fn list_command() -> Inert {
    inert!("hash_dump db {}", REALM)
}

pub(super) fn parse_list(reply: &str) -> Unreachable {
    let prefix = format!("D/{REALM}_");
    let entry = |line: &str| {
        let (name, since_ms) = line.strip_prefix(&prefix)?.split_once('/')?;
        Some((name.to_owned(), since_ms.trim().parse().ok()?))
    };
    reply.lines().filter_map(entry).collect()
}

/// What mod_sofia knows about a login. Several phones can share one, and the best state counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Ping {
    ProfileDown,
    NotRegistered,
    Unanswered,
    Answered,
}

impl Ping {
    fn parse(xml: &str) -> Self {
        if xml.contains("<ping-status>Reachable<") {
            Self::Answered
        } else if xml.contains("<ping-status>") {
            Self::Unanswered
        } else if xml.contains("<registrations>") {
            Self::NotRegistered
        } else {
            Self::ProfileDown
        }
    }

    async fn look_up(api: &SwitchApi, name: &str) -> Result<Self, Refusal> {
        let mut best = Self::ProfileDown;
        for profile in phone_profiles::ALL {
            let xml = api.run(inert!("sofia xmlstatus profile {} user {}@", profile, name)).await?;
            best = best.max(Self::parse(&xml));
            // Without the main profile, another one's "not registered" says nothing.
            if matches!(best, Self::Answered | Self::ProfileDown) {
                break;
            }
        }
        sleep(LOOKUP_PAUSE).await;
        Ok(best)
    }

    /// None if the switch cannot tell.
    fn is_unreachable(self, change: Change) -> Option<bool> {
        match self {
            Self::ProfileDown => None,
            Self::NotRegistered => Some(change != Change::Unregistered),
            Self::Unanswered => Some(true),
            Self::Answered => Some(false),
        }
    }
}

/// Keeps the list on the switch current. Only returns with an error.
pub(super) async fn watch(
    api: &SwitchApi,
    clock: &dyn Clock,
    report: &watch::Sender<Report>,
    take_changes: impl Fn() -> Changes,
) -> Result<(), Refusal> {
    let mut unreachable = parse_list(&api.run(list_command()).await?);
    let mut sweep = Directory::registrations(api).await?;
    sweep.extend(unreachable.keys().cloned());
    loop {
        report.send_modify(|report| report.unreachable_phones = unreachable.len());
        let is_down = !report.borrow().serves_phones();
        if is_down {
            sleep(SETTLING).await;
            continue;
        }
        let mut changes = take_changes();
        changes.retain(|name, change| *change == Change::InDoubt || unreachable.contains_key(name));
        for name in sweep.split_off(sweep.len().saturating_sub(SWEEP_BATCH)) {
            changes.entry(name).or_insert(Change::InDoubt);
        }
        let now_ms = clock.unix_ms();
        for (name, since_ms) in &mut unreachable {
            if now_ms.saturating_sub(*since_ms) > FORGOTTEN_AFTER_MS {
                *since_ms = now_ms;
                changes.insert(name.clone(), Change::Unregistered);
            }
        }
        changes.retain(|name, _| is_device(name));
        sleep(SETTLING).await;
        for (name, change) in changes {
            match Ping::look_up(api, &name).await?.is_unreachable(change) {
                Some(true) if !unreachable.contains_key(&name) => {
                    api.run(inert!("hash insert/{}/{}/{}", REALM, name, now_ms)).await?;
                    unreachable.insert(name, now_ms);
                }
                Some(false) if unreachable.contains_key(&name) => {
                    api.run(inert!("hash delete/{}/{}", REALM, name)).await?;
                    unreachable.remove(&name);
                }
                _ => {}
            }
        }
    }
}

/// Whether this is the name of one of fipple's devices, and thus safe in a command.
fn is_device(name: &str) -> bool {
    device_of_registration(name)
        .is_some_and(|(account, device)| registered_name(account, device).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_is_unreachable_unless_a_phone_answers_or_it_has_unregistered() {
        let judge = |states: &[&str], change| {
            let rows = states.iter().map(|state| format!("<ping-status>{state}</ping-status>"));
            let xml = format!("<registrations>{}</registrations>", rows.collect::<String>());
            Ping::parse(&xml).is_unreachable(change)
        };
        assert_eq!(judge(&["Unreachable"], Change::Registered), Some(true));
        assert_eq!(judge(&["Unreachable", "Reachable"], Change::InDoubt), Some(false));
        assert_eq!(judge(&[], Change::InDoubt), Some(true));
        assert_eq!(judge(&[], Change::Unregistered), Some(false));
        assert_eq!(Ping::parse("Invalid Profile!\n").is_unreachable(Change::InDoubt), None);
    }

    #[test]
    fn only_names_of_devices_reach_a_command() {
        assert!(is_device("desk*acme"));
        assert!(!["1000", "a b*c", "a/b*c", "a*b@c"].into_iter().any(is_device));
    }
}
