use proptest::prelude::*;

use super::*;

/// What FreeSWITCH 1.10.12 sends, without the headers that the node ignores.
const INVITE: &str = "INVITE sip:agent@192.0.2.2:7402 SIP/2.0\r\n\
    Via: SIP/2.0/UDP 198.51.100.1:5080;rport;branch=z9hG4bKXc6\r\n\
    From: \"Ann\" <sip:101@198.51.100.1>;tag=8Sa\r\nTo: <sip:agent@192.0.2.2:7402>\r\n\
    Call-ID: 5c1d\r\nCSeq: 77 INVITE\r\nContact: <sip:mod_sofia@198.51.100.1:5080>\r\n\r\n\
    v=0\r\no=FreeSWITCH 1 2 IN IP4 198.51.100.1\r\ns=FreeSWITCH\r\nc=IN IP4 198.51.100.1\r\n\
    t=0 0\r\nm=audio 20000 RTP/AVP 0 101\r\na=rtpmap:0 PCMU/8000\r\n\
    a=rtpmap:101 telephone-event/8000\r\na=fmtp:101 0-15\r\na=ptime:20\r\n";

fn address(text: &str) -> SocketAddr {
    text.parse().unwrap()
}

fn read(text: &str) -> Message<'_> {
    Message::read(text.as_bytes()).unwrap()
}

fn leg() -> Leg {
    Leg::new(&read(INVITE), (address("192.0.2.1:5080"), address("192.0.2.2:7402")), 7, 0).unwrap()
}

fn bye(reason: &str) -> String {
    INVITE.replace("INVITE", "BYE").replace("Contact:", &format!("Reason: {reason}\r\nContact:"))
}

