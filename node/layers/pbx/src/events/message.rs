//! What nodes send each other about events.

use std::collections::BTreeMap;

use fipple_base::topic::Topic;
use minicbor::{Decode, Encode};

use super::live_event::LiveEvent;
use super::recent::Page;

#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(super) enum Message {
    /// Send me the events of these accounts for a while; of all, if there are none.
    #[n(0)]
    Subscribe(#[n(0)] Vec<String>, #[n(1)] Option<Details>),
    /// The number rises by one with each event for the receiver.
    #[n(1)]
    Event(#[n(0)] u64, #[n(1)] LiveEvent),
    /// The question with this number: what came after the event with this ID, for an account or for
    /// all? Send me what comes next, too.
    #[n(2)]
    Replay(#[n(0)] u64, #[n(1)] String, #[n(2)] Option<String>),
    /// The answer to the question with this number.
    #[n(3)]
    Replayed(#[n(0)] u64, #[n(1)] Page),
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
        Message::Replay(1, last, Some(account())),
        Message::Replayed(1, page),
        Message::Groups([(account(), 1)].into()),
    ];
    messages.iter().map(Message::to_bytes).collect()
}
