//! Sends new messages by email to those who want it.

use fipple_base::email_address::addresses;
use fipple_base::external::Problem;
use fipple_callflow::language::{Language, fill};
use fipple_callflow::number::account_country;
use fipple_model::{
    Account, Audio, Fields, Folder, Mailbox as VoicemailBox, Message as Voicemail, User,
};
use fipple_pbx::media::{SoundId, Sounds, seconds};
use fipple_store::documents::ACCOUNT_DATABASE;
use lettre::message::Mailbox;
use serde_json::Value;

use super::letter::{File, Letter, caller_in, language_of};
use super::mailer::{Afterwards, Letters};
use crate::runtime::outbox::Outbox;

/// What follows the usual text if the message has a transcript.
const TRANSCRIPT: &str = "\n{transcript}\n";

/// The emails about a new message, one for each receiver. None if nobody wants them.
pub(super) async fn letters(
    outbox: &Outbox,
    sounds: &Sounds,
    (database, document): (&str, &str),
) -> Result<Option<Letters>, Problem> {
    let Some(message) = outbox.fields(database, document).await? else { return Ok(None) };
    let (audio, message) = (Audio(&message), Voicemail(&message));
    let account_id = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
    let account = outbox.fields(database, account_id).await?.unwrap_or_default();
    let mailbox = outbox.fields(database, message.mailbox_id()).await?.unwrap_or_default();
    let mailbox = VoicemailBox::new(message.mailbox_id(), &mailbox);
    let owner_id = mailbox.owner_id().unwrap_or_default();
    let owner = outbox.fields(database, owner_id).await?.unwrap_or_default();
    let (receivers, unreadable) = receivers(mailbox, User::new(owner_id, &owner));
    if receivers.is_empty() && unreadable.is_empty() {
        return Ok(None);
    }
    let sound = match audio.hash().and_then(|hash| SoundId::new(database, hash)) {
        // If no reachable node has it, it may be back later.
        Some(id) => Some(sounds.read(&id).await?.known()?.ok_or_else(no_sound)?),
        None => None,
    };
    let language = language_of(&account, &owner);
    let words = Words { account: Account::new(account_id, &account), language, mailbox, message };
    let letters = receivers.into_iter().map(|to| words.email(to, sound.clone())).collect();
    let afterwards = mailbox.deletes_after_email().then_some(delete_unless_saved as Afterwards);
    let shown_in = Some(mailbox.id.to_owned());
    Ok(Some(Letters { letters, unreadable, shown_in, afterwards }))
}

/// Somebody may have saved the message while its email was on the way.
fn delete_unless_saved(message: &Fields) -> Option<Value> {
    (Voicemail(message).folder() == Folder::New).then(|| Folder::Deleted.patch().into())
}

fn no_sound() -> Problem {
    Problem::Later("no reachable node has the recording".into())
}

/// The recipients of a mailbox's messages, and the entries that are not valid addresses.
fn receivers(mailbox: VoicemailBox<'_>, owner: User<'_>) -> (Vec<Mailbox>, Vec<String>) {
    let (mut receivers, mut unreadable) = (Vec::new(), Vec::new());
    for address in mailbox.recipients(owner).flat_map(addresses) {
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
    account: Account<'a>,
    language: &'a Language,
    mailbox: VoicemailBox<'a>,
    message: Voicemail<'a>,
}

impl Words<'_> {
    fn email(&self, receiver: Mailbox, sound: Option<Vec<u8>>) -> Letter {
        let own = self.account.voicemail_email();
        let length = sound.as_deref().and_then(seconds).unwrap_or(0);
        let [subject, usual] =
            ["voicemail.subject", "voicemail.text"].map(|it| self.language.email(it));
        let subject = self.fill(own.subject().unwrap_or(&subject), length);
        let usual = usual + if self.transcript().is_empty() { "" } else { TRANSCRIPT };
        let text = self.fill(own.text().unwrap_or(&usual), length);
        let file =
            sound.map(|bytes| File { name: "message.wav", content_type: "audio/wav", bytes });
        Letter { receiver, subject, text, file }
    }

    /// The message's text, or why the allowance has left it without one.
    fn transcript(&self) -> String {
        match self.message.is_over_allowance() {
            true => self.language.email("voicemail.over_allowance"),
            false => self.message.transcript().to_owned(),
        }
    }

    /// Replaces the words in braces.
    fn fill(&self, template: &str, length_s: usize) -> String {
        let (name, number) = (self.message.caller_name(), self.message.caller_number());
        let caller = caller_in(self.language, &account_country(self.account.fields), name, number);
        let zone = self.mailbox.timezone(self.account.timezone());
        fill(template, |word| match word {
            "caller" => Some(caller.clone()),
            "caller_name" => Some(name.to_owned()),
            "caller_number" => Some(number.to_owned()),
            "length" => Some(self.language.counted("seconds", length_s as u64)),
            "mailbox" => Some(self.mailbox.number().to_owned()),
            "seconds" => Some(length_s.to_string()),
            "time" => Some(self.language.written_time(self.message.timestamp(), zone)),
            "transcript" => Some(self.transcript()),
            _ => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use fipple_model::Fields;
    use serde_json::{Value, json};

    use super::*;

    fn fields(value: Value) -> Fields {
        value.as_object().unwrap().clone()
    }

    #[test]
    fn an_email_says_who_has_called_and_when() {
        let account = fields(json!({ "timezone": "Europe/Berlin" }));
        let mailbox = fields(json!({ "mailbox": "102", "timezone": "inherit" }));
        let message = fields(json!({
            "caller_name": "Ann {mailbox}", "caller_number": "101", "timestamp": 63_900_000_000_u64,
        }));
        let words = Words {
            account: Account::new("", &account),
            language: Language::or_english(None),
            mailbox: VoicemailBox::new("", &mailbox),
            message: Voicemail(&message),
        };
        assert_eq!(
            words.fill(&words.language.email("voicemail.subject"), 7),
            "New message from Ann {mailbox} (101)"
        );
        let text = words.fill(&words.language.email("voicemail.text"), 7);
        assert!(text.contains("of 7 seconds in mailbox 102 on 2024-11-28 09:00"), "{text}");
        assert_eq!(words.fill("{what} {caller_number", 7), "{what} {caller_number");
    }

    #[test]
    fn emails_go_to_the_owner_and_others_unless_he_wants_none() {
        let mailbox = fields(json!({ "notify_email_addresses": ["b@example.com", "nobody"] }));
        let owner = fields(json!({ "email": "a@example.com" }));
        let names = |owner: &Fields| {
            let (all, unreadable) =
                receivers(VoicemailBox::new("", &mailbox), User::new("", owner));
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
