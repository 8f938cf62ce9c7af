//! What fipple says and writes in each language. `languages/README.md` explains the files.

mod sentence;
mod template;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::LazyLock;

pub(crate) use sentence::Sentence;
pub use template::fill;

use crate::time::{GREGORIAN_1970_S, Moment};

/// The file of each language, English first.
const FILES: [(&str, &str); 4] = [
    ("en", include_str!("../../languages/en.txt")),
    ("de", include_str!("../../languages/de.txt")),
    ("es", include_str!("../../languages/es.txt")),
    ("fr", include_str!("../../languages/fr.txt")),
];

static LANGUAGES: [LazyLock<Language>; FILES.len()] = [
    LazyLock::new(|| Language::parse(FILES[0])),
    LazyLock::new(|| Language::parse(FILES[1])),
    LazyLock::new(|| Language::parse(FILES[2])),
    LazyLock::new(|| Language::parse(FILES[3])),
];

/// The language of whoever has chosen none.
pub const DEFAULT_LANGUAGE: &str = "en-us";

/// A language as `de` or `de-at`, however it was written. None if the text names no language.
pub fn language_tag(text: &str) -> Option<String> {
    let tag = text.trim().to_ascii_lowercase().replace('_', "-");
    let is_code = |code: &str| {
        (2..=4).contains(&code.len()) && code.bytes().all(|byte| byte.is_ascii_alphanumeric())
    };
    let (language, region) = tag.split_once('-').unwrap_or((&tag, &tag));
    (language.len() <= 3 && is_code(language) && is_code(region)).then_some(tag)
}

/// One language's file.
#[derive(Debug)]
pub struct Language {
    code: &'static str,
    entries: BTreeMap<&'static str, Entry>,
}

#[derive(Debug, Default)]
struct Entry {
    section: &'static str,
    /// In ascending order.
    forms: Vec<Form>,
}

/// An entry's text for the numbers from `least` on.
#[derive(Debug)]
struct Form {
    least: u64,
    divisor: u64,
    text: String,
}

