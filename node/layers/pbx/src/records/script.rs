//! The commands and answers of `fipple_records.lua`, which hands over the switch's files.

use fipple_base::percent;
use fipple_control::switch::scripts::Script;
use fipple_protocol::Inert;

/// The end of each file's name. The leg's UUID comes before it.
const SUFFIXES: [&str; 2] = [".cdr.json", ".cdr.xml"];

/// What the script says about a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Content<'a> {
    /// Everything that the switch has written.
    Whole(&'a str),
    /// The switch is still writing it, or it is damaged.
    Part(&'a str),
    /// Why the switch cannot read it.
    Failed(&'a str),
    /// There is no such file any more.
    Gone,
}

/// The command that returns the content of files.
pub(super) fn read(names: &[String]) -> Inert {
    Script::RECORDS.verb("read").args(names).line()
}

/// The command that lists the legs whose files may still come. Older scripts refuse it.
pub(super) fn pending() -> Inert {
    Script::RECORDS.verb("pending").line()
}

/// Whether a name can be an argument of the script. Others could change the command.
pub(super) fn is_name(name: &str) -> bool {
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"%._-".contains(&byte);
    name.len() <= 1_024 && stem(name).is_some() && name.bytes().all(fits)
}

/// Splits a line of the answer to [`read`] into the file's name and its content.
pub(super) fn file(line: &str) -> Option<(&str, Content<'_>)> {
    let (name, rest) = line.split_once(' ')?;
    let (state, content) = rest.split_once(' ').unwrap_or((rest, ""));
    let content = match state {
        "whole" => Content::Whole(content),
        "part" => Content::Part(content),
        "failed" => Content::Failed(content),
        "gone" => Content::Gone,
        _ => return None,
    };
    is_name(name).then_some((name, content))
}

/// The UUID of the leg that a file is about. The script writes unusual characters as `%XX`.
pub(super) fn uuid_of(name: &str) -> String {
    percent::decoded(stem(name).unwrap_or(name)).into_owned()
}

/// The names that a leg's file can have.
pub(super) fn names_of(uuid: &str) -> Vec<String> {
    let names = SUFFIXES.map(|suffix| format!("{}{suffix}", percent::encoded(uuid)));
    names.into_iter().filter(|name| is_name(name)).collect()
}

fn stem(name: &str) -> Option<&str> {
    SUFFIXES.iter().find_map(|suffix| name.strip_suffix(suffix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_of_the_script_are_read() {
        assert_eq!(
            file("a.cdr.json whole {\"a\": 1} "),
            Some(("a.cdr.json", Content::Whole("{\"a\": 1} ")))
        );
        assert_eq!(file("a.cdr.json part "), Some(("a.cdr.json", Content::Part(""))));
        assert_eq!(file("a.cdr.json gone"), Some(("a.cdr.json", Content::Gone)));
        assert_eq!(file("a.cdr.json"), None);
    }

    #[test]
    fn a_name_cannot_change_the_command() {
        assert!(
            is_name("0c35788b-c195-4cf4-ba0d-c4873bb0f06b.cdr.json") && is_name("a%20b.cdr.json")
        );
        for name in
            ["a b.cdr.json", "a.json", "../a.cdr.json", "a\n\napi x.cdr.json", ";x.cdr.json"]
        {
            assert!(!is_name(name), "{name}");
        }
        assert_eq!(uuid_of("a%20b%C3%A9.cdr.json"), "a b\u{e9}");
        assert_eq!(uuid_of("100%.cdr.json"), "100%");
        assert_eq!(uuid_of("%\u{e9}x.cdr.json"), "%\u{e9}x");
    }
}
