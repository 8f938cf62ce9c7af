//! What nodes send each other about events.

use std::collections::BTreeMap;

use fipple_base::peer_requests::{Envelope, Options, PeerResult, Protocol};
use fipple_base::topic::Topic;
use minicbor::{Decode, Encode};

use super::live_event::LiveEvent;
use super::recent::Page;

/// A request is answered at once, on the thread that receives it.
const ANSWERING_MAX: usize = 1;

pub(super) static REPLAYS: Protocol<Replay, Page> = Protocol {
    options: Options::new(Topic::Events, ANSWERING_MAX),
    request: Envelope::cbor_fields(2),
    response: Envelope::cbor(3),
    meaning: PeerResult::Found,
};

/// What came after this event? Send me what comes next, too.
#[derive(Encode, Decode)]
pub(super) struct Replay {
    /// The ID of the last event that has arrived.
    #[n(0)]
    pub(super) last: String,
    /// None for all accounts.
    #[n(1)]
    pub(super) account: Option<String>,
}

/// What gets no response. [`REPLAYS`] has the numbers 2 and 3.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(super) enum Message {
    /// Send me the events of these accounts for a while; of all, if there are none.
    #[n(0)]
    Subscribe(#[n(0)] Vec<String>, #[n(1)] Option<Details>),
    /// The number rises by one with each event for the receiver.
    #[n(1)]
    Event(#[n(0)] u64, #[n(1)] LiveEvent),
    /// These groups have so many members here.
    #[n(4)]
    Groups(#[n(0)] BTreeMap<String, u16>),
}

/// What else a subscription says.
#[derive(Clone, Copy, Debug, Default, PartialEq, Encode, Decode)]
pub(super) struct Details {
    /// Add the headers of the switch.
    #[n(0)]
    pub(super) has_headers: bool,
    /// The node has asked before. A receiver that does not remember that has sent it nothing
    /// meanwhile.
    #[n(1)]
    pub(super) is_renewed: bool,
    /// The number of the last event that has come from the receiver, or 0. Nodes of earlier
    /// releases do not say it.
    #[n(2)]
    pub(super) heard: Option<u64>,
}

impl Message {
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = vec![Topic::Events as u8];
        // Writing to a Vec cannot fail.
        let _infallible = minicbor::encode(self, &mut bytes);
        bytes
    }
}

/// A message of each kind.
pub fn examples() -> Vec<Vec<u8>> {
    let account = || "account".to_owned();
    let last = "1800000000000-1-call".to_owned();
    let page = Page { events: vec![LiveEvent::missed(Some(1))], ..Page::default() };
    let messages = [
        Message::Subscribe(vec![account()], Some(Details::default())),
        Message::Event(1, LiveEvent::missed(None)),
        Message::Groups([(account(), 1)].into()),
    ];
    let replay = Replay { last, account: Some(account()) };
    let replays = [REPLAYS.request_bytes(1, &replay), REPLAYS.response_bytes(1, &page)];
    messages.iter().map(Message::to_bytes).chain(replays).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_are_those_of_0_3_0() {
        let replay = Replay { last: "x".to_owned(), account: Some("y".to_owned()) };
        REPLAYS.assert_request_bytes(&replay, b"E\x82\x02\x83\x07\x61x\x61y");
        let replay = Replay { account: None, ..replay };
        REPLAYS.assert_request_bytes(&replay, b"E\x82\x02\x82\x07\x61x");
        let page = Page { has_gap: true, ..Page::default() };
        REPLAYS.assert_response_bytes(&page, b"E\x82\x03\x82\x07\x83\x80\xf5\xf4");
    }
}
