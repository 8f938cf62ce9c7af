//! The outcome of a command after the switch has accepted it.
//!
//! FreeSWITCH accepts an application before running it, and a transfer before looking up the
//! extension. So the attached node keeps listening briefly, and the client learns that the phone is
//! busy or the file is missing. Later failures appear in the trace.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_protocol::esl::{Event, names};
use fipple_protocol::peer::{ChannelCommand, Refusal};
use tokio::sync::watch;
use tokio::time::timeout;

use super::table::text;
use super::trace::{Part, What, short};
use crate::switch::Fence;
use crate::switch::attachment::Attachment;
use crate::switch::dump::ChannelData;

/// How long a `bridge` is observed, in milliseconds. Phones that are busy, unknown or not
/// registered answer in much less. The owner of the call gives up after 3 s (`COMMAND_HOP_MS`).
pub const BRIDGE_OBSERVED_MS: u64 = 2_000;

/// How long any other command is observed, in milliseconds. FreeSWITCH reports a missing file or
/// extension in under 10 ms, and every client that plays a file waits this long.
pub const COMMAND_OBSERVED_MS: u64 = 200;

/// How long a command may take to begin, in milliseconds. A parked channel begins it within 20 ms;
/// otherwise it waits behind something that may last for minutes.
pub const COMMAND_BEGINS_MS: u64 = 100;

/// How long one request waits for digits, in milliseconds: less than the requesting node waits for
/// this one (`COMMAND_HOP_MS`).
pub const DIGITS_AWAITED_MS: u64 = 2_000;

/// The commands whose outcome is awaited, by ID. There is at most one per request.
#[derive(Debug, Default)]
pub(crate) struct Outcomes(Mutex<BTreeMap<u64, Observed>>);

#[derive(Debug)]
struct Observed {
    channel: String,
    kind: Kind,
    stage: watch::Sender<Stage>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// It succeeds when the called party answers.
    Bridge,
    /// It succeeds when it runs.
    Application,
    /// It succeeds when the channel runs anything in its new extension.
    Transfer,
    /// It ends when the channel reports the digits.
    Digits,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Stage {
    Accepted,
    Begun,
    Ended(Result<(), Refusal>),
}

/// A command that is being observed.
pub(super) struct Outcome<'a> {
    outcomes: &'a Outcomes,
    id: u64,
    kind: Kind,
    stage: watch::Receiver<Stage>,
}

