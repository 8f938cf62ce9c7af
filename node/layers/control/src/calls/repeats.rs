//! Lets a caller that prepares for a command recognize a repeat first.

use fipple_protocol::inert;
use fipple_protocol::peer::{IdempotencyKey, Refusal};

use super::Calls;
use crate::switch::commands::judge;
use crate::switch::keys::has_key;
use crate::switch::variables::KEYS_VARIABLE;

impl Calls {
    /// Whether the switch remembers that a command with this key has run on a channel.
    ///
    /// # Errors
    /// If the channel is not found, or its switch does not answer.
    pub async fn has_run(&self, channel: &str, key: &IdempotencyKey) -> Result<bool, Refusal> {
        let info = self.find(channel).await?;
        let id = key.command_id(channel);
        // The keys of a leg can be in the channel of its call.
        if info.call != channel && self.keeps(&info.switch, &info.call, id).await.unwrap_or(false) {
            return Ok(true);
        }
        self.keeps(&info.switch, channel, id).await
    }

    async fn keeps(&self, switch: &str, channel: &str, id: u64) -> Result<bool, Refusal> {
        let question = inert!("uuid_getvar {} {}", channel, KEYS_VARIABLE);
        let reply = self.ask_switch(switch, question).await?;
        Ok(has_key(&judge(channel, &reply)?, id))
    }
}
