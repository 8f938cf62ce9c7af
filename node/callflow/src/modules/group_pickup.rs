//! `group_pickup` and `group_pickup_feature`: takes a call that rings at another phone. The switch
//! finds the call.

use fipple_message::message;
use fipple_model::{Callflow, EndpointKind, view};

use super::do_not_disturb::{remember, say};
use super::ring_group::{devices_behind, members};
use super::transfer::capture;
use super::{Module, Problem};
use crate::engine::{Application, Move, Node, Turn, states};
use crate::phones::devices_called_by;
use crate::schema::{Branch, Category, Preset, StepType, id_of, ignored, word};
use crate::users::{lamp, user_of};

/// The `type` with which callers dial a number, and not an ID.
const EXTENSION: &str = "extension";

/// As many phones as can ring together.
const PHONES_MAX: usize = 100;

static GROUP_PICKUP_STEP: StepType = StepType {
    name: "group_pickup",
    label: "Group pickup",
    about: "Picks up a call that rings at a device, user or group, for anyone unless some are \
            approved",
    category: Category::Dial,
    settings: &[
        id_of("device_id", "Phone", "The device whose calls are picked up", "device"),
        id_of("user_id", "Person", "The user whose calls are picked up", "user"),
        id_of("group_id", "Ring group", "The group whose calls are picked up", "group"),
        id_of("approved_device_id", "Allowed phone", "A device that may pick up", "device"),
        id_of("approved_user_id", "Allowed person", "A user that may pick up", "user"),
        id_of("approved_group_id", "Allowed ring group", "A group that may pick up", "group"),
    ],
    branches: &[Branch { key: "_", label: "Nothing is picked up" }],
    keys: None,
};

static GROUP_PICKUP_FEATURE_STEP: StepType = StepType {
    name: "group_pickup_feature",
    label: "Directed pickup",
    about: "Picks up a call that rings at the captured extension or ID",
    category: Category::Dial,
    settings: &[
        word(
            "type",
            "Type",
            "What the captured digits name",
            &[EXTENSION, "device", "user", "group"],
        )
        .labeled(&["Extension", "Phone", "Person", "Ring group"])
        .assumes(Preset::Word(EXTENSION)),
        ignored("approved_device_id"),
        ignored("approved_group_id"),
        ignored("approved_user_id"),
    ],
    branches: &[Branch { key: "_", label: "Nothing is picked up" }],
    keys: None,
};

view! {
    pub(super) struct Settings {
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
    fn declaration(&self) -> &'static StepType {
        &GROUP_PICKUP_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if is_approved(turn) {
            pick_up(turn, || phones(turn, Settings(turn.data).targets()))
        } else {
            Move::next()
        }
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        let is_missing = Settings(&node.data).targets().iter().all(|(_, id)| id.is_empty());
        is_missing.then(|| ("data", message!("needs `device_id`, `user_id` or `group_id`")))
    }
}

pub(super) struct GroupPickupFeature;

impl Module for GroupPickupFeature {
    fn declaration(&self) -> &'static StepType {
        &GROUP_PICKUP_FEATURE_STEP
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
