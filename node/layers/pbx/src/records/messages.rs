//! Stores the voicemail messages that callers have left, and the recordings of calls.
//!
//! Most callers end a message by hanging up, so no later step of the callflow can store it. Before
//! it records, a step sets a variable on the leg. So the leg's record names the message, even if
//! no node was running when the caller hung up.

use fipple_base::Error;
use fipple_base::hex::from_hex;
use fipple_callflow::application::{recording_id, recording_ms};
use fipple_callflow::{GREGORIAN_1970_S, MESSAGE, Privacy, RECORDING};
use fipple_crdt::{Edit, Write};
use fipple_model::{Folder, SwitchCdr};
use fipple_protocol::inert::plain_name;
use fipple_store::documents::voicemail::{NewMessage, Notification};
use fipple_store::documents::{UNCOLLECTED_INDEX, database_of};
use serde_json::json;

use super::record::Record;
use super::{Records, cdr};
use crate::media::Length;

/// A caller who hangs up at the beep leaves no message, but is still recorded for a second or two.
const MESSAGE_MIN_MS: u64 = 2_000;

/// The same if only the switch's own figure is known. Kazoo has this limit.
const TOLD_MIN_MS: u64 = 500;

/// With the number of a recording: its parties. Scripts of earlier releases do not set it.
const RECORDED_PARTIES: &str = "fipple_recorded_";

/// Somebody who talks in a recording: see `describe` in `fipple_record.lua`.
struct Speaker<'a> {
    user: &'a str,
    number: String,
    name: String,
}

impl<'a> Speaker<'a> {
    fn read(text: &'a str) -> Option<Self> {
        let decoded = |hex: &str| Some(plain_name(&String::from_utf8_lossy(&from_hex(hex)?)));
        let [user, number, name] = text.split(':').collect::<Vec<_>>()[..] else { return None };
        Some(Self { user, number: decoded(number)?, name: decoded(name)? })
    }
}

/// Something that was recorded during a call.
#[derive(Debug)]
pub(super) struct Recorded {
    /// The document about it.
    pub(super) write: Write,
    /// The file on the switch, if it may be too short to keep.
    pub(super) file: Option<String>,
    pub(super) is_voicemail: bool,
    /// How long the switch says that it is, in milliseconds. It only knows the length of the last
    /// recording of a call, and that may be another one.
    told_ms: u64,
}

impl Recorded {
    /// Whether anybody has said anything.
    pub(super) fn is_kept(&self, length: Length) -> bool {
        match length {
            Length::Ms(_) | Length::Unknown if !self.is_voicemail => true,
            Length::Ms(length) => length >= MESSAGE_MIN_MS,
            Length::Unknown => self.told_ms >= TOLD_MIN_MS,
            Length::Gone => false,
        }
    }
}

/// The messages that a caller has left and the recordings of his call, read from the content of the
/// leg's file.
pub(super) fn read(content: &str, record: &Record) -> Vec<Recorded> {
    if !content.contains(MESSAGE) && !content.contains(RECORDING) {
        return Vec::new();
    }
    let (cdr, _) = cdr::parse(content);
    let cdr = SwitchCdr::of(&cdr);
    let variables = cdr.variables();
    let last_ms = variables.recorded_ms();
    let privacy = Privacy::of_channel(|name| Some(variables.named(name)));
    // A party that was called can be transferred to a mailbox too.
    let (name, number) = known_as(record);
    let (caller_id_name, caller_id_number) = privacy.shown(name.to_owned(), number.to_owned());
    let shown = &Record { caller_id_name, caller_id_number, ..record.clone() };
    let messages = cdr.numbered_variables(MESSAGE);
    let last = messages.last().map(|(step, _)| *step);
    let messages = messages.into_iter().filter_map(|(step, path)| {
        let told_ms = if Some(step) == last { last_ms } else { TOLD_MIN_MS };
        let (write, file) = (message_document(shown, step, path)?, Some(path.to_owned()));
        Some(Recorded { write, file, is_voicemail: true, told_ms })
    });
    let calls = cdr.numbered_variables(RECORDING).into_iter().filter_map(|(step, path)| {
        let parties = variables.named(&format!("{RECORDED_PARTIES}{step}"));
        let parties: Vec<_> = parties.split(' ').filter_map(Speaker::read).collect();
        // The switch deletes the file of a bridge that has ended before any audio.
        let file = variables.has_discarded_recording().then(|| path.to_owned());
        let lengths = (last_ms, recording_ms(variables, step, path));
        let write = call(&with_extension(record), (step, path), &parties, lengths)?;
        Some(Recorded { write, file, is_voicemail: false, told_ms: 0 })
    });
    messages.chain(calls).collect()
}

