//! Builds an account's file for a switch. `fipple_account.lua` describes its lines.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_callflow::engine::{Account, Facts, Fields, Wanted};
use fipple_callflow::language::Language;
use fipple_callflow::number::normalized;
use fipple_callflow::{Roster, callback_line, hold_music, queue_name, switch_prompts};
use fipple_control::switch::scripts::{Feature, Reply, Script};
use fipple_model::{Callflow, Device, Trunk, User};
use fipple_store::documents::{TYPE_INDEX, database_of};

use super::{AccountFileSynchronizer, Attached};
use crate::carriers::trunk::trunks_of;
use crate::directory::Route;

/// How long a switch dials the PSTN for queues without hearing from a node.
const PERMIT_HOURS: u64 = 24;

/// How many callbacks of an account can wait, as in `fipple_breakout.lua`. An edge's switch could
/// list any number.
const CALLBACKS_MAX: usize = 100;

#[derive(Default)]
pub(super) struct File {
    /// Empty if the switch needs none.
    pub(super) text: String,
    /// Whether it depends on more than the account's documents and the list of switches.
    pub(super) needs_review: bool,
    /// Whether it leaves out music or a prompt that could not be copied to the switch.
    pub(super) lacks_media: bool,
}

type Documents = BTreeMap<String, Fields>;

impl AccountFileSynchronizer {
    pub(super) async fn file(&self, switch: &Attached<'_>, id: &str) -> Result<File, Error> {
        let is_alone = self.routes.catalog.preference(id).order(None).len() < 2;
        let queues: Vec<_> = self.all(id, "queue").await?.into_keys().collect();
        let account = self.router.account(id).await?;
        let is_plain = Language::or_english(account.view().settings().language()).is_english()
            && self.all(id, "conference").await?.is_empty();
        if is_alone && queues.is_empty() && is_plain {
            return Ok(File::default());
        }
        let mut facts = Facts { switch: switch.name.to_owned(), ..Facts::default() };
        facts.sounds.clone_from(&switch.sounds);
        let prompts = |facts: &Facts| switch_prompts(&account, !queues.is_empty(), facts);
        let prompts = prompt_lines(self.router.settle(&account, &mut facts, prompts).await?);
        if is_alone && queues.is_empty() && prompts.is_empty() {
            return Ok(File::default());
        }
        let devices = self.all(id, "device").await?;
        let mut lines = vec![format!("realm {}", account.realm)];
        lines.extend(prompts);
        if !is_alone {
            lines.extend(self.switches(switch.name, &account, &devices).await?);
        }
        let is_home = |switch: &str| {
            self.routes.catalog.preference(id).for_phones(None).iter().any(|it| it.name == switch)
        };
        if !is_alone && is_home(switch.name) {
            let music = self.router.settle(&account, &mut facts, |it| hold_music(&account, it));
            lines.extend(music.await?.map(|file| format!("music {file}")));
        }
        let mut has_permits = false;
        if !queues.is_empty() {
            let agents = agents_among(&devices, &self.all(id, "user").await?);
            let roster = |facts: &Facts| Roster::of(&account, &queues, &agents, facts);
            let roster = self.router.settle(&account, &mut facts, roster).await?;
            lines.extend(roster.lines);
            let callflows =
                self.documents.without_lost_values(&database_of(id), "callflow").await?;
            lines.extend(queue_numbers(&account, &callflows));
            has_permits = roster.has_permits;
        }
        if lines.iter().any(|line| line.starts_with("breakout ")) {
            for number in waiting_callbacks(switch, id).await? {
                let line = |facts: &Facts| callback_line(&account, &number, facts);
                lines.push(self.router.settle(&account, &mut facts, line).await?);
                has_permits = true;
            }
        }
        if has_permits {
            let hour = self.clock.unix_ms() / 3_600_000;
            lines.push(format!("permits {}", (hour + 1 + PERMIT_HOURS) * 3_600));
        }
        let is_sound = |it: &_| matches!(it, Wanted::Sound(_));
        let needs_review = has_permits || facts.live.keys().any(is_sound);
        let lacks_media =
            facts.live.iter().any(|(wanted, found)| is_sound(wanted) && found.is_empty());
        // What people have written must not begin a line of its own.
        let text = lines.iter().filter(|line| !line.contains('\n')).flat_map(|line| [line, "\n"]);
        Ok(File { text: text.collect(), needs_review, lacks_media })
    }

