//! Calls that `sofia recover` brings back after their switch has crashed.
//!
//! FreeSWITCH saves a call when it is answered and when it is bridged. It brings the call back as
//! it was then, and the call would repeat every step since. The owner knows how far the call had
//! come, and corrects the channel.

use std::collections::{BTreeMap, VecDeque};
use std::sync::MutexGuard;
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_protocol::call::{CallMachine, Flow, Place};
use fipple_protocol::peer::{CallSnapshot, Request, Response};
use fipple_protocol::{Inert, NodeId, inert};

use super::owned::{OwnedCalls, STEP_REQUEST_TIMEOUT_MS};
use crate::compat::progress_without_script;
use crate::switch::scripts::{Reply, Script};

/// How many calls that died with their switch are remembered, at about 200 bytes each: a node's
/// full design load.
pub const LOST_CALLS_MAX: usize = 5_000;

/// How far a call had come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Progress {
    done: u32,
    place: Option<Place>,
    /// No flow decides its steps.
    is_parked: bool,
}

impl Progress {
    pub(super) fn of(machine: &CallMachine) -> Self {
        let place = machine.place().cloned();
        // The place is read after the count, so it may be a step ahead.
        let done = machine.done().max(place.as_ref().map_or(0, |place| place.step));
        Self { done, place, is_parked: machine.is_parked() }
    }
}

/// Calls that died with their switch, and may come back. The oldest are forgotten first.
#[derive(Debug, Default)]
pub(super) struct LostCalls {
    calls: BTreeMap<String, Progress>,
    oldest_first: VecDeque<String>,
}

impl LostCalls {
    fn remember(&mut self, call: &str, progress: Progress) {
        if self.calls.insert(call.to_owned(), progress).is_none() {
            self.oldest_first.push_back(call.to_owned());
        }
        if self.oldest_first.len() > LOST_CALLS_MAX
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.calls.remove(&oldest);
        }
    }
}

impl OwnedCalls {
    /// Remembers a call that has died with its switch.
    pub(super) fn remember_lost(&self, call: &str) {
        if let Some(progress) = self.progress(call) {
            self.lost().remember(call, progress);
        }
    }

    /// Corrects a call that has come back as the switch had saved it. `attached` is the node that
    /// offers it.
    pub(super) async fn catch_up(
        &self,
        attached: NodeId,
        mut snapshot: CallSnapshot,
    ) -> CallSnapshot {
        if snapshot.saved_epoch.is_none() || !snapshot.fenced {
            return snapshot;
        }
        let call = snapshot.channel.uuid.clone();
        let lost = self.lost().calls.get(&call).cloned();
        let Some(known) = self.progress(&call).or(lost) else { return snapshot };
        let named = inert!("{}:{}", call, snapshot.channel.epoch);
        let channel = &mut snapshot.channel;
        if known.is_parked && channel.flow.as_deref() != Some(Flow::PARK) {
            let command = Script::FENCE.verb("flow").arg(&named).arg(Flow::PARK).line();
            if self.correct(attached, &channel.switch, command, None).await {
                channel.flow = Some(Flow::PARK.to_owned());
            }
        } else if known.done > channel.done {
            let (done, place) = (known.done, known.place);
            let text = place.as_ref().map_or_else(|| "-".into(), inert_place);
            let command = Script::FENCE.verb("progress").arg(&named).arg(done).arg(text).line();
            let text = place.as_ref().map(inert_place).unwrap_or_default();
            let fallback = progress_without_script(&call, channel.epoch, done, text);
            if self.correct(attached, &channel.switch, command, Some(fallback)).await {
                channel.done = done;
                snapshot.running = None;
                snapshot.place = place.map(Box::new);
            }
        }
        snapshot
    }

    /// Whether the switch carried out the command. `fallback` is for scripts that do not know it.
    async fn correct(
        &self,
        attached: NodeId,
        switch: &str,
        command: Inert,
        fallback: Option<Inert>,
    ) -> bool {
        let run = async |command: Inert| {
            let request = Request::SwitchApi { switch: switch.to_owned(), command: command.into() };
            let deadline = Duration::from_millis(STEP_REQUEST_TIMEOUT_MS);
            self.peers().request(attached, request, deadline).await
        };
        let mut reply = run(command).await;
        let is_unknown = matches!(&reply, Response::Text(text) if Reply(text).is_usage());
        if let Some(fallback) = fallback.filter(|_| is_unknown) {
            reply = run(fallback).await;
        }
        let is_done = matches!(&reply, Response::Text(text) if Reply(text).is_ok());
        if !is_done {
            tracing::warn!(
                switch,
                ?reply,
                "cannot correct the position of a recovered call, so it repeats some steps"
            );
        }
        is_done
    }

    fn lost(&self) -> MutexGuard<'_, LostCalls> {
        self.lost.locked()
    }
}

/// Commas separate the parts of its outcome.
fn inert_place(place: &Place) -> Inert {
    Inert::join(place.to_string().split(','), ",")
}
