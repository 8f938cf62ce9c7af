//! Events over a WebSocket, in the format of Kazoo's Blackhole.
//!
//! A client subscribes to bindings for an account (`blackhole`). At `/v2/events`, events have
//! fipple's fields. At paths that are no routes, they have Kazoo's.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::extract::{FromRequestParts, Request};
use axum::http::header::UPGRADE;
use axum::response::{IntoResponse, Response};
use fipple_base::Error;
use fipple_base::fair_share::{Share, Who};
use fipple_control::calls::Calls;
use fipple_pbx::accounts::{Caller, Rights};
use fipple_pbx::events::{EventId, Filter, LiveEvent, MISSED};
use fipple_protocol::peer::ChannelCommand;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::http::server::Peer;
use fipple_services::runtime::state::ApiState;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, interval_at};

use super::blackhole::{Binding, as_in_kazoo};
use super::events::group_of;
use crate::crossbar::control_channel;

/// The path that also has server-sent events.
const PATH: &str = "/v2/events";

/// The longest message of a client, in bytes. A subscription takes 300.
const MESSAGE_MAX_BYTES: usize = 16 * 1024;

/// Events that wait while the client reads slowly. Further ones wait with the node's events.
const WAITING_MAX: usize = 256;

/// Accounts that one client can subscribe to.
const ACCOUNTS_MAX: usize = 100;

/// How often a client hears something, and its session is checked.
const HEARTBEAT: Duration = Duration::from_secs(30);

/// How long a client may stay without showing a token while places are scarce. Otherwise it may
/// wait: web pages connect long before they subscribe.
const TOKEN_TIMEOUT: Duration = Duration::from_secs(10);

/// What a client says.
#[derive(Default, Deserialize)]
#[serde(default)]
struct ClientMessage {
    action: String,
    auth_token: String,
    request_id: Value,
    data: Bindings,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Bindings {
    account_id: String,
    /// The group in which each event goes to one client only.
    group: Option<String>,
    /// The channel of a command, and what to do with it.
    call_id: String,
    command: Map<String, Value>,
    /// The ID of the last event that the client has received, perhaps at another node.
    after: Option<String>,
    binding: String,
    bindings: Vec<String>,
}

/// An account whose events a client gets.
struct Account {
    id: String,
    token: String,
    bindings: Vec<String>,
    listening: AbortHandle,
}

/// A connected client.
struct Client {
    state: Arc<ApiState>,
    place: Share,
    /// The last valid token that it has shown. Its place then counts for its account.
    token: Option<String>,
    /// Whether it gets events with Kazoo's fields.
    is_for_kazoo: bool,
    accounts: Vec<Account>,
    tasks: JoinSet<()>,
    heard: mpsc::Sender<(String, Arc<LiveEvent>)>,
}

/// Whether a client wants a WebSocket.
pub(crate) fn is_wanted(request: &Request) -> bool {
    let upgrade = request.headers().get(UPGRADE).and_then(|value| value.to_str().ok());
    let path = request.uri().path();
    (path == PATH || !path.starts_with("/v2/"))
        && upgrade.is_some_and(|upgrade| upgrade.eq_ignore_ascii_case("websocket"))
}

/// Turns the connection into a WebSocket.
pub(crate) async fn open(state: Arc<ApiState>, request: Request) -> Response {
    let (mut parts, _) = request.into_parts();
    let upgrade = match WebSocketUpgrade::from_request_parts(&mut parts, &()).await {
        Ok(upgrade) => upgrade,
        Err(rejection) => return rejection.into_response(),
    };
    let peer = parts.extensions.get::<Peer>();
    let who = peer.map_or(Who::Operator, |peer| Who::at(peer.address.ip()));
    let place = match state.places.listeners.take(who) {
        Ok(place) => place,
        Err(refusal) => return Failure::from(refusal).into_response(),
    };
    let is_for_kazoo = parts.uri.path() != PATH;
    let upgrade = upgrade.max_message_size(MESSAGE_MAX_BYTES);
    upgrade.on_upgrade(move |socket| serve(state, socket, place, is_for_kazoo))
}

async fn serve(state: Arc<ApiState>, mut socket: WebSocket, place: Share, is_for_kazoo: bool) {
    let (sender, mut heard) = mpsc::channel(WAITING_MAX);
    let (accounts, tasks) = (Vec::new(), JoinSet::new());
    let mut client =
        Client { state, place, token: None, is_for_kazoo, accounts, tasks, heard: sender };
    let mut patience = interval_at(Instant::now() + TOKEN_TIMEOUT, TOKEN_TIMEOUT);
    let mut leaving = client.state.leaving.clone();
    let mut heartbeat = interval_at(Instant::now() + HEARTBEAT, HEARTBEAT);
    loop {
        let answers = tokio::select! {
            // Unbiased: a flood of requests must not starve events, nor the reverse.
            said = socket.recv() => match said {
                Some(Ok(Message::Text(text))) => vec![client.answer(text.as_str()).await],
                Some(Ok(Message::Close(_)) | Err(_)) | None => return,
                Some(Ok(_)) => continue,
            },
            Some((account, event)) = heard.recv() => {
                client.events(&account, &event, heard.len() > WAITING_MAX / 2).await
            }
            // The client reads too slowly.
            Some(Ok(())) = client.tasks.join_next(), if !client.tasks.is_empty() => return,
            _ = patience.tick(), if client.token.is_none() => match client.place.is_scarce() {
                true => return,
                false => continue,
            },
            _ = heartbeat.tick() => {
                client.check().await;
                if socket.send(Message::Ping(Vec::new().into())).await.is_err() {
                    return;
                }
                continue;
            }
            () = async { drop(leaving.wait_for(|leaving| *leaving).await) } => return,
        };
        for answer in answers {
            if socket.send(Message::Text(answer.to_string().into())).await.is_err() {
                return;
            }
        }
    }
}

impl Client {
    async fn answer(&mut self, text: &str) -> Value {
        let mut said: ClientMessage = match serde_json::from_str(text) {
            Ok(said) => said,
            Err(error) => return reply(&Value::Null, Err(format!("not valid JSON: {error}"))),
        };
        if said.auth_token.is_empty() {
            said.auth_token = self.token.clone().unwrap_or_default();
        }
        let outcome = match said.action.as_str() {
            "subscribe" => self.subscribe(&said).await,
            "unsubscribe" => Ok(self.unsubscribe(&said)),
            "command" => self.command(&said).await,
            "ping" => Ok(json!({ "response": "pong" })),
            other => Err(format!(
                "there is no action {other:?}: use subscribe, unsubscribe, command or ping"
            )),
        };
        reply(&said.request_id, outcome)
    }

