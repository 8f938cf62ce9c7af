//! One channel of an attached switch.

use fipple_protocol::NodeId;
use fipple_protocol::call::{CALLFLOW_FORMAT, Flow, Origin, Place, parse_step_application};
use fipple_protocol::esl::{Event, names};
use fipple_protocol::inert::plain_name;
use fipple_protocol::peer::{CallEventKind, ChannelInfo, Refusal};
use tokio::time::Instant;

use super::runs::Runs;
use crate::switch::dump::{
    ANSWERED_TIME, CHANNEL_TEXT_MAX_BYTES, CREATED_TIME, ChannelData, DIALPLAN, TRANSFER_SOURCE,
    bounded,
};
use crate::switch::variables::{
    CALL_VARIABLE, CORE_VARIABLE, DONE_VARIABLE, EPOCH_VARIABLE, FLOW_VARIABLE, FORMAT_VARIABLE,
    OWNER_VARIABLE, PLACE_VARIABLE, REQUEST_VARIABLE, RUN_VARIABLE, SAVED_VARIABLE, TIMER_VARIABLE,
    running_mark,
};

/// The marker of a running step as a scoped variable, which is how the dialplan snippet sets it.
const SCOPED_RUN: &str = "scope_variable_fipple_run";

/// A channel, as the attached node knows it.
#[derive(Debug)]
pub(crate) struct Channel {
    /// The state that other nodes see, except for the owner, which is in the claim.
    pub(crate) info: ChannelInfo,
    /// Fipple's control of the call, if the channel is the A leg of a controlled call.
    pub(crate) claim: Option<Claim>,
    /// The channel is in the state or the application `park`, whatever runs on top of it.
    pub(crate) in_park: bool,
    /// This node has seen the channel's first event, or has read the channel from the switch. Later
    /// events do not show who controls the call.
    pub(crate) whole: bool,
    /// The time of the switch's last report on the channel, in microseconds since 1970 by its
    /// clock.
    pub(crate) heard_at_us: u64,
    /// The UUID of the execution of `info.application`.
    pub(crate) application_uuid: Option<String>,
    /// Steps and commands that are queued on the channel but have not started, with the time.
    pub(crate) unstarted: Vec<(String, Instant)>,
    /// The call that the channel names in `fipple_call`. That call's epoch fences the channel.
    pub(crate) fenced_by: Option<String>,
    /// The channel has ended, and its owner has been notified.
    pub(crate) hung_up: bool,
    /// The application `record` has run on it.
    pub(crate) recorded: bool,
    /// See [`REQUEST_VARIABLE`].
    pub(crate) request: Option<Box<str>>,
}

/// Fipple's control of one call.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Claim {
    /// The owner that the switch names.
    pub(crate) owner: Option<NodeId>,
    pub(crate) control: Control,
    /// The running step, and the epoch under which it was sent.
    pub(crate) running: Option<(u32, u64)>,
    pub(crate) runs: Runs,
    /// The epoch must be raised before any owner continues, so that the switch refuses older steps.
    pub(crate) needs_new_epoch: bool,
    /// See [`CallSnapshot::saved_epoch`](fipple_protocol::peer::CallSnapshot::saved_epoch).
    pub(crate) saved_epoch: Option<u64>,
    /// After another party has raised the epoch, this node leaves the call alone until this time.
    pub(crate) not_before: Option<Instant>,
    /// The switch's reply when the dialplan set the fallback timer. A different reply means a new
    /// timer, which only a higher epoch stops.
    pub(crate) timer: Option<String>,
    /// The channel's last transfer when it parked. A later one means that the call was sent away.
    pub(crate) transfer: Option<String>,
    /// A transfer has ended the flow, although the channel's variable still names it.
    pub(crate) was_transferred: bool,
    /// The flow that the channel asked for when it parked.
    pub(crate) asked_flow: Option<String>,
    /// When it parked, in microseconds since 1970 by the switch's clock. Older events belong to an
    /// earlier flow.
    pub(crate) since_us: u64,
    /// A command is sending the call elsewhere.
    pub(crate) is_being_moved: bool,
    /// The channel that this one was commanded to intercept.
    pub(crate) intercepts: Option<String>,
    /// The origin of the call, if it belongs to an account.
    pub(crate) origin: Option<Box<Origin>>,
    /// Its origin names no account, but this node keeps the one that has the dialed number.
    pub(crate) is_callee_kept: bool,
    /// Its position in its callflow, if it runs one.
    pub(crate) place: Option<Box<Place>>,
}

