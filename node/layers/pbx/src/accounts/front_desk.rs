//! What writes to shared mailboxes, night service and feature keys need beyond their schema.

use fipple_base::Error;
use fipple_callflow::override_end;
use fipple_cluster::OFFICES_FORMAT;
use fipple_model::{Account, Device, FeatureKey, Fields, Mailbox, Step, TimeRule};

use super::checker::speech::unsupported_step;
use super::types::{ACCOUNT, CALLFLOW};
use super::{Accounts, Rejection};

/// The fields of a document that need [`OFFICES_FORMAT`].
fn recent_settings(kind: &str, fields: &Fields) -> Vec<&'static str> {
    let (mailbox, rule) = (Mailbox::new("", fields), TimeRule(fields));
    let mut keys = Device::new("", fields).combo_keys().filter_map(|(_, key)| key.target());
    let all: &[_] = match kind {
        ACCOUNT => &[("operator_number", Account::new("", fields).operator_number().is_some())],
        "device" => &[("provision.combo_keys", keys.any(|it| FeatureKey::parse(&it).is_some()))],
        "temporal_rule" => &[
            ("reset_time", rule.reset_time().is_some()),
            ("allowed_users", rule.allowed_user_ids().is_some()),
        ],
        "vmbox" => &[
            ("members", mailbox.member_ids().next().is_some()),
            ("operator_number", mailbox.operator_number().is_some()),
        ],
        _ => &[],
    };
    all.iter().filter_map(|(field, is_set)| is_set.then_some(*field)).collect()
}

fn is_toggle(step: Step<'_>) -> bool {
    step.module() == "temporal_route" && step.data().action() == "toggle"
}

impl Accounts {
    /// Refuses a change, given as before and after, that an older member would ignore.
    pub(super) fn check_front_desk(
        &self,
        kind: &str,
        change: [&Fields; 2],
    ) -> Result<(), Rejection> {
        let [had, has] = change.map(|fields| recent_settings(kind, fields));
        let path = match kind {
            CALLFLOW => unsupported_step(change, is_toggle),
            _ => has.into_iter().find(|it| !had.contains(it)).map(str::to_owned),
        };
        path.map_or(Ok(()), |path| self.check_format(OFFICES_FORMAT, &path))
    }

    /// Lets a time rule's override last until its `reset_time`, unless the client has set an end.
    pub(super) async fn end_override(
        &self,
        account: &str,
        before: Option<&Fields>,
        after: &mut Fields,
    ) -> Result<(), Error> {
        let (old, new) = (before.map(TimeRule).unwrap_or_default(), TimeRule(after));
        let is_left_over = old.forced() != new.forced() && old.forced_until() == new.forced_until();
        if new.forced().is_none() || (new.forced_until().is_some() && !is_left_over) {
            return Ok(());
        }
        let own = self.account(account).await?.map(|entry| entry.fields()).unwrap_or_default();
        if let Some(end) = override_end(new, self.now_ms()?, Account::new(account, &own).timezone())
        {
            after.insert("enabled_until".to_owned(), end.into());
        }
        Ok(())
    }
}
