//! What nodes send each other about recordings.

use fipple_base::topic::Topic;
use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};

#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(super) enum Message {
    /// An answer with the same number follows.
    #[n(0)]
    Question(#[n(0)] u64, #[n(1)] Question),
    #[n(1)]
    Answer(#[n(0)] u64, #[n(1)] Answer),
}

/// Recordings are named by their database and SHA-256, with a slash between them.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(super) enum Question {
    /// Keep this piece of a recording. With the last one comes the length of the whole.
    #[n(0)]
    Keep {
        #[n(0)]
        sound: String,
        #[n(1)]
        number: u32,
        #[n(2)]
        bytes: ByteVec,
        #[n(3)]
        length: Option<u64>,
    },
    /// Send me this piece of a recording.
    #[n(1)]
    Read {
        #[n(0)]
        sound: String,
        #[n(1)]
        number: u32,
    },
    /// Which of these recordings do you lack?
    #[n(2)]
    Lack(#[n(0)] Vec<String>),
    /// Put a copy of a recording on a switch that you are attached to.
    #[n(3)]
    Place {
        #[n(0)]
        sound: String,
        #[n(1)]
        switch: String,
    },
    /// Write a document about a recording, with these fields as JSON.
    #[n(4)]
    Report {
        #[n(0)]
        database: String,
        #[n(1)]
        document: String,
        #[n(2)]
        fields: String,
        #[n(3)]
        is_new: bool,
    },
    /// Which of your documents have recordings that wait on this switch?
    #[n(5)]
    Uncollected(#[n(0)] String),
}

#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(super) enum Answer {
    /// The piece is on the disk. The last one also says that the whole recording is right.
    #[n(0)]
    Kept,
    /// The piece, and the length of the whole; none if it is not there.
    #[n(1)]
    Piece(#[n(0)] Option<ByteVec>, #[n(1)] u64),
    #[n(2)]
    Lacks(#[n(0)] Vec<String>),
    /// Where the copy is on the switch; none if it cannot be put there.
    #[n(3)]
    Placed(#[n(0)] Option<String>),
    /// The disk failed, or is too busy.
    #[n(4)]
    Failed,
    /// The document is written.
    #[n(5)]
    Reported,
    /// Each has a database, a document, and its fields about the recording as JSON.
    #[n(6)]
    Uncollected(#[n(0)] Vec<(String, String, String)>),
}

impl Message {
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = vec![Topic::Sounds as u8];
        // Writing to a Vec cannot fail.
        let _infallible = minicbor::encode(self, &mut bytes);
        bytes
    }
}

/// A question of each kind.
pub fn examples() -> Vec<Vec<u8>> {
    let [sound, database, document, switch] =
        ["account.a/00ff", "account.a", "message", "pbx"].map(str::to_owned);
    let bytes = ByteVec::from(vec![7; 100]);
    let questions = [
        Question::Keep { sound: sound.clone(), number: 0, bytes, length: Some(100) },
        Question::Read { sound: sound.clone(), number: 0 },
        Question::Lack(vec![sound.clone()]),
        Question::Uncollected(switch.clone()),
        Question::Place { sound, switch },
        Question::Report { database, document, fields: "{}".to_owned(), is_new: true },
    ];
    questions.map(|question| Message::Question(1, question).to_bytes()).into()
}
