//! Databases that a complete replica was just assigned, by a change of zones or a wider `keep`.
//! While it has nothing of one, its documents are unknown, not absent.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_cluster::Cluster;
use fipple_cluster::net::Locked;
use fipple_protocol::NodeId;

use super::completeness::{Cause, Listing, Progress, other_full_members};
use super::{CLUSTER_DATABASE, Documents, Inner, Scope, subject_of};

/// What was assigned since this node last had all that a full member has.
pub(super) struct Assignments {
    /// Those that this node's zone now needs.
    databases: BTreeSet<String>,
    /// The scope before `keep` changed. The names of the new databases are not known yet.
    narrower: Option<Scope>,
    pub(super) progress: Progress,
}

impl Inner {
    /// Notes what a change to a document of the cluster's has assigned to this node.
    pub(super) fn note_assignment(&self, document: &str, before: &Scope, after: &Scope) {
        let own = self.signer.id();
        let is_new = |database: &&str| !before.keeps(own, database) && after.keeps(own, database);
        let database = subject_of(document).filter(is_new);
        let has_other_keep = before.kept_by(own) != after.kept_by(own);
        if database.is_none() && !has_other_keep
            || self.completeness.cause().is_some()
            || other_full_members(after.registry(), own).next().is_none()
        {
            return;
        }
        let mut pending = self.assignments.locked();
        let pending = pending.get_or_insert_with(|| Assignments {
            databases: BTreeSet::new(),
            narrower: None,
            progress: Progress::new(Cause::New, false),
        });
        pending.progress = Progress::new(Cause::New, false);
        pending.databases.extend(database.map(str::to_owned));
        if has_other_keep {
            pending.narrower.get_or_insert_with(|| before.clone());
        }
    }
}

impl Documents {
    /// Whether this node still has to compare all its databases with a full member's.
    pub(super) fn awaits_documents(&self) -> bool {
        !self.is_complete() || self.inner.assignments.locked().is_some()
    }

    /// Fails if a database is newly assigned, and nothing of it has arrived. What has arrived is
    /// served, so that a branch that is cut off afterward keeps its calls.
    pub(super) async fn check_arrived(&self, database: &str) -> Result<(), Error> {
        let is_new = self.inner.assignments.locked().as_ref().is_some_and(|pending| {
            let lacked = |scope: &Scope| !scope.keeps(self.inner.signer.id(), database);
            pending.databases.contains(database) || pending.narrower.as_ref().is_some_and(lacked)
        });
        if !is_new {
            return Ok(());
        }
        let database = database.to_owned();
        let first = self.on_read_thread(move |store| store.list(&database, None, 1)).await?;
        if first.is_empty() { Err(Error::CatchingUp) } else { Ok(()) }
    }

    /// [`Documents::note_listing`] for a complete replica.
    pub(super) fn confirm_assignments(
        &self,
        cluster: &Cluster,
        member: NodeId,
        listing: &Listing,
        equal: &[(String, u64)],
    ) {
        let scope = self.scope(cluster);
        let has_clusters =
            |all: &[(String, u64)]| all.iter().any(|(name, _)| name == CLUSTER_DATABASE);
        let mut assignments = self.inner.assignments.locked();
        let Some(Assignments { progress, .. }) = &mut *assignments else { return };
        // A member that has not heard of the assignment leaves the database out.
        if has_clusters(&listing.databases) && !has_clusters(equal) {
            return progress.start_over(member);
        }
        progress.note(member, listing, equal);
        if progress.is_done(cluster.local(), &scope) {
            *assignments = None;
            drop(assignments);
            // Whatever follows the documents may have failed to read them.
            self.inner.lately().forget();
            self.tell_change();
        }
    }
}

#[cfg(test)]
#[path = "assignments_tests.rs"]
mod tests;
