//! Text messages, as mod_sms carries them. Each registered phone accepts them.

use std::fmt::Write;

use crate::switch::Switch;

/// How many messages are kept until somebody takes them: far more than arrive between two looks.
const TEXTS_MAX: usize = 1_000;

/// A message that a phone has accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Text {
    /// The phone's contact.
    pub to: String,
    /// What it says.
    pub body: String,
}

impl Switch {
    /// Leaves the file that the chatplan writes for a message of a phone. Returns its name in the
    /// storage folder.
    pub fn spool_text(&mut self, account: &str, device: &str, to: &str, body: &str) -> String {
        let unique = self.random.uuid();
        let name = format!("fipple_messages/{}-{}", self.wall_micros(), &unique[..8]);
        self.set_stored_file(&name, Some(format!("{account} {device} {} {}", hex(to), hex(body))));
        self.fire_from_script("CUSTOM", "fipple::spool", &[], "");
        name
    }

    /// Whether phones have accepted messages that [`Switch::take_texts`] has not returned yet.
    pub fn has_texts(&self) -> bool {
        !self.texts.is_empty()
    }

    /// The messages that phones have accepted since the last call, oldest first.
    pub fn take_texts(&mut self) -> Vec<Text> {
        std::mem::take(&mut self.texts)
    }

    /// Delivers the message of an event `SMS::SEND_MESSAGE`.
    pub(crate) fn send_text(&mut self, headers: &[(String, String)], body: &str) {
        let to = headers.iter().find(|(name, _)| name == "to").map(|(_, to)| to.clone());
        if self.texts.len() < TEXTS_MAX {
            self.texts.push(Text { to: to.unwrap_or_default(), body: body.to_owned() });
        }
    }
}

fn hex(text: &str) -> String {
    text.bytes().fold(String::new(), |mut hex, byte| {
        // Writing to a string cannot fail.
        let _ = write!(hex, "{byte:02x}");
        hex
    })
}
