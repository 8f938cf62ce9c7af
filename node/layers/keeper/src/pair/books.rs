//! Sees to it that a leg gets one CDR and one booking, whichever machines have had it.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::{Reply, Script};
use fipple_protocol::pair::{Overruled, Taken};
use fipple_protocol::{Inert, inert};
use fipple_services::managed::pair::Corrections;
use fipple_store::retention::Replaced;
use tokio::time::sleep;

use crate::Keeper;
use crate::freeswitch::Control;
use crate::recovery::copy::{Copy, Lines, keys_in};
use crate::recovery::farewell::{HELD_RECORDS, RECORD_ENDING, RECORDS};

/// The switch's balances, each in a file named after its account.
pub(super) const BALANCES: &str = "storage/fipple_credit";

/// Those of a term that is over, as `ACCOUNT.TERM`.
pub(super) const OLD_BALANCES: &str = "pair";

const ROUND: Duration = Duration::from_millis(100);

/// The legs whose CDRs are held.
fn held(keeper: &Keeper<'_>) -> impl Iterator<Item = String> + use<> {
    let leg = |name: String| name.strip_suffix(RECORD_ENDING).map(str::to_owned);
    keeper.folder.names(HELD_RECORDS).filter_map(leg)
}

fn path(parent: &str, leg: &str) -> String {
    format!("{parent}/{leg}{RECORD_ENDING}")
}

/// What an earlier keeper has held stays so.
pub(super) fn adopt_held(keeper: &Keeper<'_>) {
    let memory = &mut keeper.half.0.locked().memory;
    held(keeper).for_each(|leg| _ = memory.custody.share(&leg, memory.pair.served()));
}

/// For a switch that is no longer part of a pair, and holds its CDRs until it restarts.
pub(super) async fn release_all(keeper: &Keeper<'_>) -> Infallible {
    loop {
        release_records(keeper);
        sleep(crate::ROUND).await;
    }
}

pub(super) async fn run(keeper: &Keeper<'_>) -> Infallible {
    let records = async {
        loop {
            release_records(keeper);
            sleep(ROUND).await;
        }
    };
    let bookings = async {
        let mut bookings = Bookings::default();
        loop {
            if let Some(control) = keeper.recovery.control() {
                bookings.round(keeper, &control).await;
                inherit_balances(keeper, &control).await;
            }
            sleep(ROUND).await;
        }
    };
    tokio::select! {
        biased;
        never = records => never,
        never = bookings => never,
    }
}

fn release_records(keeper: &Keeper<'_>) {
    let (disk, now_ms) = (&keeper.host.disk, keeper.host.clock.unix_ms());
    // Once the other machine has been removed, it can report nothing.
    let is_alone = keeper.desired.borrow().as_ref().is_some_and(|it| it.partner.is_none());
    for leg in held(keeper) {
        let (name, mut shared) = (path(HELD_RECORDS, &leg), keeper.half.0.locked());
        let Ok(Some(file)) = disk.info(&name) else { continue };
        let waited_ms = if is_alone { u64::MAX } else { now_ms.saturating_sub(file.modified_ms) };
        if shared.memory.custody.release(&leg, waited_ms)
            && let Err(error) = disk.rename(&name, &path(RECORDS, &leg))
        {
            tracing::debug!(%error, leg, "cannot pass on a CDR");
        }
    }
}

/// The realm of the switch's hash with the prepaid legs whose bookings wait.
const MARKED: &str = "fipple_shared";

/// The hash of a copy, for a switch that is about to restore it. A leg can end at once.
pub(crate) fn with_marks(keeper: &Keeper<'_>, copy: &Copy) -> Vec<String> {
    let running = copy.legs.iter().filter(|(_, leg)| leg.is_prepaid());
    let legs = running.map(|(uuid, _)| uuid.as_str()).chain(keys_in(&copy.keys, "fipple_ended"));
    let shared = keeper.half.0.locked();
    let marks = legs.filter(|leg| shared.memory.custody.is_shared(leg));
    let others = copy.keys.iter().filter(|line| !line.starts_with(MARKED)).cloned();
    marks.map(|leg| format!("{MARKED}\tkey={leg}\tvalue=1")).chain(others).collect()
}

/// Keeps the switch's marks in line with the legs that are shared.
#[derive(Default)]
struct Bookings {
    marked: BTreeSet<String>,
    /// The hash as it was last searched for marks that this keeper does not know.
    keys: Lines,
}

