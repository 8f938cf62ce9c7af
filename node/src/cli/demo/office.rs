//! The demo's company. It is set up through REST, as the console would do it.

use std::time::Duration;

use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::registrar::Phone;
use fipple_pbx::carriers::ADDRESSES;
use fipple_rest::account::GatewayState;
use fipple_store::documents::database_of;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Map, Value, json};
use tokio::time::{Instant, sleep};

use super::show::DEMO_START_TIMEOUT;
use crate::Error;
use crate::cli::terminal::client::Client;

/// The DID with the IVR. All numbers of the demo are in 555-01xx, which is reserved for fiction.
pub(super) const MAIN_NUMBER: &str = "+12125550100";

pub(super) const TIME_ZONE: &str = "America/New_York";

/// When an emulated party hangs up at the latest, so that forgotten calls do not pile up.
pub(super) const CALL_MAX: Duration = Duration::from_secs(600);

/// Long enough for a visitor to kill a node before pressing a digit.
const IVR_TIMEOUT_MS: u32 = 30_000;

/// The carrier's server. Only the console's trunk test sends anything there, so it is on loopback.
const CARRIER: &str = "127.0.0.2";

/// How often the demo asks whether the trunk is up.
const TRUNK_POLL: Duration = Duration::from_millis(100);

/// The modules that hand a call to an application.
const APPLICATION_MODULES: [&str; 3] = ["pivot", "stream", "listen"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Team {
    Sales,
    Support,
    Other,
}

/// Extension, first name, last name, team, and the seconds until they answer, if they do.
const STAFF: [(u16, &str, &str, Team, Option<u64>); 8] = [
    (101, "Maya", "Chen", Team::Sales, Some(2)),
    (102, "Daniel", "Okafor", Team::Sales, Some(4)),
    (103, "Priya", "Nair", Team::Support, Some(2)),
    (104, "Lucas", "Moreau", Team::Support, Some(3)),
    (105, "Hannah", "Berg", Team::Support, Some(4)),
    (106, "Sofia", "Alvarez", Team::Other, Some(1)),
    (107, "Tom", "Walsh", Team::Other, Some(1)),
    (108, "Grace", "Kim", Team::Other, None),
];

/// The company, once its documents are written.
pub(super) struct Office {
    pub(super) account_id: String,
    pub(super) key: ApiKey,
    pub(super) staff: Vec<Employee>,
    /// The REST path of the document that was written last.
    pub(super) last_document: String,
}

pub(super) struct Employee {
    pub(super) phone: Phone,
    /// What they do when it rings.
    pub(super) habits: Vec<Step>,
    id: String,
    team: Team,
}

#[derive(Deserialize)]
pub(super) struct Created {
    pub(super) id: String,
}

#[derive(Deserialize)]
pub(super) struct ApiKey {
    pub(super) id: String,
    pub(super) api_key: String,
}

#[derive(Deserialize)]
struct ListedCallflow {
    modules: Vec<String>,
}

#[derive(Deserialize)]
struct Person {
    id: String,
    phone: Login,
}

#[derive(Deserialize)]
struct Login {
    username: String,
    password: String,
    realm: String,
}

/// Reads the `data` of a node's response.
pub(super) fn parse<T: DeserializeOwned>(data: Value) -> Result<T, Error> {
    serde_json::from_value(data)
        .map_err(|error| Error::Demo(format!("a node sent an unexpected response: {error}")))
}

/// The DID of an extension.
pub(super) fn direct_number(extension: u16) -> String {
    format!("+12125550{extension}")
}

impl Office {
    /// Creates the account with its people, ring group, queue and IVR. It has no business hours, so
    /// that it answers whenever somebody tries the demo.
    pub(super) async fn furnish(client: &Client) -> Result<Self, Error> {
        let account = json!({
            "name": "Harbor Bicycles",
            "realm": "harbor.example",
            "timezone": TIME_ZONE,
            "caller_id": { "external": { "number": MAIN_NUMBER } },
            "emergency_location": {
                "street_address": "1 Harbor St",
                "locality": "New York",
                "callback_number": MAIN_NUMBER,
            },
        });
        let Created { id } = parse(client.put("/v2/accounts", account).await?)?;
        let mut account = Account { client, path: format!("/v2/accounts/{id}"), staff: Vec::new() };
        // First, because the switches take a second to start it.
        account.add_trunk(&id).await?;
        let loopback = json!({ "addresses": ["127.0.0.1:0", "[::1]:0"] });
        client.post(&format!("{}/allowed_addresses", account.path), loopback).await?;
        let key = parse(
            account.put("api_keys", json!({ "name": "Sandbox", "twilio_length": true })).await?,
        )?;
        account.add_staff().await?;
        let alerted: Vec<_> = account.team(Team::Other).collect();
        client.patch(&account.path, json!({ "emergency_alerts": { "users": alerted } })).await?;
        let callflow = account.add_main_number().await?;
        let last_document = format!("{}/callflows/{callflow}", account.path);
        Ok(Self { account_id: id, key, staff: account.staff, last_document })
    }

    /// Waits until every switch can call out.
    pub(super) async fn wait_for_trunk(client: &Client, account: &str) -> Result<(), Error> {
        let give_up_at = Instant::now() + DEMO_START_TIMEOUT;
        loop {
            let states = client.get(&format!("/v2/accounts/{account}/resources/status")).await?;
            match parse::<Vec<GatewayState>>(states)?.into_iter().find(|it| it.state != "up") {
                None => return Ok(()),
                Some(GatewayState { state, why, .. }) if Instant::now() > give_up_at => {
                    let why = why.unwrap_or_default();
                    return Err(Error::Demo(format!("the office's trunk is {state}: {why}")));
                }
                Some(_) => sleep(TRUNK_POLL).await,
            }
        }
    }

    /// Whether a call could reach somebody's application, or its webhook.
    pub(super) async fn has_application(client: &Client, account: &str) -> Result<bool, Error> {
        let fetch = async |what| client.get(&format!("/v2/accounts/{account}/{what}")).await;
        let callflows: Vec<ListedCallflow> = parse(fetch("callflows?paginate=false").await?)?;
        let mut modules = callflows.iter().flat_map(|callflow| &callflow.modules);
        Ok(modules.any(|module| APPLICATION_MODULES.contains(&module.as_str()))
            || !parse::<Vec<IgnoredAny>>(fetch("webhooks").await?)?.is_empty())
    }
}

/// The account while it is set up.
struct Account<'a> {
    client: &'a Client,
    path: String,
    staff: Vec<Employee>,
}

