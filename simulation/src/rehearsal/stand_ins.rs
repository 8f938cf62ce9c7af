//! Changes the user's documents, so that a simulated cluster can run them without their keys, and
//! without anything outside.

use std::collections::BTreeSet;

use fipple_callflow::engine::Node;
use fipple_model::{AgentStatus, Document, Fields, Limits, User};
use fipple_pbx::accounts::types::{AUDIT, CALLFLOW, MEDIA, TASK, USER};
use fipple_services::backup::hash_of;
use fipple_store::documents::{
    CLUSTER_DATABASE, HIDDEN, OPERATORS_DATABASE, SECRET_FIELDS, SOUND_INDEX, SavedDocument,
};
use serde_json::{Value, json};

/// What replaces every password and PIN.
pub(super) const SECRET: &str = "24681357";

/// The documents of the cluster's database that decide where calls go. The others are about the
/// real members, or lead outside: backups, mail, speech and certificates.
const OF_CLUSTER: [&str; 3] = ["database.", "drained.", "preferred."];

/// The kinds of documents that no call reads.
const UNNEEDED: [&str; 5] = [AUDIT, TASK, "probe", "session", "webhook"];

/// The modules that need something outside.
const EXTERNAL: [&str; 3] = ["pivot", "stream", "receive_fax"];

/// The modules that would change what later calls do, or that need further calls.
const INTERFERING: [&str; 11] = [
    "acdc_agent",
    "acdc_queue",
    "call_forward",
    "do_not_disturb",
    "group_pickup",
    "group_pickup_feature",
    "hotdesk",
    "page_group",
    "park",
    "record_caller",
    "record_greeting",
];

/// Whether a call ends at this step, which `echo` replaces.
pub(super) fn replaces(step: &Node) -> bool {
    is_replaced(&step.module, step.settings().action())
}

fn is_replaced(module: &str, action: &str) -> bool {
    let switches_rule = module == "temporal_route" && !action.is_empty();
    EXTERNAL.contains(&module) || INTERFERING.contains(&module) || switches_rule
}

/// A tenth of a second of silence, as a WAV file. It replaces every greeting and all music.
pub(super) fn audio() -> Vec<u8> {
    const BYTES: u32 = 1_600;
    let mut file = b"RIFF".to_vec();
    file.extend((36 + BYTES).to_le_bytes());
    // 16-bit mono at 8 kHz.
    file.extend(b"WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x80\x3e\0\0\x02\0\x10\0data");
    file.extend(BYTES.to_le_bytes());
    file.resize(file.len() + BYTES as usize, 0);
    file
}

/// Whether a simulated cluster gets this document.
pub(super) fn is_needed(saved: &SavedDocument) -> bool {
    let kind = Document(&saved.fields).kind();
    match saved.database.as_str() {
        CLUSTER_DATABASE => OF_CLUSTER.iter().any(|start| saved.document.starts_with(start)),
        OPERATORS_DATABASE => false,
        // Voicemail, recordings and faxes.
        _ if saved.fields.contains_key(SOUND_INDEX) => kind == MEDIA,
        _ => !UNNEEDED.contains(&kind),
    }
}

/// What has been replaced in the documents.
#[derive(Default)]
pub(super) struct StandIns {
    /// The modules of applications and faxes.
    pub(super) modules: BTreeSet<String>,
    /// The databases that need [`audio`].
    pub(super) with_audio: BTreeSet<String>,
    pub(super) has_unlimited_credit: bool,
    pub(super) has_agents: bool,
}

