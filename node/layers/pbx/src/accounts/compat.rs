//! Refuses new settings while an older member would mishandle them.
//!
//! `fipple_cluster`'s `compat` says which release each format came with. Each check can go with its
//! format, and so can `bar_older_nodes` with 0.2.0.

use fipple_base::message;
use fipple_callflow::is_url;
use fipple_cluster::{CALLER_ID_FORMAT, OFFICES_FORMAT, TRANSCRIPTION_FORMAT};
use fipple_model::fields::at;
use fipple_model::{
    Account, CallForward, CallRule, Device, FeatureKey, Fields, Limits, Mailbox, Principal, Queue,
    SpeechService, Step, TimeRule, Trunk,
};
use serde_json::{Map, Value, json};

use super::checker::call_rules::{EXCEPTIONS, has_rules, rule_of};
use super::checker::speech::steps;
use super::credentials::PRINTS;
use super::types::{ACCOUNT, CALLFLOW, SPEECH};
use super::{Accounts, Place, Problems, Rejection};

impl Accounts {
    /// Refuses a new setting while a member lacks its format.
    pub(super) fn check_format(&self, format: u32, path: &str) -> Result<(), Rejection> {
        let behind = self.documents().members_behind(format);
        let Some(node) = behind.first() else { return Ok(()) };
        let why = message!("start or upgrade node {0} first: it would ignore this setting", node);
        Err(Rejection::Invalid(Problems::coded(path, "invalid", why)))
    }

    /// Refuses to turn on what a member of an older release would ignore.
    pub(super) fn check_rule_format(
        &self,
        place: Place<'_>,
        before: &Fields,
        after: &Fields,
    ) -> Result<(), Rejection> {
        let is_recent = |fields: &Fields, rule| match rule {
            // A star code can turn this one on at any time.
            CallRule::Always => Device::new("", fields)
                .settings()
                .forwarding()
                .is_some_and(CallForward::has_exceptions),
            _ => rule_of(fields, rule).is_some(),
        };
        let is_new = |rule: &CallRule| is_recent(after, *rule) && !is_recent(before, *rule);
        match CallRule::ALL.into_iter().find(is_new).filter(|_| has_rules(place)) {
            Some(CallRule::Always) => self.check_format(OFFICES_FORMAT, EXCEPTIONS),
            Some(rule) => self.check_format(OFFICES_FORMAT, rule.path()),
            None => Ok(()),
        }
    }

    /// Refuses a new speech setting in the document with this ID while a member would mishandle it.
    pub(super) fn check_transcription_format(
        &self,
        id: &str,
        [before, after]: [&Fields; 2],
    ) -> Result<(), Rejection> {
        let had = transcription_settings(id, before);
        let new = transcription_settings(id, after).into_iter().find(|path| !had.contains(path));
        new.map_or(Ok(()), |path| self.check_format(TRANSCRIPTION_FORMAT, path))
    }

    /// Refuses to turn on what needs [`CALLER_ID_FORMAT`] while a member lacks that.
    pub(super) fn check_caller_id_format(
        &self,
        kind: &str,
        change: [&Fields; 2],
    ) -> Result<(), Rejection> {
        let path = match kind {
            "resource" => "pass_caller_id",
            ACCOUNT => "provision.replace_directory",
            _ => return Ok(()),
        };
        let [was_on, is_on] = change.map(|fields| at(fields, path) == Some(true));
        if is_on && !was_on { self.check_format(CALLER_ID_FORMAT, path) } else { Ok(()) }
    }

    /// Refuses a change, given as before and after, that an older member would ignore.
    pub(super) fn check_front_desk(
        &self,
        kind: &str,
        change: [&Fields; 2],
    ) -> Result<(), Rejection> {
        let [had, has] = change.map(|fields| front_desk_settings(kind, fields));
        let path = match kind {
            CALLFLOW => unsupported_step(change, is_toggle),
            _ => has.into_iter().find(|it| !had.contains(it)).map(str::to_owned),
        };
        path.map_or(Ok(()), |path| self.check_format(OFFICES_FORMAT, &path))
    }
}

