//! The DIDs that commands add to an account on their way.

use serde_json::json;

use super::client::{Client, segment};
use crate::Error;

/// Gives the account at this path a DID, unless it has that. Returns its path.
pub(crate) async fn add_did(client: &Client, account: &str, did: &str) -> Result<String, Error> {
    let path = format!("{account}/phone_numbers/{}", segment(did));
    if client.get(&path).await.is_err() {
        client.put(&path, json!({})).await?;
    }
    Ok(path)
}
