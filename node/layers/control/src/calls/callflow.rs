//! Calls that belong to an account: its callflows decide their steps.
//!
//! The switch marks such a call before it parks, and stores its position with every step.
//! [`Callflows`] interprets the callflow; this module only carries its steps.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::boxed;
use fipple_cluster::SwitchLink;
use fipple_protocol::call::{DecidedStep, Origin, Place};
use fipple_protocol::esl::names;
use fipple_protocol::peer::{ChannelInfo, Refusal, Request, Response};
use fipple_protocol::{Inert, NodeId, inert};
use futures_util::future::try_join;
use serde_json::{Map, Value};

use super::owned::{OwnedCalls, STEP_REQUEST_TIMEOUT_MS};
use crate::attached::claims::Deciders;
use crate::switch::Fallback;
use crate::switch::fence::set_in_epoch;
use crate::switch::scripts::{Feature, Features, Link};
use crate::switch::service::SwitchApi;
use crate::switch::stored::CALLFLOWS_REALM;
use crate::switch::variables::EPOCH_VARIABLE;

const BRIDGED_TIME: &str = "Caller-Channel-Bridged-Time";

/// Decides the steps of accounts' calls. The owner of a call asks for each step once.
#[async_trait]
pub trait Callflows: Send + Sync {
    /// The next step of a call; none if it has no callflow and waits for commands.
    ///
    /// # Errors
    /// If documents or the switch cannot be read at the moment: the owner asks again.
    async fn decide(&self, call: &AccountCall<'_>) -> Result<Option<DecidedStep>, Refusal>;

    /// The next step, and those that follow it whatever its result is.
    ///
    /// # Errors
    /// As for [`Callflows::decide`].
    async fn plan(&self, call: &AccountCall<'_>) -> Result<Vec<DecidedStep>, Refusal> {
        Ok(self.decide(call).await?.into_iter().collect())
    }

    /// The nodes that can decide the steps of a call; none if all can.
    fn deciders(&self, _: &Origin) -> Option<BTreeSet<NodeId>> {
        None
    }

    /// Whether an inbound call is for an account that this node keeps. It can then stand in for
    /// the [`Callflows::deciders`].
    async fn keeps_callee(&self, _: &Origin, _dialed: &str) -> bool {
        false
    }
}

#[async_trait]
impl Deciders for Arc<dyn Callflows> {
    fn of(&self, origin: &Origin) -> Option<BTreeSet<NodeId>> {
        self.deciders(origin)
    }

    async fn is_local(&self, origin: &Origin, dialed: &str) -> bool {
        self.keeps_callee(origin, dialed).await
    }
}

/// A call whose next step is to be decided.
pub struct AccountCall<'a> {
    /// The call's first leg.
    pub channel: ChannelInfo,
    /// The origin of the call.
    pub origin: Origin,
    /// Its position in its callflow; none at the start.
    pub place: Option<Place>,
    /// Keeps texts on the call's switch.
    pub switch: SwitchStore<'a>,
}

/// Storage on the switch that carries a call. It outlives every node.
pub struct SwitchStore<'a> {
    pub(super) way: Way<'a>,
    pub(super) call: &'a str,
}

/// How a node reaches a call's switch.
pub(super) enum Way<'a> {
    /// It owns the call.
    Owner(&'a OwnedCalls),
    /// It is attached there, and the leg has no owner.
    Attached(&'a SwitchApi),
}

impl<'a> AccountCall<'a> {
    /// An answered leg that has no owner, and asks the attached node for the step after `place`.
    pub fn of_leg(api: &'a SwitchApi, switch: &str, uuid: &'a str, place: Place) -> Self {
        let channel = ChannelInfo {
            uuid: uuid.to_owned(),
            switch: switch.to_owned(),
            direction: "outbound".to_owned(),
            state: "active".to_owned(),
            done: place.step,
            ..ChannelInfo::default()
        };
        let switch = SwitchStore { way: Way::Attached(api), call: uuid };
        Self { channel, origin: Origin::default(), place: Some(place), switch }
    }

    /// Sets channel variables, unless another node has taken the call over.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn set_variables(&self, assignments: Inert) -> Result<(), Refusal> {
        let ChannelInfo { uuid, epoch, .. } = &self.channel;
        let command = match self.switch.way {
            Way::Owner(_) => set_in_epoch(uuid, *epoch, assignments),
            Way::Attached(_) => inert!("uuid_setvar_multi {} {}", uuid, assignments),
        };
        self.switch.api(command).await.map(drop)
    }
}

