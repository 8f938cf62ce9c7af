//! `fipple carrier add`

use clap::{ArgGroup, Args};
use fipple_cluster::net::Host;
use fipple_model::{Callflow, Document, Fields, Party, Summary, Trunk, no_fields};
use fipple_pbx::carriers::{ADDRESSES, GatewayPosition, presets, problem};
use fipple_rest::account::TrunkPreset;
use hyper::Method;
use serde_json::{Value, json};

use super::approval::{TRUSTED_NAMES, addresses, trusted_names};
use super::flags::{TrunkFlags, overlay};
use super::{document_path, existing, namesake, show_settled};
use crate::Error;
use crate::cli::client::Client;
use crate::cli::existing::IfMissing;
use crate::cli::lookup::find_account;
use crate::cli::output::print;

/// The flags that mean nothing without a username.
const OF_LOGIN: [&str; 5] =
    ["auth_username", "no_register", "expires", "registration", "login_in_contact"];

#[derive(Args)]
#[command(group = ArgGroup::new("where").args(["server", "preset"]).multiple(true).required(true))]
#[command(group = ArgGroup::new("login").args(OF_LOGIN).multiple(true).requires("username"))]
pub(in crate::cli) struct Add {
    /// The account's name or ID. Accounts below it without a carrier of their own use it too
    account: String,
    /// The carrier's name
    name: String,
    /// Start from a carrier's published settings: see `fipple carrier presets`
    #[arg(long, value_name = "ID")]
    preset: Option<String>,
    /// The password. Every user of this machine can see flags, so prefer the variable
    #[arg(long, env = "FIPPLE_CARRIER_PASSWORD", hide_env_values = true)]
    password: Option<String>,
    #[command(flatten)]
    settings: TrunkFlags,
    #[command(flatten)]
    if_missing: IfMissing,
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
        let preset = self.preset()?;
        let given = self.settings.gateway(self.password.as_deref())?;
        let gateway = overlay(preset.as_ref().map(|preset| &preset.gateway), given);
        if let Some(TrunkPreset { needs, note, .. }) = &preset
            && let Some(missing) = needs.iter().find(|name| !gateway.contains_key(*name))
        {
            let flag = missing.replace('_', "-");
            return Err(Error::Usage(format!("this preset needs --{flag}. {note}")));
        }
        let usual = json!({
            "name": self.name,
            "gateways": [gateway],
            "weight_cost": Trunk::USUAL_WEIGHT,
            "switches": [],
        });
        let usual = overlay(preset.as_ref().map(|preset| &preset.trunk), usual);
        Ok(overlay(Some(&usual), self.settings.trunk()))
    }
}

pub(super) async fn create(
    client: &Client,
    host: &Host,
    add: Add,
    json: bool,
) -> Result<(), Error> {
    let account = find_account(client, &add.account).await?;
    if let Some(id) = namesake(client, &account, &add.name, None).await? {
        return add.if_missing.found(&existing(&account, &add.name, &id), json);
    }
    if add.settings.username.is_some() && add.password.is_none() {
        let detail = "give the carrier's password in the variable FIPPLE_CARRIER_PASSWORD";
        return Err(Error::Usage(detail.to_owned()));
    }
    let (id, path) = (&account.id, account.path());
    let place = GatewayPosition { account: id, carrier: "new", index: 0 };
    let mut carrier = add.document()?;
    let addresses = addresses(host, &add.settings.address, &carrier).await?;
    carrier.insert(ADDRESSES.to_owned(), json!(addresses));
    if let Some(problem) = problem(&carrier, place, add.password.as_deref()) {
        return Err(Error::Usage(problem.to_string()));
    }
    carrier.remove(ADDRESSES);
    let allowed = [(ADDRESSES, addresses), (TRUSTED_NAMES, trusted_names(&carrier))];
    let allowed = allowed.into_iter().filter(|(_, list)| !list.is_empty());
    let allowed: Fields = allowed.map(|(field, list)| (field.to_owned(), json!(list))).collect();
    let created = client.put(&format!("{path}/resources"), carrier.into()).await?;
    let carrier = Summary::of(&created).id();
    let rest = async {
        if !allowed.is_empty() {
            let document = document_path(id, carrier);
            client.write(Method::PATCH, &document, &Value::from(allowed), None).await?;
        }
        open_outside_line(client, &path).await
    };
    let rest = rest.await;
    if rest.is_err() {
        // The next attempt would take half a trunk for a whole one.
        client.send_for_data(Method::DELETE, &format!("{path}/resources/{carrier}")).await?;
    }
    let has_outside_line = rest?;
    show_settled(client, &account, carrier, json).await?;
    if json {
        return Ok(());
    }
    if let Some(TrunkPreset { note, .. }) = add.preset()? {
        print(&format!("{note} The preset has not been tested against the live service."))?;
    }
    if has_outside_line {
        let name = &account.name;
        print(&format!("The phones of {name} can call outside numbers."))?;
    }
    let settings = client.get(&path).await?;
    let party = Party::of(no_fields(), None, Document::of(&settings).0);
    if add.settings.caller_id.is_none() && party.caller_id("external").number.is_empty() {
        print(
            "The account has no caller ID, and many carriers refuse calls without one. Set its \
             main number on the console's Settings page, or use `fipple carrier change` with \
             --caller-id.",
        )?;
    }
    Ok(())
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
