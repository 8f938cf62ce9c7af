//! Which notices are only symptoms of another one.

use fipple_pbx::catalog::Switches;

use super::Notice;

/// The slowest symptom shows within this time, in milliseconds. A later one has its own cause.
const SYMPTOM_DELAY_MAX_MS: u64 = 600_000;

/// Nothing works at a place that is out of reach, so these explain their symptoms at any time.
const OUT_OF_REACH: &str = "site_isolated site_down switch_down";

/// A `probe` between switches. It has other causes than one through a trunk.
const TIE_PROBE: &str = "tie_probe";

const OF_SITE: &str = "switch_down node_down switch_crashed records";
const OF_SIP: &str = "sip_down emergency_calls carriers resting_carriers switch_phones \
                      phones_unreachable probe tie_probe ack_timeout";
const OF_SCRIPTS: &str = "switch_lua_error switch_scripts records emergency_alerts";

/// Kinds of causes, and their symptoms. A kind only explains those of later rows, or of none.
const SYMPTOMS: [(&str, &[&str]); 15] = [
    ("site_isolated", &["site_down", OF_SITE, OF_SIP]),
    ("site_down", &[OF_SITE, OF_SIP]),
    ("storage", &["disk switch_self_test switch_settings single_copies backup", OF_SCRIPTS]),
    ("switch_process switch_unresponsive", &["switch_down switch_crashed records", OF_SIP]),
    ("switch_port", &["switch_profile switch_down", OF_SIP]),
    ("switch_moved switch_address", &["switch_profile switch_public_address no_audio", OF_SIP]),
    ("switch_profile switch_down", &["switch_crashed records", OF_SIP]),
    ("sip_down", &[OF_SIP]),
    ("switch_self_test", &[OF_SCRIPTS]),
    ("switch_phones", &["phones_unreachable ack_timeout port_blocked"]),
    (
        "emergency_calls carriers resting_carriers",
        &["ack_timeout probe trunk_oversized switch_public_address"],
    ),
    ("ack_timeout", &["no_audio"]),
    ("no_audio", &["probe tie_probe port_blocked"]),
    ("port_blocked", &["probe tie_probe tie_down"]),
    ("tie_down tie_silent", &["tie_probe"]),
];

/// Its kind in [`SYMPTOMS`].
fn kind(notice: &Notice) -> &str {
    if notice.key.starts_with("probe//") { TIE_PROBE } else { notice.kind() }
}

fn subject(notice: &Notice) -> &str {
    notice.key.split('/').nth(1).unwrap_or_default()
}

/// The ID of the node that a notice is about; empty if there is none.
pub(super) fn node(notice: &Notice) -> &str {
    if has("storage node_down", notice) { subject(notice) } else { &notice.node }
}

/// The switches that a notice is about. A node stands for its managed switch, or else for itself.
pub(super) fn places<'a>(notice: &'a Notice, switches: &'a Switches) -> Vec<&'a str> {
    if !notice.machines.is_empty() {
        return notice.machines.iter().map(String::as_str).collect();
    }
    if kind(notice) == TIE_PROBE {
        return notice.key.rsplit('/').take(1).flat_map(|path| path.split('~')).collect();
    }
    if switches.get(subject(notice)).is_some() {
        return vec![subject(notice)];
    }
    let Ok(id) = node(notice).parse() else { return Vec::new() };
    vec![switches.managed_by(id).map_or(node(notice), |switch| &switch.name)]
}

/// Whether a symptom is wholly where a cause is.
fn is_within(cause: &Notice, symptom: &Notice, switches: &Switches) -> bool {
    let [of_cause, of_symptom] = [cause, symptom].map(|notice| {
        let mut all = places(notice, switches);
        // With only one switch, everything is about that.
        if all.is_empty() && switches.iter().nth(1).is_none() {
            all.extend(switches.iter().map(|switch| switch.name.as_str()));
        }
        all
    });
    let within = of_symptom.iter().filter(|place| of_cause.contains(place)).count();
    // A path needs both of its ends.
    within > 0 && (within == of_symptom.len() || kind(symptom) == TIE_PROBE)
}

/// Whether a symptom takes minutes to end after its cause has.
pub(super) fn lingers(symptom: &Notice) -> bool {
    kind(symptom) == TIE_PROBE
}

/// Removes the notices that another one explains.
pub(super) fn drop_symptoms(notices: &mut Vec<Notice>, switches: &Switches) {
    let causes: Vec<_> = notices.iter().filter(|notice| is_cause(notice)).cloned().collect();
    notices.retain(|notice| !causes.iter().any(|cause| explains(cause, notice, switches)));
}

