//! Idempotency on the attached node: a repeated request is recognized before it has any effect.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fipple_protocol::inert;
use fipple_protocol::peer::{
    ChannelCommand, OriginateCommand, Refusal, fingerprint, is_keyed, unkeyed_id,
};

use super::switch::Switch;
use crate::switch::answers::{COMMAND_IDS_KEPT, still_running};
use crate::switch::attachment::Attachment;
use crate::switch::commands::{dials, moves_call, name};
use crate::switch::originate::rings_one_phone;

/// Recent requests with a key.
#[derive(Debug, Default)]
pub(super) struct Keys {
    by_id: BTreeMap<u64, Seen>,
    oldest_first: VecDeque<u64>,
    /// Calls and commands that are being started.
    starting: BTreeSet<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Seen {
    fingerprint: u64,
    /// Whether the request is known to have run.
    done: bool,
    /// The channel of a call that was started.
    started: Option<String>,
}

impl Keys {
    /// Whether this request has already run under this id.
    ///
    /// # Errors
    /// `KeyReused` if the id was used for a different request.
    fn was_done(&self, id: u64, fingerprint: u64) -> Result<bool, Refusal> {
        match self.by_id.get(&id) {
            Some(seen) if seen.fingerprint != fingerprint => Err(Refusal::KeyReused { id }),
            seen => Ok(seen.is_some_and(|seen| seen.done)),
        }
    }

    /// The channel of the call that was started under this id.
    fn started(&self, id: u64) -> Option<String> {
        self.by_id.get(&id)?.started.clone()
    }

    fn remember(&mut self, id: u64, seen: Seen) {
        if self.by_id.insert(id, seen).is_some() {
            return;
        }
        self.oldest_first.push_back(id);
        if self.oldest_first.len() > COMMAND_IDS_KEPT
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.by_id.remove(&oldest);
        }
    }
}

/// Carries a command, unless it ran before.
///
/// # Errors
/// `Repeated` if it ran before, `KeyReused` if another command used the key; otherwise the error of
/// `carried`.
pub(super) async fn once(
    switch: &Switch,
    id: u64,
    channel: &str,
    command: &ChannelCommand,
    carried: impl Future<Output = Result<String, Refusal>>,
) -> Result<String, Refusal> {
    if !is_keyed(id) {
        // The fence refuses a repeat, but too late if the node has prepared for the command: it has
        // then ended a flow, taken over another call, or disconnected a party.
        let answer = match moves_call(command) || dials(command) {
            true => unless_repeated(switch, id, channel, carried).await,
            false => carried.await,
        };
        // The answer to the first attempt was lost. If that attempt failed, so has the command.
        if matches!(answer, Err(Refusal::Repeated { .. }))
            && let Ok(attachment) = switch.attachment()
            && let Ok(Some(reply)) = attachment.failure(channel, id).await
        {
            return Err(Refusal::SwitchRefused { reply });
        }
        return answer;
    }
    let fingerprint = fingerprint(command);
    let was_done = switch.keys().was_done(id, fingerprint)?;
    // A queued command may later have been refused as stale: only the channel knows.
    if was_done && !switch.attachment()?.keeps_keys() {
        return Err(Refusal::Repeated { id, started: None });
    }
    let answer = unless_repeated(switch, id, channel, carried).await;
    // After a refusal, the key may be reused for a different command.
    if let Ok(_) | Err(Refusal::Repeated { .. } | Refusal::TimedOut { .. }) = answer {
        let done = !matches!(answer, Err(Refusal::TimedOut { .. }));
        switch.keys().remember(id, Seen { fingerprint, done, started: None });
    }
    answer
}

/// Carries a command, unless an earlier attempt has run it or is still at work.
async fn unless_repeated(
    switch: &Switch,
    id: u64,
    channel: &str,
    carried: impl Future<Output = Result<String, Refusal>>,
) -> Result<String, Refusal> {
    // First, so that no other attempt can run the command after the switch has denied having it.
    let starting = Starting::begin(switch, id);
    let attachment = switch.attachment()?;
    if let Some(answer) = attachment.earlier_answer(id) {
        return answer;
    }
    if attachment.keeps_keys() && is_kept(switch, &attachment, channel, id).await? {
        return Err(Refusal::Repeated { id, started: None });
    }
    match starting {
        Some(_starting) => carried.await,
        None => Err(still_running()),
    }
}