    async fn subscribe(&mut self, said: &ClientMessage) -> Result<Value, String> {
        let account = &said.data.account_id;
        let wanted = said.data.all();
        if wanted.is_empty() || account.is_empty() {
            return Err("`data` needs an `account_id` and a `binding`".to_owned());
        }
        if let Some(binding) = wanted.iter().find(|binding| Binding::read(binding).is_none()) {
            return Err(format!(
                "there is no binding {binding:?}: use call.EVENT.CALL or object.ACTION.TYPE, \
                 with * for any"
            ));
        }
        self.admit(&said.auth_token, account, Action::WatchEvents).await?;
        if !self.accounts.iter().any(|known| known.id == *account) {
            if self.accounts.len() >= ACCOUNTS_MAX {
                return Err(format!("a connection can have {ACCOUNTS_MAX} accounts"));
            }
            let group = said.data.group.as_ref().map(|group| group_of(Some(account), group));
            let filter = Filter { account: Some(account.clone()), group, ..Filter::default() };
            let mut events = match &said.data.after {
                None => self.state.events.listen(filter),
                Some(id) => {
                    let last = EventId::read(id).ok_or("`after` must be the `id` of an event")?;
                    self.state.events.listen_after(filter, &last).await
                }
            };
            let (id, heard) = (account.clone(), self.heard.clone());
            let listening = self.tasks.spawn(async move {
                while let Some(event) = events.next().await {
                    if heard.send((id.clone(), event)).await.is_err() {
                        break;
                    }
                }
            });
            let (id, bindings) = (account.clone(), Vec::new());
            self.accounts.push(Account { id, token: String::new(), bindings, listening });
        }
        let Some(known) = self.accounts.iter_mut().find(|known| known.id == *account) else {
            return Err("the subscription failed".to_owned());
        };
        known.token.clone_from(&said.auth_token);
        for binding in &wanted {
            if !known.bindings.contains(binding) {
                known.bindings.push(binding.clone());
            }
        }
        Ok(json!({ "subscribed": wanted, "subscriptions": known.bindings }))
    }