impl Outcomes {
    /// Observes a command that is about to be sent; none if the switch's reply says everything.
    pub(super) fn observe(
        &self,
        id: u64,
        channel: &str,
        command: &ChannelCommand,
    ) -> Option<Outcome<'_>> {
        let kind = match command {
            ChannelCommand::Bridge { .. } => Kind::Bridge,
            ChannelCommand::Execute { application, .. } if application == "bridge" => Kind::Bridge,
            ChannelCommand::Play { .. }
            | ChannelCommand::Intercept { .. }
            | ChannelCommand::CollectDigits(_)
            | ChannelCommand::Execute { .. } => Kind::Application,
            ChannelCommand::Transfer { .. } => Kind::Transfer,
            _ => return None,
        };
        Some(self.follow(id, channel, kind))
    }

    /// The digits that a command has collected. Waits briefly if the party is still pressing keys;
    /// none if that takes longer.
    ///
    /// # Errors
    /// If the switch does not say.
    pub(crate) async fn digits(
        &self,
        id: u64,
        channel: &str,
        attachment: &Attachment,
    ) -> Result<Option<String>, Refusal> {
        let mut command = self.follow(id, channel, Kind::Digits);
        let collected = attachment.collected(channel, id).await?;
        if collected.is_some() {
            return Ok(collected);
        }
        let ends = command.stage.wait_for(|stage| matches!(stage, Stage::Ended(_)));
        // It may have ended without this node seeing the event.
        let _ = timeout(Duration::from_millis(DIGITS_AWAITED_MS), ends).await;
        attachment.collected(channel, id).await
    }

    fn follow(&self, id: u64, channel: &str, kind: Kind) -> Outcome<'_> {
        let (sender, stage) = watch::channel(Stage::Accepted);
        let observed = Observed { channel: channel.to_owned(), kind, stage: sender };
        self.lock().insert(id, observed);
        Outcome { outcomes: self, id, kind, stage }
    }

    /// Handles an event. Returns a trace entry if a command has failed after its client got a
    /// positive reply.
    pub(super) fn hear(&self, fence: Fence, event: Event<'_>) -> Option<What> {
        let name = event.name()?;
        let is_step = name.is("CUSTOM");
        let is_end = name.is("CHANNEL_EXECUTE_COMPLETE");
        if !is_step && !is_end && self.lock().is_empty() {
            return None;
        }
        let channel = event.get(names::UNIQUE_ID)?.text();
        if event.is_sent_by_client() {
            return None;
        }
        let id = if is_step { event.get("Step") } else { event.get(names::APPLICATION_UUID) };
        let id = id.and_then(|id| command_of(fence, &channel, &id.text()));
        if let Some(id) = id {
            let (stage, failure) = match () {
                () if is_end => {
                    let failure = failure_of(event);
                    (Stage::Ended(failure.clone().map_or(Ok(()), Err)), failure)
                }
                () if is_step => (Stage::Ended(verdict(id, &channel, event)?), None),
                () => (Stage::Begun, None),
            };
            let is_awaited = self.advance(id, stage, is_step);
            return failure.filter(|_| !is_awaited).map(|failure| late(id, event, &failure));
        }
        let (is_bridged, is_over) = (name.is("CHANNEL_BRIDGE"), name.is("CHANNEL_HANGUP"));
        for observed in self.lock().values().filter(|observed| observed.channel == *channel) {
            let ended = match observed.kind {
                Kind::Bridge if is_bridged => Ok(()),
                // The new extension did nothing with the call.
                Kind::Transfer if is_over => Err(refused(&text(event.get(names::HANGUP_CAUSE)))),
                Kind::Transfer if name.is("CHANNEL_EXECUTE") && !is_preparation(event) => Ok(()),
                Kind::Transfer if name.is("CHANNEL_PARK") => Ok(()),
                _ => continue,
            };
            observed.stage.send_replace(Stage::Ended(ended));
        }
        None
    }

    /// Returns whether a request is waiting for this command.
    fn advance(&self, id: u64, stage: Stage, is_verdict: bool) -> bool {
        let observed = self.lock();
        let Some(observed) = observed.get(&id) else { return false };
        if observed.kind == Kind::Digits && !is_verdict {
            return true;
        }
        observed.stage.send_if_modified(|known| {
            *known = match (&*known, stage) {
                (Stage::Ended(_), _) => return false,
                // A command that is moved together with its call has run.
                (Stage::Begun, Stage::Ended(Err(Refusal::Overloaded { .. }))) => {
                    Stage::Ended(Ok(()))
                }
                (_, stage) => stage,
            };
            true
        });
        true
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Observed>> {
        self.0.locked()
    }
}

impl Outcome<'_> {
    /// Waits until the command has succeeded or failed, or has been observed for long enough.
    ///
    /// # Errors
    /// Why it has failed.
    pub(super) async fn known(mut self) -> Result<(), Refusal> {
        let observed_ms = match self.kind {
            Kind::Bridge => BRIDGE_OBSERVED_MS,
            Kind::Application | Kind::Transfer | Kind::Digits => COMMAND_OBSERVED_MS,
        };
        if self.kind != Kind::Transfer {
            let begins = self.stage.wait_for(|stage| *stage != Stage::Accepted);
            if timeout(Duration::from_millis(COMMAND_BEGINS_MS), begins).await.is_err() {
                return Ok(());
            }
        }
        let ends = self.stage.wait_for(|stage| matches!(stage, Stage::Ended(_)));
        match timeout(Duration::from_millis(observed_ms), ends).await {
            Ok(Ok(stage)) => match &*stage {
                Stage::Ended(ended) => ended.clone(),
                _ => Ok(()),
            },
            _ => Ok(()),
        }
    }
}

