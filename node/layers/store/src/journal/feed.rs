//! Hands out every call record, however long its reader or a node has been away.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use fipple_base::Error;
use fipple_protocol::NodeId;
use futures_util::future::join;

use super::nodes::{Answer, Question};
use super::provenance::Provenance;
use super::{Log, News, Search};

/// How many former members a position remembers, at 48 characters each.
const FORMER_MAX: usize = 32;

/// How many pages of nothing but repaired copies one request skips. They take about two seconds.
const SKIPPED_PAGES: usize = 50;

/// The next records of a feed.
#[derive(Default)]
pub struct Fed {
    pub lines: Vec<String>,
    pub unanswered: Vec<NodeId>,
    /// Whether there is more although the page is empty.
    pub is_skipping: bool,
}

/// How far a reader is with the records of each node. One time for all would skip those of a node
/// that was down, or whose clock is behind.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FeedPosition {
    /// Where it begins at a node that it has not heard yet, in Unix milliseconds.
    since_ms: u64,
    nodes: BTreeMap<NodeId, u64>,
    /// How far it came with nodes that have left: their records turn up again on others. In the
    /// text, these times have a leading zero, which older releases can read too.
    former: BTreeMap<NodeId, u64>,
}

impl FeedPosition {
    /// Before which time the reader has everything, in Unix milliseconds.
    pub fn complete_ms(&self) -> u64 {
        self.nodes.values().copied().min().unwrap_or(self.since_ms)
    }

    /// Sets aside the nodes that have left, and adds those that have not answered yet.
    pub fn follow_members(&mut self, members: impl Iterator<Item = NodeId>) {
        let nodes: BTreeMap<_, _> = members.map(|node| (node, self.after_ms(node))).collect();
        self.former.append(&mut self.nodes);
        self.former.retain(|node, after_ms| !nodes.contains_key(node) && *after_ms > self.since_ms);
        while self.former.len() > FORMER_MAX
            && let Some((&first, _)) = self.former.iter().min_by_key(|(_, after_ms)| **after_ms)
        {
            self.former.remove(&first);
        }
        self.nodes = nodes;
    }

    fn after_ms(&self, node: NodeId) -> u64 {
        self.nodes.get(&node).or(self.former.get(&node)).copied().unwrap_or(self.since_ms)
    }
}

impl fmt::Display for FeedPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.since_ms)?;
        self.former.iter().try_for_each(|(node, after_ms)| write!(f, "_{node}.0{after_ms}"))?;
        self.nodes.iter().try_for_each(|(node, after_ms)| write!(f, "_{node}.{after_ms}"))
    }
}

impl FromStr for FeedPosition {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let mut parts = text.split('_');
        let since_ms = parts.next().and_then(|first| first.parse().ok()).ok_or(())?;
        let mut position = Self { since_ms, ..Self::default() };
        for part in parts {
            let (node, time) = part.split_once('.').ok_or(())?;
            let is_former = time.len() > 1 && time.starts_with('0');
            let nodes = if is_former { &mut position.former } else { &mut position.nodes };
            nodes.insert(node.parse().map_err(drop)?, time.parse().map_err(drop)?);
        }
        Ok(position)
    }
}

impl Log {
    /// The call records that each node has stored after its place in the position, which moves on.
    ///
    /// # Errors
    /// As for [`Log::page`].
    pub async fn feed(
        &self,
        account: Option<String>,
        position: &mut FeedPosition,
    ) -> Result<Fed, Error> {
        let mut fed = Fed::default();
        for _ in 0..SKIPPED_PAGES {
            fed = self.feed_page(account.as_ref(), position).await?;
            if !fed.is_skipping || !fed.unanswered.is_empty() {
                break;
            }
        }
        Ok(fed)
    }

    async fn feed_page(
        &self,
        account: Option<&String>,
        position: &mut FeedPosition,
    ) -> Result<Fed, Error> {
        let news = |node| News { account: account.cloned(), after_ms: position.after_ms(node) };
        let asked = self.ask_each(false, |node| Question::Hear(news(node)));
        let (own, (answers, mut unanswered)) = join(self.hear(news(self.inner.node)), asked).await;
        let (mut lines, mut has_more) = (Vec::new(), false);
        for (node, answer) in answers.into_iter().chain([(self.inner.node, Answer::Heard(own?))]) {
            match answer {
                // Nodes give an edge no entries.
                Answer::Heard(heard) if heard.until_ms < u64::MAX => {
                    position.nodes.insert(node, heard.until_ms);
                    has_more |= heard.is_full();
                    lines.extend(self.sift_all(heard.lines));
                }
                _ => unanswered.push(node),
            }
        }
        lines.retain(|line| !Provenance::of(line).was_read(|node| position.after_ms(node)));
        // A branch's records follow when it is back, so only full members count here.
        let search = Search { spares_edges: true, ..Search::all(None) };
        let unanswered = self.with_missing(&search, unanswered);
        Ok(Fed { is_skipping: has_more && lines.is_empty(), lines, unanswered })
    }
}
