//! What a callflow can do, one file for each module. To add one, write its file and name it in
//! [`MODULES`]. A module reads its settings through a `view!`, and declares what it remembers with
//! `states!`.

mod answer;
mod branch_variable;
mod call_forward;
mod caller_id;
mod caller_list;
mod callflow;
mod collect_dtmf;
mod conference;
mod device;
mod directory;
mod disa;
mod do_not_disturb;
mod echo;
mod group_pickup;
mod hangup;
mod hotdesk;
mod intercom;
mod menu;
mod menu_greeting;
mod noop;
mod page_group;
mod park;
mod pins;
mod pivot;
mod play;
mod privacy;
mod queue;
mod receive_fax;
mod record_call;
mod record_greeting;
mod resources;
mod response;
mod ring_group;
mod set_variables;
mod sleep;
mod stream;
mod temporal_route;
mod transfer;
mod tts;
mod user;
mod voicemail;

use crate::engine::{Move, Node, Turn};
use crate::is_cause;

pub use caller_list::LIST_ENTRIES;
pub use conference::{has_conference_number, room_name};
pub(crate) use pivot::twiml_problem;
pub use queue::{AgentChange, QUEUE, agent_change, queue_name};
pub(crate) use queue::{longest_wait, wait_arguments};
pub use receive_fax::FAX;
pub use record_call::RECORDING;
pub use set_variables::PREFIX;
pub use voicemail::MESSAGE;

/// One kind of step.
pub(crate) trait Module: Sync {
    /// What callflows call it.
    fn name(&self) -> &'static str;

    /// The settings that it knows. `fipple flow check` reports others.
    fn settings(&self) -> &'static [&'static str] {
        &[]
    }

    /// Decides what a call does at this step.
    fn next(&self, turn: &Turn<'_>) -> Move;

    /// Whether its decisions depend neither on the time nor on the result of an application, so
    /// that they can be made in advance.
    fn is_predictable(&self) -> bool {
        false
    }

    /// The documents that the settings of a step name.
    fn refers(&self, _node: &Node) -> Refers {
        Refers::default()
    }

    /// What is wrong with a step's settings, and what to do: `fipple flow check` prints it.
    fn problem(&self, _node: &Node) -> Option<String> {
        None
    }

    /// What the step means for those that follow it.
    fn nature(&self, _node: &Node) -> Nature {
        Nature::Acts
    }

    /// Whether a call can take this branch below the step.
    fn can_choose(&self, _node: &Node, branch: &str) -> bool {
        branch == "_"
    }
}

/// Documents that a step names, by ID.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Refers {
    /// Callflows and menus, which stay as they are while a call runs.
    pub(crate) compiled: Vec<String>,
    /// Documents that are looked up when a call needs them.
    pub(crate) live: Vec<String>,
}

/// What a step means for those that follow it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Nature {
    /// It does something with the call. The call may end after it.
    Acts,
    /// It only prepares what follows.
    Prepares,
    /// It does nothing but choose a branch.
    Decides,
    /// It continues with the callflow that `id` names.
    Jumps,
    /// It ends the callflow.
    Ends,
}

/// All modules, in alphabetical order.
pub(crate) static MODULES: &[&dyn Module] = &[
    &queue::Agent("acdc_agent"),
    &queue::Member,
    &queue::Agent("acdc_queue"),
    &answer::Answer,
    &branch_variable::BranchVariable,
    &call_forward::CallForward,
    &callflow::Callflow,
    &caller_list::CallerListMatch,
    &collect_dtmf::CollectDtmf,
    &conference::Conference,
    &device::Device,
    &directory::Directory,
    &disa::Disa,
    &do_not_disturb::DoNotDisturb,
    &caller_id::DynamicCid,
    &echo::Echo,
    &group_pickup::GroupPickup,
    &group_pickup::GroupPickupFeature,
    &hangup::Hangup,
    &hotdesk::Hotdesk,
    &intercom::Intercom,
    &stream::Listen,
    &caller_list::CallerNameLookup,
    &menu::Menu,
    &noop::Noop,
    &resources::Resources("offnet"),
    &page_group::PageGroup,
    &park::Park,
    &pivot::Pivot,
    &play::Play,
    &caller_id::PrependCid,
    &privacy::Privacy,
    &receive_fax::ReceiveFax,
    &record_call::RecordCall,
    &record_greeting::RecordGreeting,
    &resources::Resources("resources"),
    &response::Response,
    &ring_group::RingGroup,
    &caller_id::SetCid,
    &set_variables::SetVariable,
    &set_variables::SetVariables,
    &sleep::Sleep,
    &stream::Stream,
    &temporal_route::TemporalRoute,
    &transfer::Transfer,
    &tts::Tts,
    &user::User,
    &voicemail::Voicemail,
];

/// The module with this name.
pub(crate) fn module(name: &str) -> Option<&'static dyn Module> {
    MODULES.iter().find(|module| module.name() == name).copied()
}

impl Refers {
    /// One document that is compiled into the program.
    pub(crate) fn compiled(id: &str) -> Self {
        Self { compiled: non_empty([id]), ..Self::default() }
    }

    /// Documents that are looked up during the call.
    pub(crate) fn live<'a>(ids: impl IntoIterator<Item = &'a str>) -> Self {
        Self { live: non_empty(ids), ..Self::default() }
    }
}

fn non_empty<'a>(ids: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    ids.into_iter().filter(|id| !id.is_empty()).map(str::to_owned).collect()
}

/// The branches below a step that dials: one for each cause of failure, or `_`.
fn is_failure(branch: &str) -> bool {
    branch == "_" || is_cause(branch)
}

/// Reports a missing `id`.
fn needs_id(node: &Node, what: &str) -> Option<String> {
    let is_missing = node.id().is_empty();
    is_missing.then(|| format!("it names no {what}: set `id`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_describes_every_module_and_setting() {
        let manual = include_str!("../../../../docs/office/callflows.md");
        let rows: Vec<_> = manual.lines().filter(|line| line.starts_with("| `")).collect();
        for module in MODULES {
            let name = format!("`{}`", module.name());
            let row = rows.iter().find(|row| row.split(" | ").next().unwrap().contains(&name));
            let row = row.unwrap_or_else(|| panic!("{name} is missing"));
            let same = if row.contains("| the same") { rows[0] } else { "" };
            for setting in module.settings().iter().map(|setting| format!("`{setting}`")) {
                assert!(row.contains(&setting) || same.contains(&setting), "{name}: {setting}");
            }
        }
    }
}