fn hear(leg: &mut Leg, kind: u8, timestamp: u32, payload: &'static [u8]) -> Option<Heard<'static>> {
    leg.hear(&Packet { kind, timestamp, payload }, leg.sound_address, 10)
}

#[test]
fn each_invite_gets_the_same_answer_and_sound_goes_to_its_sender() {
    let mut leg = leg();
    let answer = leg.receive(&read(INVITE), 0).message.unwrap();
    assert_eq!(leg.receive(&read(INVITE), 500).message.unwrap(), answer);
    let answer = read(&answer);
    assert_eq!((answer.status(), answer.method()), (Some(200), "INVITE"));
    assert_eq!(answer.header("To"), "<sip:agent@192.0.2.2:7402>;tag=00000007");
    let own = Description { address: address("192.0.2.2:7402"), keys: Some(101) };
    assert_eq!(Description::read(answer.body), Some(own));
    assert_eq!(leg.sound_address, address("192.0.2.1:20000"));
}

#[test]
fn only_an_ack_or_sound_shows_that_the_switch_has_the_answer() {
    let (mut first, mut second) = (leg(), leg());
    first.receive(&read(INVITE), 500);
    assert!(!first.is_confirmed());
    first.receive(&read(&INVITE.replace("INVITE", "ACK")), 510);
    hear(&mut second, 0, 0, &[1]);
    assert!(first.is_confirmed() && second.is_confirmed());
}

#[test]
fn a_key_counts_once_however_many_packets_it_has() {
    let mut leg = leg();
    let presses = [(0, &[11][..]), (0, &[11]), (800, &[11]), (1_600, &[99]), (2_400, &[])];
    let heard = presses.map(|(timestamp, payload)| hear(&mut leg, 101, timestamp, payload));
    assert_eq!(heard, [Some(Heard::Key('#')), None, Some(Heard::Key('#')), None, None]);
    assert_eq!(hear(&mut leg, 13, 3_200, &[1]), None, "comfort noise");
}

#[test]
fn a_switch_that_takes_the_node_for_dead_does_not_end_the_stream() {
    let normal = "Q.850;cause=16;text=\"NORMAL_CLEARING\"";
    let slow = "SIP;cause=604;text=\"MEDIA_TIMEOUT\"";
    for (reason, has_sound, after_ms, expected) in [
        (normal, true, 100, Hangup::Over),
        (normal, false, 2_000, Hangup::Over),
        (normal, false, 100, Hangup::Moved),
        (slow, true, 9_000, Hangup::Moved),
    ] {
        let mut leg = leg();
        if has_sound {
            hear(&mut leg, PCMU, 0, &[0xff]);
        }
        assert_eq!(leg.receive(&read(&bye(reason)), after_ms).hangup, Some(expected));
        let again = leg.receive(&read(&bye(reason)), after_ms);
        assert_eq!((read(&again.message.unwrap()).status(), again.hangup), (Some(200), None));
        let late = leg.receive(&read(INVITE), after_ms).message.unwrap();
        assert_eq!(read(&late).status(), Some(481));
    }
}

#[test]
fn a_leg_may_be_cut_off_until_the_switch_answers_or_sends_sound() {
    for answers in [true, false] {
        let mut leg = leg();
        hear(&mut leg, PCMU, 0, &[0xff]);
        assert!(!leg.may_be_cut_off());
        leg.ping(70).unwrap();
        let asked = leg.tick(5_010).message.unwrap();
        assert!(leg.may_be_cut_off());
        if answers {
            leg.receive(&read(&read(&asked).refusal("200 OK").unwrap()), 5_012);
        } else {
            hear(&mut leg, PCMU, 160, &[0xff]);
        }
        assert!(!leg.may_be_cut_off());
    }
}

#[test]
fn a_call_on_hold_stays_while_the_switch_answers() {
    for (status, ends_ms) in
        [(Some("200 OK"), None), (Some("481 No"), Some(5_000)), (None, Some(15_000))]
    {
        let mut leg = leg();
        let ended = (0..60_000).step_by(20).find(|now_ms| {
            let Effects { message, hangup } = leg.tick(*now_ms);
            let answer =
                message.zip(status).and_then(|(asked, status)| read(&asked).refusal(status));
            let answered = answer.and_then(|answer| leg.receive(&read(&answer), *now_ms).hangup);
            hangup.or(answered).is_some()
        });
        assert_eq!(ended, ends_ms, "{status:?}");
    }
}

#[test]
fn a_bye_is_repeated_until_the_switch_confirms_it() {
    let mut leg = leg();
    let bye = leg.hang_up(38, "", 1_000);
    assert!(bye.starts_with("BYE sip:mod_sofia@198.51.100.1:5080 SIP/2.0\r\n"), "{bye}");
    assert_eq!(read(&bye).header("To"), read(INVITE).header("From"));
    assert_eq!([1_400, 1_500].map(|now_ms| leg.tick(now_ms).message), [None, Some(bye.clone())]);
    leg.receive(&read(&read(&bye).refusal("200 OK").unwrap()), 1_600);
    assert_eq!(leg.tick(3_000), Effects::default());
    assert!(!leg.is_forgotten(4_999) && leg.is_forgotten(5_000));
}

proptest! {
    #[test]
    fn a_damaged_datagram_ends_at_most_its_own_call(
        changes in prop::collection::vec((0..INVITE.len(), any::<u8>()), 1..8),
        length in 0..=2 * INVITE.len(),
    ) {
        let mut bytes = INVITE.as_bytes().to_vec();
        changes.into_iter().for_each(|(place, byte)| bytes[place] = byte);
        bytes.truncate(length);
        let mut leg = leg();
        if let Some(packet) = Packet::read(&bytes) {
            leg.hear(&packet, leg.sound_address, 0);
        } else if let Some(message) = Message::read(&bytes) {
            Leg::new(&message, (leg.switch, leg.switch), 1, 0);
            let effects = leg.receive(&message, 0);
            prop_assert_eq!(effects.hangup.is_none(), leg.is_up());
        }
    }
}
