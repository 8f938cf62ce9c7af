//! Answers the re-INVITE for phones behind a NAT that have not opened a new connection. They keep
//! sending RTP to the same address and port, so their audio comes back. It gets their BYE too.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use fipple_base::udp::Socket;
use fipple_cluster::net::Host;

use super::leg::Leg;

pub(super) struct StandIn {
    socket: Socket,
    pub(super) address: SocketAddr,
    /// By Call-ID.
    legs: BTreeMap<String, Leg>,
}

impl StandIn {
    pub(super) fn open<'a>(
        host: &Host,
        own: IpAddr,
        legs: impl Iterator<Item = &'a Leg>,
    ) -> Option<Self> {
        let socket = Socket::bind(host, (own, 0).into()).ok()?;
        let legs = legs.filter_map(|leg| Some((leg.sip_call_id()?.to_owned(), leg.clone())));
        Some(Self { address: socket.address().ok()?, socket, legs: legs.collect() })
    }

    /// Returns once the switch has hung up all its legs, each of which goes to `ended`.
    pub(super) async fn serve(mut self, ended: impl Fn(Leg)) {
        while !self.legs.is_empty()
            && let Ok((sender, request)) = self.socket.receive().await
        {
            let request = String::from_utf8_lossy(&request);
            if sender.ip() == self.address.ip()
                && let Some(response) = self.respond(&request, &ended)
            {
                let _unsent = self.socket.send(sender, response.as_bytes()).await;
            }
        }
    }

    fn respond(&mut self, request: &str, ended: impl Fn(Leg)) -> Option<String> {
        let (head, offer) = request.split_once("\r\n\r\n")?;
        let call = head.lines().find_map(|line| line.strip_prefix("Call-ID: "))?;
        let body = match head.split_once(' ')?.0 {
            "ACK" => return None,
            "INVITE" => {
                let sdp = answer(self.legs.get(call)?, offer)?;
                format!(
                    "Content-Type: application/sdp\r\nContent-Length: {}\r\n\r\n{sdp}",
                    sdp.len()
                )
            }
            method => {
                if method == "BYE"
                    && let Some(leg) = self.legs.remove(call)
                {
                    ended(leg);
                }
                "Content-Length: 0\r\n\r\n".to_owned()
            }
        };
        let is_copied = |line: &&str| {
            ["Via:", "From:", "To:", "Call-ID:", "CSeq:"].iter().any(|name| line.starts_with(name))
        };
        let copied: String = head.lines().filter(is_copied).map(|it| format!("{it}\r\n")).collect();
        // With the phone's own name, a later recovery can still find its registration.
        let user = self.legs.get(call).and_then(|leg| leg.sip_contact_user()).unwrap_or("-");
        Some(format!("SIP/2.0 200 OK\r\n{copied}Contact: <sip:{user}@{}>\r\n{body}", self.address))
    }
}

/// The SDP with which the phone would answer.
pub(super) fn answer(leg: &Leg, offer: &str) -> Option<String> {
    let (ip, port) = (leg.remote_media_ip()?, leg.remote_media_port()?);
    let line = |line: &str| {
        let changed = if let Some((start, _)) = line.split_once("IN IP") {
            format!("{start}IN IP{} {ip}", if ip.contains(':') { 6 } else { 4 })
        } else if let Some(media) = line.strip_prefix("m=audio ") {
            format!("m=audio {port} {}", media.split_once(' ')?.1)
        } else if line.starts_with("a=crypto:") {
            format!("a=crypto:{}", leg.srtp_remote_audio_crypto_key()?)
        } else {
            line.to_owned()
        };
        Some(changed + "\r\n")
    };
    offer.lines().map(line).collect()
}
