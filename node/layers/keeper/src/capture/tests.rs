use std::net::SocketAddr;

use fipple_rest::operator::SipTrace;
use tokio::time::Instant;

use super::buffer::{AGE_MAX, Buffer};
use super::hep::Packet;
use super::mask::masked;
use super::message::{Message, printable};

const SWITCH: &str = "192.0.2.1:5060";
const SWITCH_IPV6: &str = "[2001:db8::1]:5060";
const PHONE: &str = "192.0.2.2:5060";
const SCANNER: &str = "203.0.113.9:5060";

/// Each `s3cr3t` has to go, and each `stays` has to stay.
const SAMPLES: [&str; 14] = [
    "REGISTER sip:stays SIP/2.0\nAuthorization: Digest username=\"stays\",response=\"s3cr3t\"\n\n",
    "BYE sip:a SIP/2.0\nproxy-AUTHORIZATION :\n digest realm=stays,\n\tResponse =\n s3cr3t\n\n",
    "BYE sip:a SIP/2.0\nAuthorization: Digest nc=1 response=s3cr3t\nAuthorization: Basic s3cr3t=\n",
    "SIP/2.0 200 stays\nAuthentication-Info: rspauth=s3cr3t\nX-Telco-Error: stays\ns: s3cr3t\n\n",
    "BYE sip:a SIP/2.0\nX-fipple-ticket: s3cr3t\nX-fipple-tie: a/\n s3cr3t\nApi: s3cr3t\ns3cr3t\n",
    "INVITE sip:stays:s3cr3t@stays SIP/2.0\nm: \"Zoë\" <sip:a@b:5;pn-prid=s3cr3t;stays>\n\n",
    "REFER sip:a SIP/2.0\nr: <sip:1;postd=s3cr3t@a?X-Token=s3cr3t&Replaces=stays>\n\n",
    "SIP/2.0 200 OK\nc: Application/SDP\n\na=crypto:1 stays inline:s3cr3t|stays;INLINE:s3cr3t\n",
    "ACK sip:a SIP/2.0\nc: application/sdp\n\ns=stays\na=ice-pwd:s3cr3t\nk=clear:s3cr3t\n s3cr3t",
    "INFO sip:a SIP/2.0\nc: application/dtmf-relay\n\nSignal=s3cr3t\n",
    "MESSAGE sip:a SIP/2.0\nc: application/sdp\n\ns=s3cr3t ö\n",
    "NOTIFY sip:a SIP/2.0\nc: application/kpml-response+xml\n\n<a digits=\"s3cr3t\"/>",
    "NOTIFY sip:a SIP/2.0\nc: message/sipfrag\n\nSIP/2.0 200 stays\nX-Token: s3cr3t\n",
    "INVITE sip:a SIP/2.0\nc: multipart/mixed; boundary=\"b\"\n\n--b\nContent-Type: application/sdp\
     \n\ns=stays\na=crypto:1 A inline:s3cr3t\n--b\nContent-Type: text/plain\n\ns3cr3t\n--b--\n",
];

#[test]
fn secrets_are_masked_in_any_spelling_and_wherever_a_message_is_cut() {
    for sample in SAMPLES.iter().flat_map(|it| [(*it).to_owned(), it.replace('\n', "\r\n")]) {
        let whole = masked(&Message::parse(&sample));
        assert_eq!(whole.matches("stays").count(), sample.matches("stays").count(), "{whole}");
        // Only the @ tells a password from a port.
        for end in sample.find('\n').unwrap()..=sample.len() {
            let cut = masked(&Message::parse(&printable(&sample.as_bytes()[..end])));
            assert!(cut.len() == end && !cut.contains("s3"), "{cut}");
        }
    }
}

fn hep(from: &str, to: &str, payload: &str) -> Vec<u8> {
    let mut chunks = vec![(2, vec![17]), (9, vec![0; 4]), (10, vec![0; 4])];
    for (kind, end) in [(3, from), (4, to)] {
        let end: SocketAddr = end.parse().unwrap();
        chunks.push((kind + 4, end.port().to_be_bytes().into()));
        if let SocketAddr::V4(end) = end {
            chunks.push((kind, end.ip().octets().into()));
        }
    }
    let mut datagram = b"HEP3\0\0".to_vec();
    for (kind, value) in chunks.into_iter().chain([(15, payload.into())]) {
        datagram.extend([0, kind, value.len() as u16 + 6].into_iter().flat_map(u16::to_be_bytes));
        datagram.extend(value);
    }
    datagram
}