/// The attached node's progress in handing a call to its owner.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Control {
    /// No node has accepted the call in its present state.
    #[default]
    Unowned,
    /// The call is being offered to a node.
    Offered {
        /// The previous acceptance, if any.
        former: Option<Acceptance>,
    },
    /// A node has accepted it.
    Owned(Acceptance),
}

/// A node that has accepted a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Acceptance {
    pub(crate) node: NodeId,
    /// After a restart, the node has forgotten the call.
    pub(crate) started_at_ms: u64,
}

impl Control {
    pub(crate) fn is_offered(self) -> bool {
        matches!(self, Self::Offered { .. })
    }

    pub(crate) fn acceptance(self) -> Option<Acceptance> {
        match self {
            Self::Unowned => None,
            Self::Offered { former } => former,
            Self::Owned(acceptance) => Some(acceptance),
        }
    }

    /// The state when an offer begins.
    pub(crate) fn offered(self) -> Self {
        Self::Offered { former: self.acceptance() }
    }

    /// The state when the owner's view of the call is outdated.
    pub(crate) fn unaccepted(self) -> Self {
        if self.is_offered() { Self::Offered { former: None } } else { Self::Unowned }
    }
}

impl Channel {
    /// A channel that was not known before.
    pub(crate) fn new(switch: &str, uuid: &str, data: &impl ChannelData) -> Self {
        let text = |name| data.header(name).map(bounded).unwrap_or_default();
        let microseconds = |name| data.number(name).filter(|us| *us > 0);
        let variable = |name| data.variable(name).filter(|text| !text.is_empty()).map(bounded);
        let info = ChannelInfo {
            uuid: uuid.to_owned(),
            switch: switch.to_owned(),
            call: call_of(uuid, data),
            direction: text(names::CALL_DIRECTION),
            state: text(names::CHANNEL_CALL_STATE).to_ascii_lowercase(),
            caller_id_name: bounded(plain_name(&text(names::CALLER_CALLER_ID_NAME)).into()),
            caller_id_number: text(names::CALLER_CALLER_ID_NUMBER),
            destination_number: text(names::CALLER_DESTINATION_NUMBER),
            created_at_ms: microseconds(CREATED_TIME).unwrap_or_default() / 1000,
            answered_at_ms: microseconds(ANSWERED_TIME).map(|us| us / 1000),
            account: variable("fipple_account"),
            device: variable("fipple_device"),
            ..ChannelInfo::default()
        };
        let heard_at_us = data.number(names::EVENT_DATE_TIMESTAMP).unwrap_or_default();
        Self {
            info,
            claim: None,
            in_park: false,
            whole: false,
            heard_at_us,
            application_uuid: None,
            unstarted: Vec::new(),
            fenced_by: fenced_by(uuid, data),
            hung_up: false,
            recorded: false,
            request: data.variable(REQUEST_VARIABLE).map(|uuid| bounded(uuid).into_boxed_str()),
        }
    }

