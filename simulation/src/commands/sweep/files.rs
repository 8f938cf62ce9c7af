//! The files that a sweep leaves for CI: the JUnit report, and the failing scenarios.

use std::fs::File;
use std::io::BufWriter;
use std::path::{Path, PathBuf};

use fipple_simulation::{Error, Violation};

use super::junit::{self, TestCase};
use super::saved::{self, Saved};
use super::{FAILURES_MAX, SweepArguments};
use crate::commands::child::{Deadline, Outcome};

pub(super) struct Files<'a> {
    arguments: &'a SweepArguments,
    junit: Option<(&'a Path, File)>,
    cases: Vec<TestCase>,
    saved: Vec<Saved>,
    /// The first failure that could not be saved.
    unsaved: Option<Error>,
}

impl<'a> Files<'a> {
    /// Fails now if they cannot be written, and not after hours.
    #[expect(clippy::disallowed_methods, reason = "they are on the real disk")]
    pub(super) fn open(arguments: &'a SweepArguments) -> Result<Self, Error> {
        if let Some(folder) = &arguments.save_failures {
            let usable = std::fs::create_dir_all(folder).and_then(|()| saved::new_file_in(folder));
            usable.map_err(|source| Error::File { path: folder.clone(), source })?;
        }
        let create = |path: &'a Path| match File::create(path) {
            Ok(file) => Ok((path, file)),
            Err(source) => Err(Error::File { path: path.to_owned(), source }),
        };
        let junit = arguments.junit.as_deref().map(create).transpose()?;
        Ok(Self { arguments, junit, cases: Vec::new(), saved: Vec::new(), unsaved: None })
    }

    pub(super) fn add(&mut self, mut case: TestCase, result: &Result<Outcome, Error>) {
        if let (Some(problem), Ok(outcome)) = (&mut case.problem, result) {
            let violation = match outcome {
                Outcome::Finished(report) => report.violation.clone(),
                Outcome::TimedOut(_) => None,
            };
            match self.save(case.seed, violation) {
                Ok(None) => {}
                Ok(Some(path)) => {
                    let line = format!("  saved:     {}\n", path.display());
                    eprint!("{line}");
                    problem.details += &line;
                }
                Err(error) => drop(self.unsaved.get_or_insert(error)),
            }
        }
        self.cases.extend(self.junit.is_some().then_some(case));
    }

    fn save(&mut self, seed: u64, violation: Option<Violation>) -> Result<Option<PathBuf>, Error> {
        let SweepArguments { save_failures, play, .. } = self.arguments;
        let Some(folder) = save_failures.as_ref().filter(|_| self.saved.len() < FAILURES_MAX)
        else {
            return Ok(None);
        };
        let path = folder.join(format!("{}-{seed}.toml", play.name()));
        self.saved.push(Saved::write(path.clone(), play.seeded(Some(seed))?.1, violation)?);
        Ok(Some(path))
    }

    /// Writes the report first: a CI job may be out of time before the shrinking ends.
    pub(super) fn finish(mut self, jobs: usize) -> Result<(), Error> {
        let SweepArguments { play, timeout, shrink_for, .. } = self.arguments;
        self.cases.sort_by_key(|case| case.seed);
        if let Some((path, file)) = self.junit {
            let suite = format!("fipple-sim.{}", play.name());
            let written = junit::write(BufWriter::new(file), &suite, &self.cases);
            written.map_err(|source| Error::File { path: path.to_owned(), source })?;
        }
        saved::shrink_all(&self.saved, jobs, timeout, Deadline::after(Some(*shrink_for)))?;
        self.unsaved.map_or(Ok(()), Err)
    }
}
