//! What the people of an episode do, and what must come of it.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::far_end::Act;

use super::party::{Role, State};

/// One thing to do or to wait for.
#[derive(Debug, Clone)]
pub(super) enum Cue {
    /// A customer with this caller ID calls an extension's DID.
    Calls {
        role: Role,
        caller: String,
        extension: &'static str,
        /// Whether the switch is at its limit for ordinary calls at that moment.
        is_full: bool,
    },
    /// A phone dials a number.
    Dials {
        role: Role,
        phone: &'static str,
        number: String,
    },
    /// One of these phones must ring. Its leg gets the role.
    Rings(Role, Vec<&'static str>),
    Does(Role, Act),
    /// A phone completes an attended transfer between its two calls.
    Connects(Role, Role),
    /// A party must get into this state, and keep it until another cue moves it.
    Expect(Role, State),
    /// One of two rivals must get the caller, and has the first of their roles from then on.
    Race {
        caller: Role,
        rivals: [Role; 2],
    },
    Pause(Duration),
}

/// The cues of an episode, in order.
#[derive(Default)]
pub(super) struct Plot {
    pub(super) cues: VecDeque<Cue>,
    /// What each role is called in a report.
    pub(super) names: Vec<&'static str>,
    /// Whether it depends on the switch's scheduler, which follows the wall clock.
    pub(super) needs_scheduler: bool,
    /// A role, and the phone that must have it because of an earlier call in the plot.
    pub(super) rerouted: Option<(Role, &'static str)>,
}

/// A caller ID that nobody else has, because wrong PINs count for each.
pub(super) fn caller_id(draw: &mut Stream) -> String {
    format!("+49170{:08}", draw.in_range(0..=99_999_999))
}

impl Plot {
    fn cast(&mut self, name: &'static str, cue: impl FnOnce(Role) -> Cue) -> Role {
        let role = self.names.len();
        self.names.push(name);
        self.cues.push_back(cue(role));
        role
    }

    pub(super) fn calls(
        &mut self,
        name: &'static str,
        from: &str,
        extension: &'static str,
    ) -> Role {
        self.cast(name, |role| Cue::Calls {
            role,
            caller: from.to_owned(),
            extension,
            is_full: false,
        })
    }

    pub(super) fn calls_full_switch(
        &mut self,
        name: &'static str,
        from: &str,
        extension: &'static str,
    ) -> Role {
        self.cast(name, |role| Cue::Calls {
            role,
            caller: from.to_owned(),
            extension,
            is_full: true,
        })
    }

    pub(super) fn dials(&mut self, name: &'static str, phone: &'static str, number: &str) -> Role {
        self.cast(name, |role| Cue::Dials { role, phone, number: number.to_owned() })
    }

    pub(super) fn rings(&mut self, name: &'static str, phones: &[&'static str]) -> Role {
        self.cast(name, |role| Cue::Rings(role, phones.to_vec()))
    }

    pub(super) fn does(&mut self, role: Role, act: Act) {
        self.cues.push_back(Cue::Does(role, act));
    }

    pub(super) fn expect(&mut self, role: Role, state: State) {
        self.cues.push_back(Cue::Expect(role, state));
    }

    pub(super) fn pause(&mut self, draw: &mut Stream, ms: RangeInclusive<u64>) {
        self.cues.push_back(Cue::Pause(Duration::from_millis(draw.in_range(ms))));
    }

    /// A ringing phone is answered, and must get this caller.
    pub(super) fn answers(&mut self, phone: Role, caller: Role) {
        self.does(phone, Act::Answers);
        self.expect(caller, State::TalkingTo(phone));
    }

    /// A colleague dials a number, and must get this caller.
    pub(super) fn takes(&mut self, caller: Role, phone: &'static str, number: &str) -> Role {
        let colleague = self.dials("the colleague", phone, number);
        self.expect(caller, State::TalkingTo(colleague));
        colleague
    }

    /// Two colleagues dial it at once. One must get the caller, and the other's call must end.
    pub(super) fn race(&mut self, caller: Role, phones: [&'static str; 2], number: &str) -> Role {
        let rivals = phones.map(|phone| self.dials("one of two colleagues", phone, number));
        self.cues.push_back(Cue::Race { caller, rivals });
        self.expect(caller, State::TalkingTo(rivals[0]));
        self.expect(rivals[1], State::Gone);
        rivals[0]
    }

    /// Two parties talk until either hangs up, which must end the other's call too.
    pub(super) fn talk(&mut self, draw: &mut Stream, mut parties: [Role; 2]) {
        self.pause(draw, 500..=4_000);
        draw.shuffle(&mut parties);
        self.does(parties[0], Act::HangsUp);
        self.expect(parties[1], State::Gone);
    }
}
