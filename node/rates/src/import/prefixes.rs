//! The prefixes in a row: one or a list, with ranges, and with the country code apart.

use fipple_message::{Message, message};
use fipple_sheet::quoted;

use crate::Prefix;

/// The most prefixes in one range. A larger one is a typing error.
const RANGE_MAX: u64 = 10_000;

/// The country codes with two digits. 1 and 7 have one, and all others three.
const SHORT_CODES: &str = "20 27 30 31 32 33 34 36 39 40 41 43 44 45 46 47 48 49 51 52 53 54 55 56 \
    57 58 60 61 62 63 64 65 66 81 82 84 86 90 91 92 93 94 95 98";

fn is_country_code(digits: &str) -> bool {
    let is_short = |start: &str| SHORT_CODES.split(' ').any(|code| code == start);
    match digits.len() {
        1 => digits == "1" || digits == "7",
        2 => is_short(digits),
        3 => !digits.starts_with(['1', '7']) && !digits.get(..2).is_some_and(is_short),
        _ => false,
    }
}

/// Without what people dial before a country code. Excel users put an apostrophe before digits.
fn international(text: &str) -> &str {
    let text = text.trim_start_matches('\'');
    let rest = ["+", "011", "00"].iter().find_map(|start| text.strip_prefix(start));
    rest.unwrap_or(text).trim_start()
}

/// Reads a cell with whole prefixes: `4930`, `+49 30`, `4930, 4940`, `61 38,39` or `4930-4939`.
pub(super) fn whole(cell: &str) -> Result<Vec<Prefix>, Message> {
    refuse_shortened(cell)?;
    refuse_grouped(cell, 3)?;
    let (mut prefixes, mut country) = (Vec::new(), "");
    for item in items(cell) {
        let plain = international(item);
        // North Americans write 1-212.
        let apart = plain.strip_prefix("1-").map(|rest| ("1", rest));
        let apart = apart.or(plain.split_once(' ').filter(|(_, rest)| !rest.starts_with('-')));
        let rest = match apart {
            Some((code, rest)) if is_country_code(code) => {
                country = code;
                rest
            }
            Some(_) => {
                return Err(message!("{0} may be one prefix or several: use commas", quoted(cell)));
            }
            None if plain != item => {
                country = "";
                plain
            }
            None => plain,
        };
        // `49-30` is no range, and `30-49` may be none.
        let ends = rest.split_once('-').filter(|_| country.is_empty());
        if ends.is_some_and(|(first, last)| first.get(..2) != last.trim().get(..2)) {
            return Err(unclear_range(cell));
        }
        add(&mut prefixes, country, rest, cell)?;
    }
    if prefixes.is_empty() { Err("it has no prefix".into()) } else { Ok(prefixes) }
}

/// Reads a country code, and a cell with what follows it: nothing, `30`, `38,39` or `150-159`.
pub(super) fn apart(country: &str, cell: &str) -> Result<Vec<Prefix>, Message> {
    if cell.is_empty() {
        return whole(country);
    }
    refuse_shortened(cell)?;
    // Area codes come in lists such as 150,151.
    refuse_grouped(cell, 2)?;
    let (country, mut prefixes) = (international(country), Vec::new());
    if country.is_empty() {
        return Err("it has no country code".into());
    }
    items(cell).try_for_each(|item| add(&mut prefixes, country, item, cell))?;
    Ok(prefixes)
}

/// Whether a cell with prefixes begins with a country code.
pub(super) fn begins_with(cell: &str, country: &str) -> bool {
    international(cell).starts_with(international(country))
}

fn items(cell: &str) -> impl Iterator<Item = &str> {
    cell.split([',', ';', '\n']).map(str::trim).filter(|item| !item.is_empty())
}

