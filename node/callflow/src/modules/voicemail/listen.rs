//! Plays the messages of a mailbox, and does with them what the owner wants.

use fipple_model::{Folder, Mailbox, Message};
use serde_json::{Value, json};

use super::super::do_not_disturb::say;
use super::State::Done;
use super::{TRIES, check, forward, mailbox, menu, settings};
use crate::carriers::meant;
use crate::engine::{Fields, Move, Stored, Turn, Wanted, fields_after, states};
use crate::language::Sentence;
use crate::prompts::{digits, prompt, sentence};
use crate::sound::{file, has_recording, recording};
use crate::time::{GREGORIAN_1970_S, Moment};

/// The folder of a message, and what this call has done with it.
const FOLDER: &str = "folder";
const HEARD: &str = "heard";

states! {
    /// What the step has done last.
    enum State<'a> {
        MainMenu(mailbox: &'a str, times: u64) = "listen menu ",
        Played(message: PlayedMessage<'a>) = "listen at ",
    }
}

/// A message that was played: its mailbox, the list, whether it was deleted then, its time and ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PlayedMessage<'a> {
    pub(super) mailbox: &'a str,
    list: Folder,
    is_deleted: bool,
    time: u64,
    pub(super) message: &'a str,
}

impl<'a> Stored<'a> for PlayedMessage<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let [mailbox, list, fate, time, message] = fields_after("", text)?;
        let (list, time) = (Folder::of(list)?, time.parse().ok()?);
        Some(Self { mailbox, list, is_deleted: fate == "deleted", time, message })
    }

    fn stored(self) -> String {
        let Self { mailbox, list, is_deleted, time, message } = self;
        let fate = if is_deleted { "deleted" } else { "kept" };
        format!("{mailbox} {} {fate} {time} {message}", list.word())
    }
}

/// How many messages there are in a mailbox.
pub(super) fn count(turn: &Turn<'_>, mailbox: &str) -> usize {
    let messages = turn.look(Wanted::MessagesOf(mailbox.to_owned())).iter();
    messages.filter(|(_, message)| Message(message).folder() != Folder::Deleted).count()
}

pub(super) fn has_new(turn: &Turn<'_>, mailbox: &str) -> bool {
    !messages(turn, mailbox, Folder::New).is_empty()
}

/// The messages of a list, the newest first. Those that this call has moved elsewhere are still
/// among them, so that the owner can go back.
fn messages<'a>(turn: &Turn<'a>, mailbox: &str, list: Folder) -> Vec<(u64, &'a str, &'a Fields)> {
    let heard = heard(turn, list);
    let is_listed = |message: Message<'_>| message.folder() == list || message.heard() == heard;
    let messages = turn.look(Wanted::MessagesOf(mailbox.to_owned())).iter();
    let mut listed: Vec<_> = messages
        .filter(|(_, message)| is_listed(Message(message)))
        .map(|(id, message)| (Message(message).timestamp(), id.as_str(), message))
        .collect();
    listed.sort_by(|a, b| (b.0, b.1).cmp(&(a.0, a.1)));
    listed
}

fn heard(turn: &Turn<'_>, list: Folder) -> String {
    format!("{} {}", list.word(), turn.facts.call)
}

/// Says how many messages there are, and tells a member which mailbox this is.
pub(super) fn arrive(turn: &Turn<'_>, opened: Mailbox<'_>) -> Move {
    let (mailbox, mut files) = (opened.id, Vec::new());
    let [new, saved] = [Folder::New, Folder::Saved].map(|it| messages(turn, mailbox, it).len());
    if new > 0 {
        files.extend(sentence(turn, Sentence::NewMessages(new as u64)));
    }
    if saved > 0 {
        files.extend(sentence(turn, Sentence::SavedMessages(saved as u64)));
    }
    if files.is_empty() {
        files = prompt(turn, "vm-no_messages");
    }
    if check::is_member(turn, opened) {
        files.splice(..0, sentence(turn, Sentence::Name(opened.name(), opened.number())));
    }
    main_menu(turn, mailbox, files, 1)
}

pub(super) fn main_menu(
    turn: &Turn<'_>,
    mailbox: &str,
    mut files: Vec<String>,
    times: u64,
) -> Move {
    files.extend(prompt(turn, "vm-main_menu"));
    menu(files, State::MainMenu(mailbox, times))
}

pub(super) fn next(turn: &Turn<'_>) -> Option<Move> {
    match turn.state()? {
        State::MainMenu(id, times) => {
            mailbox(turn, id)?;
            Some(match turn.outcome.digits.as_str() {
                "1" => play(turn, id, Folder::New, Vec::new(), first),
                "2" => play(turn, id, Folder::Saved, Vec::new(), first),
                "5" => settings::menu(turn, id, Vec::new(), 1),
                "#" | "*" => say(turn, "vm-goodbye", Done),
                _ if times >= TRIES => say(turn, "vm-goodbye", Done),
                "" => main_menu(turn, id, Vec::new(), times + 1),
                _ => main_menu(turn, id, prompt(turn, "menu-invalid_entry"), times + 1),
            })
        }
        State::Played(place) => Some(answer(turn, place)),
    }
}

/// What is compared with the time and ID of the last message, to find the next one.
type Key<'a> = (u64, &'a str);

fn first<'a>(all: &[Key<'a>]) -> Option<Key<'a>> {
    all.first().copied()
}