/// Whether a notice of this kind can have symptoms. Few do, while each tenant can have several.
pub(super) fn is_cause(notice: &Notice) -> bool {
    SYMPTOMS.iter().any(|(causes, _)| has(causes, notice))
}

fn has(kinds: &str, notice: &Notice) -> bool {
    kinds.split(' ').any(|it| it == kind(notice))
}

/// A warning never hides a critical notice.
pub(super) fn explains(cause: &Notice, symptom: &Notice, switches: &Switches) -> bool {
    // Without a switch, it is about a setting and not about an outage.
    let is_setting = |it: &Notice| kind(it) == "emergency_calls" && it.machines.is_empty();
    let is_timely = symptom.since_ms.abs_diff(cause.since_ms) <= SYMPTOM_DELAY_MAX_MS;
    cause.severity <= symptom.severity
        && (is_timely || has(OUT_OF_REACH, cause))
        && kind(cause) != kind(symptom)
        && !is_setting(cause)
        && !is_setting(symptom)
        && SYMPTOMS.iter().any(|(it, all)| has(it, cause) && all.iter().any(|it| has(it, symptom)))
        && is_within(cause, symptom, switches)
}

#[cfg(test)]
mod tests {
    use fipple_pbx::catalog::Origin::Managed;
    use fipple_pbx::catalog::examples::{id, listed};

    use super::*;

    #[test]
    fn a_cause_explains_what_began_with_it_on_the_same_machine() {
        let switches = Switches::of(vec![listed("a", Managed(id(1))), listed("b", Managed(id(2)))]);
        let notice = |key: &str| Notice::new(key, "", "", "").critical();
        let mut cause = notice("switch_process");
        cause.shown.node = id(1).to_string();
        let is_hidden = |symptom: Notice| explains(&cause, &symptom, &switches);
        assert!(is_hidden(notice("switch_down/a")) && !is_hidden(notice("switch_down/b")));
        assert!(!is_hidden(notice("switch_down/a").since(SYMPTOM_DELAY_MAX_MS + 1)));
        assert!(is_hidden(notice("emergency_calls").on(["a"].into_iter())));
        assert!(!is_hidden(notice("emergency_calls").on(["a", "b"].into_iter())));
        let warning = Notice::new("ack_timeout/a", "", "", "");
        assert!(!explains(&warning, &notice("no_audio/a"), &switches));
    }

    #[test]
    fn a_path_between_switches_fails_with_either_end_but_not_with_a_trunk() {
        let all =
            [("a", 1), ("b", 2), ("c", 3)].map(|(name, node)| listed(name, Managed(id(node))));
        let switches = Switches::of(all.into());
        let notice = |key: &str| Notice::new(key, "", "", "").critical();
        let is_hidden = |cause: Notice| explains(&cause, &notice("probe//all/a~b"), &switches);
        for key in ["switch_down/a", "switch_down/b", "sip_down/b", "tie_down/a", "tie_silent/b"] {
            assert!(is_hidden(notice(key)), "{key}");
        }
        assert!(is_hidden(notice("switch_down/a").since(10 * SYMPTOM_DELAY_MAX_MS)));
        assert!(!is_hidden(notice("switch_down/c")));
        assert!(!is_hidden(notice("emergency_calls").on(["a"].into_iter())));
    }

    #[test]
    fn a_trunk_that_is_down_on_several_switches_explains_its_probe() {
        let switches = Switches::of(vec![listed("a", Managed(id(1))), listed("b", Managed(id(2)))]);
        let notice = |key: &str| Notice::new(key, "", "", "").critical();
        let probe = notice("probe/acme/telco/").on(["b"].into_iter());
        let trunk_on = |all: &[&str]| notice("emergency_calls").on(all.iter().copied());
        assert!(explains(&trunk_on(&["a", "b"]), &probe, &switches));
        assert!(!explains(&trunk_on(&["a"]), &probe, &switches));
    }

    #[test]
    fn no_two_notices_hide_each_other() {
        for (row, (_, symptoms)) in SYMPTOMS.iter().enumerate() {
            for symptom in symptoms.iter().flat_map(|it| it.split(' ')) {
                let notice = Notice::new(symptom, "", "", "");
                assert!(!SYMPTOMS[..row].iter().any(|(it, _)| has(it, &notice)), "{symptom}");
            }
        }
    }
}
