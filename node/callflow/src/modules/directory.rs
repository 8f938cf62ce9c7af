//! `directory`: connects a caller with somebody whose name he spells on the keys of his phone.

use fipple_model::{self as model, Callflow, Greeting, Mailbox, SortBy, User};

use super::Module;
use super::answer::answer;
use super::collect_dtmf::Question;
use super::do_not_disturb::say;
use super::voicemail::greeting_of;
use crate::engine::{Move, Turn, Wanted, states};
use crate::language::Sentence;
use crate::prompts::{digits, prompt, sentence};
use crate::schema::{Branch, Category, StepType, id_of};
use crate::sound::question;

/// How often a caller may search.
const TRIES: u64 = 3;

/// The longest name, in letters, and how long to wait for the first key, in milliseconds.
const LETTERS_MAX: u64 = 32;
const FIRST_KEY_MS: u64 = 8_000;

/// What callers press to take a match, hear the next one, or search again.
const TAKE: &str = "1";
const SEARCH: &str = "3";

static DIRECTORY_STEP: StepType = StepType {
    name: "directory",
    label: "Dial by name",
    about: "Connects the caller with the person whose name they spell",
    category: Category::Talk,
    settings: &[id_of("id", "Directory", "The directory to search", "directory").required()],
    branches: &[Branch { key: "_", label: "Nobody is found" }],
    keys: None,
};

states! {
    /// What the step has done last.
    enum State<'a> {
        Arrived = "",
        Answered = "answered",
        Asked(search: u64) = "spell ",
        /// The caller has heard one of the names that fit the keys.
        Offered(search: u64, place: usize, keys: &'a str) = "offer ",
        Over = "over",
    }
}

pub(super) struct Directory;

/// Somebody whose name fits.
struct Match<'a> {
    user: User<'a>,
    extension: &'a str,
}

impl Module for Directory {
    fn declaration(&self) -> &'static StepType {
        &DIRECTORY_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let id = turn.node.id();
        let Some(directory) = turn.document(id).map(model::Directory) else { return Move::next() };
        let pressed = turn.outcome.digits.as_str();
        let Some(state) = turn.state() else { return Move::next() };
        match state {
            State::Arrived | State::Answered => answer(turn, State::Answered)
                .unwrap_or_else(|| search(turn, directory, Vec::new(), 1)),
            State::Asked(time) => {
                let fewest = directory.digits_min();
                let is_enough = !pressed.is_empty() && pressed.len() as u64 >= fewest;
                let found = if is_enough { matches(turn, directory, pressed) } else { Vec::new() };
                match found.as_slice() {
                    [] => again(turn, directory, "dir-no_results_found", time),
                    [one] if !directory.confirms_match() => one.call(),
                    [first, ..] => offer(turn, first, State::Offered(time, 0, pressed)),
                }
            }
            State::Offered(time, ..) if pressed == SEARCH => again(turn, directory, "", time),
            State::Offered(time, place, keys) => {
                let found = matches(turn, directory, keys);
                match (found.get(place), found.get(place + 1)) {
                    (Some(one), _) if pressed == TAKE => one.call(),
                    (_, Some(next)) => offer(turn, next, State::Offered(time, place + 1, keys)),
                    _ => again(turn, directory, "dir-no_more_results", time),
                }
            }
            State::Over => Move::next(),
        }
    }
}

impl Match<'_> {
    fn call(&self) -> Move {
        Move::Route(self.extension.to_owned(), true)
    }
}

fn search(
    turn: &Turn<'_>,
    directory: model::Directory<'_>,
    mut files: Vec<String>,
    time: u64,
) -> Move {
    let which = if by_first_name(directory) { "firstname" } else { "lastname" };
    files.extend(prompt(turn, &format!("dir-enter_person_{which}")));
    let most = Some(directory.digits_max()).filter(|most| *most > 0).unwrap_or(LETTERS_MAX);
    let sound = question(files);
    Move::run(Question::new(&sound, most, FIRST_KEY_MS).application(), State::Asked(time))
}