fn refuse_shortened(cell: &str) -> Result<(), Message> {
    if cell.to_uppercase().contains("E+") {
        return Err(message!(
            "a spreadsheet has shortened the prefix to {0}, and its last digits are lost: \
             import the file as the carrier sent it",
            quoted(cell)
        ));
    }
    Ok(())
}

/// Refuses a list that looks like a number with thousands separators, and at most so many digits
/// before the first.
fn refuse_grouped(cell: &str, first_max: usize) -> Result<(), Message> {
    let is_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    let is_grouped = cell.split_once(',').is_some_and(|(first, rest)| {
        first.len() <= first_max && rest.split(',').all(|part| part.len() == 3 && is_digits(part))
    });
    if is_grouped {
        return Err(message!(
            "{0} may be one prefix or several: remove the thousands separator, or put a space \
             after each comma",
            quoted(cell)
        ));
    }
    Ok(())
}

fn unclear_range(cell: &str) -> Message {
    message!("{0} may be one prefix or a range: write it as 4930, or as 4930-4939", quoted(cell))
}

/// Adds a prefix or a range of them.
fn add(prefixes: &mut Vec<Prefix>, country: &str, item: &str, cell: &str) -> Result<(), Message> {
    // Programs that take prefixes for numbers write 49.0.
    let item = item.strip_suffix(".0").unwrap_or(item).replace([' ', '(', ')'], "");
    let prefix = |rest: &str| {
        let digits = format!("{country}{rest}");
        let wrong =
            || message!("{0} is not a prefix with a country code, such as 4930", quoted(cell));
        Prefix::new(&digits).filter(|_| !digits.starts_with('0')).ok_or_else(wrong)
    };
    let Some((first, last)) = item.split_once('-') else {
        prefixes.push(prefix(&item)?);
        return Ok(());
    };
    let width = first.len();
    let ends = first.parse::<u64>().ok().zip(last.parse::<u64>().ok());
    let ends = ends.filter(|(from, to)| width == last.len() && from < to && to - from < RANGE_MAX);
    let (from, to) = ends.ok_or_else(|| unclear_range(cell))?;
    if prefixes.len() > crate::DECK_ENTRIES_MAX {
        return Err("it has too many prefixes".into());
    }
    for number in from..=to {
        prefixes.push(prefix(&format!("{number:0width$}"))?);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(prefixes: Result<Vec<Prefix>, Message>) -> String {
        prefixes.unwrap().iter().map(Prefix::to_string).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn prefixes_are_joined_and_expanded() {
        for (cell, expected) in [
            ("004930", "4930"),
            ("49.0", "49"),
            ("351, 352", "351 352"),
            ("+52 33", "5233"),
            ("011 44 20 7", "44207"),
            ("1-212", "1212"),
            ("61 38,39", "6138 6139"),
            ("61 38, +4930", "6138 4930"),
            ("4930; 4940", "4930 4940"),
            ("4930 - 4932", "4930 4931 4932"),
            ("49 150-152", "49150 49151 49152"),
        ] {
            assert_eq!(shown(whole(cell)), expected, "{cell}");
        }
        assert_eq!(shown(apart("+39", "06, 08-10")), "3906 3908 3909 3910");
        assert_eq!(shown(apart("49", "")), "49");
        assert_eq!(shown(apart("49", "150,151")), "49150 49151");
        assert!(apart("49", "1,511").is_err());
    }

    #[test]
    fn what_can_be_read_in_two_ways_is_refused() {
        for (cell, reason) in [
            ("4,93E+11", "last digits are lost"),
            ("4,915", "thousands separator"),
            ("212,555", "thousands separator"),
            ("30-49", "one prefix or a range"),
            ("353-87", "one prefix or a range"),
            ("4930-39", "one prefix or a range"),
            ("4930 4940", "use commas"),
            ("030", "with a country code"),
            ("49x", "not a prefix"),
            ("", "no prefix"),
        ] {
            assert!(whole(cell).unwrap_err().contains(reason), "{cell}");
        }
    }
}