impl SwitchStore<'_> {
    /// The realm for callflows.
    pub const CALLFLOWS: &'static str = CALLFLOWS_REALM;

    /// The realm for the time at which each was last started.
    pub const STARTS: &'static str = "fipple_started";

    /// The realm for the call of each callflow that only one call runs.
    pub const CALLS: &'static str = "fipple_run_by";

    /// Stores a text under a name. Both may only contain letters, digits, `-` and `_`.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn put(&self, name: &str, text: &str) -> Result<(), Refusal> {
        self.api(inert!("hash insert/{}/{}/{}", Self::CALLFLOWS, name, text)).await.map(drop)
    }

    /// Stores a text that is needed until this call ends.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn put_for_call(&self, name: &str, text: &str) -> Result<(), Refusal> {
        let tie = self.api(inert!("hash insert/{}/{}/{}", Self::CALLS, name, self.call));
        try_join(tie, self.put(name, text)).await.map(drop)
    }

    /// Stores when a callflow was last started, in seconds since 1970.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn note_start(&self, name: &str, seconds: u64) -> Result<(), Refusal> {
        self.api(inert!("hash insert/{}/{}/{}", Self::STARTS, name, seconds)).await.map(drop)
    }

    /// The text with this name; none if the switch has none.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn get(&self, name: &str) -> Result<Option<String>, Refusal> {
        let text = self.api(inert!("hash select/{}/{}", Self::CALLFLOWS, name)).await?;
        Ok(Some(text.trim().to_owned()).filter(|text| !text.is_empty() && !text.starts_with('-')))
    }

    /// Identifies the switch's process, for caches: the next one may be on another machine. None
    /// until the attached node has announced it.
    pub fn run(&self) -> Option<u64> {
        let Way::Owner(owned) = self.way else { return None };
        let (switch, attached) = owned.way_to(self.call)?;
        let members = owned.peers().members().borrow().clone();
        let mut facts = members.all.get(&attached)?.switches.iter();
        facts.find(|fact| fact.name == switch && fact.link == SwitchLink::Attached)?.run
    }

    /// A global variable of the switch.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn global(&self, name: &str) -> Result<String, Refusal> {
        Ok(self.api(inert!("global_getvar {}", name)).await?.trim().to_owned())
    }

    /// Whether the switch's scripts have a feature.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn has_feature(&self, wanted: Feature) -> Result<bool, Refusal> {
        Ok(Features(self.api(Features::QUESTION.into()).await?).has(wanted))
    }

    /// Whether the switch has loaded a module.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn has_module(&self, name: &str) -> Result<bool, Refusal> {
        Ok(self.api(inert!("module_exists {}", name)).await?.trim() == "true")
    }

    /// Whether the switch has a file or folder.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn has_file(&self, path: &str) -> Result<bool, Refusal> {
        Ok(self.api(inert!("file_exists {}", Inert::value(path))).await?.trim() == "true")
    }

    /// The operator's fallback for this switch: an extension with its dialplan and context. The
    /// attached node knows it, and stores it on the switch in case all nodes die.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn fallback(&self) -> Result<String, Refusal> {
        let Way::Owner(owned) = self.way else { return Ok(fallback_of("")) };
        let node = owned.peers().local();
        let task = self.api(inert!("hash select/fipplewatchdog/{}", node)).await?;
        Ok(fallback_of(&task))
    }

    /// One of the call's channel variables; none if it is not set.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn variable(&self, name: &str) -> Result<Option<String>, Refusal> {
        Ok(self.variables(name).await?.remove(""))
    }

    /// The call's channel variables whose names begin with a prefix, without it.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    #[boxed]
    pub async fn variables(&self, prefix: &str) -> Result<BTreeMap<String, String>, Refusal> {
        Ok(variables_in(&self.dump().await?, prefix))
    }

    /// All channel variables, and how many seconds ago the call's last bridge began.
    ///
    /// # Errors
    /// If the switch cannot be reached, or the call has ended or left this epoch. A former owner
    /// would otherwise repeat its pivot with the digits of a later question.
    pub async fn variables_and_bridge(
        &self,
        epoch: u64,
    ) -> Result<(BTreeMap<String, String>, u64), Refusal> {
        let (dump, call) = (self.dump().await?, self.call.to_owned());
        let variables = variables_in(&dump, "");
        let current = variables.get(EPOCH_VARIABLE).and_then(|it| it.parse().ok()).unwrap_or(0);
        if dump.is_empty() {
            return Err(Refusal::UnknownChannel { channel: call });
        } else if current > epoch {
            return Err(Refusal::Fenced { call, epoch, current });
        }
        let time_us = |name| dump.get(name)?.as_str()?.parse::<u64>().ok().filter(|us| *us > 0);
        let times = time_us(names::EVENT_DATE_TIMESTAMP).zip(time_us(BRIDGED_TIME));
        let seconds = times.map(|(now, since)| now.saturating_sub(since) / 1_000_000);
        Ok((variables, seconds.unwrap_or_default()))
    }

    async fn dump(&self) -> Result<Map<String, Value>, Refusal> {
        let dump = self.api(inert!("uuid_dump {} json", self.call)).await?;
        Ok(serde_json::from_str(&dump).unwrap_or_default())
    }
}