/// Lets the caller search again, unless he has done so often enough.
fn again(turn: &Turn<'_>, directory: model::Directory<'_>, words: &str, time: u64) -> Move {
    if time < TRIES {
        search(turn, directory, prompt(turn, words), time + 1)
    } else {
        say(turn, "menu-exit", State::Over)
    }
}

/// Says a name and its extension.
fn offer(turn: &Turn<'_>, one: &Match<'_>, state: State<'_>) -> Move {
    let mailbox = turn.look(Wanted::MailboxesOf(one.user.id.to_owned())).first();
    let mailbox = mailbox.map(|(id, fields)| Mailbox::new(id, fields));
    let mut files = match mailbox.and_then(|mailbox| greeting_of(turn, mailbox, Greeting::Name)) {
        Some(recorded) => vec![recorded],
        None => name(turn, &one.user.full_name()),
    };
    files.extend(prompt(turn, "dir-at_extension"));
    files.extend(digits(turn, one.extension));
    files.extend(prompt(turn, "dir-confirm_menu"));
    Move::run(Question::new(&question(files), 1, FIRST_KEY_MS).application(), state)
}

/// A name that nobody has recorded. Without an engine, it is spelled.
fn name(turn: &Turn<'_>, name: &str) -> Vec<String> {
    let letters = name.chars().map(plain).filter(char::is_ascii_alphabetic);
    sentence(turn, Sentence::Name(name, &String::from_iter(letters.take(LETTERS_MAX as usize))))
}

fn by_first_name(directory: model::Directory<'_>) -> bool {
    directory.sort_by() == SortBy::FirstName
}

/// Those whose names begin with these keys, in alphabetical order. Each has a callflow for calls
/// from the directory.
fn matches<'a>(turn: &Turn<'a>, directory: model::Directory<'_>, keys: &str) -> Vec<Match<'a>> {
    let id = turn.node.id();
    let name = |user: User<'_>| {
        let (first, last) = (user.first_name().to_lowercase(), user.last_name().to_lowercase());
        if by_first_name(directory) { first + &last } else { last + &first }
    };
    let listed = turn.look(Wanted::Listed(id.to_owned())).iter();
    let fitting = listed.map(|(id, fields)| User::new(id, fields)).filter(|user| {
        let spelled: String = name(*user).chars().filter_map(key).collect();
        spelled.starts_with(keys)
    });
    let mut found: Vec<Match<'a>> = fitting
        .filter_map(|user| {
            let callflow = turn.document(user.directories().get(id)?)?;
            let extension = Callflow(callflow).numbers().min_by_key(|number| number.len())?;
            Some(Match { user, extension })
        })
        .collect();
    found.sort_by_key(|one| (name(one.user), one.user.id));
    found
}

/// The key that has a letter.
fn key(letter: char) -> Option<char> {
    Some(match plain(letter) {
        'a'..='c' => '2',
        'd'..='f' => '3',
        'g'..='i' => '4',
        'j'..='l' => '5',
        'm'..='o' => '6',
        'p'..='s' => '7',
        't'..='v' => '8',
        'w'..='z' => '9',
        digit @ '0'..='9' => digit,
        _ => return None,
    })
}

/// A letter as it is on the keys.
fn plain(letter: char) -> char {
    match letter.to_lowercase().next().unwrap_or(letter) {
        'à'..='æ' | 'ā' | 'ă' | 'ą' => 'a',
        'ç' | 'ć' | 'č' => 'c',
        'ď' | 'đ' | 'ð' => 'd',
        'è'..='ë' | 'ē' | 'ė' | 'ę' | 'ě' => 'e',
        'ğ' => 'g',
        'ì'..='ï' | 'ī' | 'ı' => 'i',
        'ł' | 'ľ' => 'l',
        'ñ' | 'ń' | 'ň' => 'n',
        'ò'..='ö' | 'ø' | 'ő' | 'œ' => 'o',
        'ř' => 'r',
        'ß' | 'ś' | 'š' | 'ş' | 'ș' => 's',
        'ť' | 'ț' | 'þ' => 't',
        'ù'..='ü' | 'ū' | 'ů' | 'ű' => 'u',
        'ý' | 'ÿ' => 'y',
        'ź' | 'ż' | 'ž' => 'z',
        letter => letter,
    }
}
