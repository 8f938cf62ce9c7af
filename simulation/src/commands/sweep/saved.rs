//! Saves failing seeds as scenario files, and shrinks them.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use fipple_simulation::{Error, Scenario, Violation, scenario_size};
use tempfile::NamedTempFile;

use crate::commands::child::{Deadline, Timeout, for_each_of};
use crate::commands::shrink::shrink;

/// A failing seed in its file.
pub(super) struct Saved {
    pub(super) path: PathBuf,
    scenario: Scenario,
    /// `None` if it has timed out. Each attempt to shrink that would take as long.
    violation: Option<Violation>,
}

impl Saved {
    pub(super) fn write(
        path: PathBuf,
        scenario: Scenario,
        violation: Option<Violation>,
    ) -> Result<Self, Error> {
        let saved = Self { path, scenario, violation };
        saved.replace(&saved.scenario)?;
        Ok(saved)
    }

    /// A job that is killed at any moment leaves a whole file.
    fn replace(&self, scenario: &Scenario) -> Result<(), Error> {
        let what = match &self.violation {
            Some(violation) => format!("Breaks the rule {:?}.", violation.invariant),
            None => "Times out.".to_owned(),
        };
        let write = || -> io::Result<()> {
            let mut file = new_file_in(self.path.parent().unwrap_or(Path::new(".")))?;
            write!(file, "# {what}\n{}", scenario.to_toml())?;
            file.persist(&self.path)?;
            Ok(())
        };
        write().map_err(|source| Error::File { path: self.path.clone(), source })
    }

    fn shrink(&self, timeout: &Timeout, deadline: Deadline) -> Result<(), Error> {
        let Some(violation) = self.violation.clone() else { return Ok(()) };
        let mut written = Ok(());
        let keep = |smaller: &Scenario| written = self.replace(smaller);
        let timeout = timeout.of(&self.scenario);
        let smallest = shrink(self.scenario.clone(), violation, timeout, deadline, keep);
        eprintln!("{} has {}", self.path.display(), scenario_size(&smallest));
        written
    }
}

/// A temporary file that others can read once it has its name, as any other file.
#[expect(clippy::disallowed_methods, reason = "it is on the real disk")]
pub(super) fn new_file_in(folder: &Path) -> io::Result<NamedTempFile> {
    let mut options = std::fs::File::options();
    tempfile::Builder::new().make_in(folder, |path| options.write(true).create_new(true).open(path))
}

/// Shrinks the files until the deadline. One failure of each rule comes before the second of any.
pub(super) fn shrink_all(
    saved: &[Saved],
    jobs: usize,
    timeout: &Timeout,
    deadline: Deadline,
) -> Result<(), Error> {
    let mut counts = BTreeMap::new();
    let mut order = Vec::new();
    for (file, index) in saved.iter().zip(0..) {
        let count = counts.entry(file.violation.as_ref().map(|it| &it.invariant)).or_insert(0);
        *count += 1;
        order.push((*count, index));
    }
    order.sort_unstable();
    let mut result = Ok(());
    for_each_of(
        order.into_iter().map(|(_, index)| index).take_while(|_| deadline.left().is_some()),
        jobs,
        |index| saved[index as usize].shrink(timeout, deadline),
        |_, written| {
            result = written;
            result.is_ok()
        },
    );
    result
}
