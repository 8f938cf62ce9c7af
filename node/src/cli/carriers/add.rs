//! `fipple carrier add`

use std::net::IpAddr;
use std::time::Duration;

use clap::Args;
use fipple_cluster::net::Host;
use fipple_model::{
    Callflow, Document, Fields, IdentityHeader, Party, Summary, Transport, Trunk, no_fields,
};
use fipple_pbx::carriers::{ADDRESSES, GatewayPosition, Network, Server, presets, problem};
use fipple_rest::account::TrunkPreset;
use hyper::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{as_json, document_path, ids_of, states_of, table};
use crate::Error;
use crate::cli::client::Client;
use crate::cli::lookup::find_account;
use crate::cli::output::{print, print_json};

/// How long `carrier add` waits for a new gateway to come up, and how often it looks.
const STATE_PAUSE: Duration = Duration::from_millis(500);
const STATE_LOOKS: usize = 20;

/// The port of SIP, with which a name is looked up that has none.
const SIP_PORT: u16 = 5060;

#[derive(Args)]
pub(in crate::cli) struct Add {
    /// The account's name or ID. Accounts below it without a carrier of their own use it too
    account: String,
    /// The carrier's name
    name: String,
    /// The carrier's server
    #[arg(long, value_name = "HOST[:PORT]", required_unless_present = "preset")]
    server: Option<String>,
    /// Start from a carrier's published settings: see `fipple carrier presets`
    #[arg(long, value_name = "ID")]
    preset: Option<String>,
    /// What carries SIP [default: udp]
    #[arg(long, value_parser = Transport::WORDS, ignore_case = true)]
    transport: Option<String>,
    /// Require SRTP for calls in both directions
    #[arg(long)]
    srtp: bool,
    /// The proxy that gets all requests for the server
    #[arg(long, value_name = "HOST[:PORT]")]
    outbound_proxy: Option<String>,
    /// The username, if the switch has to register
    #[arg(long)]
    username: Option<String>,
    /// The name for authentication, if it is not the username
    #[arg(long, value_name = "NAME", requires = "username")]
    auth_username: Option<String>,
    /// Use the password only for calls, and do not register
    #[arg(long, requires = "username", conflicts_with_all = ["registration", "expires"])]
    no_register: bool,
    /// How long a registration lasts [default: 120]
    #[arg(long, value_name = "SECONDS", requires = "username")]
    expires: Option<u32>,
    /// The password. Every user of this machine can see flags, so prefer the variable
    #[arg(long, env = "FIPPLE_CARRIER_PASSWORD", hide_env_values = true)]
    password: Option<String>,
    /// An address or a network from which the carrier sends calls. Repeat it for more [default:
    /// without a registration, the server's addresses]
    #[arg(long, value_name = "ADDRESS")]
    address: Vec<String>,
    /// A prefix for each dialled number, such as 00
    #[arg(long)]
    prefix: Option<String>,
    /// The only switch that uses this carrier. Repeat it for more [default: all]
    #[arg(long, value_name = "NAME")]
    switch: Vec<String>,
    /// Whether one switch registers at a time, with failover, or every switch [default: single,
    /// except for switches named with --switch or in a node's settings]
    #[arg(long, value_name = "MODE", value_parser = ["single", "every"], requires = "username")]
    registration: Option<String>,
    /// Send no OPTIONS pings, for a carrier that ignores them
    #[arg(long)]
    no_ping: bool,
    /// The order in which carriers are tried, from 0 to 100
    #[arg(long, value_name = "NUMBER", default_value_t = 50)]
    order: u8,
    /// The only caller ID that the carrier accepts [default: that of each caller]
    #[arg(long, value_name = "NUMBER")]
    caller_id: Option<String>,
    /// Where the caller's number goes: P-Asserted-Identity, P-Preferred-Identity or
    /// Remote-Party-ID [default: asserted]
    #[arg(long, value_name = "HEADER", value_parser = IdentityHeader::WORDS)]
    identity_header: Option<String>,
    /// How the carrier wants numbers [default: e164, such as +4930123456]
    #[arg(long, value_name = "FORMAT", value_parser = fipple_callflow::NUMBER_FORMATS)]
    format: Option<String>,
    /// How many calls it takes at a time, from each switch [default: any]
    #[arg(long, value_name = "NUMBER")]
    calls: Option<u16>,
    /// How many calls each switch may begin in a second [default: any]
    #[arg(long, value_name = "NUMBER")]
    calls_per_second: Option<u16>,
}

