//! Methods of a script's session that do the work of an application, such as `streamFile`. The
//! switch fires no `CHANNEL_EXECUTE` for them, and leaves them out of the call's record.

use super::Started;
use crate::channel::{Frame, Uuid};
use crate::dialplan::Action;
use crate::ledger::HungUpBy;
use crate::switch::Switch;

impl Switch {
    /// Does what this application does. The ledger lists it if it is a step of the call.
    pub(crate) fn run_method(&mut self, uuid: &Uuid, action: Action) {
        let Some(channel) = self.channels.get(uuid) else { return };
        let commanded = channel.commanded_by();
        let is_named = channel.value_of("current_application") == Some(&action.application);
        let mark = channel.value_of("fipple_run").and_then(|mark| mark.split_once(':'));
        let step = mark.filter(|_| is_named).map(|(step, _)| format!("{uuid}-{step}"));
        if let Some(step) = &step {
            self.note_start(uuid, &action, step, commanded.flatten());
        }
        let (application_uuid, since) = (step.unwrap_or_default(), self.now);
        match self.start(uuid, &action, commanded.map_or(HungUpBy::Switch, HungUpBy::Controller)) {
            Started::Done(_) => self.end_method(uuid, &application_uuid),
            Started::Runs(doing, until) => self.modify(uuid, |channel| {
                let frame = Frame::silent(since, doing);
                channel.stack.push(Frame { action, application_uuid, until, ..frame });
            }),
        }
    }

    /// Only a step has an `application_uuid`.
    pub(super) fn end_method(&mut self, uuid: &Uuid, application_uuid: &str) {
        if !application_uuid.is_empty() {
            self.ledger.completed(uuid, application_uuid, self.now);
        }
    }
}
