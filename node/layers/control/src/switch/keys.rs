//! A channel's record of commands: their keys and results.

use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;

use super::attachment::Attachment;
use super::commands::{judge, word};
use super::fence::{Fence, key};
use super::variables::{COLLECTED_VARIABLE, FAILED_VARIABLE, KEYS_VARIABLE};

/// Whether the value of [`KEYS_VARIABLE`] names a command.
pub(crate) fn has_key(keys: &str, id: u64) -> bool {
    let key = key(id);
    keys.split(' ').any(|kept| key.strip_prefix('k') == Some(kept))
}

impl Attachment {
    /// Whether the switch itself remembers commands by their keys, whichever node is attached.
    pub(crate) fn keeps_keys(&self) -> bool {
        self.fence() == Fence::Strict
    }

    /// Whether the channel remembers this id among its latest commands.
    ///
    /// # Errors
    /// If the switch does not answer, or knows no such channel.
    pub(crate) async fn ran_before(&self, channel: &str, id: u64) -> Result<bool, Refusal> {
        word("channel", channel)?;
        let reply =
            self.connection().api(inert!("uuid_getvar {} {}", channel, KEYS_VARIABLE)).await?;
        Ok(has_key(&judge(channel, &reply)?, id))
    }

    /// The digits that a command has collected; none if it has not ended.
    pub(crate) async fn collected(
        &self,
        channel: &str,
        id: u64,
    ) -> Result<Option<String>, Refusal> {
        self.result(channel, id, COLLECTED_VARIABLE).await
    }

    /// Why a command failed; none if it succeeded or still runs.
    pub(crate) async fn failure(&self, channel: &str, id: u64) -> Result<Option<String>, Refusal> {
        self.result(channel, id, FAILED_VARIABLE).await
    }

    /// The value in a variable of the form `<key>:<value>`, if the key is this command's.
    async fn result(
        &self,
        channel: &str,
        id: u64,
        variable: &str,
    ) -> Result<Option<String>, Refusal> {
        word("channel", channel)?;
        let reply = self.connection().api(inert!("uuid_getvar {} {}", channel, variable)).await?;
        let stored = judge(channel, &reply)?;
        let value = stored.strip_prefix(&key(id)).and_then(|rest| rest.strip_prefix(':'));
        Ok(value.map(str::to_owned))
    }
}
