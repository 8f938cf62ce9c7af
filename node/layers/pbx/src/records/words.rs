//! The words by which people find a call.
//!
//! `n` precedes a number, `r` the end of one in reverse, `d` a device, `u` a user, `w` a part of a
//! name, `i` the UUID of the leg or of another one in its call. `x` is the word of legs whose call
//! may be missed, and `b` of legs with bad audio. `m` precedes each account that pays for or sells
//! a call. `a` marks an ACK timeout, and `s` missing audio. `c` precedes a carrier.

use fipple_store::journal::Term;

use super::media::AudioFault;
use super::names::Names;
use super::record::Record;

/// How many last digits of a number are indexed: as many as people remember.
const LAST_DIGITS: usize = 8;

/// How many parts of names one record has in the index.
const NAME_PARTS_MAX: usize = 24;

/// What people type of a number, without the signs between the digits.
fn digits(number: &str) -> String {
    number
        .chars()
        .filter(|letter| letter.is_ascii_alphanumeric() || "+*#".contains(*letter))
        .collect()
}

fn reversed(number: &str) -> String {
    digits(number).chars().rev().take(LAST_DIGITS).collect()
}

fn parts(name: &str) -> impl Iterator<Item = String> {
    let parts = name.split(|letter: char| !letter.is_alphanumeric());
    parts.filter(|part| !part.is_empty()).map(str::to_lowercase)
}

/// The words in the line of a call record.
pub fn of_call(line: &str) -> Vec<String> {
    Record::read(line).as_ref().map(of_record).unwrap_or_default()
}

/// Whether a record has a word of each of these lists.
pub(crate) fn fit(terms: &[Vec<Term>], record: &Record) -> bool {
    let words = of_record(record);
    terms.iter().all(|any| any.iter().any(|term| words.iter().any(|word| term.fits(word))))
}

fn of_record(record: &Record) -> Vec<String> {
    let legs = record.relatives().chain([&*record.uuid]).map(|uuid| format!("i{uuid}"));
    let users = record.facts.iter().map(|facts| &facts.user);
    let users = users.chain(record.events.iter().map(|event| &event.user));
    let users = users.filter(|user| !user.is_empty()).map(|user| format!("u{user}"));
    let mut words: Vec<_> = legs.chain(users).collect();
    words.sort_unstable();
    words.dedup();
    let mut numbers =
        [&record.caller_id_number, &record.callee_id_number, &record.destination_number]
            .map(|number| digits(number));
    numbers.sort_unstable();
    for (index, number) in numbers.iter().enumerate() {
        if !number.is_empty() && numbers.get(index + 1) != Some(number) {
            words.push(format!("n{number}"));
            words.push(format!("r{}", reversed(number)));
        }
    }
    if !record.device.is_empty() {
        words.push(format!("d{}", record.device));
    }
    let queues = record.events.iter().map(|event| &event.queue).chain([&record.queue]);
    let queues: std::collections::BTreeSet<_> = queues.filter(|id| !id.is_empty()).collect();
    words.extend(queues.into_iter().map(|id| format!("q{id}")));
    let names = [&record.caller_id_name, &record.callee_id_name].into_iter();
    let names = names.chain(record.events.iter().map(|event| &event.queue_name));
    let names = names.chain(record.names().into_iter().flat_map(Names::all));
    let mut names: Vec<_> = names.flat_map(|name| parts(name)).take(NAME_PARTS_MAX).collect();
    names.sort_unstable();
    names.dedup();
    words.extend(names.into_iter().map(|name| format!("w{name}")));
    if record.may_be_missed() {
        words.push("x".to_owned());
    }
    if record.sounds_bad() {
        words.push("b".to_owned());
    }
    if record.audio_fault().is_some_and(|fault| fault != AudioFault::Interrupted) {
        words.push("s".to_owned());
    }
    if !record.carrier.is_empty() {
        words.push(format!("c{}", record.carrier));
    }
    if record.ack_timeout {
        words.push("a".to_owned());
    }
    if record.is_charged() {
        words.push(format!("m{}", record.seller));
        words.extend((record.account != record.seller).then(|| format!("m{}", record.account)));
        words.extend(record.resale.iter().map(|level| format!("m{}", level.account)));
    }
    words
}

