//! Reads what waits on a switch for a node. An entry stays until it is deleted, so a caller that
//! stores it first gets it at least once.

use super::{Reply, Script};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Spool(Script);

#[derive(Debug)]
pub enum SpoolError<E> {
    /// No reply came. The command may have run.
    Unanswered(E),
    /// The switch is not set up to write such entries.
    NoFolder,
    /// The script is missing, or reports this problem.
    Refused(String),
}

impl Spool {
    pub const ALERTS: Self = Self(Script::ALERT);
    pub const MESSAGES: Self = Self(Script::MESSAGES);
    pub const RECORDS: Self = Self(Script::RECORDS);

    /// How many CDRs a node asks for at once: what the script returns at most.
    pub const LISTED_RECORDS: usize = 1_000;

    /// A line for each entry, up to the script's limit.
    pub async fn list<R, E>(
        self,
        run: impl FnOnce(String) -> R,
    ) -> Result<Vec<String>, SpoolError<E>>
    where
        R: Future<Output = Result<String, E>>,
    {
        let list = self.0.verb("list");
        let list = if self == Self::RECORDS { list.arg(Self::LISTED_RECORDS) } else { list };
        let answer = run(list.line()).await.map_err(SpoolError::Unanswered)?;
        if Reply(&answer).error().is_some_and(|it| it.starts_with("there is no folder")) {
            return Err(SpoolError::NoFolder);
        }
        Ok(self.0.lines(&answer).map_err(SpoolError::Refused)?.map(str::to_owned).collect())
    }

    /// Deletes an entry, or several CDRs whose names are separated by spaces.
    pub async fn delete<R, E>(
        self,
        run: impl FnOnce(String) -> R,
        names: &str,
    ) -> Result<(), SpoolError<E>>
    where
        R: Future<Output = Result<String, E>>,
    {
        let answer =
            run(self.0.verb("delete").arg(names).line()).await.map_err(SpoolError::Unanswered)?;
        match self.0.lines(&answer).map_err(SpoolError::Refused)?.next() {
            Some(left) => Err(SpoolError::Refused(format!("the switch cannot delete {left}"))),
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