    /// The lines about other switches.
    async fn switches(
        &self,
        switch: &str,
        account: &Account,
        devices: &Documents,
    ) -> Result<Vec<String>, Error> {
        let (catalog, id) = (&self.routes.catalog, account.id.as_str());
        let keys = self.documents.derived_keys(&database_of(id), "calls between switches").await?;
        let trunks = self.all(id, "resource").await?;
        let preference = catalog.preference(id);
        let homes = preference.homes(switch);
        let places = devices.values().filter_map(|it| Device::new("", it).last_switch());
        let mut sites: BTreeSet<_> = places.filter(|it| catalog.may_serve(it, id)).collect();
        // The home switch needs to know which agents are busy, even if it has no phones.
        sites.extend(homes.first());
        sites.remove(switch);
        let mut lines = vec![
            line("switch", [switch]),
            line("keys", keys.iter().map(|key| to_hex(&key[..16]))),
            line("homes", &homes),
            line("sites", &sites),
        ];
        let mut named: BTreeSet<_> = homes.iter().chain(&sites).map(|it| it.to_string()).collect();
        let enabled = trunks.iter().filter(|(id, fields)| Trunk::new(id, fields).takes_calls());
        for trunk in enabled.flat_map(|(name, fields)| trunks_of(catalog, (id, name), fields)) {
            let has = |list: &[String]| list.iter().any(|it| it == switch);
            if has(&trunk.succession) || has(&trunk.active) {
                lines.push(format!("offers {}", trunk.gateway));
            }
            if let Some(ahead) = trunk.relays_for(switch) {
                lines.push(line(&format!("trunk {}", trunk.gateway), &ahead));
                named.extend(ahead);
            }
        }
        for other in named {
            if let Some(Route::Direct(address)) = self.routes.between(switch, &other) {
                lines.push(format!("address {other} {address}"));
            }
        }
        Ok(lines)
    }

    async fn all(&self, account: &str, kind: &str) -> Result<Documents, Error> {
        let found = self.documents.find_all(&database_of(account), TYPE_INDEX, kind).await?;
        Ok(found.iter().map(|entry| (entry.document.clone(), entry.fields())).collect())
    }
}

/// The numbers that a switch has promised to call back.
async fn waiting_callbacks(switch: &Attached<'_>, account: &str) -> Result<Vec<String>, Error> {
    if !switch.api.features().await?.has(Feature::BREAKOUT) {
        return Ok(Vec::new());
    }
    let reply = switch.api.send(Script::BREAKOUT.verb("numbers").arg(account).line()).await?;
    let numbers = Reply(&reply).body().unwrap_or_default().split_whitespace();
    Ok(numbers.take(CALLBACKS_MAX).map(str::to_owned).collect())
}

fn line(key: &str, words: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    words.into_iter().fold(key.to_owned(), |line, word| line + " " + word.as_ref())
}

/// The prompts that are more than stock files.
fn prompt_lines(prompts: Vec<(String, Vec<String>)>) -> Vec<String> {
    let own = prompts.into_iter().filter(|(_, files)| files.iter().any(|it| it.starts_with('/')));
    own.map(|(name, files)| line(&format!("prompt {name}"), files)).collect()
}

/// The devices that have logged in to a queue, or whose user may.
fn agents_among(devices: &Documents, users: &Documents) -> Vec<String> {
    let has_queues = |user: &Fields| {
        let user = User::new("", user);
        user.queue_ids().chain(user.queue_logins().keys()).next().is_some()
    };
    let is_agent = |device: Device<'_>| {
        device.queue_logins().next().is_some()
            || device.user_id().and_then(|id| users.get(id)).is_some_and(has_queues)
    };
    let agents = devices.iter().filter(|(id, fields)| is_agent(Device::new(id, fields)));
    agents.map(|(id, _)| id.clone()).collect()
}

/// The numbers whose callflow leads to a queue, whoever calls and when.
fn queue_numbers(account: &Account, callflows: &Documents) -> Vec<String> {
    let mut lines = Vec::new();
    for callflow in callflows.values().map(Callflow) {
        let is_passed = |module: &str| ["play", "prepend_cid", "sleep", "tts"].contains(&module);
        let mut steps = std::iter::successors(callflow.first_step(), |step| step.next());
        let step = steps.find(|step| !step.data().is_skipped() && !is_passed(step.module()));
        let queue = step.filter(|step| step.module() == "acdc_member");
        if let Some(name) = queue.and_then(|step| queue_name(&account.id, step.data().id())) {
            let numbers = callflow.numbers().map(|number| normalized(number, &account.country));
            lines.extend(numbers.map(|number| format!("number {number} {name}")));
        }
    }
    lines
}