/// The name and number of a leg's own party. A phone goes by its extension, not its SIP username.
fn known_as(record: &Record) -> (&str, &str) {
    let (name, username) = record.party();
    let number = record.party_number();
    (if name == username { number } else { name }, number)
}

/// The record with that name and number as its caller's, if the leg's party is the caller.
fn with_extension(record: &Record) -> Record {
    let mut shown = record.clone();
    if !record.is_outbound() {
        let (name, number) = known_as(record);
        name.clone_into(&mut shown.caller_id_name);
        number.clone_into(&mut shown.caller_id_number);
    }
    shown
}

/// The document for the recording of a call. The second folder is the account.
fn call(
    record: &Record,
    (step, path): (u64, &str),
    parties: &[Speaker<'_>],
    (last_ms, own_ms): (u64, Option<u64>),
) -> Option<Write> {
    let account = path.rsplit('/').nth(2)?;
    let mut fields = json!({
        "pvt_type": "recording",
        "timestamp": record.ended_at_ms / 1_000 + GREGORIAN_1970_S,
        "caller_name": record.caller_id_name,
        "caller_number": record.caller_id_number,
        "dialled_number": record.destination_number,
        "call": record.call,
        "switch": record.switch,
        UNCOLLECTED_INDEX: record.switch,
        "path": path,
    });
    if !parties.is_empty() {
        fields["users"] = parties.iter().map(|it| it.user).filter(|it| !it.is_empty()).collect();
    }
    if let [first, second] = parties {
        fields["callee_name"] = second.name.as_str().into();
        fields["callee_number"] = second.number.as_str().into();
        // After a transfer, or from a queue, the leg's own record names other people.
        if !first.number.is_empty() && first.number != record.caller_id_number {
            let name = if first.name.is_empty() { &first.number } else { &first.name };
            fields["caller_name"] = name.as_str().into();
            fields["caller_number"] = first.number.as_str().into();
            fields["dialled_number"] = second.number.as_str().into();
        }
    }
    let id = recording_id(&record.uuid, step, path);
    // Only `record_caller` names a file after its ID. The hangup has ended that recording.
    if path.contains(&id) {
        fields["duration"] = (last_ms / 1_000).into();
    } else if let Some(own_ms) = own_ms {
        fields["duration"] = (own_ms / 1_000).into();
        fields["timestamp"] = (step.saturating_add(own_ms) / 1_000 + GREGORIAN_1970_S).into();
    }
    let edit = Edit::Create(fields.as_object()?.clone());
    Some(Write::new(database_of(account), id, edit))
}

/// The document for a message. The names of the folders are the account and the mailbox.
fn message_document(record: &Record, step: u64, path: &str) -> Option<Write> {
    let mut folders = path.rsplit('/').skip(1);
    let (mailbox, account) = (folders.next()?, folders.next()?);
    let fields = json!(NewMessage {
        mailbox_id: mailbox,
        folder: Folder::New.word(),
        timestamp: record.ended_at_ms / 1_000 + GREGORIAN_1970_S,
        caller_name: &record.caller_id_name,
        caller_number: &record.caller_id_number,
        call: &record.call,
        switch: &record.switch,
        uncollected: &record.switch,
        path,
        notify: Notification::Email,
    });
    let id = format!("message-{}-{step}", record.uuid);
    let edit = Edit::Create(fields.as_object()?.clone());
    Some(Write::new(database_of(account), id, edit))
}

impl Records {
    /// Stores messages. Those that another node has stored already stay as they are.
    pub(super) async fn deliver(&self, messages: Vec<Write>) -> Result<(), Error> {
        let Some(sounds) = self.inner.sounds.get() else { return Ok(()) };
        for message in messages {
            sounds.report(message).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    const PATH: &str = "/var/lib/freeswitch/recordings/fipple/acme/ann-box/6f0e-4.wav";

    fn recorded(record_ms: &str, variables: &Value) -> Vec<Recorded> {
        let mut variables = variables.clone();
        variables["record_ms"] = record_ms.into();
        let record =
            Record { uuid: "6f0e".into(), caller_id_number: "101".into(), ..Record::default() };
        read(&json!({ "variables": variables }).to_string(), &record)
    }

    #[test]
    fn the_record_of_a_leg_names_the_messages_that_the_caller_left() {
        let found = recorded("2400", &json!({ "fipple_message_4": PATH }));
        let [Recorded { write, file, .. }] = &found[..] else { panic!("{found:?}") };
        let Write { database, document, edit: Edit::Create(fields), .. } = write else {
            panic!("{write:?}")
        };
        assert_eq!((&**database, &**document), ("account.acme", "message-6f0e-4"));
        assert_eq!((&fields["mailbox_id"], &fields["path"]), (&"ann-box".into(), &PATH.into()));
        assert_eq!((&fields["caller_number"], &fields["folder"]), (&"101".into(), &"new".into()));
        assert_eq!(file.as_deref(), Some(PATH));
    }

    #[test]
    fn the_record_of_a_leg_names_the_recordings_of_the_call() {
        let path = "/var/lib/freeswitch/recordings/fipple/acme/recordings/6f0e-3.wav";
        let variables =
            json!({ "fipple_recording_3": path, "fipple_recorded_3": ":2b31:436172 ann:3132:" });
        let found = recorded("90000", &variables);
        let [Recorded { write, file: None, .. }] = &found[..] else { panic!("{found:?}") };
        let Write { database, document, edit: Edit::Create(fields), .. } = write else {
            panic!("{write:?}")
        };
        assert_eq!((&**database, &**document), ("account.acme", "recording-6f0e-3"));
        assert_eq!((&fields["pvt_type"], &fields["path"]), (&"recording".into(), &path.into()));
        let who = ["users", "caller_name", "caller_number", "dialled_number"].map(|it| &fields[it]);
        assert_eq!(json!(who), json!([["ann"], "Car", "+1", "12"]));
    }

    #[test]
    fn a_caller_who_hangs_up_at_the_beep_leaves_no_message() {
        // The whole call was recorded, so the switch tells the length of that.
        let call = json!({ "fipple_message_4": PATH, "fipple_recording_2": PATH });
        let found = recorded("90000", &call);
        let message = found.iter().find(|one| one.is_voicemail).unwrap();
        assert!(!message.is_kept(Length::Ms(1_200)));
        assert!(!message.is_kept(Length::Gone));
        assert!(message.is_kept(Length::Ms(2_100)));
    }

    #[test]
    fn a_recording_that_the_switch_has_discarded_is_not_listed() {
        let found =
            recorded("0", &json!({ "fipple_recording_2": PATH, "RECORD_DISCARDED": "true" }));
        assert_eq!(found[0].file.as_deref(), Some(PATH));
        assert_eq!([Length::Gone, Length::Ms(20)].map(|it| found[0].is_kept(it)), [false, true]);
    }

    #[test]
    fn without_the_file_the_switch_knows_the_length_of_the_last_message() {
        // He has left one earlier in the same call.
        let both = json!({ "fipple_message_9": PATH, "fipple_message_10": PATH });
        let found = recorded("120", &both);
        let left: Vec<_> = found.iter().map(|one| one.is_kept(Length::Unknown)).collect();
        assert_eq!(left, [true, false]);
    }
}
