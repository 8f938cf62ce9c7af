//! The rules that a call would meet, for dry runs.

use fipple_model::CallRule;

use super::{always, conditional};
use crate::engine::{Account, Facts, Turn, Wanted, without_call};
use crate::forwarding::Forwarding;
use crate::phones::{Member, Ringing, available, endpoints_of};

/// A rule that applies to a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RulePreview {
    /// When it forwards the call.
    pub rule: CallRule,
    /// Its target, as it was entered.
    pub number: String,
    /// How long the person's own phones ring, if the rule decides that.
    pub after_seconds: Option<u64>,
    /// Whether the target would be called.
    pub is_callable: bool,
}

/// The rules for a call at a step with this module and `id`.
///
/// # Errors
/// What to add to [`Facts::live`] before asking again.
pub fn preview_rules(
    account: &Account,
    (module, id): (&str, &str),
    facts: &Facts,
) -> Result<Vec<RulePreview>, Vec<Wanted>> {
    without_call(account, facts, |turn| {
        let devices = match module {
            "user" => endpoints_of(turn, id),
            "device" => vec![id.to_owned()],
            _ => Vec::new(),
        };
        let mut found = Vec::new();
        for rule in CallRule::ALL {
            found.extend(devices.iter().filter_map(|device| preview(turn, device, rule)));
        }
        found.dedup();
        found
    })
}

fn preview(turn: &Turn<'_>, device: &str, rule: CallRule) -> Option<RulePreview> {
    let member = Member { device: device.to_owned(), delay: 0, timeout: 1, is_direct: true };
    let settings = match rule {
        CallRule::Always => always(turn, available(turn, device)?, true)?,
        _ => conditional(turn, &member, rule)?,
    };
    let mut ringing = Ringing::default();
    Forwarding::new(&member, settings, 0).follow(turn, &mut ringing);
    Some(RulePreview {
        rule: if settings.is_failover() { CallRule::Unreachable } else { rule },
        number: settings.number().to_owned(),
        after_seconds: settings.after_seconds().filter(|_| rule == CallRule::NoAnswer),
        is_callable: ringing != Ringing::default(),
    })
}
