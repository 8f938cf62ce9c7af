//! An email to one recipient, and its headers.

use fipple_base::external::Problem;
use fipple_base::message;
use fipple_callflow::language::Language;
use fipple_callflow::number::formatted;
use fipple_model::{Fields, Party, no_fields};
use lettre::Message;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::message::{Attachment, Mailbox, MultiPart, SinglePart};

/// The language of a user's emails: their own, or else the account's.
pub(super) fn language_of(account: &Fields, user: &Fields) -> &'static Language {
    Language::or_english(Party::of(no_fields(), Some(user), account).language())
}

pub(super) struct Letter {
    pub(super) receiver: Mailbox,
    pub(super) subject: String,
    pub(super) text: String,
    pub(super) file: Option<File>,
}

/// An attachment.
#[derive(Clone)]
pub(super) struct File {
    pub(super) name: &'static str,
    pub(super) content_type: &'static str,
    pub(super) bytes: Vec<u8>,
}

/// A caller, as an email to somebody in `country` names them.
pub(super) fn caller_in(language: &Language, country: &str, name: &str, number: &str) -> String {
    let [name, number] = [name, number].map(|it| formatted(it, country));
    match (name.as_str(), number.as_str()) {
        ("", "") => language.email("somebody"),
        ("", one) | (one, "") => one.to_owned(),
        (name, number) if name == number => number.to_owned(),
        (name, number) if number.starts_with('(') => format!("{name} {number}"),
        (name, number) => format!("{name} ({number})"),
    }
}

impl Letter {
    /// One with only text.
    pub(super) fn plain(to: &str, subject: &str, text: &str) -> Result<Self, Problem> {
        let receiver = to.parse().map_err(|_| {
            Problem::Final(message!("{0} is not an email address", format!("{to:?}")))
        })?;
        Ok(Self { receiver, subject: subject.to_owned(), text: text.to_owned(), file: None })
    }

    pub(super) fn address(&self) -> &str {
        self.receiver.email.as_ref()
    }

    /// The same `occasion` gives the same Message-ID, so a mailbox drops what is sent again.
    pub(super) fn message(&self, sender: &Mailbox, occasion: &str) -> Result<Message, Problem> {
        let failed = |error: &dyn ToString| Problem::Final(error.to_string().into());
        let id = md5::compute(format!("{occasion} {}", self.address()));
        // Keeps out-of-office replies away (RFC 3834).
        let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
        let head = Message::builder()
            .from(sender.clone())
            .to(self.receiver.clone())
            .subject(self.subject.replace(['\r', '\n'], " "))
            .message_id(Some(format!("<{id:x}@{}>", sender.email.domain())))
            .raw_header(HeaderValue::new(automatic, "auto-generated".to_owned()));
        let text = SinglePart::plain(self.text.clone());
        let message = match self.file.clone() {
            None => head.singlepart(text),
            Some(File { name, content_type, bytes }) => {
                let kind = ContentType::parse(content_type).map_err(|error| failed(&error))?;
                let file = Attachment::new(name.to_owned()).body(bytes, kind);
                head.multipart(MultiPart::mixed().singlepart(text).singlepart(file))
            }
        };
        message.map_err(|error| failed(&error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_email_has_its_own_lasting_id_and_names_its_charset() {
        let sender = "Phones <pbx@office.example>".parse().unwrap();
        let message = |to: &str, occasion: &str| {
            Letter::plain(to, "Bäckerei", "Grüße").unwrap().message(&sender, occasion).unwrap()
        };
        let id =
            |to, occasion| message(to, occasion).headers().get_raw("Message-ID").map(String::from);
        assert!(id("a@x.example", "1").unwrap().ends_with("@office.example>"));
        assert_eq!(id("a@x.example", "1"), id("a@x.example", "1"));
        assert_ne!(id("a@x.example", "1"), id("b@x.example", "1"));
        assert_ne!(id("a@x.example", "1"), id("a@x.example", "2"));
        let text = String::from_utf8(message("a@x.example", "1").formatted()).unwrap();
        assert!(text.contains("MIME-Version: 1.0") && text.contains("charset=utf-8"), "{text}");
    }
}
