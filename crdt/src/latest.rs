//! The tables as the last commit has left them, kept open between reads.

use std::sync::{Mutex, MutexGuard};

use redb::{Database, ReadableDatabase};

use crate::Error;
use crate::locked::locked;
use crate::records::{ReadTable, Tables};

/// Opening the tables takes longer than reading a document.
#[derive(Default)]
pub(crate) struct Latest {
    kept: Mutex<Kept>,
}

#[derive(Default)]
struct Kept {
    /// None before the first read, and while somebody reads.
    tables: Option<Tables<ReadTable>>,
    /// Counts the commits, so that a reader does not put back what a commit has replaced.
    commits: u64,
}

impl Latest {
    /// Reads from the tables.
    pub(crate) fn read<T>(
        &self,
        database: &Database,
        read: impl FnOnce(&Tables<ReadTable>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let (kept, commits) = {
            let mut kept = self.kept();
            (kept.tables.take(), kept.commits)
        };
        let tables = match kept {
            Some(tables) => tables,
            None => Tables::read(&database.begin_read()?)?,
        };
        let found = read(&tables);
        let mut kept = self.kept();
        if kept.commits == commits {
            kept.tables = Some(tables);
        }
        found
    }

    /// Closes the tables. To be called before a commit, since redb does not reuse pages that a
    /// reader may still need, and after it.
    pub(crate) fn close(&self) {
        let mut kept = self.kept();
        kept.tables = None;
        kept.commits += 1;
    }

    fn kept(&self) -> MutexGuard<'_, Kept> {
        locked(&self.kept)
    }
}
