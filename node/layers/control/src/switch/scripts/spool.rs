//! The reader for all that waits on a switch for a node. It deletes an entry only after its
//! consumer has stored it, so each arrives at least once.

use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_protocol::peer::Refusal;
use tokio::time::{Instant, sleep};

use super::{Link, Reply, Script};

/// How long a batch may take for each entry that it can hold. Most of that is waiting for the
/// switch's jobs. If it takes longer, the machine is slow or busy, and calls need the time.
const TIME_PER_ENTRY: Duration = Duration::from_millis(8);

/// The longest pause after such a batch. A long wait for a slow disk has taken no time from calls.
const PAUSE_MAX: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Spool(Script);

#[derive(Debug, PartialEq, Eq)]
pub enum SpoolError {
    /// No reply came. The command may have run.
    Unanswered(Refusal),
    /// The switch is not set up to write such entries.
    NoFolder,
    /// This node cannot store an entry, or the switch cannot read it.
    Storage(String),
    /// The script is missing, or something else needs the operator.
    Other(String),
}

impl From<Refusal> for SpoolError {
    fn from(refusal: Refusal) -> Self {
        Self::Unanswered(refusal)
    }
}

impl From<Error> for SpoolError {
    fn from(error: Error) -> Self {
        Self::Storage(error.to_string())
    }
}

impl From<String> for SpoolError {
    fn from(problem: String) -> Self {
        Self::Other(problem)
    }
}

/// What becomes of an entry. One that stays does not hold up the others.
pub enum Fate {
    /// It is safely stored, or of no use to anybody.
    Delete,
    Keep,
    /// It stays, and this is the round's problem.
    Unreadable(String),
}

/// Stores the entries of one switch's spool.
#[async_trait]
pub trait Consumer: Link + Send {
    /// How many entries it stores at once.
    fn batch_size(&self) -> u8 {
        1
    }

    /// Sees a round's entries first, and removes those that it cannot read.
    fn select(&mut self, _entries: &mut Vec<String>) {}

    /// Returns the fates of the first entries, at least one. The rest is offered again. An error
    /// ends the round.
    async fn store(&mut self, entries: &[String]) -> Result<Vec<Fate>, SpoolError>;
}

/// What [`Spool::drain`] has done.
#[derive(Debug, PartialEq, Eq)]
pub struct Round {
    pub listed: usize,
    pub deleted: usize,
    /// Why the switch could not read or delete an entry.
    pub problem: Option<SpoolError>,
}

impl Spool {
    pub const ALERTS: Self = Self(Script::ALERT);
    pub const MESSAGES: Self = Self(Script::MESSAGES);
    pub const RECORDS: Self = Self(Script::RECORDS);

    /// How many CDRs a node asks for at once: what the script returns at most.
    pub const LISTED_RECORDS: usize = 1_000;

    /// A line for each entry, up to the script's limit.
    pub async fn list(self, link: &dyn Link) -> Result<Vec<String>, SpoolError> {
        let list = self.0.verb("list");
        let list = if self == Self::RECORDS { list.arg(Self::LISTED_RECORDS) } else { list };
        let answer = link.api(list.line()).await?;
        if Reply(&answer).error().is_some_and(|it| it.starts_with("there is no folder")) {
            return Err(SpoolError::NoFolder);
        }
        let named = self.0.lines(&answer)?.filter(|entry| self.name_in(entry).is_some());
        Ok(named.map(str::to_owned).collect())
    }

    /// None if the name could change a command.
    fn name_in(self, entry: &str) -> Option<&str> {
        // An alert begins with its time.
        let name = entry.split(' ').nth(usize::from(self == Self::ALERTS))?;
        let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"%._-".contains(&byte);
        (!name.is_empty() && name.bytes().all(fits)).then_some(name)
    }

    /// Hands over the entries of one listing, in order.
    pub async fn drain(self, consumer: &mut dyn Consumer) -> Result<Round, SpoolError> {
        let mut entries = self.list(&*consumer).await?;
        consumer.select(&mut entries);
        let mut round = Round { listed: entries.len(), deleted: 0, problem: None };
        let (mut left, is_bulk) = (entries.as_slice(), self == Self::RECORDS);
        let batch_size = consumer.batch_size();
        let usual_time = TIME_PER_ENTRY * u32::from(batch_size);
        while !left.is_empty() {
            let batch = &left[..left.len().min(batch_size.into())];
            let (begun, mut names) = (Instant::now(), Vec::new());
            let fates = consumer.store(batch).await?;
            if fates.is_empty() {
                return Err("the switch returned none of the files".to_owned().into());
            }
            for (entry, fate) in batch.iter().zip(fates) {
                left = &left[1..];
                match fate {
                    Fate::Delete => names.extend(self.name_in(entry)),
                    Fate::Keep => {}
                    Fate::Unreadable(problem) => round.problem = Some(SpoolError::Storage(problem)),
                }
            }
            match self.delete(&*consumer, &names).await {
                Ok(()) => round.deleted += names.len(),
                // With CDRs, a read-only disk would have every round announce a thousand again.
                Err(problem @ SpoolError::Other(_)) if !is_bulk => round.problem = Some(problem),
                Err(error) => return Err(error),
            }
            if is_bulk {
                sleep(begun.elapsed().saturating_sub(usual_time).min(PAUSE_MAX)).await;
            }
        }
        Ok(round)
    }

    async fn delete(self, link: &dyn Link, names: &[&str]) -> Result<(), SpoolError> {
        if names.is_empty() {
            return Ok(());
        }
        let answer = link.api(self.0.verb("delete").args(names).line()).await?;
        match self.0.lines(&answer)?.next() {
            Some(left) => Err(format!("the switch cannot delete {left}").into()),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("records", "LIST_MAX", super::Spool::LISTED_RECORDS);
    }
}