    /// A channel as `uuid_dump` shows it.
    pub(crate) fn from_dump(switch: &str, uuid: &str, dump: &impl ChannelData) -> Self {
        let mut channel = Self::new(switch, uuid, dump);
        channel.whole = true;
        let application = dump.variable("current_application").map(bounded);
        let state = dump.header(names::CHANNEL_STATE).unwrap_or_default();
        // The states of a leg that uuid_bridge took, and of every B leg.
        let exchanges = ["CS_SOFT_EXECUTE", "CS_EXCHANGE_MEDIA", "CS_HIBERNATE"].contains(&&*state);
        let named_park = application.as_deref() == Some("park");
        // uuid_park sets a state rather than running an application, so the last application's name
        // remains.
        channel.in_park = !exchanges && (named_park || state == "CS_PARK");
        // It is set only during the bridge; signal_bond and bridge_uuid keep their values
        // afterwards.
        let bridged_to = dump.variable("bridge_to").filter(|other| !other.is_empty());
        channel.info.bridged_to = bridged_to.map(bounded);
        channel.info.parked = channel.in_park && channel.info.bridged_to.is_none();
        channel.recorded = application.as_deref() == Some("record");
        channel.info.application = application;
        channel
    }

    /// Notes that the channel waits for commands from now on.
    pub(crate) fn park(&mut self) {
        self.in_park = true;
        self.info.parked = true;
        if self.info.application.as_deref() != Some("park") {
            self.info.application = Some("park".to_owned());
            self.application_uuid = None;
        }
    }

    /// Notes that the channel has stopped waiting for commands.
    pub(crate) fn unpark(&mut self) {
        self.in_park = false;
        self.info.parked = false;
        self.info.application.take_if(|application| application == "park");
    }

    /// Notes that an application has started, and returns the news for the call's owner.
    pub(crate) fn begin_application(
        &mut self,
        application: String,
        application_uuid: Option<String>,
    ) -> CallEventKind {
        self.recorded |= application == "record";
        self.info.application = Some(application.clone());
        self.application_uuid.clone_from(&application_uuid);
        CallEventKind::Executing { application, application_uuid }
    }

    /// Ends the current application if it is that of this step.
    pub(crate) fn end_step(&mut self, step: u32) {
        let current = self.application_uuid.as_ref();
        if current.and_then(|uuid| parse_step_application(&self.info.uuid, uuid)) == Some(step) {
            self.end_application();
        }
    }

    /// Notes that the channel's current application has ended.
    pub(crate) fn end_application(&mut self) {
        self.info.application = self.info.parked.then(|| "park".to_owned());
        self.application_uuid = None;
    }

    /// Notes that the bridge has ended. No event reports that the channel is back in `park` after
    /// an application that bridged it.
    pub(crate) fn end_bridge(&mut self) {
        self.info.bridged_to = None;
        self.info.parked = self.in_park && !self.hung_up;
        // An application that ran inside the bridge has replaced it here, and has ended.
        if self.info.parked && self.application_uuid.is_none() {
            self.info.application = Some("park".to_owned());
        }
    }

    /// Whether the call has been transferred since it parked to run a flow.
    pub(crate) fn has_left_flow(&self, event: &Event<'_>) -> bool {
        let (Some(claim), Some(transfer)) = (&self.claim, event.get(TRANSFER_SOURCE)) else {
            return false;
        };
        let transfer = bounded(transfer.text());
        self.info.flow.as_deref() != Some(Flow::PARK)
            && claim.transfer.as_deref().unwrap_or_default() != transfer
    }

