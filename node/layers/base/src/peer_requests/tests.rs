//! Two ends of a protocol in one process.

use futures_util::future::{Either, join_all, select};
use tokio::time::{Instant, sleep};

use super::PeerResult::{Absent, Found, Unknown};
use super::*;
use crate::topic::Topic;

/// The half of an even number.
static HALVES: Protocol<u8, Option<u8>, u8> = Protocol {
    options: Options { mark: "H", waiting_max: 1, ..Options::new(Topic::Managed, 2) },
    request: Envelope::cbor(0),
    response: Envelope::cbor(1),
    meaning: PeerResult::from_answer,
};

/// The server ignores this request.
const IGNORED: u8 = 99;

const PEER: NodeId = NodeId::from_bytes([1; 16]);

/// Delivers to the other end.
struct Wire(Rpc<u8, Option<u8>, u8>);

impl Transport for Wire {
    fn transmit(&self, _to: NodeId, message: Vec<u8>, _is_urgent: bool) -> bool {
        self.0.receive(PEER, &message[1..]);
        true
    }
}

/// Sends all requests at once to a server that takes `delay` for each.
async fn ask_all(
    requests: &[u8],
    delay: Duration,
    patience: Option<Duration>,
) -> Vec<PeerResult<u8>> {
    let client = Rpc::new(&HALVES);
    let server = Rpc::new(&HALVES);
    let to_server = Wire(server.clone());
    let to_client = Wire(client.clone());
    let serving = server.serve(&to_client, |_, number| {
        Box::pin(async move {
            sleep(delay).await;
            (number != IGNORED).then_some(number.is_multiple_of(2).then_some(number / 2))
        })
    });
    let ask = |request| client.ask_within(&to_server, PEER, request, patience);
    match select(join_all(requests.iter().map(ask)), serving).await {
        Either::Left((results, _)) => results,
        Either::Right(_) => panic!("the server has stopped"),
    }
}

#[tokio::test(start_paused = true)]
async fn found_absent_and_unknown_stay_apart() {
    assert_eq!(ask_all(&[8, 7, IGNORED], Duration::ZERO, None).await, [Found(4), Absent, Unknown]);
}

#[tokio::test(start_paused = true)]
async fn a_late_response_is_unknown_unless_the_caller_waits_for_it() {
    let delay = 2 * ANSWER_TIMEOUT;
    assert_eq!(ask_all(&[7], delay, None).await, [Unknown]);
    assert_eq!(ask_all(&[7], delay, Some(2 * delay)).await, [Absent]);
}

#[tokio::test(start_paused = true)]
async fn the_timeout_of_a_transfer_runs_only_without_progress() {
    static TRANSFERS: Protocol<u8, Option<u8>, u8> = Protocol {
        options: Options { is_transfer: true, ..Options::new(Topic::Managed, 1) },
        request: Envelope::cbor(0),
        response: Envelope::cbor(1),
        meaning: PeerResult::from_answer,
    };
    /// Is busy with transfers for a while, but never delivers the response.
    struct Busy(Instant, Duration);
    impl Transport for Busy {
        fn transmit(&self, _to: NodeId, _message: Vec<u8>, _is_urgent: bool) -> bool {
            true
        }
        fn transfer_time(&self, _peer: NodeId) -> Duration {
            self.0.elapsed().min(self.1)
        }
    }
    let minute = Duration::from_secs(60);
    for (protocol, busy, extension) in [
        (&TRANSFERS, Duration::ZERO, Duration::ZERO),
        (&TRANSFERS, minute, minute),
        (&TRANSFERS, Duration::MAX, TRANSFER_WAIT_MAX),
        (&HALVES, minute, Duration::ZERO),
    ] {
        let link = Busy(Instant::now(), busy);
        assert_eq!(Rpc::new(protocol).ask(&link, PEER, &8).await, Unknown);
        assert_eq!(link.0.elapsed(), ANSWER_TIMEOUT + extension);
    }
}

#[tokio::test(start_paused = true)]
async fn a_busy_peer_drops_what_it_has_no_room_for() {
    let results = ask_all(&[2, 4, 6, 8], Duration::from_secs(1), None).await;
    assert_eq!(results, [Found(1), Found(2), Found(3), Unknown]);
}

#[tokio::test(start_paused = true)]
async fn a_response_that_cannot_be_read_is_unknown() {
    struct Garbling(Rpc<u8, Option<u8>, u8>);
    impl Transport for Garbling {
        fn transmit(&self, _to: NodeId, _message: Vec<u8>, _is_urgent: bool) -> bool {
            self.0.receive(PEER, b"H\x82\x01\x82\x01\x61x");
            true
        }
    }
    let client = Rpc::new(&HALVES);
    let began = Instant::now();
    assert_eq!(client.ask(&Garbling(client.clone()), PEER, &8).await, Unknown);
    assert_eq!(began.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn only_the_peer_that_was_asked_can_respond() {
    struct Impostor(Rpc<u8, Option<u8>, u8>);
    impl Transport for Impostor {
        fn transmit(&self, _to: NodeId, _message: Vec<u8>, _is_urgent: bool) -> bool {
            self.0.receive(NodeId::from_bytes([2; 16]), &HALVES.response_bytes(1, &None)[1..]);
            self.0.receive(PEER, &HALVES.response_bytes(1, &Some(4))[1..]);
            true
        }
    }
    let client = Rpc::new(&HALVES);
    assert_eq!(client.ask(&Impostor(client.clone()), PEER, &8).await, Found(4));
}

#[test]
fn only_a_whole_request_of_the_protocol_is_accepted() {
    let server = Rpc::new(&HALVES);
    let accept = |message: &[u8]| server.accept(PEER, message).map(|(_, request)| request);
    let message = &HALVES.request_bytes(1, &8)[1..];
    assert_eq!(accept(message), Some(8));
    assert_eq!(accept(&message[1..]), None, "it has no mark");
    for length in 0..message.len() {
        assert_eq!(accept(&message[..length]), None);
    }
}

#[test]
fn something_is_absent_only_if_all_peers_say_so() {
    assert_eq!(Absent::<u8>.or(Absent), Absent);
    assert_eq!(Absent::<u8>.or(Unknown), Unknown);
    assert_eq!(Unknown::<u8>.or(Absent), Unknown);
    assert_eq!(Unknown.or(Found(1)), Found(1));
    assert_eq!(Found(1).or(Unknown), Found(1));
    assert!(matches!(Absent::<u8>.known(), Ok(None)));
    assert!(matches!(Unknown::<u8>.known(), Err(crate::Error::NoAnswer)));
}
