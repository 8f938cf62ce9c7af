//! Lets somebody into a mailbox: its owner's and members' phones at once, others with the PIN.

use fipple_model::Mailbox;
use serde_json::json;

use super::super::do_not_disturb::{remember, say};
use super::State::Done;
use super::{TRIES, ask_for_number, listen, mailbox, named, numbered};
use crate::engine::{Move, Turn, Wanted, states};
use crate::prompts::prompt;

/// How long a mailbox stays closed to others than its owner's phones after too many wrong PINs, in
/// seconds. Trying all PINs of four digits then takes five weeks.
const LOCK_S: u64 = 900;

states! {
    /// What the step has done last.
    enum State<'a> {
        Answered = "check open",
        AskedMailbox(time: u64) = "check id ",
        AskedPin(wrong_before: u64, mailbox: &'a str) = "check pin ",
        /// Too many PINs were wrong.
        Locks(mailbox: &'a str, until: u64) = "check lock ",
    }
}

pub(super) fn arrive(turn: &Turn<'_>) -> Move {
    remember(turn, State::Answered)
}

pub(super) fn next(turn: &Turn<'_>) -> Option<Move> {
    let next = match turn.state()? {
        State::Answered => match named(turn).or_else(|| own(turn)) {
            Some(mailbox) => open(turn, mailbox),
            None => ask_for_mailbox(turn, 1),
        },
        State::AskedMailbox(tried) => match numbered(turn, &turn.outcome.digits) {
            Some(mailbox) => open(turn, mailbox),
            None if tried < TRIES => ask_for_mailbox(turn, tried + 1),
            None => say(turn, "vm-abort", Done),
        },
        State::AskedPin(wrong, id) => admit(turn, mailbox(turn, id)?, wrong),
        State::Locks(id, until) => {
            let change = json!({ "locked_until": until, "wrong_pins": null });
            say(turn, "vm-abort", Done).after_writing(id, change)
        }
    };
    Some(next)
}

/// The mailbox that has lit the caller's MWI, or else their first. Their own come first.
fn own<'a>(turn: &Turn<'a>) -> Option<Mailbox<'a>> {
    let user = owner(turn)?;
    let owned = turn.look(Wanted::MailboxesOf(user.to_owned())).first();
    let shared = turn.look(Wanted::MailboxesSharedWith(user.to_owned()));
    let mut all = owned.into_iter().chain(shared).map(|(id, fields)| Mailbox::new(id, fields));
    all.clone().find(|mailbox| listen::has_new(turn, mailbox.id)).or_else(|| all.next())
}

/// Whether the caller is a member of a mailbox, but not its owner.
pub(super) fn is_member(turn: &Turn<'_>, mailbox: Mailbox<'_>) -> bool {
    owner(turn).is_some_and(|user| mailbox.is_open_to(user) && mailbox.owner_id() != Some(user))
}

/// The user who calls. A hot desk's guest counts only while they are allowed to log in.
fn owner<'a>(turn: &Turn<'a>) -> Option<&'a str> {
    let device = turn.calling_device()?;
    let may_log_in = |id: &&str| turn.user(id).is_some_and(|it| it.hotdesk().login().is_some());
    device.user_id().filter(|id| Some(*id) == device.owner_id() || may_log_in(id))
}

fn ask_for_mailbox(turn: &Turn<'_>, time: u64) -> Move {
    ask_for_number(prompt(turn, "vm-enter_id"), State::AskedMailbox(time))
}

/// Lets the owner's and members' phones in, and asks others for the PIN.
pub(super) fn open(turn: &Turn<'_>, mailbox: Mailbox<'_>) -> Move {
    let id = mailbox.id;
    let is_known = owner(turn).is_some_and(|user| mailbox.is_open_to(user));
    let needs_pin = mailbox.requires_pin() || !mailbox.recognizes_owner();
    if is_known && !needs_pin {
        return listen::arrive(turn, mailbox);
    }
    let is_locked = mailbox.locked_until() > turn.facts.now_ms / 1_000;
    if mailbox.pin().is_none() || is_locked {
        return say(turn, "vm-no_access", Done);
    }
    ask_for_pin(turn, id, mailbox.wrong_pins(), Vec::new())
}

fn ask_for_pin(turn: &Turn<'_>, id: &str, wrong: u64, mut files: Vec<String>) -> Move {
    files.extend(prompt(turn, "vm-enter_pass"));
    ask_for_number(files, State::AskedPin(wrong, id))
}

/// Checks the PIN, before which others were wrong. Their number is in the mailbox, because somebody
/// who guesses would hang up and call again.
fn admit(turn: &Turn<'_>, mailbox: Mailbox<'_>, wrong: u64) -> Move {
    let id = mailbox.id;
    if mailbox.pin() == Some(&turn.outcome.digits) {
        return listen::arrive(turn, mailbox).after_writing(id, json!({ "wrong_pins": null }));
    }
    if turn.outcome.digits.is_empty() {
        return say(turn, "vm-abort", Done);
    }
    let wrong = wrong + 1;
    if wrong < TRIES {
        ask_for_pin(turn, id, wrong, prompt(turn, "vm-fail_auth"))
            .after_writing(id, json!({ "wrong_pins": wrong }))
    } else {
        let until = turn.facts.now_ms / 1_000 + LOCK_S;
        remember(turn, State::Locks(id, until))
    }
}
