//! `fipple carrier change`

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use fipple_cluster::net::Host;
use fipple_model::{Document, Fields, Trunk};
use fipple_pbx::carriers::{ADDRESSES, GatewayPosition, GatewayProblem, Server, problem};
use hyper::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::approval::{TRUSTED_NAMES, addresses, trusted_names};
use super::flags::{TrunkFlags, overlay};
use super::{document_path, find, show_settled};
use crate::Error;
use crate::cli::client::Client;
use crate::cli::lookup::find_account;

pub(super) const EXAMPLES: &str = "\
Examples:
  FIPPLE_CARRIER_PASSWORD=... fipple carrier change Office telco
  fipple carrier change Office telco --did-source To --default-destination 100
  fipple carrier change Office telco --unset srtp --unset outbound-proxy

Other settings stay as they are. --address, --allow-header and --switch replace their lists.
FIPPLE_CARRIER_PASSWORD counts only without flags, or with --username.";

/// Until then, the switch may still show the state of the old gateway.
const RESTART_TIME: Duration = Duration::from_secs(4);

/// The flags that `--unset` takes, and their fields in the gateway or the trunk.
const UNSET: &[(&str, &[&str])] = &[
    ("address", &[ADDRESSES]),
    ("allow-header", &["allowed_headers"]),
    ("auth-username", &["auth_username"]),
    ("caller-id", &["caller_id_number"]),
    ("calls", &["calls"]),
    ("calls-per-second", &["calls_per_second"]),
    ("default-destination", &["default_destination"]),
    ("did-source", &["did_source"]),
    ("expires", &["expire_seconds"]),
    ("format", &["invite_format", "caller_id_format"]),
    ("identity-header", &["identity_header"]),
    ("login-in-contact", &["login_in_contact"]),
    ("no-ping", &["ping"]),
    ("no-register", &["register"]),
    ("order", &["weight_cost"]),
    ("outbound-proxy", &["outbound_proxy"]),
    ("prefix", &["prefix"]),
    ("registration", &["registration"]),
    ("srtp", &["srtp"]),
    ("switch", &["switches"]),
    ("transport", &["transport"]),
    ("username", &["username", "auth_username", "password", "login_in_contact"]),
];

#[derive(Args)]
pub(in crate::cli) struct Change {
    /// The account's name or ID
    account: String,
    /// The carrier's name or ID
    carrier: String,
    /// A new name
    #[arg(long)]
    name: Option<String>,
    /// Which of several gateways to change, from 1
    #[arg(long, value_name = "NUMBER")]
    gateway: Option<usize>,
    /// A new password. Every user of this machine can see flags, so prefer FIPPLE_CARRIER_PASSWORD
    #[arg(long)]
    password: Option<String>,
    #[arg(long, env = "FIPPLE_CARRIER_PASSWORD", hide = true)]
    exported_password: Option<String>,
    /// Return a flag to its default. Repeat it for more
    #[arg(long, value_name = "FLAG", value_parser = Vec::from_iter(UNSET.iter().map(|it| it.0)))]
    unset: Vec<String>,
    #[command(flatten)]
    settings: TrunkFlags,
}

impl Change {
    /// The variable may be left over from adding another trunk.
    fn password(&self) -> Result<Option<&str>, Error> {
        let has_flags =
            self.settings != TrunkFlags::default() || self.name.is_some() || !self.unset.is_empty();
        let exported = self.exported_password.as_deref().filter(|it| !it.is_empty());
        let is_meant = !has_flags || self.settings.username.is_some();
        let password = self.password.as_deref().or(exported.filter(|_| is_meant));
        if password.is_none() && !has_flags {
            let hint = "give a flag, or a new password in FIPPLE_CARRIER_PASSWORD";
            return Err(Error::Usage(format!("there is nothing to change: {hint}")));
        }
        if password.is_none() && exported.is_some() {
            eprintln!("note: the password stays. To change it, run this command without flags");
        }
        Ok(password)
    }

