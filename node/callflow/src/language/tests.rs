use std::collections::BTreeSet;

use jiff::civil::{date, time};

use super::*;
use crate::vectors;

fn all() -> impl Iterator<Item = &'static Language> {
    LANGUAGES.iter().map(|language| &**language)
}

fn number(whole: u64) -> Sentence<'static> {
    Sentence::Number { is_negative: false, whole, fraction: "" }
}

fn placeholders(entry: &Entry) -> BTreeSet<&str> {
    let all = entry.forms.iter().flat_map(|form| form.text.split('{').skip(1));
    all.filter_map(|rest| Some(rest.split_once('}')?.0)).collect()
}

#[test]
fn each_language_has_every_entry_and_every_value_of_an_email() {
    for language in all() {
        for (name, english) in &Language::english().entries {
            let is_needed = ["prompts", "sentences", "emails"].contains(&english.section);
            if is_needed && !name.ends_with(".engine") {
                let own = language.entries.get(name);
                let own = own.unwrap_or_else(|| panic!("{} lacks {name}", language.code));
                if english.section == "emails" {
                    assert_eq!(placeholders(own), placeholders(english), "{}", language.code);
                }
            }
        }
    }
}

#[test]
fn each_placeholder_names_a_value_or_an_entry() {
    let values = "n times rest extension whole fraction amount weekday month day year hour hour12 \
                  minute";
    for language in all() {
        for (name, entry) in language.entries.iter().filter(|(_, it)| it.section != "emails") {
            assert!(entry.forms.is_sorted_by(|a, b| a.least < b.least), "{name} is out of order");
            for word in placeholders(entry).into_iter().flat_map(str::split_whitespace) {
                let is_known =
                    language.entries.contains_key(word) || values.split(' ').any(|it| it == word);
                assert!(is_known, "{}: {name} has {word}", language.code);
            }
        }
    }
}

#[test]
fn no_two_numbers_sound_the_same() {
    for language in all() {
        let numbers = (0..2_200).chain((2_200..999_999_999).step_by(777_773));
        let texts: Vec<_> = numbers.map(|it| language.text(number(it))).collect();
        assert_eq!(BTreeSet::from_iter(&texts).len(), texts.len(), "{}", language.code);
    }
}

#[test]
fn numbers_have_their_languages_order() {
    let expected = [
        (21, ["twenty one", "einundzwanzig", "veintiuno", "vingt-et-un"]),
        (71, ["seventy one", "einundsiebzig", "setenta y uno", "soixante-et-onze"]),
        (97, ["ninety seven", "siebenundneunzig", "noventa y siete", "quatre-vingt-dix-sept"]),
        (100, ["one hundred", "einhundert", "cien", "cent"]),
        (500, ["five hundred", "fünfhundert", "quinientos", "cinq cents"]),
        (1_001, ["one thousand one", "eintausendeins", "mil uno", "mille un"]),
        (
            31_000,
            [
                "thirty one thousand",
                "einunddreißigtausend",
                "treinta y un mil",
                "trente-et-un mille",
            ],
        ),
        (2_000_000, ["two million", "zwei Millionen", "dos millones", "deux millions"]),
    ];
    for (whole, words) in expected {
        assert_eq!(Vec::from_iter(all().map(|it| it.text(number(whole)))), words);
    }
}

#[test]
fn stock_files_say_numbers_and_dates() {
    let files = |sentence| {
        let files = Language::english().phrase(sentence, &|_| None).files.join(" ");
        files.replace("digits/", "").replace("time/", "").replace(".wav", "")
    };
    assert_eq!(files(number(115)), "1 hundred 15");
    assert_eq!(files(number(2_000)), "2 thousand");
    assert_eq!(files(Sentence::Date(date(2027, 1, 31))), "day-0 mon-0 30 h-1 20 20 7");
    assert_eq!(files(Sentence::Date(date(1905, 12, 20))), "day-3 mon-11 h-20 19 oh 5");
    assert_eq!(files(Sentence::Time(time(0, 5, 0, 0))), "12 oh 5 a-m");
    assert_eq!(files(Sentence::Time(time(12, 0, 0, 0))), "12 oclock p-m");
    assert!(Language::english().prompts().all(|name| !files(Sentence::Prompt(name)).is_empty()));
}

#[test]
fn positions_match_the_shared_vectors() {
    for [position, expected] in vectors::cases("positions") {
        let phrase =
            Language::english().phrase(Sentence::Position(position.parse().unwrap()), &|_| None);
        let digits = phrase.files.iter().filter_map(|it| it.strip_prefix("digits/"));
        assert_eq!(Vec::from_iter(digits).join(" ").replace(".wav", ""), expected);
    }
}

#[test]
fn a_tag_is_read_however_it_is_written() {
    assert_eq!(language_tag(" de_AT").as_deref(), Some("de-at"));
    assert_eq!(Language::of("es-419").map(|it| it.code), Some("es"));
    assert!(Language::of("it-it").is_none());
    for other in ["", "german", "de-", "../x", "d\u{e9}"] {
        assert_eq!(language_tag(other), None, "{other}");
    }
}

#[test]
fn an_email_has_its_languages_plurals_and_dates() {
    let (german, french) = (Language::or_english(Some("de")), Language::or_english(Some("fr-ca")));
    assert_eq!(
        [0, 1, 2].map(|it| german.counted("pages", it)),
        ["0 Seiten", "1 Seite", "2 Seiten"]
    );
    assert_eq!([0, 1, 2].map(|it| french.counted("pages", it)), ["0 page", "1 page", "2 pages"]);
    assert_eq!(german.written_time(63_900_000_000, "Europe/Berlin"), "28.11.2024 um 09:00 Uhr");
    assert_eq!(german.filled("fax.subject", &[("from", "{to}"), ("to", "2")]), "Fax von {to}");
}
