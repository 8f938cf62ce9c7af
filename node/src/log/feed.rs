//! Hands out every call record, however long its reader or a node has been away.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use fipple_protocol::NodeId;
use futures_util::future::join;

use super::nodes::{Answer, Question};
use super::{Log, News};
use crate::Error;

/// How far a reader is with the records of each node. One time for all would skip those of a node
/// that was down, or whose clock is behind.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FeedPosition {
    /// Where it begins at a node that it has not heard yet, in Unix milliseconds.
    since_ms: u64,
    nodes: BTreeMap<NodeId, u64>,
}

impl FeedPosition {
    /// Before which time the reader has everything, in Unix milliseconds.
    pub(crate) fn complete_ms(&self) -> u64 {
        self.nodes.values().copied().min().unwrap_or(self.since_ms)
    }

    /// Forgets the nodes that have left the cluster, and adds those that have not answered yet.
    pub(crate) fn follow_members(&mut self, members: impl Iterator<Item = NodeId>) {
        self.nodes = members.map(|node| (node, self.after_ms(node))).collect();
    }

    fn after_ms(&self, node: NodeId) -> u64 {
        self.nodes.get(&node).copied().unwrap_or(self.since_ms)
    }
}

impl fmt::Display for FeedPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.since_ms)?;
        self.nodes.iter().try_for_each(|(node, after_ms)| write!(f, "_{node}.{after_ms}"))
    }
}

impl FromStr for FeedPosition {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let mut parts = text.split('_');
        let since_ms = parts.next().and_then(|first| first.parse().ok()).ok_or(())?;
        let nodes = parts.map(|part| {
            let (node, after_ms) = part.split_once('.')?;
            node.parse().ok().zip(after_ms.parse().ok())
        });
        Ok(Self { since_ms, nodes: nodes.collect::<Option<_>>().ok_or(())? })
    }
}

impl Log {
    /// The call records that each node has stored after its place in the position, which moves on.
    /// Also returns the nodes that did not answer.
    ///
    /// # Errors
    /// As for [`Log::page`].
    pub(crate) async fn feed(
        &self,
        account: Option<String>,
        position: &mut FeedPosition,
    ) -> Result<(Vec<String>, Vec<NodeId>), Error> {
        let news = |node| News { account: account.clone(), after_ms: position.after_ms(node) };
        let asked = self.ask_each(false, |node| Question::Hear(news(node)));
        let (own, (answers, mut unanswered)) = join(self.hear(news(self.inner.node)), asked).await;
        let mut lines = Vec::new();
        for (node, answer) in answers.into_iter().chain([(self.inner.node, Answer::Heard(own?))]) {
            match answer {
                // Nodes give an edge no entries.
                Answer::Heard(heard) if heard.until_ms < u64::MAX => {
                    position.nodes.insert(node, heard.until_ms);
                    lines.extend(heard.lines);
                }
                _ => unanswered.push(node),
            }
        }
        Ok((lines, unanswered))
    }
}
