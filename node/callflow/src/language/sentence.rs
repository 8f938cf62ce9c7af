//! Puts a sentence into words, and in English also into stock files.

use jiff::civil::{Date, Time};

use super::Language;

/// Something that fipple says by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sentence<'a> {
    /// A fixed prompt, by its name.
    Prompt(&'a str),
    /// The greeting of the mailbox with this number, until its owner records one.
    Absent(&'a str),
    NewMessages(u64),
    SavedMessages(u64),
    /// When a message was left, and today's date.
    Received(Date, Time, Date),
    /// A caller's position in a queue.
    Position(u64),
    /// Digits and letters, one by one.
    Characters(&'a str),
    /// A person's name, which stock files can only spell: the name, and its plain letters.
    Name(&'a str, &'a str),
    /// `fraction` has the digits after the decimal point.
    Number {
        is_negative: bool,
        whole: u64,
        fraction: &'a str,
    },
    Date(Date),
    Time(Time),
    DateAndTime(Date, Time),
}

/// A sentence in one language.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Phrase {
    pub(crate) text: String,
    /// What plays without an engine. Only English has any.
    pub(crate) files: Vec<String>,
    /// Whether one of them is the account's own.
    pub(crate) has_recording: bool,
}

enum Value {
    Number(u64),
    Phrase(Phrase),
}

type Values = Vec<(&'static str, Value)>;

/// Finds the file with which an account has replaced a prompt.
type Recordings<'a> = &'a dyn Fn(&str) -> Option<String>;

fn date_values(date: Date) -> Values {
    let weekday = date.weekday().to_monday_one_offset();
    let parts = [("weekday", weekday), ("month", date.month()), ("day", date.day())];
    let parts = parts.map(|(name, part)| (name, Value::Number(part.unsigned_abs().into())));
    let year = ("year", Value::Number(date.year().unsigned_abs().into()));
    parts.into_iter().chain([year]).collect()
}

fn time_values(time: Time) -> Values {
    let [hour, minute] = [time.hour(), time.minute()].map(|part| u64::from(part.unsigned_abs()));
    let parts = [("hour", hour), ("hour12", (hour + 11) % 12 + 1), ("minute", minute)];
    parts.into_iter().map(|(name, part)| (name, Value::Number(part))).collect()
}

fn both_values(date: Date, time: Time) -> Values {
    date_values(date).into_iter().chain(time_values(time)).collect()
}

impl Language {
    /// A sentence as text.
    pub(crate) fn text(&self, sentence: Sentence<'_>) -> String {
        self.phrase(sentence, &|_| None).text
    }

    pub(crate) fn phrase(&self, sentence: Sentence<'_>, recordings: Recordings<'_>) -> Phrase {
        let mut writer = Writer { language: self, recordings, phrase: Phrase::default() };
        writer.sentence(sentence);
        let text = Vec::from_iter(writer.phrase.text.split_whitespace()).join(" ");
        Phrase { text: text.replace(" .", ".").replace(" ,", ","), ..writer.phrase }
    }
}

struct Writer<'a> {
    language: &'a Language,
    recordings: Recordings<'a>,
    phrase: Phrase,
}

impl Writer<'_> {
    fn sentence(&mut self, sentence: Sentence<'_>) {
        match sentence {
            Sentence::Prompt(name) => self.entry(name, &[]),
            Sentence::Absent(number) => {
                self.entry("absent", &[("extension", self.value(Sentence::Characters(number)))]);
            }
            Sentence::NewMessages(count) => self.numbered("new_messages", count),
            Sentence::SavedMessages(count) => self.numbered("saved_messages", count),
            Sentence::Received(date, time, today) => {
                let name = match today.since(date).map(|span| span.get_days()) {
                    Ok(0) => "received_today",
                    Ok(1) => "received_yesterday",
                    _ => "received_earlier",
                };
                self.entry(name, &both_values(date, time));
            }
            Sentence::Position(position) => self.numbered("position", position),
            Sentence::Characters(text) => self.characters(text),
            Sentence::Name(name, letters) => {
                self.characters(letters);
                name.clone_into(&mut self.phrase.text);
            }
            Sentence::Number { is_negative: true, whole, fraction } => {
                let amount = self.value(Sentence::Number { is_negative: false, whole, fraction });
                self.entry("negative", &[("amount", amount)]);
            }
            Sentence::Number { whole, fraction: "", .. } => self.numbered("number", whole),
            Sentence::Number { whole, fraction, .. } => {
                let fraction = self.value(Sentence::Characters(fraction));
                self.entry("decimal", &[("whole", Value::Number(whole)), ("fraction", fraction)]);
            }
            Sentence::Date(date) => self.entry("date", &date_values(date)),
            Sentence::Time(time) => self.entry("time", &time_values(time)),
            Sentence::DateAndTime(date, time) => {
                self.entry("date_and_time", &both_values(date, time));
            }
        }
    }

    fn value(&self, sentence: Sentence<'_>) -> Value {
        Value::Phrase(self.language.phrase(sentence, self.recordings))
    }

    fn characters(&mut self, text: &str) {
        for character in text.chars() {
            match character {
                '0'..='9' => self.numbered("number", character.to_digit(10).unwrap_or(0).into()),
                '*' => self.entry("star", &[]),
                '#' => self.entry("pound", &[]),
                '+' => self.entry("plus", &[]),
                _ if character.is_ascii_alphabetic() => {
                    self.phrase.text.push(character.to_ascii_uppercase());
                    let code = u32::from(character.to_ascii_lowercase());
                    self.phrase.files.push(format!("ascii/{code}.wav"));
                }
                _ => {}
            }
            self.phrase.text.push(' ');
        }
    }

    fn entry(&mut self, name: &str, values: &[(&str, Value)]) {
        if self.language.is_replaceable(name)
            && let Some(file) = (self.recordings)(name)
        {
            self.phrase.files.push(file);
            self.phrase.has_recording = true;
        } else if let Some(form) = self.language.form(name, 0) {
            self.expand(&form.text, values, true);
        }
    }

    fn numbered(&mut self, name: &str, number: u64) {
        let Some(form) = self.language.form(name, number) else { return };
        let (times, rest) = (number / form.divisor, number % form.divisor);
        let values = [("n", number), ("times", times), ("rest", rest)];
        self.expand(&form.text, &values.map(|(name, it)| (name, Value::Number(it))), rest > 0);
    }

    fn expand(&mut self, mut template: &str, values: &[(&str, Value)], has_rest: bool) {
        while let Some(at) = template.find(['{', '<', '[']) {
            self.phrase.text.push_str(&template[..at]);
            let end = match template.as_bytes()[at] {
                b'{' => '}',
                b'<' => '>',
                _ => ']',
            };
            let (inside, after) = template[at + 1..].split_once(end).unwrap_or_default();
            match end {
                '}' => self.placeholder(inside, values),
                '>' => self.phrase.files.push(format!("{inside}.wav")),
                _ if has_rest => self.expand(inside, values, has_rest),
                _ => {}
            }
            template = after;
        }
        self.phrase.text.push_str(template);
    }

    fn placeholder(&mut self, inside: &str, values: &[(&str, Value)]) {
        let (name, forms) = inside.split_once(' ').unwrap_or((inside, "number"));
        match values.iter().find(|(own, _)| *own == name) {
            Some((_, Value::Number(number))) => self.numbered(forms, *number),
            Some((_, Value::Phrase(phrase))) => {
                self.phrase.text.push_str(&phrase.text);
                self.phrase.files.extend_from_slice(&phrase.files);
            }
            None => self.entry(name, values),
        }
    }
}
