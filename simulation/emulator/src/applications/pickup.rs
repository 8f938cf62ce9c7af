//! `pickup`: a leg takes the place of a `pickup/<key>` leg in somebody's dial string.

use super::Started;
use crate::cause::Cause;
use crate::channel::Uuid;
use crate::ledger::HungUpBy;
use crate::switch::Switch;

impl Switch {
    /// `pickup <key>`. Does nothing if no such leg is being dialed.
    pub(super) fn start_pickup(&mut self, uuid: &Uuid, key: &str) -> Started {
        let name = format!("pickup/{}", key.trim());
        let mut living = self.channels.values_mut().filter(|channel| channel.hangup.is_none());
        let found = living.find(|channel| channel.name == name);
        let taken =
            found.and_then(|channel| Some((channel.uuid.clone(), channel.dialling.take()?)));
        if let Some((placeholder, dialling)) = taken {
            for (name, value) in dialling.given {
                self.set_variable(uuid, &name, value);
            }
            self.hang_up(&placeholder, Cause::named("PICKED_OFF"), HungUpBy::Switch);
            self.leg_wins(dialling.attempt, uuid);
        }
        Started::Done(None)
    }
}
