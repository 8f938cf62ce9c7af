//! SIP trunks for telephone systems (PBXs), as the PBX Connector of Monster UI sets them up.
//!
//! Each server gets a device, with which it registers and makes calls, and a call flow, which sends
//! it the calls to its numbers. A device stays with its login, wherever the server is in the list.
//! Saving the trunks again repairs whatever a node that died has left half written.

use std::collections::BTreeMap;

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_callflow::number::normalized;
use fipple_model::{Callflow, Connectivity, Device, Document, Fields, Pbx, PbxCallerId};
use fipple_pbx::accounts::types::{CONNECTIVITY, Type};
use fipple_pbx::accounts::{Edit, Place, Rights};
use fipple_rest::crossbar::Ids;
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_store::documents::database_of;
use serde_json::{Map, Value, json};

use super::below;
use super::secrets::reveal;

/// The private field that names the trunks to which a document belongs.
const OWNER: &str = "pvt_connectivity";

pub(super) fn routes() -> Vec<Route> {
    let all = below("connectivity");
    let one = below("connectivity/{id}");
    let change_route = |method: Method, path: &str, summary: &str| {
        let route = account_route(method.clone(), path, AccountAdmin, change, summary);
        if method == Method::PUT {
            route.creates(CONNECTIVITY)
        } else {
            route.returns(Data(CONNECTIVITY))
        }
    };
    vec![
        account_route(
            Method::GET,
            &all,
            AccountAdmin,
            list,
            "List the trunks of telephone systems",
        )
        .returns(Data("Ids")),
        change_route(Method::PUT, &all, "Create trunks").takes(CONNECTIVITY),
        change_route(Method::POST, &one, "Replace trunks").takes(CONNECTIVITY),
        change_route(Method::PATCH, &one, "Change some fields of trunks").takes(CONNECTIVITY),
        change_route(Method::DELETE, &one, "Delete trunks"),
    ]
}

/// `GET /v2/accounts/{account_id}/connectivity`: only the IDs, as Kazoo does.
async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let accounts = &request.state.accounts;
    let all = accounts.all_of(request.rights()?, request.account(), kind(CONNECTIVITY)?).await?;
    let ids = Ids(all.into_keys().collect());
    Ok(Success::ok(&ids)?.into_response())
}

/// `PUT`, `POST`, `PATCH` and `DELETE`. If the devices and call flows cannot be written, because a
/// username or number is taken, the trunks stay as they were.
async fn change(request: AccountRequest) -> Result<Response, Failure> {
    let (all, kind) = (request.state.accounts.clone(), kind(CONNECTIVITY)?);
    let (requester, rights) = (request.requester()?, request.rights()?.clone());
    let account = request.account().to_owned();
    let method = request.method.clone();
    let trunks = Trunks { request: &request, account: &account };
    if method == Method::PUT {
        let fields = request.fields()?;
        let shown = all.create(&requester, &rights, &account, kind, None, fields).await?;
        let id = Document::of(&shown.data).id().to_owned();
        if let Err(failure) = trunks.write(&id, Limits::Checked).await {
            let place = Place { account: &account, kind, id: &id };
            all.delete(&requester, &rights, place, None).await?;
            trunks.write(&id, Limits::Ignored).await?;
            return Err(failure);
        }
        let place = Place { account: &account, kind, id: &id };
        let mut shown = all.read(&rights, place).await?;
        reveal(&request, place, &mut shown.data).await?;
        let success = Success::ok(&shown.data)?.revision(shown.revision);
        return Ok(success.status(StatusCode::CREATED).into_response());
    }
    let id = request.param("id")?.to_owned();
    let place = Place { account: &account, kind, id: &id };
    let before = all.stored(&rights, place).await?;
    if method == Method::DELETE {
        let deleted = all.delete(&requester, &rights, place, request.expected()?).await?;
        trunks.write(&id, Limits::Ignored).await?;
        return request.document(deleted);
    }
    let edit = if method == Method::PATCH { Edit::Patch } else { Edit::Replace };
    let (fields, expected) = (request.fields()?, request.expected()?);
    let mut changed = all.change(&requester, &rights, place, edit, fields, expected).await?;
    if let Err(failure) = trunks.write(&id, Limits::Checked).await {
        all.change(&requester.unchecked(), &rights, place, Edit::Replace, before, None).await?;
        trunks.write(&id, Limits::Ignored).await?;
        return Err(failure);
    }
    reveal(&request, place, &mut changed.data).await?;
    request.document(changed)
}

/// Whether the account's limits on devices and callflows apply.
#[derive(Clone, Copy)]
enum Limits {
    Checked,
    /// A change that has failed must be undone even if the account is over its limit.
    Ignored,
}

struct Trunks<'a> {
    request: &'a AccountRequest,
    account: &'a str,
}