impl Add {
    fn preset(&self) -> Result<Option<TrunkPreset>, Error> {
        let find = |id: &String| {
            let unknown =
                || format!("there is no preset {id:?}. To list them:  fipple carrier presets");
            presets::all()
                .into_iter()
                .find(|it| it.id == *id)
                .ok_or_else(|| Error::Usage(unknown()))
        };
        self.preset.as_ref().map(find).transpose()
    }

    /// The preset's settings, and over them those of the flags.
    fn document(&self) -> Result<Fields, Error> {
        let server = self.server.as_deref().map(|text| {
            let hint = "write HOST or HOST:PORT, and use --transport for TCP or TLS";
            Server::parse(text)
                .ok_or_else(|| Error::Usage(format!("{text:?} is not a server: {hint}")))
        });
        let (server, preset) = (server.transpose()?, self.preset()?);
        let gateway = overlay(
            preset.as_ref().map(|preset| &preset.gateway),
            json!({
                "server": server.as_ref().map(Server::name),
                "port": server.as_ref().and_then(|server| server.port),
                "transport": self.transport.as_deref().map(str::to_lowercase),
                "srtp": self.srtp.then_some(true),
                "outbound_proxy": self.outbound_proxy,
                "username": self.username,
                "auth_username": self.auth_username,
                "password": self.password,
                "register": self.no_register.then_some(false),
                "expire_seconds": self.expires,
                "prefix": self.prefix,
                "invite_format": self.format,
                "caller_id_format": self.format,
                "ping": self.no_ping.then_some(false),
            }),
        );
        if let Some(TrunkPreset { needs, note, .. }) = &preset
            && let Some(missing) = needs.iter().find(|name| !gateway.contains_key(*name))
        {
            let flag = missing.replace('_', "-");
            return Err(Error::Usage(format!("this preset needs --{flag}. {note}")));
        }
        Ok(overlay(
            preset.as_ref().map(|preset| &preset.trunk),
            json!({
                "name": self.name,
                "gateways": [gateway],
                "weight_cost": self.order,
                "switches": self.switch,
                "registration": self.registration,
                "caller_id_number": self.caller_id,
                "identity_header": self.identity_header,
                "calls": self.calls,
                "calls_per_second": self.calls_per_second,
            }),
        ))
    }
}

/// The fields of `base`, and over them those of `given` that are not null.
fn overlay(base: Option<&Fields>, given: Value) -> Fields {
    let given = Document::of(&given).0.iter().filter(|(_, value)| !value.is_null());
    base.into_iter().flatten().chain(given).map(|(name, it)| (name.clone(), it.clone())).collect()
}