    /// Reads whether fipple controls the call, from the variables in the data.
    pub(crate) fn read_claim(&mut self, data: &impl ChannelData) {
        let Some(epoch) = data.variable(EPOCH_VARIABLE).and_then(|epoch| epoch.parse().ok()) else {
            return;
        };
        let owner = data.variable(OWNER_VARIABLE).and_then(|owner| owner.parse().ok());
        if owner.is_none() && !self.info.parked {
            return;
        }
        let format = data.variable(FORMAT_VARIABLE).and_then(|format| format.parse::<u32>().ok());
        if let Some(format) = format.filter(|format| *format > CALLFLOW_FORMAT) {
            // The switch itself sends it away when its owner's lease runs out.
            let uuid = &self.info.uuid;
            tracing::warn!(
                uuid,
                format,
                "left a call alone because a much newer version of fipple controls it: upgrade \
                 this node"
            );
            return;
        }
        self.info.epoch = epoch;
        self.info.done =
            data.variable(DONE_VARIABLE).and_then(|done| done.parse().ok()).unwrap_or_default();
        self.info.flow = data.variable(FLOW_VARIABLE).filter(|flow| !flow.is_empty()).map(bounded);
        let mark = data.variable(RUN_VARIABLE).or_else(|| data.header(SCOPED_RUN));
        let running = mark.and_then(|mark| running_mark(&mark, self.info.done));
        let core = data.variable(CORE_VARIABLE);
        // `sofia recover` has restored the channel. Nothing that it was doing continues, except a
        // conversation: in that case the script that sets the new epoch leaves the marker.
        let recovered =
            core.is_some_and(|core| data.header(names::CORE_UUID).is_some_and(|now| now != core));
        let saved_epoch = data.variable(SAVED_VARIABLE).and_then(|epoch| epoch.parse().ok());
        self.claim = Some(Claim {
            owner,
            running: running.filter(|_| !recovered),
            needs_new_epoch: recovered,
            saved_epoch: saved_epoch.or(recovered.then_some(epoch)),
            timer: data.variable(TIMER_VARIABLE).map(bounded),
            transfer: data.header(TRANSFER_SOURCE).map(bounded),
            asked_flow: self.info.flow.clone(),
            since_us: data.number(names::EVENT_DATE_TIMESTAMP).unwrap_or_default(),
            origin: origin(self.info.flow.as_deref(), data),
            place: place(data),
            ..Claim::default()
        });
    }

    /// Copies the call's control state from a description that is otherwise older.
    pub(crate) fn take_claim_of(&mut self, older: Self) {
        self.whole = true;
        self.claim = older.claim;
        self.fenced_by = older.fenced_by;
        self.info.epoch = older.info.epoch;
        self.info.flow = older.info.flow;
    }

    /// Records the number that the channel was last sent to. An inline transfer has applications
    /// instead of a number.
    pub(crate) fn follow_number(&mut self, event: &Event<'_>) {
        if let Some(number) = event.get(names::CALLER_DESTINATION_NUMBER)
            && !number.is(&self.info.destination_number)
            && !event.get(DIALPLAN).is_some_and(|dialplan| dialplan.is("inline"))
        {
            self.info.destination_number = bounded(number.text());
        }
    }

    /// Records the caller ID that the dialplan sets before fipple controls the call.
    pub(crate) fn follow_caller(&mut self, event: &Event<'_>) {
        let ChannelInfo { direction, caller_id_name, caller_id_number, .. } = &mut self.info;
        for (header, own) in [
            (names::CALLER_CALLER_ID_NAME, caller_id_name),
            (names::CALLER_CALLER_ID_NUMBER, caller_id_number),
        ] {
            let is_open = self.claim.is_none() && direction == "inbound";
            if let Some(value) = event.get(header).filter(|value| is_open && !value.is(own)) {
                *own = bounded(plain_name(&value.text()).into());
            }
        }
    }

    /// Updates the fields that every channel event carries.
    pub(crate) fn hear(&mut self, event: &Event<'_>) {
        if let Some(at_us) = event.get(names::EVENT_DATE_TIMESTAMP).and_then(|value| value.parse())
        {
            self.heard_at_us = self.heard_at_us.max(at_us);
        }
        if let Some(state) = event.get(names::CHANNEL_CALL_STATE)
            && !state.raw().eq_ignore_ascii_case(self.info.state.as_bytes())
        {
            self.info.state = bounded(state.text()).to_ascii_lowercase();
        }
        if let Some(call) = event.get(names::CHANNEL_CALL_UUID)
            && !call.raw().is_empty()
            && !call.is(&self.info.call)
        {
            self.info.call = bounded(call.text());
        }
        // For a call from a carrier, the account is known only after a node has looked up the
        // number.
        if self.info.account.is_none() {
            let account = event.variable("fipple_account").map(|account| bounded(account));
            self.info.account = account.filter(|account| !account.is_empty());
        }
    }
}

/// The A leg of the call that a channel belongs to. A B leg carries the uuid of the channel that
/// dialled it.
fn call_of(uuid: &str, data: &impl ChannelData) -> String {
    match data.header(names::CHANNEL_CALL_UUID) {
        Some(call) if !call.is_empty() => bounded(call),
        _ => uuid.to_owned(),
    }
}

