//! Backups and exports, as the simulator reads them for a rehearsal.

use std::path::Path;

use fipple_services::backup::Reader;

use super::account_file::AccountFile;
use super::backup::place::Place;
use crate::Error;

/// Opens a backup file, or the latest snapshot in a folder.
///
/// # Errors
/// If it cannot be read, or is no backup.
pub async fn open_backup(path: &Path, recovery_key: Option<&Path>) -> Result<Reader, Error> {
    let recovery_key = recovery_key.map(Path::to_owned);
    Place { file: path.to_owned(), recovery_key, snapshot: None }.find().await?.read().await
}

/// The ID of an export's account, and a line of JSON for each of its documents.
///
/// # Errors
/// If it cannot be read, or is incomplete.
pub fn read_export(path: &Path) -> Result<(String, Vec<String>), Error> {
    let mut file = AccountFile::read(path)?;
    let documents = file.documents()?.collect::<Result<_, _>>()?;
    Ok((file.id, documents))
}
