//! Deletes a document, however long its history is.

use crate::change::{Change, ChangeId};
use crate::document::Document;
use crate::limits::named_changes;
use crate::merging::absorbed;
use crate::operation::{Operation, Operations};

/// The changes that delete a document. A delete names every change that it has seen, so a long
/// history takes several.
pub(crate) fn deletes(document: &Document) -> Vec<Operations> {
    let (deleted, absorbed) = (document.deleted(), absorbed(document.changes()));
    let present = document.changes().iter();
    let mut seen: Vec<ChangeId> =
        deleted.iter().chain(&absorbed).copied().chain(present.clone().map(Change::id)).collect();
    if seen.len() > named_changes() {
        // Earlier deletes stay, so nothing that they name is named again. The newest writes come
        // last: a node that has only the first part still sees the document as it was.
        let writes = present.filter(|change| change.deletes().is_none()).map(Change::id);
        let writes = writes.filter(|id| !absorbed.contains(id));
        seen = absorbed.iter().copied().chain(writes).filter(|id| !deleted.contains(id)).collect();
    }
    if document.memory().bugs.has(crate::Planted::ShortDeletes) {
        seen.truncate(named_changes());
    }
    let delete = |seen: &[ChangeId]| Operation::Delete { seen: seen.to_vec() };
    seen.chunks(named_changes()).map(|seen| Operations::from_iter([delete(seen)])).collect()
}
