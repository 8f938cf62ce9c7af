//! `group_pickup` and `group_pickup_feature`: takes a call that rings at another phone. The switch
//! finds the call.

use fipple_model::{Callflow, EndpointKind, view};

use super::do_not_disturb::{remember, say};
use super::ring_group::{devices_behind, members};
use super::transfer::capture;
use super::{Module, Refers};
use crate::engine::{Application, Move, Node, Turn, states};
use crate::phones::devices_called_by;
use crate::users::{lamp, user_of};

/// The `type` with which callers dial a number, and not an ID.
const EXTENSION: &str = "extension";

/// As many phones as can ring together.
const PHONES_MAX: usize = 100;

view! {
    struct Settings {
        device_id: &'a str = "device_id";
        user_id: &'a str = "user_id";
        group_id: &'a str = "group_id";
        approved_device_id: &'a str = "approved_device_id";
        approved_user_id: &'a str = "approved_user_id";
        approved_group_id: &'a str = "approved_group_id";
        dialed_kind: &'a str = "type" or EXTENSION;
    }
}

/// A device, a user and a group, by ID. An empty ID names nobody.
type Named<'a> = [(EndpointKind, &'a str); 3];

impl<'a> Settings<'a> {
    /// Whose calls are picked up.
    fn targets(self) -> Named<'a> {
        [
            (EndpointKind::Device, self.device_id()),
            (EndpointKind::User, self.user_id()),
            (EndpointKind::Group, self.group_id()),
        ]
    }

    /// Who may pick them up.
    fn approved(self) -> Named<'a> {
        [
            (EndpointKind::Device, self.approved_device_id()),
            (EndpointKind::User, self.approved_user_id()),
            (EndpointKind::Group, self.approved_group_id()),
        ]
    }
}

states! {
    /// What the step has done last.
    enum State {
        Arrived = "",
        /// The switch has found no ringing call.
        Looked = "looked",
        /// The call is answered, for the announcement.
        Tried = "tried",
        Over = "over",
    }
}

pub(super) struct GroupPickup;

impl Module for GroupPickup {
    fn name(&self) -> &'static str {
        "group_pickup"
    }

    fn settings(&self) -> &'static [&'static str] {
        &[
            "approved_device_id",
            "approved_group_id",
            "approved_user_id",
            "device_id",
            "group_id",
            "user_id",
        ]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if is_approved(turn) {
            pick_up(turn, || phones(turn, Settings(turn.data).targets()))
        } else {
            Move::next()
        }
    }

    fn refers(&self, node: &Node) -> Refers {
        let settings = Settings(&node.data);
        Refers::live(settings.targets().into_iter().chain(settings.approved()).map(|(_, id)| id))
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let is_missing = Settings(&node.data).targets().iter().all(|(_, id)| id.is_empty());
        is_missing
            .then(|| "it takes nobody's calls: set `device_id`, `user_id` or `group_id`".into())
    }
}

pub(super) struct GroupPickupFeature;

impl Module for GroupPickupFeature {
    fn name(&self) -> &'static str {
        "group_pickup_feature"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["type"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let Some(dialled) = capture(turn) else { return Move::next() };
        pick_up(turn, || match Settings(turn.data).dialed_kind() {
            EXTENSION => phones_at(turn, &dialled),
            kind => devices_behind(
                turn,
                EndpointKind::of(kind).unwrap_or(EndpointKind::Device),
                &dialled,
            ),
        })
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let kind = Settings(&node.data).dialed_kind();
        let is_valid = kind == EXTENSION || EndpointKind::of(kind).is_some();
        (!is_valid).then(|| "set `type` to extension, device, user or group".to_owned())
    }
}

fn pick_up(turn: &Turn<'_>, devices: impl FnOnce() -> Vec<String>) -> Move {
    match turn.state().unwrap_or(State::Over) {
        State::Arrived => {
            let lamps = lamps(turn, &devices());
            if lamps.is_empty() {
                return remember(turn, State::Tried);
            }
            let argument = format!("fipple_pickup.lua {}", lamps.join(" "));
            Move::run(Application::new("lua", argument), State::Looked)
        }
        State::Looked => remember(turn, State::Tried),
        State::Tried => say(turn, "pickup-no_channels", State::Over),
        State::Over => Move::next(),
    }
}

/// What the switch calls these phones while they ring.
fn lamps(turn: &Turn<'_>, devices: &[String]) -> Vec<String> {
    let realm = &turn.program.account.realm;
    let lamps = devices.iter().take(PHONES_MAX).filter_map(|id| {
        let device = turn.document(id)?;
        lamp(device, turn.document(user_of(device)), realm)
    });
    let mut lamps: Vec<String> = lamps.collect();
    lamps.sort();
    lamps.dedup();
    lamps
}

fn phones(turn: &Turn<'_>, named: Named<'_>) -> Vec<String> {
    let named = named.into_iter().filter(|(_, id)| !id.is_empty());
    named.flat_map(|(kind, id)| devices_behind(turn, kind, id)).collect()
}

/// Whether the caller may take these calls: everybody, unless the settings name somebody.
fn is_approved(turn: &Turn<'_>) -> bool {
    let approved = Settings(turn.data).approved();
    let is_open = approved.iter().all(|(_, id)| id.is_empty());
    is_open
        || turn.facts.device.as_ref().is_some_and(|device| phones(turn, approved).contains(device))
}

/// The phones that ring when somebody dials an extension.
fn phones_at(turn: &Turn<'_>, extension: &str) -> Vec<String> {
    let Some(step) = turn.callflow(extension).and_then(Callflow::first_step) else {
        return Vec::new();
    };
    match step.module() {
        "ring_group" => {
            members(turn, step.data().0).into_iter().map(|(_, one)| one.device).collect()
        }
        _ => devices_called_by(turn, step).unwrap_or_default(),
    }
}
