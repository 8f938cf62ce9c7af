//! Sends new messages by email to those who want it.

use fipple_callflow::local_time;
use lettre::Message;
use lettre::message::header::ContentType;
use lettre::message::{Attachment, Mailbox, MultiPart, SinglePart};
use serde_json::Value;

use super::mailer::{Letter, Letters};
use super::template::fill;
use crate::base::email_address::addresses;
use crate::base::external::Problem;
use crate::pbx::media::{SoundId, Sounds, seconds};
use crate::services::outbox::{Fields, Outbox, text};
use crate::store::documents::ACCOUNT_DATABASE;
use crate::store::documents::voicemail::Folder;

/// What an email says unless the account has its own words in `voicemail_email`.
const SUBJECT: &str = "New message from {caller}";
const TEXT: &str = "{caller} has left a message of {seconds} seconds in mailbox {mailbox} on \
                    {time}.\n\nThe recording is attached.\n";

/// What follows that text if the message has a transcript.
const TRANSCRIPT: &str = "\n{transcript}\n";

/// The emails about a new message, one for each receiver. None if nobody wants them.
pub(super) async fn letters(
    outbox: &Outbox,
    sounds: &Sounds,
    (database, document): (&str, &str),
    sender: &Mailbox,
) -> Result<Option<Letters>, Problem> {
    let Some(message) = outbox.fields(database, document).await? else { return Ok(None) };
    let account = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
    let account = outbox.fields(database, account).await?.unwrap_or_default();
    let mailbox = outbox.fields(database, text(&message, "mailbox_id")).await?.unwrap_or_default();
    let owner = outbox.fields(database, text(&mailbox, "owner_id")).await?.unwrap_or_default();
    let (receivers, unreadable) = receivers(&mailbox, &owner);
    if receivers.is_empty() && unreadable.is_empty() {
        return Ok(None);
    }
    let hash = message.get("sound").and_then(|sound| sound.get("hash")?.as_str());
    let sound = match hash.and_then(|hash| SoundId::new(database, hash)) {
        // If no node that works has it, it may be back later.
        Some(id) => Some(sounds.read(&id).await?.ok_or_else(no_sound)?),
        None => None,
    };
    let words = Words { account: &account, mailbox: &mailbox, message: &message };
    let letter = |receiver: Mailbox| {
        let message = words.email(sender, receiver.clone(), sound.clone())?;
        Ok::<_, Problem>(Letter { receiver: receiver.email.to_string(), message })
    };
    let letters = receivers.into_iter().map(letter).collect::<Result<_, _>>()?;
    let is_deleted = mailbox.get("delete_after_notify") == Some(&Value::Bool(true));
    let afterwards = is_deleted.then(|| Folder::Deleted.change().into());
    let mailbox = Some(text(&message, "mailbox_id").to_owned());
    Ok(Some(Letters { letters, unreadable, mailbox, afterwards }))
}

fn no_sound() -> Problem {
    Problem::Later("no node that works has the recording".to_owned())
}

/// The recipients of a mailbox's messages, and the entries that are not valid addresses.
fn receivers(mailbox: &Fields, owner: &Fields) -> (Vec<Mailbox>, Vec<String>) {
    let wants = owner.get("vm_to_email_enabled") != Some(&Value::Bool(false));
    let own = Some(text(owner, "email")).filter(|_| wants);
    let others = mailbox.get("notify_email_addresses").and_then(Value::as_array);
    let others = others.into_iter().flatten().filter_map(Value::as_str);
    let (mut receivers, mut unreadable) = (Vec::new(), Vec::new());
    for address in own.into_iter().chain(others).flat_map(addresses) {
        match address.parse() {
            Ok(receiver) if receivers.contains(&receiver) => {}
            Ok(receiver) => receivers.push(receiver),
            Err(_) => unreadable.push(address.to_owned()),
        }
    }
    (receivers, unreadable)
}

/// What an email is about.
struct Words<'a> {
    account: &'a Fields,
    mailbox: &'a Fields,
    message: &'a Fields,
}

