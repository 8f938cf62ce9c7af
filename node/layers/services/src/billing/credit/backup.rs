//! Balances in backups. They travel as checkpoints, from which a new switch opens its pots.

use fipple_control::switch::scripts::Script;
use fipple_model::Document;
use fipple_store::documents::{PAYMENT_DOCUMENT, SavedDocument};
use serde::Deserialize;
use serde_json::{Map, Value};

use super::books::{AboutSwitch, CHECKPOINT};

fn checkpoint(saved: &SavedDocument) -> Option<AboutSwitch> {
    let is_checkpoint = saved.document.starts_with(PAYMENT_DOCUMENT)
        && Document(&saved.fields).kind() == CHECKPOINT;
    is_checkpoint.then(|| AboutSwitch::deserialize(&saved.fields).ok())?
}

/// Whether a backup has a later state of a pot than the cluster's checkpoint.
pub(crate) fn is_later_checkpoint(saved: &SavedDocument, present: &Map<String, Value>) -> bool {
    let present = AboutSwitch::deserialize(present).unwrap_or_default().pot();
    checkpoint(saved).map(|it| it.pot()).is_some_and(|pot| {
        // After a restore, two clusters count versions independently.
        pot.version > present.version
            && pot.spent >= present.spent
            && pot.withdrawn >= present.withdrawn
    })
}

/// How recent a balance is, with the switch that did not answer.
pub(crate) enum Freshness {
    Current,
    LastCopy(String),
    /// A missing node may have a later copy.
    Doubtful(String),
}

impl super::Credit {
    /// If a document is a checkpoint, which can be an hour old, puts the current pot into it.
    pub(crate) async fn refresh_checkpoint(
        &self,
        saved: &mut SavedDocument,
    ) -> Result<Freshness, fipple_base::Error> {
        let account = saved.database.strip_prefix(fipple_store::documents::ACCOUNT_DATABASE);
        let Some((account, old)) = account.zip(checkpoint(saved)) else {
            return Ok(Freshness::Current);
        };
        let (place, switch) = ((account, &*old.switch), old.switch.clone());
        let books = self.books(account).await?;
        if books.is_written_off(&switch) {
            return Ok(Freshness::Current);
        }
        let (pot, at_ms, freshness) = if self.stewards.is_reachable(&switch)
            && let Some(pot) = self.change(place, Script::CREDIT.verb("read"), &[]).await
        {
            // Its latest bookings belong in the ledger, but a full disk must not prevent a backup.
            if let Err(error) = self.store(place, &pot).await {
                tracing::warn!(account, %error, "the ledger in a backup lacks the latest calls");
            }
            (pot, self.log.now_ms(), Freshness::Current)
        } else {
            let copy = self.copy(place, &books).await?;
            let freshness =
                if copy.is_doubtful { Freshness::Doubtful } else { Freshness::LastCopy };
            (copy.pot, copy.at_ms, freshness(switch))
        };
        if pot.version > old.pot().version {
            let current = AboutSwitch { pot: pot.text(), at_ms, ..old };
            saved.fields = super::books::typed(CHECKPOINT, &current);
        }
        Ok(freshness)
    }
}
