//! Reads the channels from the switch, to find changes that no event has reported.

use std::collections::BTreeSet;
use std::sync::Arc;

#[cfg(feature = "planted")]
use fipple_cluster::planted::Planted;
use fipple_protocol::peer::Refusal;
use tokio::task::JoinSet;

use super::switch::Switch;
use super::trace::What;
use crate::switch::attachment::Attachment;
use crate::switch::commands::word;
use crate::switch::fence::Taken;
use crate::switch::takeover::SNAPSHOT_CONCURRENCY;

/// Fills the table of a switch to which this node has just attached, if its scripts cannot report
/// all channels.
///
/// The order matters. First subscribe to events, so that no change is missed. Then raise the
/// epochs, which fences everything that an earlier attached node has sent. Only then read the
/// channels: a step that has already passed the fence shows up as running
/// (`tests/fixtures/freeswitch/README.md`, "Takeover").
///
/// # Errors
/// If the switch does not answer.
pub(super) async fn rebuild(
    switch: &Arc<Switch>,
    attachment: &Arc<Attachment>,
) -> Result<(), Refusal> {
    let shown = attachment.show_channels().await?;
    #[cfg(feature = "planted")]
    if switch.host.bugs().has(Planted::SnapshotBeforeEpoch) {
        compare(switch, attachment, shown.clone(), &shown).await?;
        return super::planted::raise_late(switch, attachment, &shown).await;
    }
    let raised = if attachment.fence().checks_steps() {
        let nameable: Vec<_> =
            shown.iter().map(String::as_str).filter(|uuid| word("channel", uuid).is_ok()).collect();
        let verdicts = attachment.raise(&nameable).await?;
        for (call, taken) in nameable.iter().zip(&verdicts) {
            if let Taken::Ok(epoch) = *taken {
                switch.note(call, What::Raised { epoch });
            }
        }
        let raised =
            nameable.iter().zip(verdicts).filter(|(_, taken)| matches!(taken, Taken::Ok(_)));
        raised.map(|(uuid, _)| (*uuid).to_owned()).collect()
    } else {
        BTreeSet::new()
    };
    compare(switch, attachment, shown, &raised).await
}

/// Brings the table up to date: channels that are missing are read, and those that the switch has
/// forgotten end.
///
/// # Errors
/// If the switch does not answer; the table is then partly updated.
pub(super) async fn reconcile(
    switch: &Arc<Switch>,
    attachment: &Arc<Attachment>,
) -> Result<(), Refusal> {
    let shown = attachment.show_channels().await?;
    compare(switch, attachment, shown, &BTreeSet::new()).await
}

async fn compare(
    switch: &Arc<Switch>,
    attachment: &Arc<Attachment>,
    shown: BTreeSet<String>,
    raised: &BTreeSet<String>,
) -> Result<(), Refusal> {
    let (unknown, doubtful) = {
        let table = switch.table();
        let is_unknown = |uuid: &&String| table.get(uuid).is_none_or(|channel| !channel.whole);
        let unknown: Vec<_> = shown.iter().filter(is_unknown).cloned().collect();
        let known = table.all().map(|channel| &channel.info.uuid);
        let doubtful: Vec<_> = known.filter(|uuid| !shown.contains(*uuid)).cloned().collect();
        (unknown, doubtful)
    };
    let mut reading = JoinSet::new();
    for uuid in unknown {
        if reading.len() == SNAPSHOT_CONCURRENCY {
            finish_one(&mut reading).await?;
        }
        let was_raised = raised.contains(&uuid);
        reading.spawn(read(switch.clone(), attachment.clone(), uuid, was_raised));
    }
    while !reading.is_empty() {
        finish_one(&mut reading).await?;
    }
    // The list lags up to 400 ms behind new and ended channels; this check does not.
    for uuid in doubtful {
        if !attachment.exists(&uuid).await? {
            switch.vanished(&uuid);
        }
    }
    switch.table().forget_ended_partners();
    Ok(())
}

async fn read(
    switch: Arc<Switch>,
    attachment: Arc<Attachment>,
    uuid: String,
    raised: bool,
) -> Result<(), Refusal> {
    match attachment.dump(&uuid).await {
        Ok(Some(dump)) => switch.refresh(&uuid, &dump, raised),
        // It has ended since, or its name cannot be sent in a command.
        Ok(None) | Err(Refusal::InvalidArgument { .. }) => {}
        Err(refusal) => return Err(refusal),
    }
    Ok(())
}

async fn finish_one(reading: &mut JoinSet<Result<(), Refusal>>) -> Result<(), Refusal> {
    match reading.join_next().await {
        Some(Ok(result)) => result,
        // A reader that panicked has lost one channel, which the next reconcile finds.
        Some(Err(_)) | None => Ok(()),
    }
}