impl Bookings {
    async fn round(&mut self, keeper: &Keeper<'_>, control: &Control) -> Option<()> {
        let (new, freed, agreed_at): (Vec<_>, Vec<_>, _) = {
            let (copy, shared) = (keeper.recovery.copy.locked(), keeper.half.0.locked());
            if !Arc::ptr_eq(&self.keys, &copy.keys) {
                self.keys = copy.keys.clone();
                self.marked.extend(keys_in(&self.keys, MARKED).map(String::from));
            }
            let is_shared = |leg: &&String| shared.memory.custody.is_shared(leg);
            let prepaid = copy.legs.iter().filter(|(_, leg)| leg.is_prepaid()).map(|(it, _)| it);
            let new = prepaid.filter(|leg| is_shared(leg) && !self.marked.contains(*leg));
            let freed = self.marked.iter().filter(|leg| !is_shared(leg));
            (new.cloned().collect(), freed.cloned().collect(), shared.agreed_at)
        };
        for leg in new {
            control.api(inert!("hash insert/{}/{}/1", MARKED, leg)).await?;
            self.marked.insert(leg);
        }
        for leg in freed {
            let ago = agreed_at.filter(|_| !has_old_balances(keeper)).map(|at| at.elapsed());
            let now = Duration::from_millis(keeper.host.clock.unix_ms());
            let agreed_s = ago.map_or(0, |ago| now.saturating_sub(ago).as_secs());
            control.api(Script::CREDIT.verb("release").arg(&leg).arg(agreed_s).line()).await?;
            self.marked.remove(&leg);
        }
        Some(())
    }
}

pub(super) fn has_old_balances(keeper: &Keeper<'_>) -> bool {
    keeper.folder.names(OLD_BALANCES).any(|name| !name.ends_with(".new"))
}

/// Keeps the balances of this machine's last term, which the partner's are about to replace.
pub(super) fn set_balances_aside(Keeper { folder, half, .. }: &Keeper<'_>) -> Result<(), Error> {
    let memory = &mut half.0.locked().memory;
    let served = memory.pair.served();
    if memory.wound_up < served {
        for account in folder.names(BALANCES).filter(|name| !name.contains('.')) {
            let bytes = folder.bytes(&format!("{BALANCES}/{account}"))?.unwrap_or_default();
            folder.put_bytes(&format!("{OLD_BALANCES}/{account}.{served}"), &bytes)?;
        }
        memory.wound_up = served;
        folder.write(memory)?;
    }
    Ok(())
}

/// Has the switch add what was spent in other terms.
async fn inherit_balances(keeper: &Keeper<'_>, control: &Control) -> Option<()> {
    let Keeper { folder, host, .. } = keeper;
    for name in folder.names(OLD_BALANCES).filter(|name| !name.ends_with(".new")) {
        let (account, old) = (name.split('.').next()?, format!("{OLD_BALANCES}/{name}"));
        let own = format!("{BALANCES}/{account}");
        if host.disk.info(&own).ok()?.is_none() {
            folder.put_bytes(&own, &folder.bytes(&old).ok()??).ok()?;
        }
        let file = folder.path().join(&old);
        let command = Script::CREDIT
            .verb("inherit")
            .arg(account)
            .arg(Inert::trusted(file.to_string_lossy()))
            .line();
        let answer = control.api(&command).await?;
        let void = Reply(&answer).body()?.lines().filter_map(|line| {
            let (leg, term) = line.split_once(' ')?;
            Some((leg.to_owned(), term.parse().ok()?))
        });
        Corrections::add(folder, void.collect(), Replaced::Bookings).ok()?;
        host.disk.remove(&old).ok()?;
    }
    Some(())
}

/// Yields the legs that the partner has taken. It may be told again.
pub(super) fn overrule(keeper: &Keeper<'_>, taken: &Taken) -> Result<(), Error> {
    let Keeper { folder, host, half, recovery, .. } = keeper;
    let (mut copy, mut shared) = (recovery.copy.locked(), half.0.locked());
    let (mut memory, term) = (shared.memory.clone(), shared.claim().term);
    let Overruled { void, corrected } = memory.custody.overrule(taken);
    Corrections::add(folder, corrected, Replaced::All)?;
    for leg in &void {
        host.disk.remove(&path(HELD_RECORDS, leg)).map_err(Error::io("remove a CDR"))?;
    }
    copy.legs.retain(|leg, _| taken.get(leg).is_none_or(|taken_in| *taken_in <= term));
    folder.write(&memory)?;
    shared.memory = memory;
    Ok(())
}
