//! What exists only for older releases.
//!
//! | piece | needed by | can go |
//! |---|---|---|
//! | `repair_accounts` | files of nodes before 0.3.1 | when no upgrade starts from those |
//!
//! In place: `escape` in `directory.rs`, for the answers of the same nodes. It is also a guard.

use fipple_base::Error;
use fipple_control::switch::files::is_accounts_xml;
use fipple_protocol::inert::without_directives;
use fipple_services::managed::folder::Folder;

/// Repairs the files of accounts that nodes before 0.3.1 have left. One of them can keep FreeSWITCH
/// from starting, and no node can replace it then.
pub(super) fn repair_accounts(folder: &Folder) -> Result<(), Error> {
    for name in folder.names("storage").filter(|name| is_accounts_xml(name)) {
        let path = format!("storage/{name}");
        let text = folder.bytes(&path)?.and_then(|bytes| String::from_utf8(bytes).ok());
        if let Some(repaired) = text.as_deref().and_then(without_directives) {
            folder.put(&path, &repaired)?;
        }
    }
    Ok(())
}
