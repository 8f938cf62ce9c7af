//! Finds a phone's servers. The catalog has a managed switch's addresses; others are asked.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use fipple_base::Error;
use fipple_base::address::is_web_name;
use fipple_pbx::catalog::{Listed, Sip};
use fipple_pbx::provisioning::servers::Servers;
use fipple_pbx::provisioning::{Placement, Security, Transport};
use fipple_services::runtime::broadcast::ask_some;
use fipple_services::runtime::state::ApiState;
use serde_json::{Map, Value};

const QUESTION: &str = "eval ${internal_sip_port},${local_ip_v4},${external_sip_ip},\
                        ${fipple_phone_host},${internal_ssl_enable},${internal_tls_port},\
                        ${local_ip_v6}";

/// The servers of an account's phones in a zone.
pub(crate) async fn find(
    state: &ApiState,
    account: &str,
    fields: &Map<String, Value>,
    zone: Option<&str>,
) -> Servers {
    let mut preference = state.catalog.preference(account);
    let own = preference.for_phones(zone);
    // Just after `fipple up`, the catalog does not have them yet.
    let is_listed = |it: &Listed| it.home().is_some() && it.sip != Sip::default();
    let is_asked = |name: &str| own.iter().any(|it| it.name == name && !is_listed(it));
    for (switch, answer) in ask_some(state, QUESTION, is_asked).await {
        if let Some(sip) = answer.and_then(|answer| parse(&answer.ok()?)) {
            preference.correct(&switch, sip);
        }
    }
    Servers::of(&preference, fields, zone)
}

/// A phone's servers, and what they let it encrypt.
pub(crate) async fn transport(
    state: &ApiState,
    account: &str,
    placement: Placement,
) -> Result<Transport, Error> {
    let zone = placement.zone.as_deref();
    let servers = find(state, account, &placement.account, zone).await;
    let primary = servers.primary.as_ref().map_or("", |server| server.address.as_str());
    let supported = supported_security(state, account, zone);
    let security = Security::choose(placement.enforces_security, primary, supported).await?;
    Ok(Transport { servers, security })
}

async fn supported_security(
    state: &ApiState,
    account: &str,
    zone: Option<&str>,
) -> Result<Security, Error> {
    let preference = state.catalog.preference(account);
    let own = preference.for_phones(zone);
    let is_own = |name: &str| own.iter().any(|switch| switch.name == name);
    let answers = ask_some(state, Security::QUESTION, is_own).await.into_values();
    let answers: Vec<_> = answers.map(|it| it.and_then(Result::ok).unwrap_or_default()).collect();
    Security::supported(&answers).ok_or_else(|| {
        Error::Usage("no switch reports whether it has TLS: try again when one is running".into())
    })
}

/// The zone of people and phones that are added here without one: an edge's own.
pub(crate) fn default_zone(state: &ApiState, account: &str) -> Option<String> {
    let local = Some(state.cluster.local()).filter(|local| !state.cluster.is_full(*local))?;
    let zone = state.cluster.members().borrow().all.get(&local)?.zone.clone();
    state.catalog.preference(account).has_switch_in(&zone).then_some(zone)
}

fn parse(answer: &str) -> Option<Sip> {
    let parts: Vec<_> = answer.trim().split(',').collect();
    let [port, local, public, host, has_tls, tls_port, ipv6] = parts[..] else { return None };
    let ip = |text: &str| text.parse::<Ipv4Addr>().ok().map(IpAddr::from);
    let mut local = ip(local)?;
    if local.is_loopback() && host != local.to_string() {
        // That is FreeSWITCH's placeholder on a machine without IPv4.
        let is_usable = |own: &Ipv6Addr| !own.is_loopback() && !own.is_unicast_link_local();
        local = ipv6.parse().ok().filter(is_usable).map_or(local, IpAddr::from);
    }
    Some(Sip {
        phones: Some((local, port.parse().ok()?).into()),
        public: ip(public.trim_start_matches("autonat:")).filter(|public| !public.is_loopback()),
        phone_host: (is_web_name(host) || host.parse::<Ipv6Addr>().is_ok())
            .then(|| host.to_owned()),
        tls_port: tls_port.parse().ok().filter(|_| has_tls == "true"),
        ..Sip::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switch_may_leave_out_all_but_its_local_address() {
        let plain = Sip { phones: "10.0.0.5:5060".parse().ok(), ..Sip::default() };
        assert_eq!(parse("5060,10.0.0.5,,,false,5061,::1\n"), Some(plain.clone()));
        let (public, phone_host) = ("203.0.113.7".parse().ok(), Some("pbx.test".into()));
        let full = Sip { public, phone_host, tls_port: Some(5061), ..plain };
        assert_eq!(parse("5060,10.0.0.5,autonat:203.0.113.7,pbx.test,true,5061,"), Some(full));
        assert_eq!(parse("-ERR no reply"), None);
    }

    #[test]
    fn a_switch_without_ipv4_is_given_by_its_ipv6_address() {
        let sip = Sip { phones: "[2001:db8::5]:5060".parse().ok(), ..Sip::default() };
        assert_eq!(parse("5060,127.0.0.1,127.0.0.1,,false,5061,2001:db8::5"), Some(sip));
    }
}
