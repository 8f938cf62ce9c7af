//! Puts copies of recordings on the switches whose callers are to hear them.

use fipple_protocol::NodeId;

use super::others::{Answer, Question};
use super::{SoundId, Sounds, script, wav};
use crate::cluster::{Member, SwitchLink};
use crate::net::Locked;

impl Sounds {
    /// Puts a copy of a recording on a switch, unless it is there. Returns its path; none if that
    /// is not possible at the moment.
    pub(crate) async fn place(&self, switch: &str, sound: &SoundId) -> Option<String> {
        if self.inner.attached.locked().contains_key(switch) {
            return self.place_here(switch, sound).await;
        }
        let node = *self.attached_to(switch).first()?;
        let question = Question::Place { sound: sound.key(), switch: switch.to_owned() };
        match self.ask(node, question).await {
            Some(Answer::Placed(path)) => path,
            _ => None,
        }
    }

    /// The members that say that they are attached to a switch.
    pub(super) fn attached_to(&self, switch: &str) -> Vec<NodeId> {
        let Some(cluster) = self.inner.cluster.get() else { return Vec::new() };
        let members = cluster.members().borrow().clone();
        let is_attached = |member: &&Member| {
            let mut facts = member.switches.iter();
            facts.any(|fact| fact.name == switch && fact.link == SwitchLink::Attached)
        };
        members.all.values().filter(is_attached).map(|member| member.id).collect()
    }

    /// [`Sounds::place`], on a switch that this node is attached to.
    pub(super) async fn place_here(&self, switch: &str, sound: &SoundId) -> Option<String> {
        let api = self.inner.attached.locked().get(switch).cloned()?;
        let run = |command: String| {
            let api = api.clone();
            async move {
                let answer = api.run(&command).await.map_err(|refusal| refusal.to_string())?;
                script::done(&answer).map(str::to_owned)
            }
        };
        let name = script::copy_of(&sound.hash);
        if let Ok(path) = run(script::find(&name)).await {
            return Some(path);
        }
        let placed = async {
            let bytes = self.read(sound).await.map_err(|error| error.to_string())?;
            let bytes = wav::compressed(bytes.ok_or("no node has the recording")?);
            for (number, piece) in bytes.chunks(script::WRITTEN_BYTES).enumerate() {
                run(script::write(&name, number * script::WRITTEN_BYTES, piece)).await?;
            }
            run(script::finish(&name)).await
        };
        placed
            .await
            .inspect_err(|problem| {
                tracing::warn!(switch, problem, "cannot copy a recording to the switch");
            })
            .ok()
    }
}
