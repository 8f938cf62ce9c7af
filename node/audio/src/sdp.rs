//! The description of one stream of G.711 mu-law, with keys (RFC 4566, RFC 4733).

use std::net::{Ipv4Addr, SocketAddr};

/// The sound of one side of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Description {
    /// Where it sends and receives RTP.
    pub address: SocketAddr,
    /// Its payload type for keys, if it has one.
    pub keys: Option<u8>,
}

impl Description {
    /// None unless it offers unencrypted mu-law over IPv4.
    pub fn read(text: &str) -> Option<Self> {
        let lines = |start| text.lines().filter_map(move |line| line.strip_prefix(start));
        let ip: Ipv4Addr = lines("c=IN IP4 ").next()?.trim().parse().ok()?;
        let (port, kinds) = lines("m=audio ").find_map(|line| line.split_once(" RTP/AVP "))?;
        kinds.split_whitespace().find(|kind| *kind == "0")?;
        let keys = lines("a=rtpmap:")
            .find_map(|line| line.trim().strip_suffix(" telephone-event/8000")?.parse().ok());
        Some(Self { address: (ip, port.parse().ok()?).into(), keys })
    }

    /// Its text.
    pub fn write(&self) -> String {
        let (ip, port) = (self.address.ip(), self.address.port());
        let (kind, keys) = self.keys.map_or_else(Default::default, |kind| {
            (format!(" {kind}"), format!("a=rtpmap:{kind} telephone-event/8000\r\n"))
        });
        format!(
            "v=0\r\no=- 1 1 IN IP4 {ip}\r\ns=-\r\nc=IN IP4 {ip}\r\nt=0 0\r\n\
             m=audio {port} RTP/AVP 0{kind}\r\na=rtpmap:0 PCMU/8000\r\n{keys}a=ptime:20\r\n"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_mu_law_is_understood() {
        for keys in [Some(96), None] {
            let own = Description { address: "192.0.2.1:4000".parse().unwrap(), keys };
            let text = own.write();
            assert_eq!(Description::read(&text), Some(own));
            for (old, new) in [("AVP 0", "AVP 8"), ("AVP", "SAVP"), ("4000", "70000")] {
                assert_eq!(Description::read(&text.replace(old, new)), None, "{new}");
            }
        }
    }
}
