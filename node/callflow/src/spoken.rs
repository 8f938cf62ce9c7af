//! Numbers and times, in the switch's sound files that say them in English.

use crate::engine::Turn;
use crate::sound::prompt;
use crate::time::{GREGORIAN_1970_S, Moment};

/// A number digit by digit.
pub(crate) fn digits(number: &str) -> impl Iterator<Item = String> {
    let digits = number.chars().filter(char::is_ascii_digit);
    digits.map(|digit| format!("digits/{digit}.wav"))
}

/// A number of things. Nobody counts a thousand messages.
pub(crate) fn count(number: usize) -> Vec<String> {
    let number = number.min(999);
    let (hundreds, rest) = (number / 100, number % 100);
    let mut files = Vec::new();
    if hundreds > 0 {
        files.extend([format!("digits/{hundreds}.wav"), "digits/hundred.wav".to_owned()]);
    }
    match (rest / 10 * 10, rest % 10) {
        (0, 0) if hundreds > 0 => {}
        (0 | 10, _) => files.push(format!("digits/{rest}.wav")),
        (tens, 0) => files.push(format!("digits/{tens}.wav")),
        (tens, ones) => {
            files.extend([format!("digits/{tens}.wav"), format!("digits/{ones}.wav")]);
        }
    }
    files
}

/// The day of a month: 21 is "twenty first".
fn ordinal(day: usize) -> Vec<String> {
    match (day / 10 * 10, day % 10) {
        (tens @ 20.., ones @ 1..) => {
            vec![format!("digits/{tens}.wav"), format!("digits/h-{ones}.wav")]
        }
        _ => vec![format!("digits/h-{day}.wav")],
    }
}

/// When a message was left: "received today at 4 30 p m". The time is in Gregorian seconds, as in
/// Kazoo.
pub(crate) fn received(turn: &Turn<'_>, gregorian_s: u64, zone: &str) -> Vec<String> {
    let left_s = gregorian_s.saturating_sub(GREGORIAN_1970_S);
    let moments = Moment::new(left_s * 1_000, zone).zip(Moment::new(turn.facts.now_ms, zone));
    let Some((left, now)) = moments.filter(|_| left_s > 0) else { return Vec::new() };
    let mut files = prompt(turn, "vm-received");
    files.extend(day(&left, &now));
    files.push("time/at.wav".to_owned());
    let (hour, minute) = left.clock();
    files.extend(count((hour + 11) % 12 + 1));
    match minute {
        0 => files.push("time/oclock.wav".to_owned()),
        1..10 => files.extend(["time/oh.wav".to_owned(), format!("digits/{minute}.wav")]),
        _ => files.extend(count(minute)),
    }
    files.push(if hour < 12 { "time/a-m.wav" } else { "time/p-m.wav" }.to_owned());
    files
}

fn day(left: &Moment, now: &Moment) -> Vec<String> {
    if left.date() == now.date() {
        return vec!["time/today.wav".to_owned()];
    }
    if Some(left.date()) == now.date().yesterday().ok() {
        return vec!["time/yesterday.wav".to_owned()];
    }
    let weekday = left.date().weekday().to_sunday_zero_offset();
    let month = left.date().month() - 1;
    let mut files = vec![format!("time/day-{weekday}.wav"), format!("time/mon-{month}.wav")];
    files.extend(ordinal(usize::from(left.date().day().unsigned_abs())));
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_said_as_people_say_them() {
        let said = |files: Vec<String>| {
            let words: Vec<_> = files
                .iter()
                .map(|file| file.trim_start_matches("digits/").trim_end_matches(".wav").to_owned())
                .collect();
            words.join(" ")
        };
        for (number, words) in [
            (0, "0"),
            (7, "7"),
            (12, "12"),
            (20, "20"),
            (21, "20 1"),
            (100, "1 hundred"),
            (115, "1 hundred 15"),
            (2_000, "9 hundred 90 9"),
        ] {
            assert_eq!(said(count(number)), words);
        }
        for (day, words) in [(1, "h-1"), (15, "h-15"), (20, "h-20"), (21, "20 h-1"), (30, "h-30")] {
            assert_eq!(said(ordinal(day)), words);
        }
    }
}
