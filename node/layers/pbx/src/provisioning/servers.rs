//! The servers that a phone is given: its zone's switches, unless the account names others.

use std::net::{IpAddr, SocketAddr};

use fipple_model::{Account, Device, Document, Fields};
use fipple_store::documents::BROWSER_DEVICE;

use super::transport::host_and_port;
use crate::accounts::GREGORIAN_S;
use crate::catalog::Listed;
use crate::catalog::preference::Preference;

/// The longest registration that a switch grants: see `deploy/freeswitch/profile.xml`.
const EXPIRY_SECONDS: u32 = 120;

/// An idle phone notices a dead server at its next REGISTER, which times out after 32 seconds.
/// Together, that stays below two minutes.
const FAILOVER_EXPIRY_SECONDS: u32 = 60;

/// A switch or a proxy. Addresses are `HOST` or `HOST:PORT`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Server {
    /// None for an address that is not known to be a switch's.
    pub switch: Option<String>,
    pub address: String,
    /// No switch can tell an office's router from a cloud's 1:1 NAT, so people are also shown its
    /// address on the other side, if that differs.
    pub local: Option<String>,
    pub public: Option<String>,
    pub(crate) tls_port: Option<u16>,
}

/// The servers of an account's phones in one zone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Servers {
    /// None if its address is unknown.
    pub primary: Option<Server>,
    pub backup: Option<Server>,
    /// The domain whose published SRV records name both.
    pub srv_domain: Option<String>,
    /// When either of the two last joined or moved, unless an admin has updated the phones since.
    pub backup_since_ms: Option<u64>,
}

impl Server {
    fn at(address: &str) -> Self {
        Self { address: address.to_owned(), ..Self::default() }
    }

    fn of(switch: &Listed) -> Option<Self> {
        let (sip, local) = (&switch.sip, switch.sip.phones?);
        let with_port = |ip: IpAddr| SocketAddr::new(ip, local.port()).to_string();
        let address = match &sip.phone_host {
            Some(host) => host.parse().map_or(format!("{host}:{}", local.port()), with_port),
            // A managed switch without a network waits on loopback.
            None if local.ip().is_loopback() && switch.home().is_some() => return None,
            None => local.to_string(),
        };
        let local = Some(local).filter(|local| !local.ip().is_loopback());
        let local = local.map(|local| local.to_string()).filter(|local| *local != address);
        let public = sip.public.map(with_port).filter(|it| local.is_none() && *it != address);
        let (switch, tls_port) = (Some(switch.name.clone()), sip.tls_port);
        Some(Self { switch, address, local, public, tls_port })
    }

    /// An address that an admin has entered.
    fn entered(address: &str, switches: &[&Listed]) -> Self {
        let (host, port) = host_and_port(address);
        let ip = host.trim_matches(['[', ']']).parse::<IpAddr>().ok();
        let switch = switches.iter().find(|Listed { sip, .. }| {
            let is_host = sip.phone_host.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(host))
                || ip.is_some() && [sip.phones.map(|it| it.ip()), sip.public].contains(&ip);
            is_host && sip.phones.is_some_and(|own| own.port() == port)
        });
        let tls_port = switch.and_then(|it| it.sip.tls_port);
        Self { switch: switch.map(|it| it.name.clone()), tls_port, ..Self::at(address) }
    }

    /// The backup for phones that reach `first` as `primary`. If they come through its NAT, they
    /// come through the backup's too. A public address that both share leads to only one of them.
    fn backing(second: &Listed, first: &Listed, primary: &Self) -> Option<Self> {
        let (mut backup, local) = (Self::of(second)?, first.sip.phones?.ip());
        let is_through_nat = first.sip.public.is_some_and(|public| public != local)
            && host_and_port(&primary.address).0 != local.to_string();
        if second.sip.public == first.sip.public {
            backup.public = None;
        } else if is_through_nat && let Some(public) = backup.public.take() {
            backup.local = Some(std::mem::replace(&mut backup.address, public));
        }
        Some(backup)
    }
}

impl Servers {
    /// The account's own settings are for its main zone: a branch must work without it.
    pub fn of(preference: &Preference, account: &Fields, zone: Option<&str>) -> Self {
        let (account, is_main) = (Account::new("", account), preference.is_main(zone));
        let (all, own) = (preference.order(zone), preference.for_phones(zone));
        let listed = |server: &Server| {
            all.iter().copied().find(|switch| Some(&switch.name) == server.switch.as_ref())
        };
        let entered =
            |address: Option<&str>| address.filter(|_| is_main).map(|it| Server::entered(it, &all));
        let primary = entered(account.registrar()).or_else(|| Server::of(own.first()?));
        let backup = entered(account.backup_registrar()).or_else(|| {
            let Some(primary) = &primary else { return Server::of(own.get(1)?) };
            // Phones must not bypass a proxy.
            let first = listed(primary)?;
            Server::backing(own.iter().find(|it| it.name != first.name)?, first, primary)
        });
        let is_primary = |backup: &Server| {
            let address = host_and_port(&backup.address);
            primary.as_ref().is_some_and(|it| host_and_port(&it.address) == address)
        };
        let backup = backup.filter(|backup| !is_primary(backup));
        let updated_ms = account.phones_updated_ms();
        let joined_ms = |it: &Option<Server>| {
            it.as_ref().and_then(listed).map(|it| it.since_ms.max(it.sip.moved_ms))
        };
        let since_ms = joined_ms(&backup).max(joined_ms(&primary)).filter(|_| backup.is_some());
        Self {
            primary,
            backup,
            srv_domain: account.srv_domain().filter(|_| is_main).map(str::to_owned),
            backup_since_ms: since_ms.filter(|since_ms| *since_ms > updated_ms),
        }
    }