/// Finds the calls that an account pays or sells.
pub fn charged(account: &str) -> Vec<Term> {
    vec![Term::whole(format!("m{account}"))]
}

/// Finds a leg, and those that name it.
pub fn call(id: &str) -> Vec<Term> {
    vec![Term::whole(format!("i{id}"))]
}

/// Finds the legs of any of these devices.
pub fn devices<'a>(devices: impl Iterator<Item = &'a str>) -> Vec<Term> {
    devices.map(|device| Term::whole(format!("d{device}"))).collect()
}

/// Finds a user's legs and the calls offered to them. Records without facts name only the device.
pub(crate) fn user<'a>(id: &str, own_devices: impl Iterator<Item = &'a str>) -> Vec<Term> {
    [vec![Term::whole(format!("u{id}"))], devices(own_devices)].concat()
}

/// Finds the callers who have waited in any queue, even a deleted one.
pub fn any_queue() -> Vec<Term> {
    vec![Term::beginning("q")]
}

/// Finds the callers who have waited in a queue.
pub fn queue(id: &str) -> Vec<Term> {
    vec![Term::whole(format!("q{id}"))]
}

/// Finds at least one leg of each missed call.
pub(crate) fn missed() -> Vec<Term> {
    vec![Term::whole("x")]
}

/// Finds legs whose sound had gaps.
pub fn bad_sound() -> Vec<Term> {
    vec![Term::whole("b")]
}

/// Finds answered legs that had no audio in one direction or both.
pub fn missing_audio() -> Vec<Term> {
    vec![Term::whole("s")]
}

/// Finds the legs of the same phone or carrier.
pub fn same_peer(leg: &Record) -> Vec<Term> {
    match leg.carrier.as_str() {
        "" => devices([leg.device.as_str()].into_iter()),
        carrier => vec![Term::whole(format!("c{carrier}"))],
    }
}

/// Finds legs that were dropped for lack of an ACK.
pub fn ack_timeout() -> Vec<Term> {
    vec![Term::whole("a")]
}

/// Finds the calls from and to a number, however it is written. Of long numbers the last digits
/// count, because the same one comes with and without the code of its country.
pub fn number(number: &str) -> Vec<Term> {
    let number = digits(number);
    let is_long = number.len() >= LAST_DIGITS;
    vec![Term::whole(if is_long {
        format!("r{}", reversed(&number))
    } else {
        format!("n{number}")
    })]
}

/// Finds what somebody types: the last digits of a number, or the beginnings of names. Each item of
/// the result must be found.
pub fn typed(text: &str) -> Vec<Vec<Term>> {
    let is_number = !text.chars().any(char::is_alphabetic) && !digits(text).is_empty();
    if is_number {
        return vec![vec![Term::beginning(format!("r{}", reversed(text)))]];
    }
    parts(text).map(|part| vec![Term::beginning(format!("w{part}"))]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_are_found_by_what_people_know_of_them() {
        let record = Record {
            uuid: "leg".into(),
            call: "call".into(),
            caller_id_number: "+49 30 1234-4711".into(),
            caller_id_name: "O'Brien, Ann".into(),
            destination_number: "101".into(),
            callee_id_number: "101".into(),
            direction: "inbound".into(),
            ..Record::default()
        };
        let line = serde_json::to_string(&record).unwrap();
        let words = of_call(&line);
        assert_eq!(words.iter().filter(|word| *word == "n101").count(), 1);
        let finds = |terms: &[Vec<Term>]| fit(terms, &record);
        for text in ["4711", "1234 4711", "brien", "ann o", "030/12344711", "01"] {
            assert!(finds(&typed(text)), "{text}");
        }
        for text in ["4712", "rien", "ann x"] {
            assert!(!finds(&typed(text)), "{text}");
        }
        for found in ["101", "+493012344711", "030 12344711"] {
            assert!(finds(&[number(found)]), "{found}");
        }
        assert!(!finds(&[number("01")]));
        assert!(finds(&[call("call"), number("101")]) && !finds(&[missed()]));
    }
}
