//! `ring_group`: calls several devices, users and groups, together or one after the other.

use fipple_message::message;
use fipple_model::{Endpoint, EndpointKind, Group, StepData};

use super::device::{DELAY, FAIL_ON_REJECT, RING_TIME, RINGBACK, Settings, Strategy, timeout};
use super::{Module, Problem};
use crate::attempts::Attempts;
use crate::engine::{Fields, Move, Node, Turn};
use crate::phones::{Member, endpoints_of};
use crate::schema::{
    BranchKeys, Category, Field, Kind, Preset, StepType, Target, UNANSWERED, Unit, ignored,
    integer, list, text, word,
};
use crate::sound::sound;

/// The most rounds. After an hour at 20 seconds each, nobody will answer.
const REPEATS_MAX: u64 = 180;

/// How deep groups can contain each other. People do not keep track of more, and a group may
/// contain itself.
const DEPTH_MAX: usize = 5;

pub(crate) const MEMBER_TYPE: Field =
    word("endpoint_type", "Type", "What kind of member this is", &EndpointKind::WORDS)
        .labeled(&["Phone", "Person", "Ring group"])
        .assumes(Preset::Word("device"));
pub(super) const MEMBER_ID: Field = text("id", "Member", "The device, user or group")
    .points_at(Target::ChosenBy(MEMBER_TYPE.name))
    .required();
static MEMBER: Kind = Kind::Object(&[
    MEMBER_TYPE,
    MEMBER_ID,
    RING_TIME,
    DELAY,
    integer("weight", "Weight", "In a random order, a higher weight tends to ring sooner", 1, 100)
        .assumes(Preset::Integer(20)),
]);

static RING_GROUP_STEP: StepType = StepType {
    name: "ring_group",
    label: "Ring people",
    about: "Rings devices, users and groups, at once or in turn",
    category: Category::Dial,
    settings: &[
        list("endpoints", "Who rings", "The devices, users and groups", &MEMBER).required(),
        word("strategy", "Strategy", "In which order the phones ring", &Strategy::WORDS)
            .labeled(&["Ring all", "One after the other", "Random order"])
            .assumes(Preset::Word("simultaneous")),
        integer("repeats", "Rounds", "How many times the members are tried", 1, REPEATS_MAX as i64)
            .assumes(Preset::Integer(1)),
        RINGBACK,
        FAIL_ON_REJECT,
        integer(
            "timeout",
            "Ring time",
            "A note for editors: calls use each member's own `timeout`",
            0,
            86_400,
        )
        .unit(Unit::Seconds)
        .note(),
        text("name", "Name", "What Monster UI calls the step").note(),
        ignored("ignore_forward"),
        ignored("ringtones"),
    ],
    branches: UNANSWERED,
    keys: Some(BranchKeys::HangupCause),
};

pub(super) struct RingGroup;

impl Module for RingGroup {
    fn declaration(&self) -> &'static StepType {
        &RING_GROUP_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let mut members = members(turn, turn.data);
        let groups = match Settings(turn.data).strategy() {
            Strategy::Single => members.into_iter().map(|(_, member)| vec![member]).collect(),
            Strategy::WeightedRandom => {
                members.sort_by_key(|(weight, member)| draw(turn, member, *weight));
                members.into_iter().map(|(_, member)| vec![member]).collect()
            }
            Strategy::Simultaneous => vec![members.into_iter().map(|(_, member)| member).collect()],
        };
        Attempts {
            groups,
            repeats: Settings(turn.data).repeats().clamp(1, REPEATS_MAX) as usize,
            ringback: sound(turn, Settings(turn.data).ringback()),
            fails_on_reject: Settings(turn.data).fails_on_reject(),
            ..Attempts::default()
        }
        .next(turn)
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        let wanted = timeout(Endpoint(&node.data));
        let mut members = node.settings().endpoints();
        let other = members.find(|it| it.ring_seconds().is_none() && timeout(*it) != wanted)?;
        let why =
            message!("has no effect: members without their own ring for {0} s", timeout(other));
        Some(("data.timeout", why))
    }
}

/// The devices of all members, with their weights.
pub(super) fn members(turn: &Turn<'_>, data: &Fields) -> Vec<(u64, Member)> {
    let mut members = Vec::new();
    for endpoint in StepData(data).endpoints() {
        let (kind, id) = (endpoint.kind_in_step(), endpoint.id());
        let settings = (endpoint.delay_seconds().unwrap_or(0), timeout(endpoint));
        let weight = endpoint.weight().clamp(1, 100);
        let mut devices = Vec::new();
        add(turn, &mut devices, (kind, id), settings, 0);
        members.extend(devices.into_iter().map(|member| (weight, member)));
    }
    members
}

/// The devices of one device, user or group.
pub(super) fn devices_behind(turn: &Turn<'_>, kind: EndpointKind, id: &str) -> Vec<String> {
    let mut members = Vec::new();
    add(turn, &mut members, (kind, id), (0, 0), 0);
    members.into_iter().map(|member| member.device).collect()
}

/// Adds the devices behind one member, each once.
fn add(
    turn: &Turn<'_>,
    devices: &mut Vec<Member>,
    (kind, id): (EndpointKind, &str),
    (delay, timeout): (u64, u64),
    depth: usize,
) {
    let found = match kind {
        EndpointKind::User => endpoints_of(turn, id),
        EndpointKind::Group if depth < DEPTH_MAX => {
            let group = turn.document(id).map(Group).unwrap_or_default();
            let mut members: Vec<_> = group.members().collect();
            members.sort_by_key(|(_, settings)| settings.weight());
            for (id, settings) in members {
                let delay = settings.delay_seconds().unwrap_or(delay);
                let timeout = settings.ring_seconds().unwrap_or(timeout).max(1);
                add(turn, devices, (settings.kind_in_group(), id), (delay, timeout), depth + 1);
            }
            return;
        }
        EndpointKind::Group => return,
        EndpointKind::Device => vec![id.to_owned()],
    };
    for device in found {
        if !devices.iter().any(|member| member.device == device) {
            devices.push(Member { device, delay, timeout, is_direct: false });
        }
    }
}

/// A place in the order. It looks random, but every node draws the same one for the same call.
fn draw(turn: &Turn<'_>, member: &Member, weight: u64) -> u64 {
    // FNV-1a.
    let hash = turn
        .facts
        .call
        .bytes()
        .chain(member.device.bytes())
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
        });
    // The heavier, the sooner.
    (hash >> 8) / weight
}
