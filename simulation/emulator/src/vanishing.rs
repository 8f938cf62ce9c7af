//! Phones that lose power or their network: they say nothing any more, and the switch finds out
//! late.

use std::time::Duration;

use crate::cause::Cause;
use crate::channel::Uuid;
use crate::far_end::Script;
use crate::ledger::HungUpBy;
use crate::switch::{Switch, Timer};

/// How long sofia listens for sound that does not come (`rtp-timeout-sec` of the example
/// configuration).
const SOUND_TIMEOUT: Duration = Duration::from_secs(300);

/// How long sofia keeps a registration whose phone does not answer OPTIONS, where it asks
/// (`unregister-on-options-fail`, seen on 1.10.12 with a `ping-mean-interval` of 30 s).
const PING_TIMEOUT: Duration = Duration::from_secs(83);

/// Phones that have vanished. Those that come back are forgotten.
pub(crate) const VANISHED_MAX: usize = 10_000;

impl Switch {
    /// Calls to a phone that has vanished get no reply until it registers again. A call that it was
    /// in ends when the switch has received nothing for long enough.
    pub(crate) fn far_end_vanishes(&mut self, uuid: &Uuid) {
        let Some(channel) = self.channels.get(uuid) else { return };
        let address = channel.name.rsplit('/').next().unwrap_or_default().to_owned();
        if channel.outbound && self.vanished.len() < VANISHED_MAX {
            if self.config.internal_profile.is_set("unregister-on-options-fail") {
                self.end_registration_at(&address, self.now + PING_TIMEOUT);
            }
            self.vanished.insert(address);
        }
        self.modify(uuid, |channel| channel.script = Script::default());
        self.arm(self.now + SOUND_TIMEOUT, Timer::Silence(uuid.clone()));
    }

    /// Nothing was heard of a leg for too long.
    pub(crate) fn silence_timeout(&mut self, uuid: &Uuid) {
        if self.channels.get(uuid).is_some_and(|channel| channel.is_answered()) {
            self.hang_up(uuid, Cause::named("MEDIA_TIMEOUT"), HungUpBy::Switch);
        }
    }
}