pub(super) async fn create(
    client: &Client,
    host: &Host,
    add: Add,
    json: bool,
) -> Result<(), Error> {
    if add.username.is_some() && add.password.is_none() {
        let detail = "give the carrier's password in the variable FIPPLE_CARRIER_PASSWORD";
        return Err(Error::Usage(detail.to_owned()));
    }
    let account = find_account(client, &add.account).await?;
    let (id, path) = (&account.id, account.path());
    let place = GatewayPosition { account: id, carrier: "new", index: 0 };
    let mut carrier = add.document()?;
    let addresses = addresses(host, &add, &carrier).await?;
    carrier.insert(ADDRESSES.to_owned(), json!(addresses));
    if let Some(problem) = problem(&carrier, place, add.password.as_deref()) {
        return Err(Error::Usage(problem.to_string()));
    }
    carrier.remove(ADDRESSES);
    let allowed = [(ADDRESSES, addresses), ("pvt_trusted_names", trusted_names(&carrier))];
    let allowed = allowed.into_iter().filter(|(_, list)| !list.is_empty());
    let allowed: Fields = allowed.map(|(field, list)| (field.to_owned(), json!(list))).collect();
    let namesakes = ids_of(client, &account, &add.name).await?;
    let created = client.put(&format!("{path}/resources"), carrier.into()).await?;
    for older in namesakes {
        eprintln!(
            "warning: an older carrier has the same name, and still takes calls. To remove it:  \
             fipple carrier remove {id} {older}"
        );
    }
    let carrier = Summary::of(&created).id();
    if !allowed.is_empty() {
        client
            .write(Method::PATCH, &document_path(id, carrier), &Value::from(allowed), None)
            .await?;
    }
    let has_outside_line = open_outside_line(client, &path).await?;
    let mut states = Vec::new();
    for _ in 0..STATE_LOOKS {
        states = states_of(client, std::slice::from_ref(&account), Some(carrier)).await?;
        if !states.iter().any(|(_, gateway)| gateway.is_pending()) {
            break;
        }
        sleep(STATE_PAUSE).await;
    }
    if json {
        return print_json(&json!({ "id": carrier, "gateways": as_json(&states) }));
    }
    print(&table(&states).render())?;
    if let Some(TrunkPreset { note, .. }) = add.preset()? {
        print(&format!("{note} The preset has not been tested against the live service."))?;
    }
    if has_outside_line {
        let name = &account.name;
        print(&format!("The phones of {name} can call outside numbers."))?;
    }
    let settings = client.get(&path).await?;
    let party = Party::of(no_fields(), None, Document::of(&settings).0);
    if add.caller_id.is_none() && party.caller_id("external").number.is_empty() {
        print(
            "The account has no caller ID, and many carriers refuse calls without one. Set its \
             main number on the console's Settings page, or remove the carrier and add it again \
             with --caller-id.",
        )?;
    }
    Ok(())
}

/// The name at which the trunk registers. The operator has chosen it, so calls may follow its DNS.
fn trusted_names(carrier: &Fields) -> Vec<String> {
    let gateways = Trunk::new("", carrier).gateways().filter(|it| it.registers());
    let hops = gateways.flat_map(Server::of).map(|(server, proxy)| proxy.unwrap_or(server));
    hops.map(|hop| hop.name().to_owned()).filter(|it| it.parse::<IpAddr>().is_err()).collect()
}

/// What the operator allows with the command: the addresses that it names, and without a
/// registration also the server and the proxy, with today's addresses of the one that gets calls.
async fn addresses(host: &Host, add: &Add, carrier: &Fields) -> Result<Vec<String>, Error> {
    let mut addresses = add.address.clone();
    if let Some(wrong) = addresses.iter().find(|one| one.parse::<Network>().is_err()) {
        return Err(Error::Usage(format!(
            "{wrong:?} is not an address such as 192.0.2.10, nor a network such as 198.51.100.0/24"
        )));
    }
    let Some(gateway) = Trunk::new("", carrier).gateways().find(|it| !it.registers()) else {
        return Ok(addresses);
    };
    let (server, proxy) = Server::of(gateway).map_err(|it| Error::Usage(it.to_string()))?;
    addresses.extend([&server].into_iter().chain(&proxy).map(|hop| hop.name().to_owned()));
    let next_hop = proxy.unwrap_or(server);
    let (name, port) = (next_hop.name(), next_hop.port.unwrap_or(SIP_PORT));
    if name.parse::<IpAddr>().is_err() {
        match host.network.resolve(&format!("{name}:{port}")).await {
            Ok(found) => addresses.extend(found.iter().map(|one| one.ip().to_string())),
            // It may have only SRV records.
            Err(_) if !add.address.is_empty() => {}
            Err(error) => {
                return Err(Error::Usage(format!(
                    "cannot find the address of {name}: {error}. If the name is right, give the \
                     addresses that its calls come from with --address"
                )));
            }
        }
    }
    addresses.dedup();
    Ok(addresses)
}

/// Lets phones call numbers outside, unless a callflow decides that already. Whether it had to.
async fn open_outside_line(client: &Client, path: &str) -> Result<bool, Error> {
    let callflows = client.get(&format!("{path}/callflows?paginate=false")).await?;
    if Summary::all(&callflows).any(|one| Callflow(one.0).has_number("no_match")) {
        return Ok(false);
    }
    let flow = json!({ "module": "resources", "data": {}, "children": {} });
    let callflow = json!({ "name": "Outside", "numbers": ["no_match"], "flow": flow });
    client.put(&format!("{path}/callflows"), callflow).await?;
    Ok(true)
}
