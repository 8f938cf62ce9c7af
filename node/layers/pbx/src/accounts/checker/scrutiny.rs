//! What a request wants done about warnings, and those that it has caused.

use std::sync::{Arc, Mutex, MutexGuard};

use fipple_base::message;
use fipple_callflow::schema::{Finding, advice};
use fipple_cluster::net::Locked;

use super::rehearsal::Rehearsed;
use crate::accounts::{Problems, Rejection, Requester};

/// The most warnings in a response. Nobody reads more before fixing the first ones.
const WARNINGS_MAX: usize = 100;

/// The rules of warnings that no edit can fix, because an engine or a sound pack is missing.
const ADVISORY: [&str; 2] = ["incomplete", "not_rendered"];

/// Clones share their warnings. The default is for writes that nobody is told about.
#[derive(Clone, Debug, Default)]
pub struct Scrutiny {
    /// Whether a write that adds a warning is refused.
    pub is_strict: bool,
    /// Whether nothing is written.
    pub is_dry_run: bool,
    warnings: Option<Arc<Mutex<Vec<Finding>>>>,
    rehearsed: Arc<Mutex<Rehearsed>>,
}

impl Scrutiny {
    /// For a client's request.
    pub fn new(is_strict: bool, is_dry_run: bool) -> Self {
        Self { is_strict, is_dry_run, warnings: Some(Arc::default()), rehearsed: Arc::default() }
    }

    /// What a dry run has created so far.
    pub(in crate::accounts) fn rehearsed(&self) -> MutexGuard<'_, Rehearsed> {
        self.rehearsed.locked()
    }

    /// Whether anybody learns of warnings.
    pub(in crate::accounts) fn is_wanted(&self) -> bool {
        self.warnings.is_some()
    }

    /// Keeps what was `found` in a write as warnings.
    ///
    /// # Errors
    /// If the request is strict, and the stored document `had` not all of these faults.
    pub fn judge(&self, found: Vec<Finding>, had: &[Finding]) -> Result<(), Rejection> {
        let (mut had, mut problems) = (Vec::from_iter(had), Problems::default());
        let is_new = |finding: &&Finding| {
            had.iter().position(|old| old.is_like(finding)).map(|old| had.remove(old)).is_none()
        };
        let is_refused = |finding: &&Finding| self.is_strict && !ADVISORY.contains(&finding.rule);
        for new in found.iter().filter(is_refused).filter(is_new).take(WARNINGS_MAX) {
            problems.add_coded(&new.path, new.rule, new.message.clone(), None);
        }
        if let Some(problems) = problems.or_none() {
            return Err(Rejection::Invalid(problems));
        }
        if let Some(warnings) = &self.warnings {
            let mut warnings = warnings.locked();
            for finding in found {
                if warnings.len() <= WARNINGS_MAX && !warnings.contains(&finding) {
                    warnings.push(finding);
                }
            }
        }
        Ok(())
    }

    /// Judges a DID as it was typed. Once it is normalized, a range looks like one number.
    ///
    /// # Errors
    /// As for [`Self::judge`].
    pub fn judge_number(&self, path: &str, typed: &str) -> Result<(), Rejection> {
        let found = advice::number(typed.trim()).map(|why| Finding::new(path, "unusable", why));
        self.judge(Vec::from_iter(found), &[])
    }

    /// The warnings so far.
    pub fn warnings(&self) -> Vec<Finding> {
        let mut all = self.warnings.as_ref().map(|it| it.locked().clone()).unwrap_or_default();
        if let Some(last) = all.get_mut(WARNINGS_MAX) {
            *last = Finding::new(&last.path, "truncated", message!("more warnings are left out"));
        }
        all
    }
}

impl Requester {
    /// For writes that follow from one that was checked, or undo it. They cause no warnings, so a
    /// strict request is not refused halfway.
    pub fn unchecked(&self) -> Self {
        let scrutiny = Scrutiny { is_strict: false, warnings: None, ..self.scrutiny.clone() };
        Self { scrutiny, ..self.clone() }
    }

    /// For a preview of the writes that this request would make.
    pub fn rehearsing(&self) -> Self {
        Self { scrutiny: Scrutiny::new(self.scrutiny.is_strict, true), ..self.clone() }
    }
}
