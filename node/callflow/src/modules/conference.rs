//! `conference`: brings callers together in a room of the account. The switch runs the room.

use fipple_message::message;
use fipple_model::{self as model, ConferenceRole, view};
use xxhash_rust::xxh3::xxh3_128;

use super::answer::answer;
use super::collect_dtmf::Question;
use super::do_not_disturb::say;
use super::pins::{self, TRIES, Verdict};
use super::pivot::after_hangup;
use super::{Module, Problem};
use crate::application::results;
use crate::engine::{Ability, Application, Fields, Move, Node, Stored, Turn, Wanted, states};
use crate::prompts::prompt;
use crate::schema::{
    Category, Preset, StepType, THEN, Unit, flag, id_of, ignored, integer, text, text_of,
};
use crate::sound::{is_url, question, sound};
use crate::text::is_plain;

/// The longest PIN, in digits, and how long to wait for the first digit, in milliseconds.
const PIN_MAX: u64 = 30;
const FIRST_DIGIT_MS: u64 = 10_000;

/// The flag with which a new room has only music until a moderator joins.
const WAITS: &str = "wait-mod";

static CONFERENCE_STEP: StepType = StepType {
    name: "conference",
    label: "Join a conference",
    about: "Joins a conference",
    category: Category::Talk,
    settings: &[
        id_of(
            "id",
            "Conference",
            "Without it, the caller enters one of a conference's `conference_numbers`",
            "conference",
        ),
        text_of("name", "Room name", "A room that needs no conference document or PIN", 1, 128),
        flag("moderator", "Join as moderator", "Whether the caller opens the named room"),
        flag("wait_for_moderator", "Wait for a moderator", "Whether to hear music until then"),
        flag("end_on_exit", "End on exit", "Whether the named room ends when the caller leaves"),
        flag("join_muted", "Join muted", "Whether they join muted"),
        flag("beep", "Beep", "Whether the named room hears the caller join and leave")
            .assumes(Preset::Flag(true)),
        integer("max_participants", "Maximum participants", "Of the named room", 1, 10_000),
        text("wait_media", "Music on hold", "The media, tone or URL for the named room")
            .refers_to("media")
            .advised(crate::schema::advice::media_or_url),
        integer("time_limit", "Maximum length", "When the caller leaves the named room", 1, 86_400)
            .unit(Unit::Seconds),
        flag("end_on_star", "End with *", "Whether the caller can leave the named room with *"),
        ignored("config"),
        ignored("play_entry_tone"),
        ignored("play_exit_tone"),
        ignored("welcome_prompt"),
    ],
    branches: THEN,
    keys: None,
};

view! {
    /// A room that the step itself describes.
    pub(super) struct Settings {
        name: Option<&'a str> = "name";
        is_moderator: bool = "moderator";
        waits: bool = "wait_for_moderator";
        ends_room: bool = "end_on_exit";
        joins_muted: bool = "join_muted";
        beeps: bool = "beep" or true;
        capacity: Option<u64> = "max_participants";
        wait_media: &'a str = "wait_media";
        longest_seconds: Option<u64> = "time_limit";
        ends_on_star: bool = "end_on_star";
    }
}

states! {
    /// What the step has done last.
    enum State {
        Arrived = "",
        Answered = "answered",
        AskedNumber(time: u64) = "number ",
        AskedPin(time: u64) = "pin ",
        /// The switch has counted a PIN.
        Judged(time: u64, role: Role) = "judged ",
        /// There is room for the caller.
        Counted(role: Role) = "counted ",
        Over = "over",
    }
}

states! {
    /// The role that a PIN or a dial-in number gives.
    enum Role {
        Member = "member",
        Moderator = "moderator",
        /// The PIN was wrong.
        Nobody = "",
    }
}

pub(super) struct Conference;

impl Module for Conference {
    fn declaration(&self) -> &'static StepType {
        &CONFERENCE_STEP
    }

    /// Without an `id`, the caller enters the number of a conference. From then on, the stored
    /// state begins with that number and a colon.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let id = turn.node.id();
        match Settings(turn.data).name() {
            Some(name) if id.is_empty() => return by_name(turn, name),
            None if id.is_empty() => return choose(turn),
            _ => {}
        }
        let Some(fields) = turn.document(id) else { return Move::next() };
        Room::new(id, fields, &turn.route.number).next(turn, turn.memory)
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        let is_set = |name: &&str| node.data.get(*name).is_some_and(|it| !it.is_null() && it != "");
        let mut own = Settings::ACCESSORS.iter().map(|(name, _)| *name).filter(is_set);
        let name = own.next().filter(|_| !is_named(&node.data))?;
        Some((
            "data",
            message!("`{0}` has no effect unless the step has a `name` and no `id`", name),
        ))
    }
}

pub(super) fn is_named(data: &Fields) -> bool {
    Settings(data).name().is_some() && model::StepData(data).id().is_empty()
}

