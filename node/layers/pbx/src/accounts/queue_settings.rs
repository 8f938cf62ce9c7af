//! Refuses new settings of queues that could have no effect.

use fipple_base::message;
use fipple_cluster::OFFICES_FORMAT;
use fipple_model::fields::at;
use fipple_model::{Fields, Queue, Step};

use super::checker::speech::unsupported_step;
use super::types::CALLFLOW;
use super::{Accounts, Problems, Rejection};

/// What a CRM URL can contain.
pub const CRM_PLACEHOLDERS: [&str; 4] = ["{number}", "{name}", "{queue}", "{call_id}"];

/// The settings that need [`OFFICES_FORMAT`], and whether a queue has them.
fn recent_settings(queue: Queue<'_>) -> [(&'static str, bool); 6] {
    [
        ("announcements.message", queue.message_id().is_some()),
        ("breakout.dtmf", queue.callback_digit().is_some()),
        ("crm_url", queue.crm_url().is_some()),
        ("pause_reasons", !queue.pause_reasons().is_blank()),
        ("second_tier.agents", !queue.second_tier().is_blank()),
        ("vip_numbers", !queue.vip_numbers().is_blank()),
    ]
}

fn has_priority(step: Step<'_>) -> bool {
    step.module() == "acdc_member" && at::<u64>(step.data().0, "priority") > Some(0)
}

fn is_number(text: &str) -> bool {
    text.contains(|it: char| it.is_ascii_digit())
        && text.chars().all(|it| it.is_ascii_digit() || "+()-./ ".contains(it))
}

impl Accounts {
    pub(super) fn check_queue_settings(
        &self,
        kind: &str,
        [before, after]: [&Fields; 2],
    ) -> Result<(), Rejection> {
        if kind == CALLFLOW
            && let Some(path) = unsupported_step([before, after], has_priority)
        {
            return self.check_format(OFFICES_FORMAT, &path);
        } else if kind != "queue" {
            return Ok(());
        }
        let (old, new) = (Queue(before), Queue(after));
        for ((path, had), (_, has)) in recent_settings(old).into_iter().zip(recent_settings(new)) {
            if has && !had {
                self.check_format(OFFICES_FORMAT, path)?;
            }
        }
        let refuse = |path, why| Err(Rejection::Invalid(Problems::coded(path, "invalid", why)));
        let url = new.crm_url().filter(|url| old.crm_url() != Some(*url)).unwrap_or_default();
        let rest = CRM_PLACEHOLDERS.iter().fold(url.to_owned(), |url, it| url.replace(it, ""));
        if rest.contains(['{', '}']) {
            let known = CRM_PLACEHOLDERS.join(", ");
            return refuse("crm_url", message!("can have only these placeholders: {0}", known));
        }
        if new.vip_numbers().ne(old.vip_numbers()) && !new.vip_numbers().all(is_number) {
            return refuse("vip_numbers", "must be a phone number or an extension".into());
        }
        Ok(())
    }
}