impl Drop for Outcome<'_> {
    fn drop(&mut self) {
        self.outcomes.lock().remove(&self.id);
    }
}

/// The ID of the command that an execution on this channel belongs to. If scripts carry the
/// commands, the script's own execution says nothing about the application inside.
fn command_of(fence: Fence, channel: &str, execution: &str) -> Option<u64> {
    let id = match fence {
        Fence::Strict => {
            let key = execution.strip_prefix(channel).and_then(|rest| rest.strip_prefix('-'));
            key.unwrap_or(execution).strip_prefix('k')?
        }
        Fence::Snippet | Fence::None => execution.strip_prefix("command-")?,
    };
    if id.len() == 16 { u64::from_str_radix(id, 16).ok() } else { None }
}

/// Why an application that has just ended failed, if it did.
fn failure_of(event: Event<'_>) -> Option<Refusal> {
    let is_bridge = event.get(names::APPLICATION).is_some_and(|name| name.is("bridge"));
    let result = if is_bridge {
        event.variable("originate_disposition")?.text()
    } else if event.get(names::HANGUP_CAUSE).is_some() {
        return None;
    } else {
        event.get(names::APPLICATION_RESPONSE)?.text()
    };
    is_failure(is_bridge, &result).then(|| refused(&result))
}

/// Judges a bridge's disposition, or another application's response.
fn is_failure(is_bridge: bool, result: &str) -> bool {
    if is_bridge {
        // The caller hung up first, or another phone picked up the call.
        return !["", "SUCCESS", "ORIGINATOR_CANCEL", "PICKED_OFF"].contains(&result);
    }
    ["FILE NOT FOUND", "PLAYBACK ERROR"].contains(&result) || result.starts_with("-ERR")
}

/// Whether an application only does bookkeeping. Dialplans have extensions that do so for every
/// call, and then continue to look for the dialled one.
fn is_preparation(event: Event<'_>) -> bool {
    let application = event.get(names::APPLICATION);
    application
        .is_some_and(|name| ["set", "unset", "export", "hash"].iter().any(|one| name.is(one)))
}

/// The channel's own report on a command.
fn verdict(id: u64, channel: &str, event: Event<'_>) -> Option<Result<(), Refusal>> {
    let number = |name: &str| event.number(name).unwrap_or_default();
    let refusal = match &*event.get("Result")?.text() {
        "stale" => Refusal::Fenced {
            call: channel.to_owned(),
            epoch: number("Epoch"),
            current: number("Current-Epoch"),
        },
        "duplicate" => Refusal::Repeated { id, started: None },
        "locked" => Refusal::Overloaded {
            detail: "another command for this call is taking too long".to_owned(),
        },
        "interrupted" => Refusal::Overloaded {
            detail: "the call was being transferred when the command arrived".to_owned(),
        },
        _ => return Some(Ok(())),
    };
    Some(Err(refusal))
}

fn refused(reply: &str) -> Refusal {
    Refusal::SwitchRefused { reply: reply.to_owned() }
}

/// A command that fails after its client has stopped waiting.
fn late(id: u64, event: Event<'_>, failure: &Refusal) -> What {
    let action = match text(event.get(names::APPLICATION)) {
        application if application == "playback" => "play".to_owned(),
        application => application,
    };
    What::CommandRefused {
        id,
        part: Part::Carried,
        why: short(&format!("{action} failed: {failure}")),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn failures_match_the_shared_vectors() {
        for [application, result, outcome] in crate::vectors::cases::<3>("commands") {
            let has_failed = super::is_failure(application == "bridge", &result);
            assert_eq!(has_failed, outcome == "failed", "{application}: {result}");
        }
    }
}
