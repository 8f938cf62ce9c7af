//! What a switch's scripts have noted during calls: missing prompts, agents who were logged out for
//! not answering, and callbacks that have failed.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::hex::from_hex;
use fipple_base::message;
use fipple_model::{Document, User};
use fipple_pbx::accounts::reviews::Named;
use fipple_protocol::inert;
use fipple_store::documents::database_of;

use super::{Notice, Notices};

impl Notices {
    pub(super) async fn about_callers(&self) -> Vec<Notice> {
        let (mut found, mut agents) = (Vec::new(), BTreeMap::<_, BTreeSet<_>>::new());
        let mut unreached = BTreeMap::<_, BTreeSet<_>>::new();
        for switch in self.health.reports().await.keys() {
            let prompts = self.noted(switch, "fipple_missing_prompts").await;
            found.extend((!prompts.is_empty()).then(|| missing(switch, prompts.into_keys())));
            for note in self.noted(switch, "fipple_unreached").await.keys() {
                if let Some((account, number)) = note.split_once(' ')
                    && self.catalog.may_serve(switch, account)
                {
                    unreached.entry(account.to_owned()).or_default().insert(number.to_owned());
                }
            }
            for note in self.noted(switch, "fipple_logged_out").await.values() {
                // An edge must not raise notices in the accounts of other sites.
                if let Some((account, agent)) = note.split_once(' ')
                    && self.catalog.may_serve(switch, account)
                    && let Some(name) = self.name_of_agent(account, agent).await
                {
                    agents.entry(account.to_owned()).or_default().insert(name);
                }
            }
        }
        found.extend(agents.into_iter().map(|(account, names)| logged_out(&account, names)));
        found.extend(unreached.into_iter().map(|(account, all)| not_called_back(&account, all)));
        found
    }

    /// A realm of the switch's hash whose keys are in hex.
    pub(super) async fn noted(&self, switch: &str, realm: &str) -> BTreeMap<String, String> {
        let reply = self.health.run(switch, inert!("hash_dump db {}", realm)).await;
        let prefix = format!("D/{realm}_");
        let entry = |line: &str| {
            let (key, value) = line.strip_prefix(&prefix)?.split_once('/')?;
            Some((String::from_utf8(from_hex(key)?).ok()?, value.trim().to_owned()))
        };
        reply.unwrap_or_default().lines().filter_map(entry).collect()
    }

    /// An agent is a user, or a phone that has none. None if it is gone.
    async fn name_of_agent(&self, account: &str, agent: &str) -> Option<String> {
        let fields = self.document(&database_of(account), agent).await;
        let user = User::new(agent, &fields);
        let person = [user.first_name(), user.last_name()].join(" ");
        let names = [person.trim(), Document(&fields).name()];
        names.into_iter().find(|name| !name.is_empty()).map(str::to_owned)
    }
}

fn named(all: impl IntoIterator<Item = String>) -> Named {
    let mut named = Named::default();
    for one in all {
        named.add(|| one);
    }
    named
}

fn missing(switch: &str, files: impl Iterator<Item = String>) -> Notice {
    Notice::new(
        format!("prompts_missing/{switch}"),
        message!("Prompts are missing on switch {0}: {1}", switch, named(files).message()),
        "Callers hear them in the switch's own language, or not at all. Without any recording \
         announcement, they hear a warning tone.",
        "Add the files on the switch's machine, or upload custom prompts to the account.",
    )
}

fn not_called_back(account: &str, numbers: BTreeSet<String>) -> Notice {
    Notice::new(
        format!("callbacks_failed/{account}"),
        message!("Callbacks have failed: {0}", named(numbers).message()),
        "These callers were promised a callback. They did not answer, no agent took the call \
         within a day, or it was no longer allowed.",
        "Call them yourself. The Calls page lists them as missed.",
    )
    .of_account(account)
}

fn logged_out(account: &str, agents: BTreeSet<String>) -> Notice {
    Notice::new(
        format!("agents_logged_out/{account}"),
        message!("Agents were logged out for not answering: {0}", named(agents).message()),
        "They get no queue calls, and a queue without agents may turn callers away.",
        "Have them log in again. Automatic logout can be turned off on the Settings page.",
    )
    .of_account(account)
}
