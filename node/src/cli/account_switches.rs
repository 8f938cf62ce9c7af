//! `fipple account switches` and `fipple account dns`: the servers of an account's phones.

use clap::Args;
use fipple_model::{Account, Document};
use fipple_rest::account::{AccountSwitches, PhoneServer, ZoneServers};
use fipple_rest::read;
use serde_json::{Map, json};

use super::client::{Client, segment};
use super::lookup::{find_account, quoted};
use super::output::{print, print_json};
use super::table::Table;
use crate::Error;

pub(super) const HELP: &str = "\
By default, a zone's oldest switch is the primary, and the next one is the backup. Write `default`
to reset a setting.

Examples:
  fipple account switches Office
  fipple account switches Office --prefer denver,chicago
  fipple account switches Office --registrar proxy1.example --backup-registrar proxy2.example";

const DEFAULT: &str = "default";

#[derive(Args)]
pub(super) struct Switches {
    /// The account's name or ID
    account: String,
    /// The switches to use first: the primary, then the backup
    #[arg(long, value_name = "SWITCH,...", value_delimiter = ',')]
    prefer: Option<Vec<String>>,
    /// Give phones this address instead of the primary's, such as a proxy's
    #[arg(long, value_name = "HOST[:PORT]", value_parser = address)]
    registrar: Option<String>,
    /// Give phones this address instead of the backup's
    #[arg(long, value_name = "HOST[:PORT]", value_parser = address)]
    backup_registrar: Option<String>,
    /// The domain under which you have published the records of `fipple account dns`
    #[arg(long, value_name = "DOMAIN")]
    srv_domain: Option<String>,
    /// Confirm that the phones that were set up by hand have the backup now
    #[arg(long)]
    phones_updated: bool,
}

#[derive(Args)]
pub(super) struct Dns {
    /// The account's name or ID
    account: String,
    /// The name that phones look up. For TLS, the certificate's name [default: the realm]
    #[arg(long)]
    domain: Option<String>,
}

fn address(text: &str) -> Result<String, String> {
    let parsed = text.parse::<hyper::http::uri::Authority>().ok().filter(|it| {
        !it.host().is_empty() && !text.contains('@') && (it.host() == text || it.port().is_some())
    });
    parsed.map(|_| text.to_owned()).ok_or_else(|| "write it like 192.0.2.10:5060".to_owned())
}

pub(super) async fn switches(client: &Client, wanted: Switches, json: bool) -> Result<(), Error> {
    let Switches { account, prefer, registrar, backup_registrar, srv_domain, phones_updated } =
        wanted;
    let path = find_account(client, &account).await?.path();
    let moves = prefer.is_some() || registrar.is_some() || backup_registrar.is_some();
    if let Some(names) = prefer {
        let names = if names == [DEFAULT] { Vec::new() } else { names };
        client.post(&format!("{path}/switches"), json!({ "preferred": names })).await?;
    }
    let mut change = Map::new();
    for (name, value) in [
        ("registrar", registrar),
        ("backup_registrar", backup_registrar),
        ("srv_domain", srv_domain),
    ] {
        change.extend(value.map(|it| (name.into(), (it != DEFAULT).then_some(it).into())));
    }
    change.extend(phones_updated.then(|| ("phones_updated_ms".into(), client.now_ms().into())));
    let fields = match change.is_empty() {
        true => client.get(&path).await?,
        false => client.patch(&path, json!({ "provision": change })).await?,
    };
    let shown = client.get(&format!("{path}/switches")).await?;
    if json {
        return print_json(&shown);
    }
    let AccountSwitches { zones, .. } = read(&shown)?;
    let command = format!("fipple account switches {}", quoted(&account));
    let mut lines = vec![table(&zones)];
    if Account::new("", Document::of(&fields).0).registrar().is_some() {
        lines.push(format!(
            "The account has its own address for the primary. To follow the switches instead:\n  \
             {command} --registrar default"
        ));
    }
    lines.extend(zones.iter().filter_map(|zone| outdated(zone, &command)));
    if moves {
        let advice = "Desk phones follow within an hour. Update other phones and SRV records.";
        lines.push(advice.to_owned());
    }
    print(&lines.join("\n\n"))
}

fn table(zones: &[ZoneServers]) -> String {
    let mut table = Table::new(["ZONE", "PRIMARY", "BACKUP"]);
    let server = |server: &Option<PhoneServer>, missing: &str| match server {
        Some(PhoneServer { address, switch: Some(switch) }) => format!("{address} ({switch})"),
        Some(proxy) => proxy.address.clone(),
        None => missing.to_owned(),
    };
    for ZoneServers { zone, primary, backup, .. } in zones {
        table.row([zone.clone(), server(primary, "unknown"), server(backup, "none")]);
    }
    table.render().trim_end().to_owned()
}

fn outdated(zone: &ZoneServers, command: &str) -> Option<String> {
    let (phones, seconds) = (&zone.outdated_phones, zone.expiry_seconds);
    let [primary, backup] = zone.addresses().map(Option::unwrap_or_default);
    (!phones.is_empty()).then(|| {
        format!(
            "These phones were set up before a server joined or moved: {}\nEnter the outbound \
             proxy {primary}, the backup proxy {backup},\nand a registration expiry of {seconds} \
             seconds. Then run:\n  {command} --phones-updated",
            phones.join(", ")
        )
    })
}

/// Prints a zone file, with the advice in comments.
pub(super) async fn dns(client: &Client, wanted: Dns, json: bool) -> Result<(), Error> {
    let path = find_account(client, &wanted.account).await?.path();
    let query = wanted.domain.map(|it| format!("?domain={}", segment(&it))).unwrap_or_default();
    let shown = client.get(&format!("{path}/switches{query}")).await?;
    let AccountSwitches { zones, .. } = read(&shown)?;
    let Some(main) = zones.first().filter(|main| main.primary.is_some()) else {
        let why = "the primary switch's address is unknown: see `fipple switches`";
        return Err(Error::Usage(why.to_owned()));
    };
    if json {
        return print_json(AccountSwitches::zones_as_sent(&shown));
    }
    let mut lines = Vec::new();
    for ZoneServers { zone, domain, dns_records, .. } in &zones {
        lines.push(format!("; Zone {zone}: the outbound proxy is {domain}, without a port."));
        lines.extend_from_slice(dns_records);
    }
    lines.push(format!(
        "; Once they are published:  fipple account switches {} --srv-domain {}",
        quoted(&wanted.account),
        main.domain
    ));
    print(&lines.join("\n"))
}

/// The zone for a new phone, and that zone's servers. `path` is the account's.
pub(super) async fn place_phone(
    client: &Client,
    path: &str,
    zone: Option<String>,
) -> Result<(Option<String>, ZoneServers), Error> {
    let shown = match client.get(&format!("{path}/switches")).await {
        // The node may be of an earlier release.
        Err(Error::Answer { status: 404, .. }) => AccountSwitches::default(),
        shown => read(&shown?)?,
    };
    let mut zones = shown.zones.into_iter();
    let Some(zone) = zone.or(shown.default_zone) else {
        return Ok((None, zones.next().unwrap_or_default()));
    };
    let servers = zones.find(|it| it.zone == zone).ok_or_else(|| {
        Error::Usage(format!("the account has no switch in zone {zone:?}: see `fipple switches`"))
    })?;
    Ok((Some(zone), servers))
}
