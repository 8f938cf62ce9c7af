//! Where phones reach a switch. No switch can tell an office's router from a cloud's 1:1 NAT, so
//! the operator says which address comes first, and people are shown the other one too.

use std::net::Ipv4Addr;

use crate::api::state::ApiState;
use crate::api::switches::ask_all;
use crate::directory::is_web_name;

const QUESTION: &str =
    "eval ${internal_sip_port},${local_ip_v4},${external_sip_ip},${fipple_phone_host}";

/// Each is `HOST:PORT`. The last two are none unless they add something.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct SipServer {
    pub(super) preferred: String,
    pub(super) local: Option<String>,
    pub(super) public: Option<String>,
}

impl SipServer {
    /// That of the first switch that answers.
    pub(super) async fn find(state: &ApiState) -> Option<Self> {
        let mut answers = ask_all(state, QUESTION).await.into_values().flatten().flatten();
        answers.find_map(|answer| Self::parse(&answer))
    }

    fn parse(answer: &str) -> Option<Self> {
        let [port, local, public, chosen] = answer.trim().split(',').collect::<Vec<_>>()[..] else {
            return None;
        };
        let port: u16 = port.parse().ok()?;
        let server = |ip: &str| ip.parse::<Ipv4Addr>().ok().map(|ip| format!("{ip}:{port}"));
        let (local, public) = (server(local)?, server(public.trim_start_matches("autonat:")));
        let chosen = is_web_name(chosen).then(|| format!("{chosen}:{port}"));
        Some(match chosen.filter(|chosen| *chosen != local) {
            Some(preferred) => Self { preferred, local: Some(local), public: None },
            None => {
                Self { public: public.filter(|it| *it != local), preferred: local, local: None }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_other_address_is_shown_only_if_it_differs() {
        let (lan, wan) = ("10.0.0.5:5060", "203.0.113.7:5060");
        for (answer, expected) in [
            ("5060,10.0.0.5,autonat:203.0.113.7,", (lan, None, Some(wan))),
            ("5060,10.0.0.5,autonat:203.0.113.7,203.0.113.7", (wan, Some(lan), None)),
            ("5060,10.0.0.5,autonat:10.0.0.5,10.0.0.5", (lan, None, None)),
            ("5060,10.0.0.5,,\n", (lan, None, None)),
        ] {
            let SipServer { preferred, local, public } = SipServer::parse(answer).unwrap();
            assert_eq!((&*preferred, local.as_deref(), public.as_deref()), expected);
        }
        assert_eq!(SipServer::parse("-ERR no reply"), None);
    }
}
