//! Passes on the BYEs that the stand-in has taken, as soon as their phones have registered again.
//!
//! Only the switch can write to a phone's new connection. So the dialog is restored once more, in a
//! leg that does nothing but hang up.

use std::sync::Mutex;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::leg::Leg;
use super::reading::List;
use super::restoring::Restoring;
use super::routes::Routes;
use super::row::{Fate, Route};
use super::stand_in::StandIn;
use crate::cli::keeper::Keeper;
use crate::cli::keeper::freeswitch::Control;
use crate::net::Locked;

/// The ended leg needs a moment to free its RTP port.
const ROUND: Duration = Duration::from_millis(500);

/// By then the phone's user has hung up.
const OWED_MAX: Duration = Duration::from_secs(600);

/// Runs the stand-in. Returns when the switch does not answer.
pub(super) async fn serve(keeper: &Keeper<'_>, control: &Control, stand_in: StandIn) -> Option<()> {
    let ended = Mutex::new(Vec::new());
    let answering = async {
        stand_in.serve(|leg| ended.locked().push((leg.dialog_only(), Instant::now()))).await;
        std::future::pending().await
    };
    tokio::select! {
        biased;
        never = answering => never,
        lost = pass_on(keeper, control, &ended) => lost,
    }
}

async fn pass_on(
    keeper: &Keeper<'_>,
    control: &Control,
    ended: &Mutex<Vec<(Leg, Instant)>>,
) -> Option<()> {
    let (mut owed, mut tables, mut routes) = (Vec::new(), List::new("tables"), Routes::default());
    loop {
        owed.append(&mut ended.locked());
        owed.retain(|(_, since)| since.elapsed() < OWED_MAX);
        sleep(ROUND).await;
        if !owed.is_empty()
            && let Some(tables) = tables.refresh(control, true).await
        {
            routes.update(&tables);
            let due: Vec<_> = owed.extract_if(.., |(leg, _)| routes.of(leg).is_some()).collect();
            let calls = due.iter().map(|(leg, _)| vec![(leg, Fate::Ends)]).collect();
            let restoring = Restoring::new(keeper, control, &keeper.folder.read().ok()??, 0);
            restoring.recover(calls, |leg| routes.of(leg).map(Route::Peer)).await?;
        }
    }
}
