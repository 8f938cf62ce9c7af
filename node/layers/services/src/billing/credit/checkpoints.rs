//! The copies of pots that outlive the log. They are documents.

use fipple_base::Error;
use fipple_store::journal::start_of;

use super::Credit;
use super::books::{AboutSwitch, Books};
use super::copies::copy_of;
use super::pot::Pot;

/// How old a checkpoint may be while its pot changes, in milliseconds.
pub(super) const CHECKPOINT_AGE_MS: u64 = 3_600_000;

/// The same while a member is down, because no history is compacted then.
const OUTAGE_AGE_DAYS: u32 = 7;

/// This bounds that history. From then on, the copy in the log is renewed instead, which does not
/// survive if the whole cluster is off for longer than `record_days`.
const OUTAGE_WRITES_MAX: u32 = 12;

/// The log's later copies must not expire first.
fn outage_age_ms(record_days: u16) -> u64 {
    (start_of(record_days.into()) / 3).clamp(CHECKPOINT_AGE_MS, start_of(OUTAGE_AGE_DAYS))
}

impl Credit {
    /// Writes a pot into its checkpoint, if that is missing or old.
    ///
    /// # Errors
    /// If the document cannot be written.
    pub(super) async fn keep_checkpoint(
        &self,
        place: (&str, &str),
        pot: &Pot,
        books: &Books,
    ) -> Result<(), Error> {
        let age_ms = || match self.is_outage() {
            true => outage_age_ms(self.record_days),
            false => CHECKPOINT_AGE_MS,
        };
        let is_current = |checkpoint: &AboutSwitch| {
            checkpoint.pot().version >= pot.version
                || self.log.now_ms() < checkpoint.at_ms + age_ms()
        };
        if books.checkpoints.get(place.1).is_some_and(is_current) {
            return Ok(());
        }
        self.preserve(place, pot, books).await
    }

    /// Saves the last copy of a pot that is out of reach, before the log forgets it.
    ///
    /// # Errors
    /// If the log cannot be read, or the document cannot be written.
    pub(super) async fn keep_last_copy(
        &self,
        account: &str,
        checkpoint: &AboutSwitch,
        books: &Books,
    ) -> Result<(), Error> {
        let place = (account, checkpoint.switch.as_str());
        if self.log.now_ms() >= checkpoint.at_ms + outage_age_ms(self.record_days)
            && let copy = self.copy(place, books).await?
            && !copy.is_doubtful
            && copy.pot.version > checkpoint.pot().version
        {
            self.preserve(place, &copy.pot, books).await?;
        }
        Ok(())
    }

    fn is_outage(&self) -> bool {
        self.log.holders().iter().any(|member| !member.is_up)
    }

    async fn preserve(&self, place: (&str, &str), pot: &Pot, books: &Books) -> Result<(), Error> {
        let ((account, switch), now_ms) = (place, self.log.now_ms());
        let before = books.checkpoints.get(switch).and_then(|it| it.outage_writes).unwrap_or(0);
        let outage_writes = self.is_outage().then_some(before.saturating_add(1));
        if outage_writes.is_none_or(|writes| writes <= OUTAGE_WRITES_MAX) {
            let (switch, pot) = (switch.to_owned(), pot.text());
            let about = AboutSwitch { switch, pot, outage_writes, ..Default::default() };
            self.note_checkpoint(account, about, books).await?;
        } else if now_ms >= self.copy(place, books).await?.at_ms + outage_age_ms(self.record_days) {
            self.log
                .append(&[copy_of(place, format!("{switch}-at-{now_ms}"), pot, now_ms)])
                .await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checkpoint_is_written_well_before_the_log_expires() {
        assert_eq!([0, 1, 90].map(|days| outage_age_ms(days) / 3_600_000), [1, 8, 7 * 24]);
    }
}