/// Leads the caller into a room that exists while somebody is in it.
fn by_name(turn: &Turn<'_>, name: &str) -> Move {
    /// Replaces a tone of the switch's profile.
    const SILENT: &str = "silence_stream://1";
    const VARIABLES: [&str; 5] = [
        "hangup_after_conference",
        "conference_controls",
        "conference_enter_sound",
        "conference_exit_sound",
        "conference_moh_sound",
    ];
    let settings = Settings(turn.data);
    let id = format!("name-{:032x}", xxh3_128(name.to_lowercase().as_bytes()));
    let (room, capacity) = (room_name(&turn.program.account.id, &id), settings.capacity());
    match turn.state() {
        Some(State::Arrived | State::Answered) => {
            let counted = || Some(count(&room, capacity?, Role::Member));
            if let Some(first) = answer(turn, State::Answered).or_else(counted) {
                return first;
            }
        }
        Some(State::Counted(_)) => {}
        _ => {
            VARIABLES.into_iter().for_each(|name| turn.leave((name.to_owned(), String::new())));
            turn.report(results::DIAL, results::dial(results::ANSWERED, 0, ""));
            return Move::next();
        }
    }
    let flags = [
        ("moderator", settings.is_moderator()),
        ("mute", settings.joins_muted()),
        ("endconf", settings.ends_room()),
        (WAITS, settings.waits()),
    ];
    let music = match settings.wait_media() {
        url if is_url(url) => super::play::download(turn, url),
        id => sound(turn, id),
    };
    let tone = if settings.beeps() { "" } else { SILENT };
    let values =
        ["false", "none", tone, tone, music.as_deref().unwrap_or_default()].map(str::to_owned);
    let application = entry((&room, "default"), &flags, capacity)
        .with_some("fipple_exit", exit(turn))
        .with_all(VARIABLES.map(str::to_owned).into_iter().zip(values))
        .with_all(after_hangup(turn).map(|callback| callback.variable(&turn.facts.call)));
    Move::run(application, State::Over)
}

/// When the caller leaves the room, for `fipple_exit.lua`: the seconds or 0, and the digit or -.
fn exit(turn: &Turn<'_>) -> Option<String> {
    let settings = Settings(turn.data);
    let seconds = settings.longest_seconds().unwrap_or_default();
    let digit = if settings.ends_on_star() { "*" } else { "-" };
    let is_wanted = seconds > 0 || settings.ends_on_star();
    (is_wanted && turn.is_able(Ability::ConferenceExit)).then(|| format!("{seconds} {digit}"))
}

/// Asks for the number of a conference, and leads the caller there.
fn choose(turn: &Turn<'_>) -> Move {
    let tries = match turn.state() {
        Some(State::AskedNumber(time)) => Some(time),
        _ => None,
    };
    let (number, memory) = match (turn.memory.split_once(':'), tries) {
        (Some(chosen), _) => chosen,
        (None, Some(_)) => (turn.outcome.digits.as_str(), ""),
        (None, None) if turn.is_in(State::Over) => return Move::next(),
        (None, None) => ("", ""),
    };
    let found = Some(number).filter(|number| !number.is_empty());
    let found = found.and_then(|number| turn.look(Wanted::Conference(number.to_owned())).first());
    match (found, tries.unwrap_or(0)) {
        (Some((id, fields)), _) => match Room::new(id, fields, number).next(turn, memory) {
            Move::Run(application, memory) => Move::Run(application, format!("{number}:{memory}")),
            other => other,
        },
        // Somebody has deleted the conference.
        (None, _) if !memory.is_empty() => Move::next(),
        (None, TRIES..) => say(turn, "vm-goodbye", State::Over),
        (None, tries) => answer(turn, State::Answered).unwrap_or_else(|| {
            let sound = question(prompt(turn, "conf-enter_conf_number"));
            let question = Question::new(&sound, PIN_MAX, FIRST_DIGIT_MS);
            Move::run(question.application(), State::AskedNumber(tries + 1))
        }),
    }
}

/// Whether callers reach a conference by entering this number.
pub fn has_conference_number(conference: &Fields, number: &str) -> bool {
    model::Conference(conference).has_number(number)
}

/// A conference, with the number by which the caller has come there.
#[derive(Clone, Copy)]
struct Room<'a> {
    id: &'a str,
    settings: model::Conference<'a>,
    number: &'a str,
}

impl<'a> Room<'a> {
    fn new(id: &'a str, fields: &'a Fields, number: &'a str) -> Self {
        Self { id, settings: model::Conference(fields), number }
    }