    /// Runs a command for a channel: any for the operator, and for admins those of
    /// `/v2/accounts/ID/channels/UUID`.
    async fn command(&mut self, said: &ClientMessage) -> Result<Value, String> {
        let (account, uuid) = (&said.data.account_id, said.data.call_id.clone());
        self.admit(&said.auth_token, account, Action::ControlCall).await?;
        if account.is_empty() {
            let command = Value::Object(said.data.command.clone());
            let command: ChannelCommand =
                serde_json::from_value(command).map_err(|error| error.to_string())?;
            let run = |calls: Calls| async move { calls.command_once(&uuid, command, None).await };
            let done = self.state.ask_calls(run).await.map_err(|refusal| refusal.to_string())?;
            return Ok(json!({ "result": done.result }));
        }
        let caller = match self.state.admin_key.matches(said.auth_token.as_bytes()) {
            true => Ok(Caller::Operator),
            false => self.state.accounts.authenticate(&said.auth_token).await,
        };
        let sender = (&caller.map_err(|error| error.to_string())?, &**account);
        let done = control_channel(&self.state, sender, &uuid, &said.data.command).await;
        done.map(|()| json!({})).map_err(|failure| failure.message)
    }

    fn unsubscribe(&mut self, said: &ClientMessage) -> Value {
        let unwanted = said.data.all();
        for account in &mut self.accounts {
            if said.data.account_id.is_empty() || account.id == said.data.account_id {
                account.bindings.retain(|one| !unwanted.is_empty() && !unwanted.contains(one));
            }
        }
        self.forget();
        json!({ "unsubscribed": unwanted })
    }

    /// Ends what nobody has subscribed to any more.
    fn forget(&mut self) {
        self.accounts.retain(|account| {
            if account.bindings.is_empty() {
                account.listening.abort();
            }
            !account.bindings.is_empty()
        });
    }

    /// Fails unless the token belongs to an admin of the account, whose share has room.
    async fn admit(&mut self, token: &str, account: &str, action: Action) -> Result<(), String> {
        let admin = self.admin(token, account, action).await.map_err(|error| error.to_string())?;
        let Some(admin) = admin else {
            // Monster UI logs in again when it reads these words.
            let is_valid = self.state.accounts.authenticate(token).await.is_ok();
            let start = if is_valid { "" } else { "failed to authenticate token: " };
            return Err(format!("{start}the token does not belong to an admin of this account"));
        };
        self.place.pass_to(admin).map_err(|refusal| refusal.to_string())?;
        self.token = Some(token.to_owned());
        Ok(())
    }

    /// Whom the token belongs to, if that is an admin of the account. An error says that the node
    /// cannot tell at the moment.
    async fn admin(
        &self,
        token: &str,
        account: &str,
        action: Action,
    ) -> Result<Option<Who>, Error> {
        if self.state.admin_key.matches(token.as_bytes()) {
            return Ok(Some(Who::Operator));
        }
        let accounts = &self.state.accounts;
        let admin = async {
            let caller = accounts.authenticate(token).await?.within(action.scope())?;
            let is_admin = accounts.rights(&caller, account).await? == Rights::All;
            Ok(is_admin.then(|| caller.who()))
        };
        match admin.await {
            Err(Error::Rejected(_)) => Ok(None),
            admin => admin,
        }
    }

    /// Ends the subscriptions whose session has ended.
    async fn check(&mut self) {
        for index in 0..self.accounts.len() {
            let Account { id, token, .. } = &self.accounts[index];
            if matches!(self.admin(token, id, Action::WatchEvents).await, Ok(None)) {
                self.accounts[index].bindings.clear();
            }
        }
        self.forget();
    }

    /// The messages about an event: one for each binding that fits.
    async fn events(&self, account: &str, event: &LiveEvent, is_behind: bool) -> Vec<Value> {
        let known = self.accounts.iter().find(|known| known.id == account);
        let Some(known) = known else { return Vec::new() };
        let own: Value = serde_json::from_str(&event.text).unwrap_or_default();
        if event.name == MISSED {
            return vec![json!({ "action": MISSED, "data": own })];
        }
        let data = match (self.is_for_kazoo, is_behind) {
            (true, _) => as_in_kazoo(&self.state.documents, account, &own).await,
            (false, true) => serde_json::from_str(&event.essential()).ok(),
            (false, false) => Some(own.clone()),
        };
        let Some(data) = data else { return Vec::new() };
        let message = |binding: &String| {
            let mut message = Binding::read(binding)?.message(account, &own, &data)?;
            message["subscribed_key"] = binding.as_str().into();
            Some(message)
        };
        known.bindings.iter().filter_map(message).collect()
    }
}

impl Bindings {
    fn all(&self) -> Vec<String> {
        let one = Some(self.binding.clone()).filter(|binding| !binding.is_empty());
        one.into_iter().chain(self.bindings.iter().cloned()).collect()
    }
}

fn reply(request_id: &Value, outcome: Result<Value, String>) -> Value {
    let (status, data) = match outcome {
        Ok(data) => ("success", data),
        Err(problem) => ("error", json!({ "errors": [problem] })),
    };
    json!({ "action": "reply", "request_id": request_id, "status": status, "data": data })
}
