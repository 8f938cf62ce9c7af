//! What a callflow can do, one file for each module. To add one, write its file and name it in
//! [`MODULES`]. A module declares its settings and branches in a [`StepType`], reads the settings
//! through a `view!`, and declares what it remembers with `states!`.

mod answer;
mod branch_variable;
mod call_forward;
mod caller_id;
mod caller_list;
mod callflow;
mod collect_dtmf;
mod compat;
mod conference;
mod device;
mod dial;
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
mod record_caller;
mod record_for_twiml;
mod record_greeting;
mod resources;
mod response;
mod ring_group;
mod say;
mod screening;
mod send_dtmf;
mod set_variables;
mod sleep;
mod speech_input;
mod stream;
mod temporal_route;
mod transfer;
mod tts;
mod user;
#[cfg(test)]
mod view_tests;
mod voicemail;

pub use self::compat::{is_for_applications, is_for_twilio};
use crate::engine::{Fields, Move, Node, Turn};
use crate::schema::StepType;
use crate::speech::Utterance;

pub use caller_list::LIST_ENTRIES;
pub(crate) use collect_dtmf::{DEFAULT_COLLECTION, collections};
pub use conference::{has_conference_number, room_name};
pub use dial::{placed_call, placed_cursor};
pub use menu::menu_choice;
pub use pivot::message_request;
pub(crate) use play::stops_at_any_digit;
pub use queue::{AgentChange, QUEUE, agent_change, queue_name};
pub(crate) use queue::{announcement_interval, longest_wait, wait_arguments};
pub use receive_fax::FAX;
pub use record_call::RECORDING;
pub(crate) use record_caller::RECORDING_ID;
pub(crate) use ring_group::MEMBER_TYPE;
pub(crate) use screening::Screened;
pub use screening::{screening_branch, screening_cursor};
pub use send_dtmf::is_dtmf;
pub use set_variables::{PREFIX, channel_variables};
pub use temporal_route::switches_rule;
pub(crate) use tts::is_partly_spoken;
pub use voicemail::MESSAGE;

/// Where in a step a fault is, and what to do.
type Problem = (&'static str, fipple_message::Message);

/// One kind of step.
pub(crate) trait Module: Sync {
    /// Its name, settings and branches.
    fn declaration(&self) -> &'static StepType;

    /// What callflows call it.
    fn name(&self) -> &'static str {
        self.declaration().name
    }

    /// Decides what a call does at this step.
    fn next(&self, turn: &Turn<'_>) -> Move;

    /// Whether its decisions depend neither on the time nor on the result of an application, so
    /// that they can be made in advance.
    fn is_predictable(&self) -> bool {
        false
    }

    /// A fault in a step that does not follow from the declaration.
    fn problem(&self, _node: &Node) -> Option<Problem> {
        None
    }

    /// What the step means for those that follow it.
    fn nature(&self, _node: &Node) -> Nature {
        Nature::Acts
    }

    /// Whether a call can take this branch below the step.
    fn can_choose(&self, _node: &Node, branch: &str) -> bool {
        branch == "_" || self.declaration().has_branch(branch)
    }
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
    &dial::Dial,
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
    &record_caller::RecordCaller,
    &record_greeting::RecordGreeting,
    &resources::Resources("resources"),
    &response::Response,
    &ring_group::RingGroup,
    &say::Say,
    &send_dtmf::SendDtmf,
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

/// What an engine has to say for a step, in an account with the `usual` language.
pub(crate) fn step_text(module: &str, data: &Fields, usual: Option<&str>) -> Option<Utterance> {
    match module {
        "tts" => tts::of_settings(data, usual),
        "say" => say::of_settings(data, usual),
        _ => None,
    }
}