/// Whether the channel remembers the id, or the call that it is a leg of.
async fn is_kept(
    switch: &Switch,
    attachment: &Attachment,
    channel: &str,
    id: u64,
) -> Result<bool, Refusal> {
    let call = switch.call_of(channel);
    if call != channel && attachment.ran_before(&call, id).await.unwrap_or(false) {
        return Ok(true);
    }
    attachment.ran_before(channel, id).await
}

/// Starts a call, and returns the uuid of the channel that answered. `request` is the uuid derived
/// from the client's key; with it, the call starts only once.
///
/// # Errors
/// `Repeated` if such a call exists or existed; otherwise why the call was not started.
pub(crate) async fn originate(
    switch: &Switch,
    originate: &OriginateCommand,
    request: Option<String>,
) -> Result<String, Refusal> {
    let attachment = switch.attachment()?;
    let Some(uuid) = request else { return attachment.originate(None, originate).await };
    name("uuid", &uuid)?;
    let (id, fingerprint) = (unkeyed_id(fingerprint(&uuid)), fingerprint(originate));
    if switch.keys().was_done(id, fingerprint)? {
        return Err(Refusal::Repeated { id, started: switch.keys().started(id) });
    }
    let Some(_starting) = Starting::begin(switch, id) else {
        return Err(Refusal::Overloaded { detail: "the same call is being started".to_owned() });
    };
    // Another node may have started it, and died.
    if let Some(channel) = { switch.table().started_as(&uuid).map(|channel| channel.info.clone()) }
    {
        if channel.answered_at_ms.is_none() {
            // It is not known yet which of its phones will answer.
            let detail = "the same call is being started: an earlier request with this key is \
                          still ringing the phone";
            return Err(Refusal::Overloaded { detail: detail.to_owned() });
        }
        return Err(Refusal::Repeated { id, started: Some(channel.uuid) });
    }
    if attachment.exists(&uuid).await? {
        return Err(Refusal::Repeated { id, started: None });
    }
    let channel = attachment.originate(Some(&uuid), originate).await;
    // An account's call counts even if it was busy: the number has been called.
    if originate.dials.is_some() && matches!(channel, Err(Refusal::SwitchRefused { .. })) {
        switch.keys().remember(id, Seen { fingerprint, done: true, started: None });
    }
    let channel = channel?;
    if rings_one_phone(&originate.endpoint) && channel != uuid {
        // The uuid is taken: another request won the race, and this call is a duplicate.
        attachment.api(&inert!("uuid_kill {}", channel)).await?;
        return Err(Refusal::Repeated { id, started: None });
    }
    // If there was no reply, ask the switch whether the call exists.
    let started = Some(channel.clone());
    switch.keys().remember(id, Seen { fingerprint, done: true, started });
    Ok(channel)
}

/// Marks a call or a command as starting, until it has started or the request is canceled.
struct Starting<'a> {
    switch: &'a Switch,
    id: u64,
}

impl<'a> Starting<'a> {
    fn begin(switch: &'a Switch, id: u64) -> Option<Self> {
        let is_first = switch.keys().starting.insert(id);
        // Never create a second guard: dropping it would clear the first one's mark.
        is_first.then(|| Self { switch, id })
    }
}

impl Drop for Starting<'_> {
    fn drop(&mut self) {
        self.switch.keys().starting.remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_remembered_up_to_a_limit_and_another_command_under_one_is_told() {
        let mut keys = Keys::default();
        let seen = |done| Seen { fingerprint: 7, done, started: None };
        assert_eq!(keys.was_done(0, 7), Ok(false));
        keys.remember(0, seen(false));
        assert_eq!(keys.was_done(0, 7), Ok(false), "nobody knows whether it was");
        assert_eq!(keys.was_done(0, 8), Err(Refusal::KeyReused { id: 0 }));
        keys.remember(0, seen(true));
        assert_eq!(keys.was_done(0, 7), Ok(true));
        for id in 1..=COMMAND_IDS_KEPT as u64 {
            keys.remember(id, seen(true));
            keys.remember(id, seen(true));
        }
        assert_eq!(
            (keys.by_id.len(), keys.oldest_first.len()),
            (COMMAND_IDS_KEPT, COMMAND_IDS_KEPT)
        );
        assert_eq!((keys.was_done(0, 8), keys.was_done(1, 7)), (Ok(false), Ok(true)));
    }
}
