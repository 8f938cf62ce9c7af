//! What `store` has only for older releases: the format in which documents are written.
//!
//! Older nodes cannot read automerge documents, so a cluster that they created switches to them
//! only when its operator confirms the upgrade. The same goes for audio as files.
//!
//! | piece | needed by | can go |
//! |---|---|---|
//! | `format`, `upgrade_format` | clusters created before 0.1.0 | with register documents |
//! | `has_audio_files` | clusters created before 0.2.0 | with `sounds.redb` |
//! | `members_behind` | every mixed cluster | never |
//! | `keepers` | Rust code that was written for 0.3 | in a release that may break it |
//!
//! In place, until no member or data can be that old:
//!
//! - Before 0.1.0: keys under `for_edges` (`edge_keys.rs`); journals that have only CDRs
//!   (`has_log`), and their files without indexes.
//! - 0.1.0: members that neither report nor repair their journal (`REPAIR_FORMAT`).

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_cluster::{AUDIO_FILES_FORMAT, DOCUMENT_FORMAT};
use fipple_crdt::{Edit, Write};
use fipple_protocol::NodeId;
use serde_json::{Map, Value};

use super::{CLUSTER_DATABASE, Documents};

/// The document of the cluster's database that says in which format all are written.
pub(super) const FORMAT_DOCUMENT: &str = "document-format";

/// Its field with the number of the format.
pub(super) const FORMAT_FIELD: &str = "format";

/// Its field that is true once audio is stored as files.
pub(super) const AUDIO_FIELD: &str = "audio_files";

/// The format before automerge.
const FIRST_FORMAT: u32 = 1;

/// The current document format, and the members that cannot read the next one.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct FormatState {
    /// The format in which this cluster writes documents.
    pub format: u32,
    /// The newest one that this node knows.
    pub newest: u32,
    /// Members that do not know it, or that this node has not heard from since it started.
    pub behind: Vec<String>,
}

impl Documents {
    /// The name of [`Documents::replicas`] in 0.3.
    #[doc(hidden)]
    pub fn keepers(&self, database: &str) -> Option<BTreeSet<NodeId>> {
        self.replicas(database)
    }

    /// In which format documents are written.
    pub fn format(&self) -> FormatState {
        let format = if self.inner.said().merges() { DOCUMENT_FORMAT } else { FIRST_FORMAT };
        FormatState {
            format,
            newest: DOCUMENT_FORMAT,
            behind: self.members_behind(DOCUMENT_FORMAT),
        }
    }

    /// Whether the cluster stores audio as files.
    pub fn has_audio_files(&self) -> bool {
        self.inner.said().has_audio_files
    }

    /// The members whose release cannot, or that this node has not heard from since it started.
    pub fn members_without_audio_files(&self) -> Vec<String> {
        self.members_behind(AUDIO_FILES_FORMAT)
    }

    /// Lets all nodes write documents in the newest format from now on, and store audio as files if
    /// all of them can.
    ///
    /// # Errors
    /// [`Error::Usage`] if a member could not read them; or if this cannot be written.
    pub async fn upgrade_format(&self) -> Result<(), Error> {
        let behind = self.members_behind(DOCUMENT_FORMAT);
        if !behind.is_empty() {
            return Err(Error::Usage(format!(
                "these members run an older release, or this node has not heard from them since \
                 it started: {}. Upgrade and start them, or remove them with `fipple revoke`",
                behind.join(", ")
            )));
        }
        let mut fields = Map::from_iter([(FORMAT_FIELD.to_owned(), Value::from(DOCUMENT_FORMAT))]);
        if self.members_without_audio_files().is_empty() {
            fields.insert(AUDIO_FIELD.to_owned(), true.into());
        }
        let write = |edit| self.write(Write::new(CLUSTER_DATABASE, FORMAT_DOCUMENT, edit));
        match write(Edit::Create(fields.clone())).await {
            Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => {
                write(Edit::Patch(fields)).await.map(drop)
            }
            written => written.map(drop),
        }
    }

    pub fn members_behind(&self, format: u32) -> Vec<String> {
        let Some(cluster) = self.cluster() else { return Vec::new() };
        let (registry, members) = (cluster.registry().borrow().clone(), cluster.members());
        let members = members.borrow();
        let is_behind =
            |id: &NodeId| members.all.get(id).is_none_or(|member| member.document_format < format);
        let behind = registry.members().filter(|(id, _)| is_behind(id));
        behind
            .map(|(id, _)| {
                members.all.get(&id).map_or_else(|| id.to_string(), |member| member.name.clone())
            })
            .collect()
    }
}