/// The documents of some servers, by their IDs.
type Documents = BTreeMap<String, (&'static Type, Fields)>;

impl Trunks<'_> {
    /// Writes the devices and call flows of all servers, and deletes those of servers that are
    /// gone.
    async fn write(&self, id: &str, limits: Limits) -> Result<(), Failure> {
        let (all, requester) =
            (&self.request.state.accounts, self.request.requester()?.unchecked());
        let wanted = self.documents(id).await?;
        for collection in ["callflows", "devices"] {
            let kind = kind(collection)?;
            let present = all.all_of(&Rights::All, self.account, kind).await?;
            let own =
                present.iter().filter(|(_, fields)| Document(fields).connectivity_id() == Some(id));
            for (id, fields) in own {
                let place = Place { account: self.account, kind, id };
                let kept = wanted.get(id).map(|(_, wanted)| kept_numbers(fields, wanted));
                match kept {
                    None => all.delete(&requester, &Rights::All, place, None).await?,
                    // Another server may get the other numbers.
                    Some(Some(kept)) => {
                        all.change(&requester, &Rights::All, place, Edit::Patch, kept, None).await?
                    }
                    Some(None) => continue,
                };
            }
        }
        for (document, (kind, fields)) in wanted {
            let place = Place { account: self.account, kind, id: &document };
            if all.read(&Rights::All, place).await.is_ok() {
                let edit = Edit::Replace;
                all.change(&requester, &Rights::All, place, edit, fields, None).await?;
            } else {
                if matches!(limits, Limits::Checked) {
                    all.check_quantity(self.account, kind).await?;
                }
                all.create_at(&requester, place, fields, json!({ OWNER: id })).await?;
            }
        }
        Ok(())
    }

    async fn documents(&self, id: &str) -> Result<Documents, Failure> {
        let all = &self.request.state.accounts;
        let place = Place { account: self.account, kind: kind(CONNECTIVITY)?, id };
        let fields = all.stored(&Rights::All, place).await.unwrap_or_default();
        let country = all.country(self.account).await?;
        let servers = Connectivity(&fields).servers();
        let mut documents = Documents::new();
        let mut present = all.all_of(&Rights::All, self.account, kind("devices")?).await?;
        present.retain(|_, device| Document(device).connectivity_id() == Some(id));
        let numbered = present.keys().filter_map(|device| device.rsplit_once('-')?.1.parse().ok());
        let mut next = numbered.max().map_or(0, |last: u32| u64::from(last) + 1);
        for (place, server) in servers.enumerate() {
            let password = match server.password() {
                Some(sealed) => {
                    let database = database_of(self.account);
                    self.request.state.documents.open_secret(&database, sealed).await?
                }
                None => None,
            };
            let fields = device_of(server, place, password);
            let known = present.iter().find(|(_, device)| login(device) == login(&fields));
            let device = known.map(|(device, _)| device.clone()).unwrap_or_else(|| {
                next += 1;
                format!("{id}-{}", next - 1)
            });
            present.remove(&device);
            let numbers = server.dids().keys();
            let numbers: Vec<_> = numbers.map(|number| normalized(number, &country)).collect();
            if !numbers.is_empty() {
                let callflow = callflow(server, &device, &numbers);
                documents.insert(format!("{device}-numbers"), (kind("callflows")?, callflow));
            }
            documents.insert(device, (kind("devices")?, fields));
        }
        Ok(documents)
    }
}

/// The username or the address by which the switch knows a device.
fn login(device: &Fields) -> Option<&str> {
    let device = Device::new("", device);
    device.sip_username().or(device.sip_ip())
}

/// The change that leaves a call flow only the numbers that it keeps; none if it loses none.
fn kept_numbers(present: &Fields, wanted: &Fields) -> Option<Fields> {
    let had = Callflow(present).numbers();
    let kept: Vec<_> = had.clone().filter(|number| Callflow(wanted).has_number(number)).collect();
    (kept.len() < had.count()).then(|| Map::from_iter([("numbers".to_owned(), kept.into())]))
}

/// The device with which a server registers.
fn device_of(server: Pbx<'_>, place: usize, password: Option<Value>) -> Fields {
    let (name, has_address) = (server.display_name(), server.authenticates_by_ip());
    let caller = |id: PbxCallerId<'_>| json!({ "name": id.name(), "number": id.number() });
    let device = json!({
        "name": name.map_or_else(|| format!("PBX {}", place + 1), str::to_owned),
        "enabled": server.is_enabled(),
        "sip": {
            "method": if has_address { "ip" } else { "password" },
            "ip": server.login().filter(|_| has_address),
            "username": server.login().filter(|_| !has_address),
            "password": password.filter(|_| !has_address),
            "invite_format": server.invite_format().word(),
        },
        "caller_id": {
            "external": server.caller_id().map(caller),
            "emergency": server.emergency_caller_id().map(caller),
        },
    });
    device.as_object().cloned().unwrap_or_default()
}

/// The call flow that sends a server the calls to its numbers, and those that it does not take to
/// another number.
fn callflow(server: Pbx<'_>, device: &str, numbers: &[String]) -> Fields {
    let mut flow = json!({ "module": "device", "data": { "id": device }, "children": {} });
    if let Some(number) = server.failover_number() {
        flow["children"]["_"] = json!({ "module": "transfer", "data": { "target": number } });
    }
    let callflow = json!({ "numbers": numbers, "flow": flow });
    callflow.as_object().cloned().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_becomes_a_device_and_a_call_flow() {
        let server = json!({
            "server_name": "Asterisk",
            "DIDs": { "+13125550100": {} },
            "auth": { "auth_method": "Password", "auth_user": "trunk" },
            "options": {
                "inbound_format": "npan",
                "caller_id": { "cid_number": "+13125550100" },
                "failover": { "e164": "+13125550199" },
            },
        });
        let server = Pbx::of(&server);
        let device = Value::Object(device_of(server, 0, Some("secret".into())));
        assert_eq!((&device["name"], &device["enabled"]), (&json!("Asterisk"), &json!(true)));
        let login = (&device["sip"]["username"], &device["sip"]["password"]);
        assert_eq!(login, (&json!("trunk"), &json!("secret")));
        assert_eq!(device["sip"]["invite_format"], "npan");
        assert_eq!(device["caller_id"]["external"]["number"], "+13125550100");
        let callflow = callflow(server, "d", &["+13125550100".to_owned()]);
        assert_eq!(callflow["flow"]["children"]["_"]["data"]["target"], "+13125550199");
    }
}