    pub fn expiry_seconds(&self) -> u32 {
        match self.backup.is_some() || self.srv_domain.is_some() {
            true => FAILOVER_EXPIRY_SECONDS,
            false => EXPIRY_SECONDS,
        }
    }

    /// Whether a phone was set up by hand before one of the two joined or moved, and so lacks it.
    pub fn is_unknown_to(&self, id: &str, device: &Fields) -> bool {
        let created_s = Document(device).created().unwrap_or(0).saturating_sub(GREGORIAN_S);
        let device = Device::new(id, device);
        let fetches = id.starts_with(BROWSER_DEVICE) || device.provisioning_secret().is_some();
        let registers = device.login().is_some() && device.settings().is_enabled();
        registers && !fetches && self.backup_since_ms.is_some_and(|ms| created_s <= ms / 1_000)
    }

    #[cfg(test)]
    pub(super) fn at(primary: &str, backup: Option<&str>, srv_domain: Option<&str>) -> Self {
        let (primary, backup) = (Some(Server::at(primary)), backup.map(Server::at));
        Self { primary, backup, srv_domain: srv_domain.map(str::to_owned), backup_since_ms: None }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::catalog::preference::tests::{preference, switch};

    fn servers(switches: &[Listed], provision: Value, zone: Option<&str>) -> Servers {
        let account = json!({ "provision": provision });
        Servers::of(&preference(switches, &[], &[]), account.as_object().unwrap(), zone)
    }

    fn addresses(servers: Servers) -> String {
        let both = [servers.primary, servers.backup].into_iter().flatten();
        both.map(|server| server.address).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn an_entered_address_stays_and_gets_a_backup_only_if_it_is_a_switch() {
        let all = [switch("a", "hq", 1), switch("b", "hq", 2), switch("c", "west", 3)];
        for (provision, expected) in [
            (json!(null), "10.0.0.1:5060 10.0.0.2:5060"),
            (json!({ "registrar": "10.0.0.1" }), "10.0.0.1 10.0.0.2:5060"),
            (json!({ "registrar": "10.0.0.2:5060" }), "10.0.0.2:5060 10.0.0.1:5060"),
            (json!({ "registrar": "10.0.0.1:5070" }), "10.0.0.1:5070"),
            (json!({ "registrar": "p.test", "backup_registrar": "q.test" }), "p.test q.test"),
            (json!({ "backup_registrar": "10.0.0.1" }), "10.0.0.1:5060"),
        ] {
            assert_eq!(addresses(servers(&all, provision.clone(), None)), expected);
            assert_eq!(addresses(servers(&all, provision, Some("west"))), "10.0.0.3:5060");
        }
    }

    #[test]
    fn phones_reach_both_switches_from_the_same_side_of_the_nat() {
        let mut all = [switch("a", "hq", 1), switch("b", "hq", 2)];
        all.iter_mut().for_each(|it| it.sip.public = "203.0.113.1".parse().ok());
        let office = servers(&all, json!(null), None);
        assert_eq!(office.primary.unwrap().public.unwrap(), "203.0.113.1:5060");
        assert_eq!(office.backup.unwrap().public, None);
        all[0].sip.phone_host = Some("pbx.test".into());
        all[1].sip.public = "203.0.113.2".parse().ok();
        let cloud = servers(&all, json!(null), None);
        assert_eq!(cloud.primary.clone().unwrap().local.unwrap(), "10.0.0.1:5060");
        assert_eq!(addresses(cloud), "pbx.test:5060 203.0.113.2:5060");
    }

    #[test]
    fn older_phones_lack_the_backup_unless_they_fetch_it_or_were_updated() {
        let all = [switch("a", "hq", 1), switch("b", "hq", 5)];
        let lacks = |created_s: u64, secret: Option<&str>, updated_ms: u64| {
            let device = json!({
                "sip": { "username": "101" }, "provision": { "secret": secret },
                "pvt_created": GREGORIAN_S + created_s,
            });
            let servers = servers(&all, json!({ "phones_updated_ms": updated_ms }), None);
            servers.is_unknown_to("desk", device.as_object().unwrap())
        };
        assert!(lacks(3, None, 0) && lacks(3, None, 4_000));
        assert!(!lacks(6, None, 0) && !lacks(3, Some("key"), 0) && !lacks(3, None, 6_000));
    }
}
