//! Reads the configuration file, with errors for people who do not know TOML.

use clap::{Args, Command};
use fipple_cluster::Remedy;

use super::Settings;
use super::settings::place;
use crate::Error;

/// How the parser's messages begin, and what operators read instead.
const WORDS: [(&str, &str); 3] = [
    ("unknown field", "unknown setting"),
    ("unknown variant", "unknown value"),
    ("missing field", "missing setting"),
];

/// How the messages begin that need an explanation, and the explanation.
const EXPLANATIONS: [(&str, &str); 5] = [
    (
        "string values must be quoted",
        "write text in quotes, such as \"west\", and numbers without a unit",
    ),
    ("key with no value", "write it as NAME = VALUE"),
    ("unclosed array table", "write two brackets at each end, as in [[switch]]"),
    (
        "missing escaped value",
        r"write text with backslashes in single quotes, such as 'C:\api.key'",
    ),
    ("duplicate key", "this is in the file twice"),
];

impl Settings {
    /// Parses the text of a configuration file; `origin` is the file's name.
    ///
    /// # Errors
    /// If the text is not valid TOML, or contains an unknown setting or a wrong value. The error
    /// names the line, but does not show it: the line may contain a password.
    pub fn parse(text: &str, origin: &str) -> Result<Self, Error> {
        if text.contains('\0') {
            let remedy = Remedy::Discard("enter its settings again");
            let detail = format!("it contains null bytes, as after a power failure. {remedy}");
            return Err(Error::Configuration { origin: origin.to_owned(), detail });
        }
        toml::from_str(text).map_err(|error| {
            let start = error.span().map_or(0, |span| span.start);
            let before = text.get(..start).unwrap_or_default();
            let number = before.matches('\n').count() + 1;
            let line = text.lines().nth(number - 1).unwrap_or_default();
            let mut detail = explain(error.message());
            // The parser points at the value: say which setting it belongs to.
            if let Some(key) = before.rsplit('\n').next().and_then(key) {
                detail = format!("{key}: {detail}");
            }
            if error.message() == "duplicate key" && line.starts_with('[') {
                detail += ". If you have several switches or flows, write [[switch]] or [[flow]] \
                           above each of them";
            }
            if line.contains(['\u{a0}', '“', '”', '„', '‘', '’']) {
                detail += ". This line contains curly quotes or a no-break space, probably from a \
                           web page: type them again";
            }
            Error::Configuration { origin: format!("{origin}, line {number}"), detail }
        })
    }
}

/// The key at the beginning of a line, also in an inline table. What follows may be a password.
fn key(line: &str) -> Option<&str> {
    let (key, _) = line.split_once('=')?;
    let is_in_key = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
    key.trim_end().rsplit(|c| !is_in_key(c)).next().filter(|key| !key.is_empty())
}

/// Explains an error, and says where an unknown setting belongs.
fn explain(message: &str) -> String {
    let unknown = message.strip_prefix("unknown field `").and_then(|rest| rest.split('`').next());
    match unknown.and_then(|key| Some((key, right_place(key)?))) {
        Some((key, remedy)) => format!("unknown setting `{key}`: {remedy}"),
        None => in_plain_english(message),
    }
}

/// Says the parser's message without its jargon.
pub(super) fn in_plain_english(message: &str) -> String {
    // "invalid type: integer `7`, expected a string". The value may be a password.
    if (message.starts_with("invalid type") || message.starts_with("invalid value"))
        && let Some((_, expected)) = message.rsplit_once(", expected ")
    {
        return format!("this has to be {}", expected.replace("a string", "text in quotes"));
    }
    if let Some((_, explanation)) = EXPLANATIONS.iter().find(|(said, _)| message.starts_with(said))
    {
        return (*explanation).to_owned();
    }
    let word = WORDS.iter().find(|(said, _)| message.starts_with(said));
    word.map_or_else(|| message.to_owned(), |(said, plain)| message.replacen(said, plain, 1))
}

