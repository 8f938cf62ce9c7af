//! How other features put their charges on a statement.

use async_trait::async_trait;
use fipple_base::Error;
use fipple_protocol::NodeId;
use fipple_rates::Money;
use fipple_store::journal::Search;

/// Takes the currency and the price of one charge.
pub(crate) type AddCharge<'a> = &'a mut (dyn FnMut(&str, Money) + Send);

/// Charges that have no CDR, and that no prepaid balance has paid.
#[async_trait]
pub(crate) trait StatementLines: Send + Sync {
    /// Their `item` on the statement.
    fn item(&self) -> &'static str;

    /// Adds each charge that the account of a search owes. Returns the nodes that did not answer.
    async fn each_postpaid(&self, search: Search, add: AddCharge<'_>)
    -> Result<Vec<NodeId>, Error>;
}
