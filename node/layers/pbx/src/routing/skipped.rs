//! Why a call has passed a step, for its timeline.

use fipple_callflow::engine::{Node, Program};
use fipple_callflow::schema::{Target, step_type};
use fipple_model::Document;
use fipple_store::documents::database_of;

use super::Router;
use crate::accounts::is_id;
use crate::records::steps::{Skip, Step};

/// How many steps of one decision are looked at. Each can cost a read while the caller waits.
const EXPLAINED_MAX: usize = 10;

impl Router {
    /// Those of the `passed` steps that could not run. Others had nothing to do, as on DND.
    pub(super) async fn skipped(&self, program: &Program, passed: Vec<u32>) -> Vec<Step> {
        let mut skipped = Vec::new();
        for index in passed.into_iter().take(EXPLAINED_MAX) {
            if let Some(node) = program.nodes.get(index as usize)
                && let Some(why) = self.obstacle(&program.account.id, node).await
            {
                let (module, document) = (node.module.clone(), shown_id(node).to_owned());
                skipped.push(Step::Skipped { module, document, why });
            }
        }
        skipped
    }

    async fn obstacle(&self, account: &str, node: &Node) -> Option<Skip> {
        if node.settings().is_skipped() {
            return Some(Skip::Disabled);
        }
        let Some(declared) = step_type(&node.module) else { return Some(Skip::UnknownModule) };
        let is_unset = |name: &str| node.data.get(name).is_none_or(|it| it.is_null() || it == "");
        if declared.fields().any(|field| field.is_required && is_unset(field.name)) {
            return Some(Skip::MissingSetting);
        }
        let target = declared.setting("id").and_then(|field| Some(field.link?.target));
        if let Some(Target::Document(kind)) = target
            && is_id(node.id())
        {
            let entry = self.documents.get(&database_of(account), node.id()).await.ok()?;
            if !entry.is_some_and(|entry| Document(&entry.fields()).is_a(kind)) {
                return Some(Skip::MissingDocument);
            }
        }
        ["play", "say", "tts"].contains(&declared.name).then_some(Skip::NoAudio)
    }
}

/// Whether these remarks say that a step was skipped.
pub(super) fn is_among(remarks: &[Step], node: &Node) -> bool {
    remarks.iter().any(|remark| match remark {
        Step::Skipped { module, document, .. } => {
            *module == node.module && document == shown_id(node)
        }
        _ => false,
    })
}

/// A URL in place of the ID may contain a password.
fn shown_id(node: &Node) -> &str {
    if is_id(node.id()) { node.id() } else { "" }
}