/// The fields of a document that need `SIP_SETTINGS_FORMAT`.
pub(super) fn sip_settings(kind: &str, fields: &Fields) -> Vec<&'static str> {
    let (trunk, device) = (Trunk::new("", fields), Device::new("", fields));
    let all: &[_] = match kind {
        "resource" => &[
            ("did_source", trunk.did_source().is_some()),
            ("default_destination", trunk.default_destination().is_some()),
            ("filter_headers", trunk.filters_headers()),
            ("gateways", trunk.gateways().any(|it| it.has_login_in_contact())),
        ],
        "device" => &[
            ("media.own_hold_music", device.has_own_hold_music()),
            ("media.prefer_opus", device.prefers_opus()),
        ],
        _ => &[],
    };
    all.iter().filter_map(|(field, is_set)| is_set.then_some(*field)).collect()
}

/// Older nodes only transcribe over a WebSocket.
pub(super) fn new_transcription_service(before: &Fields, after: &Fields) -> bool {
    let [old, new] = [before, after].map(|it| Mailbox::new("", it).transcription_url());
    new != old && new.is_some_and(is_url)
}

/// Whether a node without speech would skip a step.
pub(super) fn needs_speech(step: Step<'_>) -> bool {
    step.module() == "say" || step.module() == "play" && is_url(step.data().id())
}

/// The path of a new step that older nodes do not know.
pub(super) fn unsupported_step(
    [before, after]: [&Fields; 2],
    is_recent: fn(Step<'_>) -> bool,
) -> Option<String> {
    let recent = |callflow| {
        let mut all = steps(callflow);
        all.retain(|(_, step)| is_recent(*step));
        all
    };
    let had = recent(before);
    let is_new = |step: &Step<'_>| had.iter().all(|(_, old)| old.data().0 != step.data().0);
    recent(after).into_iter().find(|(_, step)| is_new(step)).map(|(path, _)| path)
}

/// The settings of a document that need [`TRANSCRIPTION_FORMAT`]. An older member would send
/// voicemail to the speech service, and exceed the allowances.
fn transcription_settings(id: &str, fields: &Fields) -> Vec<&'static str> {
    let paths: &[&str] = match id {
        SPEECH => &["transcription_service", "transcription_minutes_per_hour"],
        Limits::ID => &["speech_characters_per_hour", "transcription_minutes_per_hour"],
        _ => &[],
    };
    let is_set = |path: &&str| match *path {
        "transcription_service" => SpeechService(fields).transcription_url().is_some(),
        path => fields.get(path).is_some_and(|value| !value.is_null()),
    };
    paths.iter().copied().filter(is_set).collect()
}

/// The fields of a document that need [`OFFICES_FORMAT`].
fn front_desk_settings(kind: &str, fields: &Fields) -> Vec<&'static str> {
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

/// The settings that need [`OFFICES_FORMAT`], and whether a queue has them.
pub(super) fn queue_settings(queue: Queue<'_>) -> [(&'static str, bool); 6] {
    [
        ("announcements.message", queue.message_id().is_some()),
        ("breakout.dtmf", queue.callback_digit().is_some()),
        ("crm_url", queue.crm_url().is_some()),
        ("pause_reasons", !queue.pause_reasons().is_blank()),
        ("second_tier.agents", !queue.second_tier().is_blank()),
        ("vip_numbers", !queue.vip_numbers().is_blank()),
    ]
}

pub(super) fn has_priority(step: Step<'_>) -> bool {
    step.module() == "acdc_member" && at::<u64>(step.data().0, "priority") > Some(0)
}

/// After a downgrade, 0.2.0 would give a limited API key all rights. It reads [`PRINTS`] before
/// `KEY_PRINTS`, and refuses logins and tokens if that list is empty.
pub(super) fn bar_older_nodes(key: &mut Map<String, Value>) {
    match Principal(key).scopes() {
        Some(_) => key.insert(PRINTS.into(), json!([])),
        None => key.remove(PRINTS),
    };
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_new_step_waits_for_older_members() {
        let flow = |last: Value| {
            let first = json!({ "module": "play", "data": { "id": "https://a.example/1.mp3" } });
            let mut flow = json!({ "flow": first });
            flow["flow"]["children"] = json!({ "_": last });
            flow.as_object().cloned().unwrap()
        };
        let (old, new) = (flow(json!({ "module": "tts" })), flow(json!({ "module": "say" })));
        assert_eq!(unsupported_step([&Fields::new(), &old], needs_speech).as_deref(), Some("flow"));
        assert_eq!(
            unsupported_step([&old, &new], needs_speech).as_deref(),
            Some("flow.children._")
        );
        assert_eq!(unsupported_step([&new, &old], needs_speech), None);
    }
}
