//! `conference`: brings callers together in a room of the account. The switch runs the room.

use super::answer::answer;
use super::collect_dtmf::Question;
use super::do_not_disturb::say;
use super::pins::{self, TRIES, Verdict};
use super::{Module, Refers};
use crate::engine::{
    Application, Fields, Move, Node, Turn, Wanted, flag, number, object, text, texts,
};
use crate::sound::{prompt, question};
use crate::text::is_plain;

/// The longest PIN, in digits, and how long to wait for the first digit, in milliseconds.
const PIN_MAX: u64 = 30;
const FIRST_DIGIT_MS: u64 = 10_000;

const MEMBER: &str = "member";
const MODERATOR: &str = "moderator";

pub(super) struct Conference;

impl Module for Conference {
    fn name(&self) -> &'static str {
        "conference"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["id"]
    }

    /// Without an `id`, the caller enters the number of a conference. The memory is `number N`
    /// while he does so for the Nth time. From then on, it begins with that number and a colon.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let id = text(turn.data, "id");
        if id.is_empty() {
            return choose(turn);
        }
        let Some(fields) = turn.document(id) else { return Move::next() };
        Room { id, fields, number: &turn.route.number }.next(turn, turn.memory)
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live([text(&node.data, "id")])
    }
}

/// Asks for the number of a conference, and leads the caller there.
fn choose(turn: &Turn<'_>) -> Move {
    let tries = turn.memory.strip_prefix("number ").and_then(|tries| tries.parse().ok());
    let (number, memory) = match (turn.memory.split_once(':'), tries) {
        (Some(chosen), _) => chosen,
        (None, Some(_)) => (turn.outcome.digits.as_str(), ""),
        (None, None) if turn.memory == "over" => return Move::next(),
        (None, None) => ("", ""),
    };
    let found = Some(number).filter(|number| !number.is_empty());
    let found = found.and_then(|number| turn.look(Wanted::Conference(number.to_owned())).first());
    match (found, tries.unwrap_or(0)) {
        (Some((id, fields)), _) => match (Room { id, fields, number }).next(turn, memory) {
            Move::Run(application, memory) => Move::run(application, format!("{number}:{memory}")),
            other => other,
        },
        // Somebody has deleted the conference.
        (None, _) if !memory.is_empty() => Move::next(),
        (None, TRIES..) => say(turn, "vm-goodbye", "over"),
        (None, tries) => answer(turn, "answered").unwrap_or_else(|| {
            let sound = question(prompt(turn, "conf-enter_conf_number"));
            let question = Question::new(&sound, PIN_MAX, FIRST_DIGIT_MS);
            Move::run(question.application(), format!("number {}", tries + 1))
        }),
    }
}

/// Whether callers reach a conference by entering this number.
pub fn has_conference_number(conference: &Fields, number: &str) -> bool {
    let of_roles =
        [MEMBER, MODERATOR].into_iter().flat_map(|role| listed(conference, role, "numbers"));
    texts(conference, "conference_numbers").chain(of_roles).any(|one| one == number)
}

/// A conference, with the number by which the caller has come there.
#[derive(Clone, Copy)]
struct Room<'a> {
    id: &'a str,
    fields: &'a Fields,
    number: &'a str,
}

impl Room<'_> {
    /// The memory is `pin N` while the caller enters the Nth PIN, `judged N` with that PIN's role
    /// while the switch counts it, `counted` and the role once there is room for the caller, and
    /// `over` at the end.
    fn next(self, turn: &Turn<'_>, memory: &str) -> Move {
        match memory.split_once(' ').unwrap_or((memory, "")) {
            _ if !is_plain(self.id, "-_") => Move::next(),
            ("" | "answered", _) => answer(turn, "answered").unwrap_or_else(|| arrive(turn, self)),
            ("pin", tries) => check_pin(turn, self, tries.parse().unwrap_or(TRIES)),
            ("judged", rest) => go_on(turn, self, rest),
            ("counted", role) => join(turn, self, role),
            _ => Move::next(),
        }
    }

    fn name(self, turn: &Turn<'_>) -> String {
        room_name(&turn.program.account.id, self.id)
    }
}

