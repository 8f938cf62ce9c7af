//! Who makes the call of a dry run.

use fipple_base::Error;
use fipple_callflow::number::normalized;
use fipple_model::{Callflow, Device, Document, Fields};
use fipple_pbx::routing::Trial;
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::state::ApiState;
use fipple_store::documents::{BROWSER_DEVICE, TYPE_INDEX, database_of};

use super::invalid;

/// The documents are empty where there are none.
pub(super) struct Caller {
    /// None for a caller from the PSTN.
    pub(super) device_id: Option<String>,
    pub(super) number: String,
    pub(super) device: Fields,
    pub(super) user: Fields,
    pub(super) account: Fields,
}

impl Caller {
    pub(super) async fn of(state: &ApiState, call: Trial<'_>) -> Result<Self, Error> {
        let device = document(state, call.account, call.device.unwrap_or_default()).await?;
        Ok(Self {
            device_id: call.device.map(str::to_owned),
            number: call.caller_number.to_owned(),
            user: document(state, call.account, fipple_callflow::user_of(&device)).await?,
            account: document(state, call.account, call.account).await?,
            device,
        })
    }

    /// By a SIP username, an extension or DID, a device's or user's name or ID, or a PSTN number.
    pub(super) async fn named(
        state: &ApiState,
        account: &str,
        from: &str,
    ) -> Result<Self, Failure> {
        let number = normalized(from, &state.accounts.country(account).await?);
        let devices = all(state, account, "device").await?;
        let users = all(state, account, "user").await?;
        let database = database_of(account);
        let callflow = state.documents.holder(&database, "number", &number).await?;
        let callflow = callflow.map(|entry| entry.fields());
        let login = state.documents.holder(&database, "sip_username", from).await?;
        let mut devices: Vec<_> = devices.iter().map(|(id, one)| Device::new(id, one)).collect();
        devices.sort_by_key(|device| device.id.starts_with(BROWSER_DEVICE));
        let is_named = |fields: &Fields| name_of(fields).to_lowercase() == from.to_lowercase();
        let rung = callflow.iter().filter_map(|one| Callflow(one).first_step());
        let mut ids: Vec<_> = rung.map(|step| step.data().id()).chain([from]).collect();
        ids.extend(users.iter().filter(|(_, user)| is_named(user)).map(|(id, _)| id.as_str()));
        let is_meant = |device: &&Device<'_>| {
            ids.iter().any(|id| device.id == *id || device.user_id() == Some(id))
                || is_named(device.fields)
        };
        let by_login = login.and_then(|login| devices.iter().find(|one| one.id == login.document));
        let (device, caller_number) = match by_login.or_else(|| devices.iter().find(is_meant)) {
            Some(device) => (Some(device.id), device.sip_username().unwrap_or_default()),
            None if number.starts_with('+') => (None, number.as_str()),
            None => {
                let why = "must be a phone, a person with a phone, or an outside caller's number";
                return Err(invalid("from", why));
            }
        };
        Ok(Self::of(state, Trial { account, device, caller_number, number: "" }).await?)
    }
}

async fn all(state: &ApiState, account: &str, kind: &str) -> Result<Vec<(String, Fields)>, Error> {
    let found = state.documents.find_all(&database_of(account), TYPE_INDEX, kind).await?;
    Ok(found.iter().map(|entry| (entry.document.clone(), entry.fields())).collect())
}

/// Empty if there is no such document.
pub(super) async fn document(state: &ApiState, account: &str, id: &str) -> Result<Fields, Error> {
    if id.is_empty() {
        return Ok(Fields::new());
    }
    let entry = state.documents.get(&database_of(account), id).await?;
    Ok(entry.map(|entry| entry.fields()).unwrap_or_default())
}

pub(super) fn name_of(fields: &Fields) -> String {
    Document(fields).display_name()
}
