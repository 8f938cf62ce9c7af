//! What nodes send each other about recordings.

use std::time::Duration;

use fipple_base::peer_requests::{Envelope, Options, PeerResult, Protocol};
use fipple_base::topic::Topic;
use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};

/// For a holder whose disk or S3 store is slow. A slow link needs no longer timeout.
pub(super) const SLOW_PIECE_TIMEOUT: Duration = Duration::from_secs(30);

/// Questions of other nodes that are answered at a time. Each holds a piece of a recording.
const ANSWERING_MAX: usize = 16;

pub(super) static PROTOCOL: Protocol<Question, Answer> = Protocol {
    options: Options {
        is_transfer: true,
        slow_timeout: SLOW_PIECE_TIMEOUT,
        ..Options::new(Topic::Sounds, ANSWERING_MAX)
    },
    request: Envelope::cbor(0),
    response: Envelope::cbor(1),
    meaning: Answer::meaning,
};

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

impl Answer {
    pub(super) fn meaning(self) -> PeerResult<Self> {
        match self {
            Self::Piece(None, _) => PeerResult::Absent,
            Self::Failed => PeerResult::Unknown,
            answer => PeerResult::Found(answer),
        }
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
    questions.map(|question| PROTOCOL.request_bytes(1, &question)).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_are_those_of_0_3_0() {
        let question = Question::Read { sound: "s".to_owned(), number: 2 };
        PROTOCOL.assert_request_bytes(&question, b"S\x82\x00\x82\x07\x82\x01\x82\x61s\x02");
        let piece = Answer::Piece(Some(b"xy".to_vec().into()), 9);
        PROTOCOL.assert_response_bytes(&piece, b"S\x82\x01\x82\x07\x82\x01\x82\x42xy\x09");
        let none = Answer::Piece(None, 0);
        PROTOCOL.assert_response_bytes(&none, b"S\x82\x01\x82\x07\x82\x01\x82\xf6\x00");
    }
}