/// Plays the message that `choose` picks from the list, and asks what to do with it.
fn play(
    turn: &Turn<'_>,
    mailbox_id: &str,
    list: Folder,
    mut files: Vec<String>,
    choose: impl for<'a> Fn(&[Key<'a>]) -> Option<Key<'a>>,
) -> Move {
    let mut listed = messages(turn, mailbox_id, list);
    let place_in = |listed: &[(u64, &str, &Fields)]| {
        let keys: Vec<_> = listed.iter().map(|(time, id, _)| (*time, *id)).collect();
        let chosen = choose(&keys)?;
        keys.iter().position(|key| *key == chosen)
    };
    // A new message from another switch may be on its way. Reading it by itself waits for that.
    if let Some((_, id, message)) = place_in(&listed).map(|place| &mut listed[place])
        && !has_recording(turn, message)
    {
        *message = turn.document(id).unwrap_or(*message);
        if turn.lacks_facts() {
            return main_menu(turn, mailbox_id, files, 1);
        }
    }
    listed.retain(|(_, _, message)| has_recording(turn, message));
    let Some((time, id, message)) = place_in(&listed).map(|place| &listed[place]) else {
        files.extend(prompt(turn, "vm-no_more_messages"));
        return main_menu(turn, mailbox_id, files, 1);
    };
    files.extend(file(turn, Message(message).introduction()));
    let caller = digits(turn, Message(message).caller_number());
    if !caller.is_empty() {
        files.extend(prompt(turn, "vm-message_from"));
        files.extend(caller);
    }
    let usual = turn.program.account.timezone.as_str();
    let timezone = mailbox(turn, mailbox_id).map_or(usual, |mailbox| mailbox.timezone(usual));
    files.extend(received(turn, *time, timezone));
    files.extend(recording(turn, message));
    files.extend(prompt(turn, "vm-message_menu"));
    let is_deleted = Message(message).folder() == Folder::Deleted;
    let place = PlayedMessage { mailbox: mailbox_id, list, is_deleted, time: *time, message: id };
    menu(files, State::Played(place))
}

/// When a message was left, in Gregorian seconds.
fn received(turn: &Turn<'_>, gregorian_s: u64, zone: &str) -> Vec<String> {
    let left_ms = gregorian_s.saturating_sub(GREGORIAN_1970_S).saturating_mul(1_000);
    let moments = Moment::new(left_ms, zone).zip(Moment::new(turn.facts.now_ms, zone));
    let Some((left, now)) = moments.filter(|_| left_ms > 0) else { return Vec::new() };
    sentence(turn, Sentence::Received(left.date(), left.time(), now.date()))
}

/// Plays the next older message of the list.
pub(super) fn play_next(turn: &Turn<'_>, place: PlayedMessage<'_>, files: Vec<String>) -> Move {
    let last = (place.time, place.message);
    play(turn, place.mailbox, place.list, files, |all| all.iter().find(|one| **one < last).copied())
}

/// Plays a message again.
pub(super) fn play_again(turn: &Turn<'_>, place: PlayedMessage<'_>, files: Vec<String>) -> Move {
    let last = (place.time, place.message);
    play(turn, place.mailbox, place.list, files, |all| {
        all.iter().find(|one| **one == last).copied()
    })
}

/// Does what the owner wants after a message. One that was heard counts as saved.
fn answer(turn: &Turn<'_>, place: PlayedMessage<'_>) -> Move {
    let last = (place.time, place.message);
    let moved = |folder: Folder| json!({ FOLDER: folder.word(), HEARD: heard(turn, place.list) });
    let save = |then: Move| match place.is_deleted {
        true => then,
        false => then.after_writing(place.message, moved(Folder::Saved)),
    };
    let say_and_go_on = |words| play_next(turn, place, prompt(turn, words));
    match turn.outcome.digits.as_str() {
        "1" => say_and_go_on("vm-message_saved").after_writing(place.message, moved(Folder::Saved)),
        "2" => play_again(turn, place, Vec::new()),
        "3" => save(forward::ask(turn, place)),
        "4" => save(play(turn, place.mailbox, place.list, Vec::new(), |all| {
            all.iter().rev().find(|one| **one > last).copied()
        })),
        "7" if place.is_deleted => {
            say_and_go_on("vm-undeleted").after_writing(place.message, moved(Folder::Saved))
        }
        "7" => say_and_go_on("vm-deleted").after_writing(place.message, moved(Folder::Deleted)),
        "8" => match caller(turn, place.message) {
            Some(number) => save(Move::Route(number, false)),
            None => play_again(turn, place, prompt(turn, "menu-invalid_entry")),
        },
        "0" | "#" | "*" => save(main_menu(turn, place.mailbox, Vec::new(), 1)),
        _ => save(play_next(turn, place, Vec::new())),
    }
}

/// The number to call back. Only the account's phones may do so: an outside caller who guesses a
/// PIN must not make calls at the account's expense.
fn caller(turn: &Turn<'_>, message: &str) -> Option<String> {
    turn.facts.device.as_ref()?;
    let number = Message(turn.document(message)?).caller_number();
    // A message has the number in the carrier's format.
    crate::number::caller_in_e164(number, "", &turn.program.account.country)
        .or_else(|| (!number.is_empty()).then(|| meant(turn, number)))
}

/// A copy of a message for another mailbox.
pub(super) fn copy(message: &Fields, mailbox: &str, introduction: Option<&str>) -> Value {
    let mut copy = message.clone();
    copy.remove(HEARD);
    copy.remove("introduction");
    copy.insert(FOLDER.to_owned(), Folder::New.word().into());
    copy.insert("mailbox_id".to_owned(), mailbox.into());
    copy.insert("notify".to_owned(), "email".into());
    copy.extend(introduction.map(|path| ("introduction".to_owned(), path.into())));
    copy.into()
}