/// What a list in the settings of a role contains, such as `pins`.
fn listed<'a>(room: &'a Fields, role: &str, name: &str) -> Vec<&'a str> {
    object(room, role).map(|settings| texts(settings, name).collect()).unwrap_or_default()
}

fn arrive(turn: &Turn<'_>, room: Room<'_>) -> Move {
    let needs_pin =
        [MEMBER, MODERATOR].iter().any(|role| !listed(room.fields, role, "pins").is_empty());
    if needs_pin {
        return ask(turn, Vec::new(), 1);
    }
    let is_moderator = listed(room.fields, MODERATOR, "numbers").contains(&room.number);
    admit(turn, room, if is_moderator { MODERATOR } else { MEMBER })
}

fn ask(turn: &Turn<'_>, mut files: Vec<String>, time: u64) -> Move {
    files.extend(prompt(turn, "conf-enter_conf_pin"));
    let sound = question(files);
    let question = Question::new(&sound, PIN_MAX, FIRST_DIGIT_MS);
    Move::run(question.application(), format!("pin {time}"))
}

fn check_pin(turn: &Turn<'_>, room: Room<'_>, tries: u64) -> Move {
    let digits = turn.outcome.digits.as_str();
    let has_pin = |role: &&str| listed(room.fields, role, "pins").contains(&digits);
    let role = [MODERATOR, MEMBER].into_iter().find(has_pin);
    // Only moderators need one.
    if role.is_none() && digits.is_empty() && listed(room.fields, MEMBER, "pins").is_empty() {
        return admit(turn, room, MEMBER);
    }
    let all =
        [listed(room.fields, MODERATOR, "pins"), listed(room.fields, MEMBER, "pins")].concat();
    let counted = pins::count(turn, room.id, &all, role.is_some());
    Move::run(counted, format!("judged {tries} {}", role.unwrap_or_default()))
}

fn go_on(turn: &Turn<'_>, room: Room<'_>, memory: &str) -> Move {
    let (tries, role) = memory.split_once(' ').unwrap_or((memory, ""));
    let tries = tries.parse().unwrap_or(TRIES);
    match pins::verdict(turn, !role.is_empty(), tries) {
        Verdict::Enters => admit(turn, room, role),
        Verdict::TriesAgain => ask(turn, prompt(turn, "conf-bad_pin"), tries + 1),
        Verdict::Leaves => say(turn, "vm-goodbye", "over"),
    }
}

/// Lets a caller in if there is a place. Otherwise he hears that the room is busy.
fn admit(turn: &Turn<'_>, room: Room<'_>, role: &str) -> Move {
    let Some(places) = number(room.fields, "max_participants") else {
        return join(turn, room, role);
    };
    let argument = format!("hash fipple_conferences {} {places} !USER_BUSY", room.name(turn));
    Move::run(Application::new("limit", argument), format!("counted {role}"))
}

fn join(turn: &Turn<'_>, room: Room<'_>, role: &str) -> Move {
    let is_set =
        |name| object(room.fields, role).and_then(|settings| flag(settings, name)) == Some(true);
    let flags = [
        ("moderator", role == MODERATOR),
        ("mute", is_set("join_muted")),
        ("deaf", is_set("join_deaf")),
    ];
    let flags: Vec<_> = flags.iter().filter(|(_, is_on)| *is_on).map(|(flag, _)| *flag).collect();
    let profile = Some(text(room.fields, "profile")).filter(|name| is_plain(name, "-_"));
    let mut argument = format!("{}@{}", room.name(turn), profile.unwrap_or("default"));
    if !flags.is_empty() {
        argument += &format!("+flags{{{}}}", flags.join("|"));
    }
    Move::run(Application::new("conference", argument), "over")
}

/// What the switch calls the room of a conference. All accounts share its rooms.
#[must_use]
pub fn room_name(account: &str, conference: &str) -> String {
    format!("{account}-{conference}")
}
