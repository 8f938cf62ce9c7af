//! `page_group`: speaks to several phones at once, which answer by themselves. The switch brings
//! them together in a conference that ends when the caller hangs up.

use fipple_model::{view, words};
use fipple_protocol::Inert;

use super::Module;
use super::answer::answer;
use super::ring_group::{MEMBER_ID, MEMBER_TYPE, members};
use crate::caller::Caller;
use crate::engine::{Application, Move, Turn, states};
use crate::phones::{Member, auto_answer, ringing};
use crate::privacy::Privacy;
use crate::schema::{Category, Kind, Preset, StepType, THEN, ignored, list, text, word};
use crate::text::is_plain;

static MEMBER: Kind = Kind::Object(&[
    MEMBER_TYPE,
    MEMBER_ID,
    ignored("delay"),
    ignored("timeout"),
    ignored("weight"),
]);

static PAGE_GROUP_STEP: StepType = StepType {
    name: "page_group",
    label: "Paging",
    about: "Pages several phones, which answer automatically",
    category: Category::Dial,
    settings: &[
        list("endpoints", "Members", "The devices, users and groups to page", &MEMBER).required(),
        word("audio", "Audio", "Whether the paged phones can talk back", &Talkback::WORDS)
            .labeled(&["One-way", "Two-way"])
            .assumes(Preset::Word("one-way")),
        text("name", "Name", "What Monster UI calls the step").note(),
        ignored("barge_calls"),
        ignored("timeout"),
    ],
    branches: THEN,
    keys: None,
};

view! {
    pub(super) struct Settings {
        audio: Talkback = "audio" or Talkback::OneWay;
    }
}

words! {
    pub(super) enum Talkback {
        OneWay = "one-way",
        TwoWay = "two-way",
    }
}

states! {
    /// What the step has done last.
    enum State {
        Arrived = "",
        Answered = "answered",
        /// The switch knows whom to call.
        Called = "called",
        Over = "over",
    }
}

pub(super) struct PageGroup;

impl Module for PageGroup {
    fn declaration(&self) -> &'static StepType {
        &PAGE_GROUP_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        match turn.state().unwrap_or(State::Over) {
            State::Called if is_plain(&turn.facts.call, "-") => {
                let room = format!("fipple-page-{}@default+flags{{endconf}}", turn.facts.call);
                let page = Application::new("conference", room).with("conference_controls", "none");
                Some(Move::run(page, State::Over))
            }
            State::Arrived | State::Answered => {
                answer(turn, State::Answered).or_else(|| call(turn))
            }
            _ => None,
        }
        .unwrap_or_else(Move::next)
    }
}

/// Names the phones; none if there are none to call.
fn call(turn: &Turn<'_>) -> Option<Move> {
    let members: Vec<Member> =
        members(turn, turn.data).into_iter().map(|(_, member)| member).collect();
    let realm = &turn.program.account.realm;
    let phones = ringing(turn, &members, false, 0).legs;
    let phones: Vec<_> = phones.iter().filter_map(|leg| leg.target.phone(realm)).collect();
    let Caller { name, number } = Privacy::of_caller(turn).hide(Caller::inside(turn));
    let flags = if Settings(turn.data).audio() == Talkback::TwoWay { "" } else { "mute" };
    let application = Application::new("conference_set_auto_outcall", Inert::join(&phones, ","))
        // These phones have no caller. If one of them forwards the call, the switch would otherwise
        // call whatever server it names. With a conference's keys, 0 would unmute a listener.
        .with(
            "conference_auto_outcall_prefix",
            format!("{{{},outbound_redirect_fatal=true,conference_controls=none}}", auto_answer()),
        )
        .with("conference_utils_auto_outcall_flags", flags)
        .with("conference_auto_outcall_caller_id_name", Inert::name(&name))
        .with("conference_auto_outcall_caller_id_number", number);
    (!phones.is_empty()).then(|| Move::run(application, State::Called))
}