impl Language {
    /// The language of a tag such as `de-at`, if fipple has it.
    pub fn of(tag: &str) -> Option<&'static Self> {
        let tag = language_tag(tag)?;
        let place = FILES.iter().position(|(code, _)| tag.split('-').next() == Some(code))?;
        Some(&LANGUAGES[place])
    }

    /// The same, or else English.
    pub fn or_english(tag: Option<&str>) -> &'static Self {
        tag.and_then(Self::of).unwrap_or_else(Self::english)
    }

    pub(crate) fn english() -> &'static Self {
        &LANGUAGES[0]
    }

    /// Whether the switch's stock files say its prompts.
    pub fn is_english(&self) -> bool {
        self.code == FILES[0].0
    }

    /// The codes of all, such as `de`.
    pub fn codes() -> impl Iterator<Item = &'static str> {
        FILES.into_iter().map(|(code, _)| code)
    }

    fn parse((code, file): (&'static str, &'static str)) -> Self {
        let (mut entries, mut section, mut last) = (BTreeMap::<_, Entry>::new(), "", "");
        for line in file.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            if line.starts_with(' ') {
                let form = entries.get_mut(last).and_then(|entry| entry.forms.last_mut());
                form.into_iter().for_each(|form| form.text.extend([" ", line.trim()]));
            } else if let Some((key, text)) = line.split_once(" =") {
                let numbered = key.rsplit_once('.').and_then(|(name, range)| {
                    let (least, divisor) = range.split_once('/').unwrap_or((range, range));
                    Some((name, least.parse().ok()?, divisor.parse().ok()?))
                });
                let (name, least, divisor) = numbered.unwrap_or((key, 0, 1));
                let entry = entries.entry(name).or_insert(Entry { section, forms: Vec::new() });
                let text = text.trim().to_owned();
                entry.forms.push(Form { least, divisor: u64::max(divisor, 1), text });
                last = name;
            } else {
                section = line.trim_matches(['[', ']']);
            }
        }
        Self { code, entries }
    }

    fn form(&self, name: &str, number: u64) -> Option<&Form> {
        self.entries.get(name)?.forms.iter().rfind(|form| form.least <= number)
    }

    /// The names of the fixed prompts.
    pub(crate) fn prompts(&self) -> impl Iterator<Item = &'static str> {
        let all = self.entries.iter();
        all.filter(|(name, entry)| entry.section == "prompts" && !name.contains('.'))
            .map(|(name, _)| *name)
    }

    /// The stock files that fipple plays, such as `digits/4.wav`. Some come several times.
    pub fn stock_files() -> impl Iterator<Item = String> {
        let forms = Self::english().entries.values().flat_map(|entry| &entry.forms);
        let marks = forms.flat_map(|form| form.text.split('<').skip(1));
        let named = marks.filter_map(|rest| Some(format!("{}.wav", rest.split_once('>')?.0)));
        named.chain((b'a'..=b'z').map(|code| format!("ascii/{code}.wav")))
    }

    /// What a stock file such as `digits/4.wav` says; none if no prompt has it.
    pub fn stock_text(file: &str) -> Option<String> {
        let name = file.strip_suffix(".wav")?;
        let letter = name.strip_prefix("ascii/").and_then(|code| code.parse::<u8>().ok());
        if let Some(letter) = letter.filter(u8::is_ascii_alphabetic) {
            return Some(char::from(letter.to_ascii_uppercase()).into());
        }
        let mark = format!("<{name}>");
        let forms = Self::english().entries.values().flat_map(|entry| &entry.forms);
        let before = forms.filter_map(|form| form.text.split_once(&mark)).map(|(before, _)| before);
        // Values, and parts with files of their own, are not in this file.
        let part = |name: &str| {
            let text = Self::english().form(name, 0).map(|form| form.text.clone());
            Some(text.filter(|text| !text.contains(['<', '{'])).unwrap_or_default())
        };
        let texts = before.filter_map(|before| before.rsplit(['>', '[']).next());
        let texts = texts.map(|text| fill(text, part).trim().to_owned());
        // The shortest has no period from the end of a sentence.
        texts.filter(|text| !text.is_empty()).min_by_key(String::len)
    }

    /// Whether an account's media can replace this entry.
    fn is_replaceable(&self, name: &str) -> bool {
        self.entries.get(name).is_some_and(|entry| ["prompts", "parts"].contains(&entry.section))
    }

    /// An entry of the section `[emails]`, with its values still in braces.
    pub fn email(&self, name: &str) -> String {
        self.form(name, 0).map(|form| form.text.replace(r"\n", "\n")).unwrap_or_default()
    }

    /// An entry of that section with these values.
    pub fn filled(&self, name: &str, values: &[(&str, &str)]) -> String {
        let value = |wanted: &str| values.iter().find(|(name, _)| *name == wanted);
        fill(&self.email(name), |wanted| value(wanted).map(|(_, value)| (*value).to_owned()))
    }

    /// A number of things in an email, such as `2 pages`.
    pub fn counted(&self, things: &str, count: u64) -> String {
        let text = self.form(things, count).map_or("", |form| &form.text);
        text.replace("{n}", &count.to_string())
    }

    /// A time in Gregorian seconds, as an email shows it in a time zone.
    pub fn written_time(&self, gregorian_s: u64, timezone: &str) -> String {
        let unix_ms = gregorian_s.saturating_sub(GREGORIAN_1970_S).saturating_mul(1_000);
        let Some(moment) = Moment::new(unix_ms, timezone) else { return String::new() };
        let (date, (hour, minute)) = (moment.date(), moment.clock());
        fill(&self.email("when"), |name| match name {
            "year" => Some(date.year().to_string()),
            "month" => Some(format!("{:02}", date.month())),
            "day" => Some(format!("{:02}", date.day())),
            "hour" => Some(format!("{hour:02}")),
            "minute" => Some(format!("{minute:02}")),
            _ => None,
        })
    }
}

/// Whether a media's `prompt_id` names something that fipple says.
pub fn is_prompt(name: &str) -> bool {
    !name.contains('.') && Language::english().is_replaceable(name)
}