/// What to write instead of a key that is in the wrong table, or that is a flag or a variable.
fn right_place(key: &str) -> Option<String> {
    let name = key.to_ascii_lowercase().replace('-', "_");
    let name = name.strip_prefix("fipple_").unwrap_or(&name);
    let settings = Settings::augment_args(Command::new("fipple"));
    let setting = settings.get_arguments().find(|setting| {
        let id = setting.get_id().as_str();
        let flag = setting.get_long().unwrap_or_default().replace('-', "_");
        [id, &flag, place(id).1].contains(&name)
    })?;
    Some(match place(setting.get_id().as_str()) {
        (Some(table), right) => format!("write [{table}], and `{right}` below it"),
        (None, right) if right == key => {
            "move it to the top of the file, above the first line in brackets".to_owned()
        }
        (None, right) => format!("the setting is called `{right}`"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(text: &str) -> String {
        let Err(error) = Settings::parse(text, "fipple.toml") else { panic!("accepted: {text}") };
        error.to_string()
    }

    #[test]
    fn an_unknown_setting_is_named_with_its_line_and_the_valid_ones() {
        let said = error("zone = \"west\"\nlistn = \"0.0.0.0:7400\"\n");
        for part in ["fipple.toml, line 2: unknown", "`listn`", "`listen`", "`seeds`", "`switch`"] {
            assert!(said.contains(part), "{part} is not in: {said}");
        }
        let said = error("[[switch]]\nname = \"a\"\nadress = \"h:1\"\n");
        for part in ["line 3", "`adress`", "`address`"] {
            assert!(said.contains(part), "{part} is not in: {said}");
        }
    }

    #[test]
    fn a_setting_in_the_wrong_place_is_sent_to_the_right_one() {
        for (text, remedy) in [
            ("log_level = \"debug\"", "write [log], and `level` below it"),
            ("level = \"debug\"", "write [log], and `level` below it"),
            ("api-tls-key = \"/a.key\"", "write [api_tls], and `key` below it"),
            ("seed = \"h:1\"", "the setting is called `seeds`"),
            ("FIPPLE_API = \"h:1\"", "the setting is called `api`"),
            ("[log]\nweight = 5", "move it to the top of the file"),
        ] {
            let said = error(text);
            assert!(said.contains(remedy), "{text}: {said}");
        }
    }

    #[test]
    fn mistakes_are_explained_without_jargon() {
        for (text, words) in [
            ("zone = west", "zone: write text in quotes"),
            ("zone: west", "write it as NAME = VALUE"),
            ("zone = \"a\"\nzone = \"b\"", "line 2: this is in the file twice"),
            ("[[switch]\nname = \"a\"", "two brackets"),
            ("zone = 5", "zone: this has to be text in quotes"),
            ("zone = “west”", "curly quotes"),
            ("zone =\u{a0}\"west\"", "no-break space"),
            ("weight = -1", "weight: use a whole number from 1 to 65535"),
            ("[[flow]]\nsteps = [\n  { do = answer },\n]", "line 3: do: write text in quotes"),
            ("fallback_seconds = \"a minute\"", "fallback_seconds: use a whole number of seconds"),
            ("listen = \"7401\"", "listen: write it as ADDRESS:PORT, such as"),
            ("seeds = [7400]", "seeds: write it as a list of texts"),
            ("log = \"debug\"", "log: this has to be a table: write [log]"),
            ("[log]\nformat = \"xml\"", "format: unknown value `xml`, expected `text` or `json`"),
            ("api_tls = \"/a.pem\"", "api_tls: this has to be a table: { certificate"),
            ("[api_tls]\nkey = \"C:\\keys\\api.key\"", "in single quotes"),
            ("switch = \"fs1=h:1\"", "write [[switch]]"),
            ("flow = \"night\"", "write [[flow]]"),
            ("[[switch]]\nname = \"a\"", "missing setting `address`"),
            ("[switch]\nname = \"a\"\naddress = \"h:1\"\n[switch]\n", "write [[switch]]"),
            ("[[switch]]\nfence = \"strickt\"", "fence: use strict, snippet or none"),
        ] {
            let said = error(text);
            assert!(said.contains(words), "{text}: {said}");
        }
    }

    #[test]
    fn no_error_shows_a_password() {
        for text in ["switch_password = 12345", "metrics_key = [\"12345\"]", "password = \"12345"] {
            assert!(!error(text).contains("12345"), "{}", error(text));
        }
    }

    #[test]
    fn a_wrong_step_is_named_with_its_flow_and_field() {
        let said = error(
            "[[flow]]\nname = \"night\"\nsteps = [{ do = \"answer\" }, { do = \"play\", fil = \
             \"a\" }]",
        );
        for part in ["fipple.toml", "\"night\"", "step 2", "`fil`", "`file`"] {
            assert!(said.contains(part), "{part} is not in: {said}");
        }
    }

    #[test]
    fn one_value_will_do_where_there_can_be_several() {
        let text = r#"
            seeds = "a:7400, b:7400"
            keep = "zone"
            weight = "5"
            [switch]
            name = "fs1"
            address = "h:1"
            [flow]
            name = "night"
            "#;
        let settings = Settings::parse(text, "fipple.toml").unwrap();
        assert_eq!(settings.seeds.unwrap(), ["a:7400", "b:7400"]);
        assert_eq!((settings.keep.unwrap(), settings.weight), (vec!["zone".to_owned()], Some(5)));
        assert_eq!(settings.switch.unwrap()[0].name, "fs1");
        assert_eq!(settings.flow.unwrap().0[0].name, "night");
    }
}
