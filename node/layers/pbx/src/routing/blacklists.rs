//! Which callers an account rejects.

use fipple_base::Error;
use fipple_callflow::Privacy;
use fipple_callflow::engine::{Account, Fields};
use fipple_callflow::number::normalized;
use fipple_control::calls::AccountCall;
use fipple_model::Blacklist;
use fipple_store::documents::database_of;

use super::Router;

/// What switches write for callers who hide their number.
const ANONYMOUS: [&str; 6] = ["", "0000000000", "anonymous", "private", "restricted", "unknown"];

impl Router {
    /// Whether the account rejects calls from outside with any of these caller IDs.
    pub(super) async fn is_blocked(
        &self,
        account: &Account,
        callers: &[&str],
        call: Option<&AccountCall<'_>>,
    ) -> Result<bool, Error> {
        let database = database_of(&account.id);
        for id in account.view().blacklist_ids() {
            let list = self.documents.get(&database, id).await?;
            let list = list.map(|list| list.fields()).unwrap_or_default();
            if callers.iter().any(|caller| blocks(&list, caller, &account.country)) {
                return Ok(true);
            }
            // A carrier may assert the number that the caller withholds.
            if let Some(call) = call.filter(|_| blocks(&list, "anonymous", &account.country)) {
                let all = call.switch.variables("").await?;
                if Privacy::of_channel(|name| all.get(name).map(String::as_str)).hides_number {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}

fn blocks(list: &Fields, caller: &str, country: &str) -> bool {
    if ANONYMOUS.contains(&caller.to_ascii_lowercase().as_str()) {
        return Blacklist(list).blocks_anonymous();
    }
    let caller = normalized(caller, country);
    Blacklist(list).numbers().keys().any(|number| normalized(number, country) == caller)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_number_is_blocked_however_it_is_written() {
        let list = json!({ "numbers": { "4155550100": {} }, "should_block_anonymous": true });
        let blocks = |caller| blocks(list.as_object().unwrap(), caller, "US");
        assert!(blocks("+14155550100") && blocks("4155550100") && blocks("Anonymous"));
        assert!(!blocks("+14155550101"));
    }
}