/// The origin of a call, from the variables that the switch set before it parked; none if the call
/// does not belong to an account.
fn origin(flow: Option<&str>, data: &impl ChannelData) -> Option<Box<Origin>> {
    if flow != Some(Flow::ACCOUNT) {
        return None;
    }
    let text = |name| data.variable(name).map(bounded).unwrap_or_default();
    Some(Box::new(Origin {
        account: text("fipple_account"),
        device: text("fipple_device"),
        carrier: text("fipple_carrier"),
        realm: text("fipple_realm"),
        actor: text("fipple_actor"),
        is_after_emergency: data.variable("fipple_after_emergency").as_deref() == Some("true"),
    }))
}

/// The position that the channel stores.
fn place(data: &impl ChannelData) -> Option<Box<Place>> {
    data.variable(PLACE_VARIABLE).and_then(|text| Place::read(&text)).map(Box::new)
}

/// The call that a leg itself names.
pub(crate) fn fenced_by(uuid: &str, data: &impl ChannelData) -> Option<String> {
    data.variable(CALL_VARIABLE).filter(|call| !call.is_empty() && call != uuid).map(bounded)
}

/// Rejects another node's description of a channel if a text is longer than any node would store.
pub(crate) fn check_texts(info: &ChannelInfo) -> Result<(), Refusal> {
    let needed = [&info.uuid, &info.switch, &info.call, &info.direction, &info.state];
    let caller = [&info.caller_id_name, &info.caller_id_number, &info.destination_number];
    let optional = [&info.bridged_to, &info.application, &info.flow];
    let mut texts = needed.into_iter().chain(caller).chain(optional.into_iter().flatten());
    if texts.any(|text| text.len() > CHANNEL_TEXT_MAX_BYTES) {
        let detail =
            format!("a field of the channel is longer than {CHANNEL_TEXT_MAX_BYTES} bytes");
        return Err(Refusal::InvalidArgument { detail });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::borrow::Cow;
    use std::cell::RefCell;

    use super::*;
    use crate::switch::dump::{ChannelDump, HEADERS};
    use crate::switch::variables::FORMAT;

    /// Notes which headers are read.
    struct Noting {
        dump: ChannelDump,
        read: RefCell<Vec<String>>,
    }

    impl ChannelData for Noting {
        fn header(&self, name: &str) -> Option<Cow<'_, str>> {
            self.read.borrow_mut().push(name.to_owned());
            self.dump.header(name)
        }

        fn variable(&self, name: &str) -> Option<Cow<'_, str>> {
            self.read.borrow_mut().push(format!("{}{name}", names::VARIABLE_PREFIX));
            self.dump.variable(name)
        }
    }

    #[test]
    fn a_node_that_attaches_asks_for_all_headers_that_it_reads() {
        let text = r#"{"variable_fipple_epoch": "3", "variable_fipple_flow": "account",
            "variable_fipple_core": "1", "Core-UUID": "1", "variable_fipple_owner":
            "01010101010101010101010101010101"}"#;
        let dump = ChannelDump::parse(text).unwrap();
        let data = Noting { dump, read: RefCell::default() };
        let mut channel = Channel::from_dump("pbx", "a", &data);
        channel.read_claim(&data);
        assert!(channel.claim.is_some_and(|claim| claim.origin.is_some()));
        for name in data.read.take() {
            // The mark of the dialplan snippet, which a switch without scripts uses.
            assert!(HEADERS.contains(&name.as_str()) || name == SCOPED_RUN, "{name}");
        }
    }

    #[test]
    fn scripts_and_nodes_write_channel_variables_in_one_format() {
        let script = fipple_checkout::text("fipple_fence.lua").unwrap();
        let expected = format!("\nlocal FORMAT = {}\n", FORMAT);
        assert!(
            script.contains(&expected),
            "fipple_fence.lua and node/layers/control/src/switch/variables.rs differ"
        );
    }
}
