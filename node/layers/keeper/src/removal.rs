//! Stops a switch that has left the cluster, so that it holds on to no trunk and no phone.

use std::time::Duration;

use fipple_base::Error;
use fipple_services::managed::folder::{Process, Removed};
use fipple_services::managed::report::Profile;
use tokio::time::{sleep, timeout};

use super::freeswitch::Control;
use super::{Keeper, ROUND};

/// How long people may keep talking. Without a limit, one stuck channel would keep it running.
const LAST_CALLS: Duration = Duration::from_secs(3_600);

/// Waits until the switch is removed, and stops it. Returns once the keeper has no work left.
pub(super) async fn follow(keeper: &Keeper<'_>, runs_node: bool) -> Error {
    let folder = keeper.folder;
    while folder.removed().is_none() {
        sleep(ROUND).await;
    }
    tracing::info!("the switch has left the cluster: stopping it after its last call");
    let _elapsed = timeout(LAST_CALLS, empty(keeper)).await;
    // A FreeSWITCH that was only just started holds its lock by then.
    sleep(ROUND).await;
    if let Err(error) = folder.stop(Process::Switch).await {
        return error;
    }
    while runs_node && folder.removed() == Some(Removed::Switch) {
        sleep(ROUND).await;
    }
    Error::Usage("this machine's switch has left the cluster".into())
}

async fn empty(keeper: &Keeper<'_>) -> Option<()> {
    let control = Control::open_for_changes(&keeper.host, &keeper.machine).await?;
    // Phones get a 503, and turn to their backup.
    control.run("fsctl pause inbound").await.ok()?;
    for profile in [Profile::Trunks, Profile::TrunksIpv6] {
        control.profile(profile, "killgw _all_").await.ok()?;
    }
    while control.status().await?.sessions > 0 {
        sleep(ROUND).await;
    }
    Some(())
}
