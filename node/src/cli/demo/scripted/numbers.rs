//! Gives each URL that is called a DID of the office, with a callflow that pivots there.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use fipple_model::{Callflow, Summary};
use serde_json::json;

use super::script::Pivot;
use crate::Error;
use crate::cli::demo::office::{Created, direct_number, parse};
use crate::cli::demo::sandbox::Sandbox;
use crate::cli::terminal::client::Client;
use crate::cli::terminal::dids::add_did;

/// The ends of the DIDs for URLs. There are more of them than scripted calls at a time.
const SPARE: RangeInclusive<u16> = 150..=199;

struct Route {
    did: String,
    pivot: Pivot,
    /// The REST path of its callflow.
    callflow: String,
}

/// The least recently called first.
#[derive(Default)]
pub(super) struct Numbers(VecDeque<Route>);

impl Numbers {
    /// Points this DID, or a spare one, at an application. Returns it, and its callflow's path.
    pub(super) async fn route(
        &mut self,
        client: &Client,
        sandbox: &Sandbox,
        wanted: Option<String>,
        pivot: Pivot,
    ) -> Result<(String, String), Error> {
        let did = wanted.unwrap_or_else(|| self.spare_for(&pivot));
        let account = format!("/v2/accounts/{}", sandbox.account_id);
        let known = self.0.iter().position(|route| route.did == did);
        let callflow = match known.and_then(|index| self.0.remove(index)) {
            Some(route) if route.pivot == pivot && client.get(&route.callflow).await.is_ok() => {
                route.callflow
            }
            earlier => {
                // A new ID shows on each node whether it has the change.
                if let Some(route) = earlier {
                    let _gone = client.send_for_data(hyper::Method::DELETE, &route.callflow).await;
                }
                create(client, &account, &did, &pivot, &sandbox.api_key_id).await?
            }
        };
        self.0.push_back(Route { did: did.clone(), pivot, callflow: callflow.clone() });
        Ok((did, callflow))
    }

    fn spare_for(&self, pivot: &Pivot) -> String {
        let spare = Vec::from_iter(SPARE.map(direct_number));
        let used = || self.0.iter().filter(|route| spare.contains(&route.did));
        let same = used().find(|route| route.pivot == *pivot).map(|route| &route.did);
        let free = spare.iter().find(|did| used().all(|route| route.did != **did));
        same.or(free).or(used().next().map(|route| &route.did)).cloned().unwrap_or_default()
    }
}

async fn create(
    client: &Client,
    account: &str,
    did: &str,
    Pivot { voice_url, method, req_format }: &Pivot,
    api_key_id: &str,
) -> Result<String, Error> {
    let refused = |error| Error::Demo(format!("cannot point {did} at the application: {error}"));
    add_did(client, account, did).await.map_err(refused)?;
    let data = json!({
        "voice_url": voice_url,
        "method": method,
        "req_format": req_format,
        "api_key_id": api_key_id,
    });
    let flow = json!({ "module": "pivot", "data": data });
    let callflow =
        json!({ "name": format!("Application at {did}"), "numbers": [did], "flow": flow });
    let created = client.put(&format!("{account}/callflows"), callflow).await.map_err(refused)?;
    Ok(format!("{account}/callflows/{}", parse::<Created>(created)?.id))
}

/// An office's own trunk delivers any DID that has a callflow. The demo's customers come through no
/// trunk, so such a number is assigned to the office. Returns its path.
pub(super) async fn deliver(
    client: &Client,
    account: &str,
    did: &str,
) -> Result<Option<String>, Error> {
    let callflows = client.get(&format!("{account}/callflows?paginate=false")).await?;
    if !did.starts_with('+') || !Summary::all(&callflows).any(|it| Callflow(it.0).has_number(did)) {
        return Ok(None);
    }
    add_did(client, account, did).await.map(Some)
}
