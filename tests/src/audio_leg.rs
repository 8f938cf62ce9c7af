//! The SIP and RTP of a switch towards a node. The emulated switch has neither.

use std::net::{SocketAddr, UdpSocket};
use std::time::Duration;

use fipple_audio::sdp::Description;
use fipple_audio::sip::Message;

use crate::{TestSwitch, eventually};

/// One call to the port at which a node carries sound.
pub struct AudioLeg {
    /// Connected to that port.
    pub socket: UdpSocket,
    /// What the node has answered.
    pub status: u16,
}

impl AudioLeg {
    /// The ticket and the node that the switch's script has dialled for a call.
    pub fn dialled_by(switch: &TestSwitch, call: &str) -> (String, SocketAddr) {
        eventually("the script dials a node", || {
            let ledger = switch.ledger();
            let mut all = ledger.call(call).into_iter().flat_map(|call| &call.executions);
            let dialled = all.find_map(|execution| {
                let (_, rest) = execution.argument.split_once("X-fipple-ticket=")?;
                let node = rest.rsplit('@').next()?.parse().ok()?;
                Some((rest.split(',').next()?.to_owned(), node))
            });
            dialled.ok_or_else(|| format!("{:?}", ledger.call(call)))
        })
    }

    /// Calls, and waits for the answer.
    pub fn dial(node: SocketAddr, ticket: &str) -> Self {
        let socket = UdpSocket::bind("127.0.0.1:0").expect("a free port");
        let own = socket.local_addr().expect("a bound socket");
        socket.connect(node).expect("UDP needs no peer");
        socket.set_read_timeout(Some(Duration::from_millis(500))).expect("a time that is not zero");
        let invite = format!(
            "INVITE sip:agent@{node} SIP/2.0\r\nVia: SIP/2.0/UDP {own};branch=z9hG4bK1\r\n\
             From: <sip:switch@{own}>;tag=1\r\nTo: <sip:agent@{node}>\r\nCall-ID: {own}\r\n\
             CSeq: 1 INVITE\r\nContact: <sip:switch@{own}>\r\nX-fipple-ticket: {ticket}\r\n\r\n{}",
            Description { address: own, keys: Some(101) }.write()
        );
        let mut leg = Self { socket, status: 0 };
        leg.status = eventually("the node answers", || {
            leg.socket.send(invite.as_bytes()).map_err(|error| error.to_string())?;
            Message::read(&leg.receive()?).and_then(|it| it.status()).ok_or("no status".to_owned())
        });
        leg
    }

    /// The next datagram, unless none comes for half a second. Answers pings, as a switch does.
    pub fn receive(&self) -> Result<Vec<u8>, String> {
        let mut buffer = vec![0; 8_192];
        let length = self.socket.recv(&mut buffer).map_err(|error| error.to_string())?;
        buffer.truncate(length);
        let Some(ping) = Message::read(&buffer).filter(|it| it.method() == "OPTIONS") else {
            return Ok(buffer);
        };
        let answer = ping.response("200 OK", "1", "", "");
        self.socket.send(answer.as_bytes()).map_err(|error| error.to_string())?;
        self.receive()
    }

    /// Waits for the node's BYE, and returns its `Reason`.
    pub fn reason_of_bye(&self) -> String {
        eventually("the node hangs up", || {
            let mut datagrams = std::iter::repeat_with(|| self.receive()).take(50).flatten();
            let reason = datagrams.find_map(|bytes| {
                let bye = Message::read(&bytes).filter(|message| message.method() == "BYE")?;
                Some(bye.header("Reason").to_owned())
            });
            reason.ok_or("no BYE".to_owned())
        })
    }
}
