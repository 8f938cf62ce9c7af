//! Callers who wait in `fifo`, as far as transcript g_custom_events/fifo_valet shows them.

use std::time::Duration;

use super::Started;
use crate::channel::{Doing, Uuid};
use crate::custom::Contents;
use crate::switch::Switch;
use crate::time::Date;

impl Switch {
    /// `fifo <name> in`: waits for an agent. `out` takes the caller in `fifo_bridge_uuid`.
    pub(super) fn start_fifo(&mut self, uuid: &Uuid, argument: &str) -> Started {
        let mut words = argument.split_ascii_whitespace();
        match (words.next(), words.next()) {
            (Some(name), Some("in")) => {
                let ahead = self.channels.values().filter(|channel| {
                    channel.stack.iter().any(
                        |frame| matches!(&frame.doing, Doing::Fifo { name: own } if own == name),
                    )
                });
                let position = ahead.count() + 1;
                let slot = (position - 1).to_string();
                let more = [("FIFO-Name", name), ("FIFO-Action", "push"), ("FIFO-Slot", &slot)];
                self.tell_fifo(uuid, "2743", &more);
                self.set_variable(uuid, "fifo_position", position.to_string());
                self.set_variable(uuid, "fifo_priority", "0");
                let pushed = Date::from_unix_micros(self.wall_micros()).local();
                self.set_variable(uuid, "fifo_push_timestamp", pushed.as_str());
                self.set_variable(uuid, "fifo_status", "WAITING");
                self.set_variable(uuid, "fifo_timestamp", pushed);
                let orbit = self.variable(uuid, "fifo_orbit_exten");
                let seconds =
                    orbit.and_then(|orbit| orbit.strip_prefix("_continue_:")?.parse().ok());
                let until = seconds.map(|seconds| self.now + Duration::from_secs(seconds));
                Started::Runs(Doing::Fifo { name: name.to_owned() }, until)
            }
            (Some(name), Some("out")) => {
                self.take_caller(uuid, name);
                Started::Done(None)
            }
            _ => Started::Done(None),
        }
    }

    /// This follows the module's source, not a recording.
    fn take_caller(&mut self, agent: &Uuid, queue: &str) {
        let wanted = self.variable(agent, "fifo_bridge_uuid").unwrap_or_default();
        let mut waiting = self.waiting_callers().into_iter();
        let found = waiting.find(|(name, caller)| *name == queue && *caller.uuid == *wanted);
        let Some(caller) = found.map(|(_, caller)| caller.uuid.clone()) else { return };
        let now_s = self.wall_micros() / 1_000_000;
        for (leg, other) in [(&caller, agent), (agent, &caller)] {
            self.set_variable(leg, "fifo_status", "TALKING");
            self.set_variable(leg, "fifo_target", &**other);
            self.set_variable(leg, "fifo_epoch_start_bridge", now_s.to_string());
        }
        self.bridge_channels(&caller, agent);
    }

    pub(super) fn leave_fifo(&mut self, uuid: &Uuid, name: &str, timed_out: bool) {
        if self.variable(uuid, "fifo_status").is_some_and(|status| status == "TALKING") {
            return;
        }
        let (status, action) =
            if timed_out { ("TIMEOUT", "timeout") } else { ("ABORTED", "abort") };
        let left = Date::from_unix_micros(self.wall_micros()).local();
        self.set_variable(uuid, "fifo_status", status);
        self.set_variable(uuid, "fifo_timestamp", left);
        self.tell_fifo(uuid, "2866", &[("FIFO-Name", name), ("FIFO-Action", action)]);
    }

    /// `fifo_caller_exit_key` takes a caller out of the queue.
    pub(crate) fn digits_for_fifo(&mut self, uuid: &Uuid, digits: &str) {
        self.modify(uuid, |channel| {
            let keys = channel.value_of("fifo_caller_exit_key").unwrap_or_default();
            if digits.chars().any(|digit| keys.contains(digit))
                && let Some(frame) = channel.stack.last_mut()
                && matches!(frame.doing, Doing::Fifo { .. })
            {
                frame.interrupted = true;
                channel.digits.clear();
            }
        });
    }

    fn tell_fifo(&mut self, uuid: &str, line: &'static str, after: &[(&str, &str)]) {
        let contents =
            Contents { channel: Some(uuid), variables: true, after, ..Contents::default() };
        self.fire_custom("fifo::info", ("mod_fifo.c", "fifo_function", line), contents);
    }
}