    fn unset_fields(&self) -> impl Iterator<Item = &'static str> {
        let named = UNSET.iter().filter(|(flag, _)| self.unset.iter().any(|it| it == flag));
        named.flat_map(|(_, fields)| fields.iter().copied())
    }

    /// The changed gateway and its index; none if no flag concerns a gateway.
    fn gateway(&self, trunk: Trunk<'_>, given: Value) -> Result<Option<(usize, Fields)>, Error> {
        let is_affected = |(name, value): (&String, &Value)| {
            !value.is_null() || self.unset_fields().any(|unset| unset == name)
        };
        if !Document::of(&given).0.iter().any(is_affected) {
            return Ok(None);
        }
        let count = trunk.gateways().count();
        let number = self.gateway.or((count == 1).then_some(1));
        let old = trunk.gateways().find(|it| Some(it.index + 1) == number).ok_or_else(|| {
            Error::Usage(format!("choose one of the carrier's {count} gateways with --gateway"))
        })?;
        let mut fields = old.fields.clone();
        for name in self.unset_fields().chain(self.settings.server.as_ref().map(|_| "port")) {
            fields.remove(name);
        }
        Ok(Some((old.index, overlay(Some(&fields), given))))
    }

    /// The private fields that change. A tenant may have chosen the present servers, so only those
    /// that this command names become approved.
    async fn approvals(&self, host: &Host, trunk: Trunk<'_>) -> Result<Fields, Error> {
        let replaces =
            !self.settings.address.is_empty() || self.unset_fields().any(|it| it == ADDRESSES);
        let mut allowed = BTreeSet::new();
        let mut names: BTreeSet<_> = trunk.trusted_names().map(str::to_owned).collect();
        allowed.extend(trunk.trusted_addresses().filter(|_| !replaces).map(str::to_owned));
        allowed.extend(addresses(host, &self.settings.address, &Fields::new()).await?);
        let given = [&self.settings.server, &self.settings.outbound_proxy];
        let given = given.map(|text| text.as_deref().and_then(Server::parse));
        let named = given.each_ref().map(|hop| hop.as_ref().map(Server::name));
        names
            .extend(trusted_names(trunk.fields).into_iter().filter(|it| named.contains(&Some(it))));
        for (server, proxy) in trunk.gateways().filter(|it| !it.registers()).flat_map(Server::of) {
            let hops = [server].into_iter().chain(proxy);
            let hops =
                hops.filter(|it| named.contains(&Some(it.name())) || it.is_approved_by(trunk));
            allowed.extend(hops.map(|hop| hop.name().to_owned()));
        }
        let lists = [
            (ADDRESSES, allowed, trunk.trusted_addresses()),
            (TRUSTED_NAMES, names, trunk.trusted_names()),
        ];
        let changed = lists.into_iter().filter_map(|(field, new, old)| {
            (new != old.map(str::to_owned).collect()).then(|| (field.to_owned(), json!(new)))
        });
        Ok(changed.collect())
    }
}

/// Refuses a gateway that the switch could not use.
fn check(trunk: &Fields, place: GatewayPosition<'_>, password: Option<&str>) -> Result<(), Error> {
    let gateway = Trunk::new("", trunk).gateways().find(|it| it.index == place.index);
    if gateway.is_some_and(|it| (it.username().is_some() || password.is_some()) && !it.has_login())
    {
        let detail = "a login needs both --username and a password in FIPPLE_CARRIER_PASSWORD";
        return Err(Error::Usage(detail.to_owned()));
    }
    let detail = match problem(trunk, place, password) {
        None | Some(GatewayProblem::Disabled) => return Ok(()),
        Some(it @ GatewayProblem::NotAllowed) => format!("{it}: name it with --server"),
        Some(it @ GatewayProblem::ProxyNotAllowed) => {
            format!("{it}: name it with --outbound-proxy")
        }
        Some(other) => other.to_string(),
    };
    Err(Error::Usage(detail))
}

pub(super) async fn apply(
    client: &Client,
    host: &Host,
    change: Change,
    json: bool,
) -> Result<(), Error> {
    let password = change.password()?;
    let given = change.settings.gateway(password)?;
    let account = find_account(client, &change.account).await?;
    let id = find(client, &account, &change.carrier).await?;
    if let Some(name) = &change.name
        && let Some(other) = super::namesake(client, &account, name, Some(&id)).await?
    {
        return Err(super::existing(&account, name, &other).refusal());
    }
    let stored_at = document_path(&account.id, &id);
    let mut stored: Fields = fipple_rest::read(&client.get(&stored_at).await?)?;

    let unset = change.unset_fields().filter(|it| *it != ADDRESSES && stored.contains_key(*it));
    let unset = unset.map(|name| (name.to_owned(), Value::Null)).collect();
    let mut patch = overlay(Some(&unset), change.settings.trunk());
    patch.extend(change.name.iter().map(|name| ("name".to_owned(), json!(name))));
    let gateway = change.gateway(Trunk::new(&id, &stored), given)?;
    if let Some((index, fields)) = &gateway {
        let all = Trunk::new(&id, &stored).gateways();
        let all: Vec<_> =
            all.map(|it| if it.index == *index { fields } else { it.fields }).collect();
        patch.insert("gateways".to_owned(), json!(all));
    }
    stored.extend(patch.clone());
    let approvals = change.approvals(host, Trunk::new(&id, &stored)).await?;
    if let Some((index, _)) = gateway {
        let place = GatewayPosition { account: &account.id, carrier: &id, index };
        check(&overlay(Some(&stored), approvals.clone().into()), place, password)?;
    }

    client.patch(&format!("{}/resources/{id}", account.path()), patch.into()).await?;
    if !approvals.is_empty() {
        client.write(Method::PATCH, &stored_at, &approvals.into(), None).await?;
    }
    if gateway.is_some() {
        sleep(RESTART_TIME).await;
    }
    show_settled(client, &account, &id, json).await
}
