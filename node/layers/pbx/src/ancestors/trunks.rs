//! The trunks that an account has or inherits.

use fipple_base::Error;
use fipple_model::{Account, Fields, Trunk};
use fipple_store::documents::{Documents, TYPE_INDEX, database_of};

/// The carriers of an account, or else of the nearest account above it that has any.
pub(crate) async fn trunks_of(
    documents: &Documents,
    account: Account<'_>,
) -> Result<Vec<(String, Fields)>, Error> {
    for id in line_of(account).into_iter().rev() {
        let database = database_of(id);
        let found = documents.find_all(&database, TYPE_INDEX, "resource");
        let found = match found.await {
            // A branch has no such trunks, and an error would hold up an emergency call.
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => break,
            found => found?,
        };
        let found: Vec<_> = found
            .iter()
            .map(|entry| {
                let mut fields = entry.fields();
                fields.insert("pvt_account_id".to_owned(), id.into());
                (entry.document.clone(), fields)
            })
            .filter(|(id, fields)| Trunk::new(id, fields).takes_calls())
            .collect();
        if !found.is_empty() {
            return Ok(found);
        }
    }
    Ok(Vec::new())
}

/// The IDs of the accounts above an account, from the top, and its own.
pub(crate) fn line_of(account: Account<'_>) -> Vec<&str> {
    account.ancestors().chain([account.id]).collect()
}
