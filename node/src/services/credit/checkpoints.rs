//! The copies of pots that outlive the log. They are documents.

use super::Credit;
use super::books::{AboutSwitch, Books, CHECKPOINT};
use super::pot::Pot;
use crate::Error;
use crate::store::journal::start_of;

/// How old a checkpoint may be while its pot changes, in milliseconds.
pub(super) const CHECKPOINT_AGE_MS: u64 = 3_600_000;

/// The same while a member is down, because no history is compacted then. At this rate one takes
/// four years to reach the length at which it usually is.
const OUTAGE_AGE_DAYS: u32 = 7;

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
        let age_ms = || match self.log.holders().iter().all(|member| member.is_up) {
            true => CHECKPOINT_AGE_MS,
            false => outage_age_ms(self.record_days),
        };
        let is_current = |checkpoint: &AboutSwitch| {
            checkpoint.pot().version >= pot.version
                || self.log.now_ms() < checkpoint.at_ms + age_ms()
        };
        if books.checkpoints.get(place.1).is_some_and(is_current) {
            return Ok(());
        }
        self.write_checkpoint(place, pot).await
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
            self.write_checkpoint(place, &copy.pot).await?;
        }
        Ok(())
    }

    async fn write_checkpoint(&self, place: (&str, &str), pot: &Pot) -> Result<(), Error> {
        let about =
            AboutSwitch { switch: place.1.to_owned(), pot: pot.text(), ..Default::default() };
        self.note(place.0, CHECKPOINT, about).await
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
