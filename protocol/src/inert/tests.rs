use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::inert;

#[path = "../../../tests/fixtures/rules/mod.rs"]
mod vectors;

/// Texts made of what some parser of FreeSWITCH gives a meaning.
fn hostile() -> impl Strategy<Value = String> {
    let parts = "$ { } \\ ' \" % 25 0 A D d x + - : _ :_: ARRAY:: , | ; [ ] [::1] < > ^^ & / @ é \
                 x-PRE -process \r \n \0 \u{ffff}";
    let parts: Vec<_> = parts.split(' ').chain([" "]).collect();
    prop::collection::vec(select(parts), 0..12).prop_map(|parts| parts.concat())
}

/// `switch_url_decode`, whose `sscanf` skips spaces, takes a sign, and is content with one digit.
fn url_decoded(text: &[u8]) -> Vec<u8> {
    let mut decoded = Vec::new();
    let mut rest = text;
    while let [first, others @ ..] = rest {
        let number = others.trim_ascii_start();
        let parse = |length| {
            let digits = str::from_utf8(number.get(..length)?).ok()?;
            i32::from_str_radix(digits, 16).ok()
        };
        match parse(2).or_else(|| parse(1)).filter(|_| *first == b'%' && others.len() >= 2) {
            Some(value) => {
                decoded.push(value.to_le_bytes()[0]);
                rest = &others[2..];
            }
            None => {
                decoded.push(*first);
                rest = others;
            }
        }
    }
    decoded
}

#[test]
fn the_rules_match_the_shared_vectors() {
    for [rule, text, expected] in vectors::cases("inert") {
        let text = text.replace("<CR>", "\r").replace("<LF>", "\n").replace("<PIPE>", "|");
        let result = match rule.as_str() {
            "token" => Inert::token(&text).into(),
            "number" => Inert::number(&text).into(),
            "name" => Inert::name(&text).into(),
            "plain_name" => plain_name(&text),
            other => panic!("there is no rule {other}"),
        };
        assert_eq!(result.replace('\u{a0}', "<NBSP>"), expected, "{rule} of {text:?}");
    }
}

#[test]
fn only_the_template_and_inert_parts_keep_their_syntax() {
    let names = Inert::join(["a", "b c"], " ");
    assert_eq!(inert!("{{x={}}} {} {}", "1,y=2", names, 7), "{x=1%2Cy=2} a b%20c 7");
}

#[test]
fn a_value_keeps_all_but_what_would_be_expanded() {
    let json = r#"{"price": "$5", "note": "it's 100%"}"#;
    assert_eq!(Inert::value(json), json);
    assert_eq!(Inert::value(r"ARRAY::${a} $\'{b}"), r"ARRAY%3A:%24{a} %24\'{b}");
}

#[test]
fn a_file_with_the_directive_in_a_value_is_repaired() {
    let file =
        "<X-PRE-PROCESS cmd=\"set\"/>\n<user id=\"x-pre-process\" a=\"apeX-Pre-Processing\">";
    let repaired = "<X-PRE-PROCESS cmd=\"set\"/>\n\
                    <user id=\"x-pre&#45;process\" a=\"apeX-Pre&#45;Processing\">";
    assert_eq!(without_directives(file).as_deref(), Some(repaired));
    assert_eq!(without_directives(repaired), None);
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 2000,
        failure_persistence: None,
        ..Default::default()
    })]

    #[test]
    fn no_token_or_name_has_syntax(text in hostile()) {
        for inert in [Inert::token(&text), Inert::number(&text), Inert::name(&text)] {
            let is_syntax = |c: char| c.is_ascii_control() || "${}\\'\",|;<>^".contains(c);
            prop_assert!(!inert.contains(is_syntax) && !inert.contains(":_:"), "{inert}");
        }
        prop_assert!(!Inert::token(&text).contains(' '));
        prop_assert!(!Inert::name(&text).contains(['/', ':', '@', '[', ']', '=']));
    }

    #[test]
    fn making_text_inert_again_changes_nothing(text in hostile()) {
        for rule in [Inert::token, Inert::number, Inert::name, Inert::value] {
            let inert = rule(&text);
            prop_assert_eq!(rule(&inert), inert);
        }
        let name = Inert::name(&text);
        prop_assert_eq!(Inert::name(&plain_name(&name)), name);
    }

    #[test]
    fn no_name_breaks_a_line_however_often_it_is_decoded(text in hostile()) {
        let mut name = Inert::name(&text).as_bytes().to_vec();
        for _ in 0..4 {
            name = url_decoded(&name);
            prop_assert!(!name.iter().any(u8::is_ascii_control), "{name:?}");
        }
    }

    #[test]
    fn no_value_can_come_to_be_expanded(text in hostile()) {
        let value = Inert::value(&text);
        prop_assert!(!value.replace(['\\', '\''], "").contains("${"), "{value}");
        prop_assert_eq!(plain_value(&value), text.replace(char::is_control, ""));
    }

    #[test]
    fn xml_has_nothing_for_the_preprocessor(text in hostile()) {
        let value = Inert::xml(&text).to_ascii_lowercase();
        prop_assert!(!value.contains("x-pre-process") && !value.contains(['$', '<', '>', '"']));
    }
}
