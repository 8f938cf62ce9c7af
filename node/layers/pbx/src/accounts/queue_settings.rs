//! Refuses new settings of queues that could have no effect.

use fipple_base::message;
use fipple_cluster::OFFICES_FORMAT;
use fipple_model::{Fields, Queue};

use super::compat::{has_priority, queue_settings, unsupported_step};
use super::types::CALLFLOW;
use super::{Accounts, Problems, Rejection};

/// What a CRM URL can contain.
pub const CRM_PLACEHOLDERS: [&str; 4] = ["{number}", "{name}", "{queue}", "{call_id}"];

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
        for ((path, had), (_, has)) in queue_settings(old).into_iter().zip(queue_settings(new)) {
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