    fn next(self, turn: &Turn<'_>, memory: &str) -> Move {
        match State::parse(memory) {
            _ if !is_plain(self.id, "-_") => Move::next(),
            Some(State::Arrived | State::Answered) => {
                answer(turn, State::Answered).unwrap_or_else(|| arrive(turn, self))
            }
            Some(State::AskedPin(tries)) => check_pin(turn, self, tries),
            Some(State::Judged(tries, role)) => go_on(turn, self, tries, role),
            Some(State::Counted(role)) => join(turn, self, role),
            _ => Move::next(),
        }
    }

    fn name(self, turn: &Turn<'_>) -> String {
        room_name(&turn.program.account.id, self.id)
    }

    fn role(&self, role: Role) -> ConferenceRole<'_> {
        match role {
            Role::Member => self.settings.member(),
            Role::Moderator => self.settings.moderator(),
            Role::Nobody => ConferenceRole::default(),
        }
    }

    fn pins(&self, role: Role) -> Vec<&str> {
        self.role(role).pins().collect()
    }
}

fn arrive(turn: &Turn<'_>, room: Room<'_>) -> Move {
    let needs_pin = [Role::Member, Role::Moderator].iter().any(|role| !room.pins(*role).is_empty());
    if needs_pin {
        return ask(turn, Vec::new(), 1);
    }
    let is_moderator = room.settings.moderator().numbers().any(|own| own == room.number);
    admit(turn, room, if is_moderator { Role::Moderator } else { Role::Member })
}

fn ask(turn: &Turn<'_>, mut files: Vec<String>, time: u64) -> Move {
    files.extend(prompt(turn, "conf-enter_conf_pin"));
    let sound = question(files);
    let question = Question::new(&sound, PIN_MAX, FIRST_DIGIT_MS);
    Move::run(question.application(), State::AskedPin(time))
}

fn check_pin(turn: &Turn<'_>, room: Room<'_>, tries: u64) -> Move {
    let digits = turn.outcome.digits.as_str();
    let has_pin = |role: &Role| room.pins(*role).contains(&digits);
    let role = [Role::Moderator, Role::Member].into_iter().find(has_pin);
    // Only moderators need one.
    if role.is_none() && digits.is_empty() && room.pins(Role::Member).is_empty() {
        return admit(turn, room, Role::Member);
    }
    let all = [room.pins(Role::Moderator), room.pins(Role::Member)].concat();
    let counted = pins::count(turn, room.id, &all, role.is_some());
    Move::run(counted, State::Judged(tries, role.unwrap_or(Role::Nobody)))
}

fn go_on(turn: &Turn<'_>, room: Room<'_>, tries: u64, role: Role) -> Move {
    match pins::verdict(turn, role != Role::Nobody, tries) {
        Verdict::Enters => admit(turn, room, role),
        Verdict::TriesAgain => ask(turn, prompt(turn, "conf-bad_pin"), tries + 1),
        Verdict::Leaves => say(turn, "vm-goodbye", State::Over),
    }
}

/// Lets a caller in if there is a place. Otherwise he hears that the room is busy.
fn admit(turn: &Turn<'_>, room: Room<'_>, role: Role) -> Move {
    match room.settings.capacity() {
        Some(capacity) => count(&room.name(turn), capacity, role),
        None => join(turn, room, role),
    }
}

fn count(room: &str, capacity: u64, role: Role) -> Move {
    let argument = format!("hash fipple_conferences {room} {capacity} !USER_BUSY");
    Move::run(Application::new("limit", argument), State::Counted(role))
}

fn join(turn: &Turn<'_>, room: Room<'_>, role: Role) -> Move {
    let moderator = room.settings.moderator();
    // Otherwise nobody could ever open the room.
    let has_moderator = moderator.pins().chain(moderator.numbers()).next().is_some();
    let flags = [
        ("moderator", role == Role::Moderator),
        ("mute", room.role(role).joins_muted()),
        ("deaf", room.role(role).joins_deaf()),
        (WAITS, room.settings.waits_for_moderator() && has_moderator),
    ];
    let profile = room.settings.profile().filter(|name| is_plain(name, "-_"));
    let place = (&*room.name(turn), profile.unwrap_or("default"));
    Move::run(entry(place, &flags, room.settings.capacity()), State::Over)
}

fn entry((room, profile): (&str, &str), flags: &[(&str, bool)], most: Option<u64>) -> Application {
    let flags: Vec<_> = flags.iter().filter(|(_, is_on)| *is_on).map(|(flag, _)| *flag).collect();
    let mut argument = format!("{room}@{profile}");
    if !flags.is_empty() {
        argument += &format!("+flags{{{}}}", flags.join("|"));
    }
    // The room's home switch has to count the callers of all switches.
    let seats = most.map(|most| most.to_string()).unwrap_or_default();
    Application::new("conference", argument).with("fipple_seats", seats)
}

/// What the switch calls the room of a conference. All accounts share its rooms.
#[must_use]
pub fn room_name(account: &str, conference: &str) -> String {
    format!("{account}-{conference}")
}
