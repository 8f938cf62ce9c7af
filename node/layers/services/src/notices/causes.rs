//! Which notices are only symptoms of another one.

use fipple_pbx::catalog::Switches;

use super::Notice;

/// The slowest symptom shows within this time, in milliseconds. A later one has its own cause.
const SYMPTOM_DELAY_MAX_MS: u64 = 600_000;

const OF_SIP: &str = "sip_down emergency_calls carriers resting_carriers switch_phones \
                      phones_unreachable probe ack_timeout";
const OF_SCRIPTS: &str = "switch_lua_error switch_scripts records emergency_alerts";

/// Kinds of causes, and their symptoms. A kind only explains those of later rows, or of none.
const SYMPTOMS: [(&str, &[&str]); 12] = [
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
    ("no_audio", &["probe port_blocked"]),
    ("port_blocked", &["probe tie_down"]),
];

fn kind(notice: &Notice) -> &str {
    notice.key.split('/').next().unwrap_or_default()
}

/// The switch that a notice is about, or else the node.
fn place<'a>(notice: &'a Notice, switches: &'a Switches) -> Option<&'a str> {
    let subject = notice.key.split('/').nth(1).unwrap_or_default();
    if let Some(switch) = notice.switch.as_deref().or(switches.get(subject).map(|_| subject)) {
        return Some(switch);
    }
    let node = if kind(notice) == "storage" { subject } else { &notice.node };
    match node.parse() {
        Ok(id) => Some(switches.managed_by(id).map_or(node, |it| &it.name)),
        Err(_) if switches.iter().nth(1).is_some() => None,
        Err(_) => switches.iter().next().map(|it| &*it.name),
    }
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
    let is_setting = |it: &Notice| kind(it) == "emergency_calls" && it.switch.is_none();
    cause.severity <= symptom.severity
        && symptom.since_ms.abs_diff(cause.since_ms) <= SYMPTOM_DELAY_MAX_MS
        && kind(cause) != kind(symptom)
        && !is_setting(cause)
        && !is_setting(symptom)
        && SYMPTOMS.iter().any(|(it, all)| has(it, cause) && all.iter().any(|it| has(it, symptom)))
        && place(cause, switches).is_some_and(|it| place(symptom, switches) == Some(it))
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
    fn no_two_notices_hide_each_other() {
        for (row, (_, symptoms)) in SYMPTOMS.iter().enumerate() {
            for symptom in symptoms.iter().flat_map(|it| it.split(' ')) {
                let notice = Notice::new(symptom, "", "", "");
                assert!(!SYMPTOMS[..row].iter().any(|(it, _)| has(it, &notice)), "{symptom}");
            }
        }
    }
}
