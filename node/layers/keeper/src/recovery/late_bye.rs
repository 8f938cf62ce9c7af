//! Passes on the BYEs that the stand-in has taken, as soon as their phones have registered again.
//!
//! Only the switch can write to a phone's new connection. So the dialog is restored once more, in a
//! leg that does nothing but hang up.

use std::sync::Mutex;
use std::time::Duration;

use fipple_cluster::net::Locked;
use tokio::time::{Instant, sleep};

use super::leg::Leg;
use super::reading::List;
use super::restoring::Restoring;
use super::routes::Routes;
use super::row::{Fate, Route};
use super::stand_in::StandIn;
use crate::Keeper;
use crate::freeswitch::Control;

/// The ended leg needs a moment to free its RTP port.
const ROUND: Duration = Duration::from_millis(500);

/// By then the phone's user has hung up.
const OWED_MAX: Duration = Duration::from_secs(600);

/// Runs the stand-in until it is canceled.
pub(super) async fn serve(keeper: &Keeper<'_>, control: &Control, stand_in: StandIn) {
    let ended = Mutex::new(Vec::new());
    let answering = stand_in.serve(|leg| ended.locked().push((leg.dialog_only(), Instant::now())));
    futures_util::future::join(answering, pass_on(keeper, control, &ended)).await;
}

async fn pass_on(keeper: &Keeper<'_>, control: &Control, ended: &Mutex<Vec<(Leg, Instant)>>) {
    let (mut owed, mut tables, mut routes) = (Vec::new(), List::tables(), Routes::default());
    loop {
        owed.append(&mut ended.locked());
        owed.retain(|(_, since)| since.elapsed() < OWED_MAX);
        sleep(ROUND).await;
        if !owed.is_empty()
            && let Some(tables) = tables.refresh(control, true).await
            && let Ok(Some(plan)) = keeper.folder.read()
        {
            routes.update(&tables);
            let due: Vec<_> = owed.extract_if(.., |(leg, _)| routes.of(leg).is_some()).collect();
            let calls = due.iter().map(|(leg, _)| vec![(leg, Fate::Ends)]).collect();
            let restoring = Restoring::new(keeper, control, &plan, 0);
            // No retry: the switch may still run the command.
            if restoring.recover(calls, |leg| routes.of(leg).map(Route::Peer)).await.is_none() {
                tracing::warn!(phones = due.len(), "cannot send BYE: no reply from the switch");
            }
        }
    }
}
