//! Erases audio, copies and accounts on the switches that this node is attached to.

use fipple_control::switch::scripts::{Feature, Features, Reply, Script, SpoolError};
use fipple_control::switch::service::SwitchApi;
use fipple_pbx::accounts::is_id;
use fipple_pbx::media::Sounds;
use fipple_pbx::media::switch_copies::SwitchCopies;
use fipple_protocol::Inert;
use fipple_store::retention::{Order, Rules, Subject};

use super::Purge;
use super::progress::{Mark, Progress};

/// How many accounts one command names: 8 KB, behind which the commands of calls wait.
const ACCOUNTS_AT_ONCE: usize = 250;

impl Purge {
    pub(super) async fn purge_switches(&self, rules: &Rules, progress: &mut Progress) {
        let all = Mark::of(rules.orders());
        let orders = rules.orders().values().filter(|order| order.subject == Subject::Account);
        let accounts: Vec<_> =
            orders.map(|it| it.account.as_str()).filter(|id| is_id(id)).collect();
        for (switch, api) in self.sounds.attached_switches() {
            // In every round: an old disk, or a node that was cut off, can bring files back.
            match erase_accounts(&api, &accounts).await {
                Ok(()) => _ = progress.switch_files.insert(switch.clone(), all),
                Err(problem) => {
                    progress.switch_files.remove(&switch);
                    tracing::warn!(
                        switch,
                        problem,
                        "cannot erase accounts on the switch, retrying"
                    );
                }
            }
            let mark = progress.switches.entry(switch.clone()).or_default();
            match erase_audio(&api, rules, *mark).await {
                Ok(()) => *mark = all,
                Err(problem) => {
                    tracing::warn!(switch, problem, "cannot erase audio on the switch, retrying");
                }
            }
        }
    }
}

async fn erase_audio(api: &SwitchApi, rules: &Rules, done: Mark) -> Result<(), String> {
    for order in done.pending(rules.orders()) {
        if let Subject::Audio(audio) = &order.subject {
            Sounds::erase_on_switch(api, &order.account, audio).await?;
        }
    }
    erase_in_copies(api, rules, done).await.map_err(|error| format!("{error:?}"))
}

async fn erase_in_copies(api: &SwitchApi, rules: &Rules, done: Mark) -> Result<(), SpoolError> {
    let pending = done.pending(rules.orders());
    let accounts: Vec<_> = pending.into_iter().flat_map(Order::accounts).collect();
    if accounts.is_empty() {
        return Ok(());
    }
    match SwitchCopies::open(api).await? {
        Some(copies) => copies.sift_accounts(&accounts, rules).await,
        None => Ok(()),
    }
}

/// Succeeds only if the switch has no file of these accounts left.
async fn erase_accounts(api: &SwitchApi, accounts: &[&str]) -> Result<(), String> {
    if accounts.is_empty() {
        return Ok(());
    }
    let features = Features(run(api, Features::QUESTION.into()).await?);
    // Only scripts write such files, so a switch without any has none.
    if Reply(&features.0).error().is_some()
        && Reply(&run(api, Script::PHONES.verb("version").line()).await?).error().is_some()
    {
        return Ok(());
    } else if !features.has(Feature::ERASE) {
        return Err("its scripts are outdated: run `fipple switch install`".to_owned());
    }
    for some in accounts.chunks(ACCOUNTS_AT_ONCE) {
        let answer =
            run(api, Script::ERASE.verb("accounts").arg(Inert::join(some, ",")).line()).await?;
        if !Reply(&answer).is_ok() {
            return Err(answer.trim().to_owned());
        }
    }
    Ok(())
}

async fn run(api: &SwitchApi, command: Inert) -> Result<String, String> {
    api.run(command).await.map_err(|why| why.to_string())
}
