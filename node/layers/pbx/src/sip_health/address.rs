//! Notices when a self-managed switch gives carriers an outdated public address.
//!
//! A carrier that corrects for NAT finds the switch again at its next registration. Any other keeps
//! sending calls to the old address, while the trunk stays registered.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

use fipple_base::stun;
use fipple_control::switch::service::SwitchApi;
use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;
use tokio::sync::watch;
use tokio::time::sleep;

use super::{Report, StaleAddress};

const INTERVAL: Duration = Duration::from_secs(60);

/// Keeps the report's `stale_address` current. Only returns with an error.
pub(super) async fn watch(api: &SwitchApi, report: &watch::Sender<Report>) -> Result<(), Refusal> {
    loop {
        sleep(INTERVAL).await;
        // A managed switch follows its address.
        let Report { is_managed: false, stale_address, .. } = *report.borrow() else { continue };
        let stale = check(api, stale_address.map(|stale| stale.actual)).await?;
        report.send_modify(|report| report.stale_address = stale);
    }
}

/// `last` stands in for the actual address while the STUN server does not reply.
async fn check(api: &SwitchApi, last: Option<Ipv4Addr>) -> Result<Option<StaleAddress>, Refusal> {
    let status = api.run("sofia status profile external").await?;
    let Some((local, advertised)) = nat_addresses(&status) else { return Ok(None) };
    let server = api.run(stun::SERVER_QUESTION).await?;
    let Some(server) = stun::chosen_server(&server) else { return Ok(None) };
    let trunks = api.run("sofia profile external gwlist up").await?;
    if trunks.trim().is_empty() || trunks.starts_with('-') {
        return Ok(None);
    }
    // The switch sends the request, because this node may be on another network.
    let reply = api.run(inert!("stun {} {}", server, local)).await?;
    let actual = reply.trim().parse::<SocketAddrV4>().ok().map(|mapped| *mapped.ip()).or(last);
    let changed = actual.filter(|actual| *actual != advertised);
    Ok(changed.map(|actual| StaleAddress { advertised, actual }))
}

/// The local and the advertised address of a profile that is behind a NAT to the internet.
fn nat_addresses(status: &str) -> Option<(Ipv4Addr, Ipv4Addr)> {
    let field = |name: &str| -> Option<Ipv4Addr> {
        status.lines().find_map(|line| line.strip_prefix(name))?.trim().parse().ok()
    };
    let (local, advertised) = (field("SIP-IP")?, field("Ext-SIP-IP")?);
    let is_public = !advertised.is_private() && !advertised.is_loopback();
    (is_public && advertised != local).then_some((local, advertised))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_switch_behind_a_nat_is_checked() {
        let is_checked = |local: &str, advertised: &str| {
            nat_addresses(&format!("SIP-IP   \t{local}\nExt-SIP-IP   \t{advertised}\n")).is_some()
        };
        assert!(is_checked("192.168.1.10", "203.0.113.7"));
        assert!(!is_checked("203.0.113.7", "203.0.113.7"));
        assert!(!is_checked("172.17.0.2", "192.168.1.10"));
        assert_eq!(nat_addresses("SIP-IP   \t192.168.1.10\n"), None);
    }
}