impl StandIns {
    /// Prepares a document. Exports lack balances, and may lack the logins of agents.
    pub(super) fn apply(&mut self, saved: &mut SavedDocument, is_from_backup: bool) {
        saved.fields.iter_mut().for_each(|(name, value)| replace_secrets(name, value));
        if let Some(Value::Object(sound)) = saved.fields.get_mut(SOUND_INDEX) {
            sound.insert("hash".into(), hash_of(&audio()).into());
            sound.insert("bytes".into(), audio().len().into());
            self.with_audio.insert(saved.database.clone());
        }
        // Where a phone was registered in the real cluster.
        saved.fields.retain(|name, _| name != "pvt_switch" && name != "pvt_switches");
        if Document(&saved.fields).is_a(CALLFLOW)
            && let Some(first) = saved.fields.get_mut("flow")
        {
            self.replace_steps(first);
        }
        if !is_from_backup && saved.document == Limits::ID && Limits(&saved.fields).is_prepaid() {
            saved.fields.remove("prepaid");
            self.has_unlimited_credit = true;
        }
        if !is_from_backup && Document(&saved.fields).is_a(USER) {
            self.log_in(&mut saved.fields);
        }
    }

    fn log_in(&mut self, user: &mut Fields) {
        let login =
            json!({ "status": AgentStatus::Ready.word(), "at_ms": 1, "needs_roster": true });
        let queues = User::new("", user).queue_ids();
        let logins: Fields = queues.map(|queue| (queue.to_owned(), login.clone())).collect();
        if !logins.is_empty() && !user.contains_key("pvt_queues") {
            user.insert("pvt_queues".to_owned(), logins.into());
            self.has_agents = true;
        }
    }

    /// A step keeps its branches, so that all steps keep their numbers.
    fn replace_steps(&mut self, step: &mut Value) {
        let module = step["module"].as_str().unwrap_or_default().to_owned();
        let listens = module == "listen";
        if listens || is_replaced(&module, step["data"]["action"].as_str().unwrap_or_default()) {
            step["module"] = json!(if listens { "noop" } else { "echo" });
        }
        if listens || EXTERNAL.contains(&module.as_str()) {
            self.modules.insert(module);
        }
        if let Some(Value::Object(children)) = step.get_mut("children") {
            children.values_mut().for_each(|child| self.replace_steps(child));
        }
    }
}

/// Secrets are sealed in a backup, and hidden or plain in an export.
fn replace_secrets(name: &str, value: &mut Value) {
    let is_plain = SECRET_FIELDS.contains(&name) && value.as_str().is_some_and(|it| !it.is_empty());
    match value {
        _ if is_plain || *value == HIDDEN || value.get("$sealed").is_some() => {
            *value = json!(SECRET)
        }
        Value::Object(fields) => {
            fields.iter_mut().for_each(|(name, value)| replace_secrets(name, value));
        }
        Value::Array(values) => values.iter_mut().for_each(|value| replace_secrets("", value)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn saved(database: &str, document: &str, fields: Value) -> SavedDocument {
        let fields = fields.as_object().unwrap().clone();
        SavedDocument { database: database.into(), document: document.into(), fields }
    }

    #[test]
    fn nothing_that_leads_outside_reaches_the_simulated_cluster() {
        for name in ["backup", "email", "speech", "added_switch.pbx", "secret.1", "member.1"] {
            assert!(!is_needed(&saved(CLUSTER_DATABASE, name, json!({}))), "{name}");
        }
        assert!(is_needed(&saved(CLUSTER_DATABASE, "database.account.a", json!({}))));
        assert!(!is_needed(&saved("account.a", "crm", json!({ "pvt_type": "webhook" }))));
    }

    #[test]
    fn a_page_is_not_run_because_the_emulated_switch_cannot_call_its_members() {
        let fields = json!({ "pvt_type": CALLFLOW, "flow": { "module": "page_group" } });
        let mut page = saved("account.a", "page", fields);
        StandIns::default().apply(&mut page, true);
        assert_eq!(page.fields["flow"]["module"], "echo");
    }

    #[test]
    fn secrets_are_replaced_however_they_were_saved_but_none_is_invented() {
        let gateways = json!([
            { "password": { "$sealed": "1.2" } }, { "password": HIDDEN }, { "password": "plain" },
            { "password": "" }, {},
        ]);
        let mut trunk = saved("account.a", "telco", json!({ "gateways": gateways }));
        StandIns::default().apply(&mut trunk, true);
        let replaced = json!({ "password": SECRET });
        let expected = json!([replaced, replaced, replaced, { "password": "" }, {}]);
        assert_eq!(trunk.fields["gateways"], expected);
    }
}