impl Account<'_> {
    async fn put(&self, path: &str, fields: Value) -> Result<Value, Error> {
        self.client.put(&format!("{}/{path}", self.path), fields).await
    }

    /// Returns the ID of the new document.
    async fn create(&self, collection: &str, fields: Value) -> Result<String, Error> {
        Ok(parse::<Created>(self.put(collection, fields).await?)?.id)
    }

    fn team(&self, team: Team) -> impl Iterator<Item = &String> {
        self.staff.iter().filter(move |one| one.team == team).map(|one| &one.id)
    }

    /// An IP-authenticated trunk, and the callflow that sends outbound calls there.
    async fn add_trunk(&self, account: &str) -> Result<(), Error> {
        let gateway = json!({ "server": CARRIER, "register": false });
        let trunk = json!({
            "name": "Emulated PSTN", "gateways": [gateway], "switches": [], "emergency": true,
        });
        let trunk = self.create("resources", trunk).await?;
        let document = format!("/v2/databases/{}/documents/{trunk}", database_of(account));
        self.client.patch(&document, json!({ ADDRESSES: [CARRIER] })).await?;
        let flow = json!({ "module": "resources", "data": {} });
        let outside = json!({ "name": "Outside", "numbers": ["no_match"], "flow": flow });
        self.create("callflows", outside).await.map(drop)
    }

    async fn add_staff(&mut self) -> Result<(), Error> {
        for (extension, first_name, last_name, team, answers_after_s) in STAFF {
            let number = direct_number(extension);
            self.put(&format!("phone_numbers/{number}"), json!({})).await?;
            let person = json!({
                "first_name": first_name,
                "last_name": last_name,
                "username": first_name.to_lowercase(),
                "extension": extension.to_string(),
                "numbers": [number],
            });
            let Person { id, phone } = parse(self.put("people", person).await?)?;
            let phone = Phone {
                call_id: id.clone(),
                ..Phone::new(phone.username, phone.realm).with_password(phone.password)
            };
            let mut habits = vec![Step::new(Duration::from_millis(50), Act::Rings)];
            if let Some(seconds) = answers_after_s {
                habits.push(Step::new(Duration::from_secs(seconds), Act::Answers));
                habits.push(Step::new(CALL_MAX, Act::HangsUp));
            }
            self.staff.push(Employee { phone, habits, id, team });
        }
        Ok(())
    }

    /// Returns the ID of its callflow.
    async fn add_main_number(&self) -> Result<String, Error> {
        let members = Vec::from_iter(self.staff.iter().map(|employee| &employee.id));
        let mailbox = json!({ "name": "Main number", "mailbox": "100", "members": members });
        let mailbox = self.create("vmboxes", mailbox).await?;
        let unanswered = json!({ "_": { "module": "voicemail", "data": { "id": mailbox } } });
        let group = json!({ "id": self.add_ring_group().await?, "endpoint_type": "group" });
        let sales = json!({
            "module": "ring_group", "data": { "endpoints": [group] }, "children": unanswered,
        });
        let queue = self.add_queue().await?;
        let support =
            json!({ "module": "acdc_member", "data": { "id": queue }, "children": unanswered });
        let flow = json!({
            "module": "menu",
            "data": { "id": self.add_menu().await? },
            "children": { "1": sales, "2": support, "timeout": sales },
        });
        self.put(&format!("phone_numbers/{MAIN_NUMBER}"), json!({})).await?;
        let numbers = ["100", MAIN_NUMBER];
        self.create("callflows", json!({ "name": "Main number", "numbers": numbers, "flow": flow }))
            .await
    }

    async fn add_menu(&self) -> Result<String, Error> {
        let text = "Welcome to Harbor Bicycles. For sales, press 1. For support, press 2.";
        let greeting = json!({ "name": "Welcome", "media_source": "tts", "tts": { "text": text } });
        let menu = json!({
            "name": "Welcome",
            "timeout": IVR_TIMEOUT_MS,
            "hunt": false,
            "media": { "greeting": self.create("media", greeting).await? },
        });
        self.create("menus", menu).await
    }

    async fn add_ring_group(&self) -> Result<String, Error> {
        let members = self.team(Team::Sales).map(|id| (id.clone(), json!({ "type": "user" })));
        let members: Map<_, _> = members.collect();
        self.create("groups", json!({ "name": "Sales", "endpoints": members })).await
    }

    /// Also logs its agents in.
    async fn add_queue(&self) -> Result<String, Error> {
        let Self { client, path, .. } = self;
        let queue = json!({ "name": "Support", "connection_timeout": 180 });
        let queue = self.create("queues", queue).await?;
        let agents: Vec<_> = self.team(Team::Support).collect();
        client.post(&format!("{path}/queues/{queue}/roster"), json!(agents)).await?;
        for agent in agents {
            let status = format!("{path}/agents/{agent}/status");
            client.post(&status, json!({ "status": "login" })).await?;
        }
        Ok(queue)
    }
}