fn add(buffer: &mut Buffer, from: &str, to: &str, payload: &str) {
    let own = [SWITCH, SWITCH_IPV6].map(|it| it.parse().unwrap());
    buffer.add(&Packet::parse(&hep(from, to, payload)).unwrap(), &own, Instant::now());
}

fn exchange(buffer: &mut Buffer, peer: &str, call_id: &str, method: &str, status: u16) {
    let rest = format!("\ni: {call_id}\nCSeq: 1 {method}\n\n");
    add(buffer, peer, SWITCH, &format!("{method} sip:a SIP/2.0{rest}"));
    add(buffer, SWITCH, peer, &format!("SIP/2.0 {status} Reason{rest}"));
}

fn trace(buffer: &Buffer, call_id: &str) -> SipTrace {
    buffer.trace(&[call_id.to_owned()].into())
}

#[test]
fn a_flood_displaces_only_its_own_kind_and_everything_expires() {
    let buffer = &mut Buffer::default();
    let kept = [("login", "REGISTER", 200), ("call", "INVITE", 200), ("refused", "INVITE", 403)];
    for (call_id, method, status) in kept {
        exchange(buffer, PHONE, call_id, method, status);
    }
    for number in 0..4_000 {
        exchange(buffer, SCANNER, &format!("scan{number}"), "INVITE", 407);
        add(buffer, SCANNER, SWITCH, &format!("SIP/2.0 200 OK\ni: scan{number}\nCSeq: 1 INVITE\n"));
        exchange(buffer, PHONE, &format!("ping{number}"), "OPTIONS", 200);
    }
    let count = |call_id| trace(buffer, call_id).messages.len();
    let counts = ["login", "call", "refused", "scan0", "scan3999", "ping3999"].map(count);
    assert_eq!(counts, [2, 2, 2, 0, 3, 0]);
    buffer.expire(Instant::now() + AGE_MAX);
    assert!(buffer.call_ids().is_empty());
}

#[test]
fn a_long_call_keeps_its_beginning_and_its_end() {
    let buffer = &mut Buffer::default();
    for method in ["INVITE"].into_iter().chain(["UPDATE"; 498]).chain(["BYE"]) {
        exchange(buffer, PHONE, "call", method, 200);
    }
    let SipTrace { messages, omitted, .. } = trace(buffer, "call");
    assert!(omitted > 0 && messages.len() + omitted == 1_000);
    assert_eq!(messages[0].summary, "INVITE");
    assert_eq!(messages.last().unwrap().summary, "200 Reason (BYE)");
}

#[test]
fn tcp_segments_are_split_and_the_rest_of_a_message_is_dropped() {
    let buffer = &mut Buffer::default();
    add(buffer, PHONE, SWITCH, &"INFO sip:a SIP/2.0\r\ni: 1\r\nl: 1\r\n\r\n5".repeat(2));
    add(buffer, PHONE, SWITCH, "s3cr3t\"\r\ni: 1\r\n\r\n");
    assert_eq!(trace(buffer, "1").messages.len(), 2);
}

#[test]
fn ipv6_addresses_come_from_the_messages() {
    let (buffer, phone) = (&mut Buffer::default(), "[2001:db8::2]:5060");
    let invite = format!("INVITE sip:{phone} SIP/2.0\ni: 1\nUser-Agent: fipple\n\n");
    add(buffer, SWITCH_IPV6, phone, &invite);
    add(buffer, phone, SWITCH_IPV6, "SIP/2.0 100 Trying\ni: 1\n\n");
    let hops = trace(buffer, "1").messages.into_iter().map(|it| (it.is_sent, it.peer.to_string()));
    assert_eq!(hops.collect::<Vec<_>>(), [(true, phone.to_owned()), (false, phone.to_owned())]);
}

#[test]
fn a_damaged_datagram_has_no_payload() {
    let datagram = hep(PHONE, SWITCH, "BYE");
    for end in 0..datagram.len() {
        assert!(Packet::parse(&datagram[..end]).is_none_or(|it| it.payload.is_empty()));
    }
    assert!(Packet::parse(b"HEP3\0\0\0\0\0\x0f\0\0").is_none());
}