impl Words<'_> {
    fn email(
        &self,
        sender: &Mailbox,
        receiver: Mailbox,
        sound: Option<Vec<u8>>,
    ) -> Result<Message, Problem> {
        let own = |name| {
            self.account.get("voicemail_email")?.get(name)?.as_str().filter(|text| !text.is_empty())
        };
        let length = sound.as_deref().and_then(seconds).unwrap_or(0);
        let subject = self.fill(own("subject").unwrap_or(SUBJECT), length);
        let usual = [TEXT, if self.transcript().is_empty() { "" } else { TRANSCRIPT }].concat();
        let words = self.fill(own("text").unwrap_or(&usual), length);
        let email = Message::builder().from(sender.clone()).to(receiver);
        let email = email.subject(subject.replace(['\r', '\n'], " "));
        let mut parts = MultiPart::mixed().singlepart(SinglePart::plain(words));
        if let Some(sound) = sound {
            let kind = ContentType::parse("audio/wav")
                .map_err(|error| Problem::Final(error.to_string()))?;
            parts = parts.singlepart(Attachment::new("message.wav".to_owned()).body(sound, kind));
        }
        email.multipart(parts).map_err(|error| Problem::Final(error.to_string()))
    }

    fn transcript(&self) -> &str {
        self.message.get("transcription").and_then(|it| it["text"].as_str()).unwrap_or_default()
    }

    /// Replaces the words in braces.
    fn fill(&self, template: &str, length_s: usize) -> String {
        let (name, number) =
            (text(self.message, "caller_name"), text(self.message, "caller_number"));
        let caller = match (name, number) {
            ("", "") => "Somebody".to_owned(),
            ("", one) | (one, "") => one.to_owned(),
            (name, number) if name == number => number.to_owned(),
            (name, number) => format!("{name} ({number})"),
        };
        let zone = [self.mailbox, self.account].map(|fields| text(fields, "timezone"));
        let zone = zone.into_iter().find(|zone| !zone.is_empty()).unwrap_or_default();
        let timestamp = self.message.get("timestamp").and_then(Value::as_u64).unwrap_or_default();
        fill(template, |word| match word {
            "caller" => Some(caller.clone()),
            "caller_name" => Some(name.to_owned()),
            "caller_number" => Some(number.to_owned()),
            "mailbox" => Some(text(self.mailbox, "mailbox").to_owned()),
            "seconds" => Some(length_s.to_string()),
            "time" => Some(local_time(timestamp, zone)),
            "transcript" => Some(self.transcript().to_owned()),
            _ => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn fields(value: Value) -> Fields {
        value.as_object().unwrap().clone()
    }

    #[test]
    fn an_email_says_who_has_called_and_when() {
        let account = fields(json!({ "timezone": "Europe/Berlin" }));
        let mailbox = fields(json!({ "mailbox": "102" }));
        let message = fields(json!({
            "caller_name": "Ann {mailbox}", "caller_number": "101", "timestamp": 63_900_000_000_u64,
        }));
        let words = Words { account: &account, mailbox: &mailbox, message: &message };
        assert_eq!(words.fill(SUBJECT, 7), "New message from Ann {mailbox} (101)");
        let text = words.fill(TEXT, 7);
        assert!(text.contains("of 7 seconds in mailbox 102 on 2024-11-28 09:00"), "{text}");
        assert_eq!(words.fill("{what} {caller_number", 7), "{what} {caller_number");
    }

    #[test]
    fn emails_go_to_the_owner_and_others_unless_he_wants_none() {
        let mailbox = fields(json!({ "notify_email_addresses": ["b@example.com", "nobody"] }));
        let owner = fields(json!({ "email": "a@example.com" }));
        let names = |owner: &Fields| {
            let (all, unreadable) = receivers(&mailbox, owner);
            assert_eq!(unreadable, ["nobody"]);
            all.iter().map(|one| one.email.to_string()).collect::<Vec<_>>()
        };
        assert_eq!(names(&owner), ["a@example.com", "b@example.com"]);
        let quiet = fields(json!({ "email": "a@example.com", "vm_to_email_enabled": false }));
        assert_eq!(names(&quiet), ["b@example.com"]);
        let two = fields(json!({ "email": "c@example.com,b@example.com" }));
        assert_eq!(names(&two), ["c@example.com", "b@example.com"]);
    }
}