fn variables_in(dump: &Map<String, Value>, prefix: &str) -> BTreeMap<String, String> {
    let prefix = format!("{}{prefix}", names::VARIABLE_PREFIX);
    let variables = dump.iter().filter_map(|(name, value)| {
        Some((name.strip_prefix(&prefix)?.to_owned(), value.as_str()?.to_owned()))
    });
    variables.collect()
}

#[async_trait]
impl Link for SwitchStore<'_> {
    async fn api(&self, command: Inert) -> Result<String, Refusal> {
        let owned = match self.way {
            Way::Owner(owned) => owned,
            Way::Attached(api) => return api.run(command).await,
        };
        let gone = || Refusal::UnknownChannel { channel: self.call.to_owned() };
        let (switch, attached) = owned.way_to(self.call).ok_or_else(gone)?;
        let deadline = Duration::from_millis(STEP_REQUEST_TIMEOUT_MS);
        let request = Request::SwitchApi { switch, command: command.into() };
        match owned.peers().request(attached, request, deadline).await {
            Response::Text(text) => Ok(text),
            Response::Refused(refusal) => Err(refusal),
            other => Err(Refusal::SwitchRefused { reply: format!("{other:?}") }),
        }
    }

    fn is_urgent(&self) -> bool {
        true
    }
}

/// The fallback in the arguments of a node's watchdog, after the name of the task and the length of
/// the lease: see `fipple_watchdog.lua`.
fn fallback_of(task: &str) -> String {
    match task.split_whitespace().collect::<Vec<_>>().as_slice() {
        [_, _, extension, dialplan, context] => format!("{extension} {dialplan} {context}"),
        _ => {
            let Fallback { extension, dialplan, context, .. } = Fallback::default();
            format!("{extension} {dialplan} {context}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_switch_knows_the_operators_fallback() {
        let task = "fipple-watchdog-5c1d 31 9000 XML public\n";
        assert_eq!(fallback_of(task), "9000 XML public");
        assert_eq!(fallback_of(""), "fipple_fallback XML default");
    }
}
