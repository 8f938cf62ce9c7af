//! `user`: calls all phones of a user.

use super::Module;
use super::device::{DELAY, FAIL_ON_REJECT, HIDE_CALLER, RING_TIME, Settings, Strategy, member};
use crate::attempts::Attempts;
use crate::engine::{Move, Turn};
use crate::phones::endpoints_of;
use crate::schema::{BranchKeys, Category, Preset, StepType, UNANSWERED, id_of, ignored, word};

static USER_STEP: StepType = StepType {
    name: "user",
    label: "Ring a person",
    about: "Rings a user's phones",
    category: Category::Dial,
    settings: &[
        id_of("id", "Person", "The user to ring", "user").required(),
        RING_TIME,
        DELAY,
        word("strategy", "Strategy", "In which order the phones ring", &["simultaneous", "single"])
            .labeled(&["Ring all", "One after the other"])
            .assumes(Preset::Word("simultaneous")),
        FAIL_ON_REJECT,
        HIDE_CALLER,
        ignored("can_call_self"),
        ignored("can_text_self"),
        ignored("custom_sip_headers"),
        ignored("ringback"),
        ignored("static_invite"),
    ],
    branches: UNANSWERED,
    keys: Some(BranchKeys::HangupCause),
};

pub(super) struct User;

impl Module for User {
    fn declaration(&self) -> &'static StepType {
        &USER_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let devices = endpoints_of(turn, turn.node.id());
        let members = devices.iter().map(|device| member(device, turn.data));
        let groups = if Settings(turn.data).strategy() == Strategy::Single {
            members.map(|member| vec![member]).collect()
        } else {
            vec![members.collect()]
        };
        Attempts {
            groups,
            follows_rules: true,
            fails_on_reject: Settings(turn.data).fails_on_reject(),
            hides_caller: Settings(turn.data).hides_caller(),
            ..Attempts::default()
        }
        .next(turn)
    }
}
