//! Whether a switch's SIP profiles run, and advertise addresses that phones and carriers can reach.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

use fipple_base::stun;
use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;

use super::check::{Checked, Verdict};
use super::connection::Connection;
use super::mend::Managed;
use super::sofia::is_profile_missing;
use super::{SwitchConfig, mend};

/// FreeSWITCH waits five seconds for a STUN server, and much longer for DNS.
const STUN_TIMEOUT: Duration = Duration::from_secs(6);

/// The addresses of a running profile.
struct Addresses {
    own: Ipv4Addr,
    public: Ipv4Addr,
    /// Whether peers on the local network get `own`.
    is_autonat: bool,
}

impl Addresses {
    /// Reads the answer to `sofia xmlstatus profile NAME`.
    fn read(status: &str) -> Option<Self> {
        let value = |name: &str| status.split_once(&format!("<{name}>"))?.1.split('<').next();
        let own = value("sip-ip")?.parse().ok()?;
        let public = value("ext-sip-ip").map_or(Ok(own), str::parse).ok()?;
        Some(Self { own, public, is_autonat: value("auto-nat") == Some("true") })
    }
}

pub(super) async fn network(
    connection: &Connection,
    config: &SwitchConfig,
) -> Result<Vec<Checked>, Refusal> {
    let (mut findings, mut addresses) = (Vec::new(), None);
    for (profile, peers) in [("internal", "phones"), ("external", "carriers")] {
        let status = connection.api(inert!("sofia xmlstatus profile {}", profile)).await?;
        if is_profile_missing(&status) {
            let detail = format!(
                "{profile} is not running, so {peers} cannot connect. The switch's log says why"
            );
            let lines = [mend::fs_cli(config, &format!("sofia profile {profile} start"))];
            findings.push(Checked::lacking("SIP profile", Verdict::Missing, detail, lines));
        }
        addresses = addresses.or(Addresses::read(&status));
    }
    let Some(addresses) = addresses.filter(|it| !it.own.is_loopback()) else { return Ok(findings) };
    let mut seen = None;
    let server = connection.api(stun::SERVER_QUESTION).await?;
    if let Some(server) = stun::chosen_server(&server).filter(|_| addresses.public != addresses.own)
    {
        // The switch asks, because this machine may be behind another router.
        let question = inert!("stun {} {}", server, addresses.own);
        let answer = connection.background(&question, STUN_TIMEOUT).await.unwrap_or_default();
        seen = answer.trim().parse().ok().map(|mapped: SocketAddrV4| *mapped.ip());
    }
    let phone_host = connection.api("global_getvar fipple_phone_host").await?;
    findings.push(judge(&addresses, seen, phone_host.trim().parse() == Ok(addresses.public)));
    Ok(findings)
}

/// `seen` is what STUN reports, and `is_chosen` whether the operator has named the public address.
fn judge(addresses: &Addresses, seen: Option<Ipv4Addr>, is_chosen: bool) -> Checked {
    let (subject, Addresses { own, public, is_autonat }) = ("public address", addresses);
    let lacking = |verdict, detail: String| {
        let value = seen.filter(|_| is_chosen).map_or("auto".to_owned(), |seen| seen.to_string());
        let flag = format!("--public {value}");
        let install = format!("fipple switch install {flag}   # on the switch's machine");
        Checked::lacking(subject, verdict, detail, [install, mend::RESTART.to_owned()])
            .if_managed(Managed::Set { first: None, flag })
    };
    match seen {
        Some(seen) if seen != *public => lacking(
            // A site with several uplinks can send through one and receive through another.
            if is_chosen { Verdict::Advice } else { Verdict::Missing },
            format!(
                "the switch advertises {public}, but STUN reports {seen}: inbound calls can fail \
                 or have no audio"
            ),
        ),
        _ if public != own && !is_autonat => lacking(
            // It does no harm if all phones are outside.
            Verdict::Advice,
            format!(
                "phones on the switch's own network are given {public} too, so their calls can \
                 drop after 32 seconds"
            ),
        ),
        _ if public == own && own.is_private() => lacking(
            Verdict::Advice,
            format!("none: carriers and phones on the internet cannot send audio to {own}"),
        ),
        None if public != own => {
            lacking(Verdict::Advice, format!("{public}, not confirmed by STUN"))
        }
        _ => Checked::ok(subject, public.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_address_that_works_from_both_sides_is_ok() {
        use Verdict::{Advice, Missing, Ok};
        let (lan, wan, new) = ("10.0.0.5", "203.0.113.7", "203.0.113.8");
        for (own, public, is_autonat, seen, is_chosen, expected) in [
            (lan, wan, true, wan, false, Ok),
            (wan, wan, false, "", false, Ok),
            (lan, wan, true, new, false, Missing),
            (lan, wan, true, new, true, Advice),
            (lan, wan, false, wan, false, Advice),
            (lan, wan, true, "", false, Advice),
            (lan, lan, true, "", false, Advice),
        ] {
            let status = format!(
                "<auto-nat>{is_autonat}</auto-nat><sip-ip>{own}</sip-ip>\
                 <ext-sip-ip>{public}</ext-sip-ip>"
            );
            let finding =
                judge(&Addresses::read(&status).unwrap(), seen.parse().ok(), is_chosen).finding;
            assert_eq!(finding.verdict, expected, "{finding:?}");
        }
    }
}
