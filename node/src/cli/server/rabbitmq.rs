//! `fipple rabbitmq`: hands events to a RabbitMQ server, and takes commands from it.
//!
//! An event waits here until the server has confirmed it. The position of the last one is in the
//! data directory, so that the next start continues there. So are the events that have waited long.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use clap::Args;
use fipple_cluster::net::{DataDirectory, Locked};
use fipple_protocol::peer::IdempotencyKey;
use futures_util::StreamExt;
use futures_util::stream::{FuturesOrdered, FuturesUnordered};
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicPublishOptions, BasicQosOptions,
    ConfirmSelectOptions, ExchangeDeclareOptions, QueueDeclareOptions,
};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Channel, Connection, ConnectionProperties, Consumer, ExchangeKind};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use crate::Error;
use crate::cli::belonging::write_secret;
use crate::cli::client::{Client, segment};
use crate::cli::files;
use crate::cli::notices::report_export;

/// Events that wait while the server is away, 400 bytes each. When they are all waiting, the nodes
/// keep the next ones for a minute.
const WAITING_MAX: usize = 50_000;

/// Events that the server has not confirmed yet. It confirms a few hundred at once.
const UNCONFIRMED_MAX: usize = 1_000;

/// Commands that run at the same time. Some wait for somebody to answer.
const COMMANDS_MAX: u16 = 64;

/// The pause after the server or the node could not be reached.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// How often the position is written. After a crash, the events since then come again.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);

/// A waiting event is on disk after two of these intervals. The nodes forget it after a minute.
const BACKLOG_INTERVAL: Duration = Duration::from_secs(5);

/// AMQP's number for messages that survive a restart of the server.
const PERSISTENT: u8 = 2;

pub(super) const EXAMPLES: &str = "\
Examples:
  fipple rabbitmq amqp://guest:guest@127.0.0.1
  FIPPLE_RABBITMQ=amqps://fipple:SECRET@rabbit.example/telephony fipple rabbitmq";

/// The arguments of `fipple rabbitmq`.
#[derive(Args)]
pub(crate) struct Options {
    /// The server. Every user of this machine can see arguments, so prefer the variable
    #[arg(env = "FIPPLE_RABBITMQ", hide_env_values = true)]
    url: String,
    /// The topic exchange for events, which is created if it is missing
    #[arg(long, default_value = "callevt")]
    exchange: String,
    /// The queue from which to take commands, which is created if it is missing
    #[arg(long, default_value = "fipple.commands")]
    commands: String,
    /// Share the events with all programs that name the same group: each event goes to one of them
    #[arg(long)]
    group: Option<String>,
    /// Names this bridge's files. Bridges that share a data directory need different names
    #[arg(long, default_value = "rabbitmq")]
    name: String,
}

/// Hands over events and commands until it is stopped.
pub(super) async fn run(client: &Client, data_dir: &Path, wanted: Options) -> Result<(), Error> {
    let file = |extension| data_dir.join(format!("{}.{extension}", segment(&wanted.name)));
    let (waiting, backlog) = (Waiting::new(file("position")), file("backlog"));
    // With a remote node, the data directory may not exist yet.
    let lock = DataDirectory::open(data_dir).and_then(|_| files::lock(&file("backlog-lock")));
    let lock = lock.map_err(Error::file("lock", &backlog.display()))?;
    if lock.is_none() {
        eprintln!(
            "another bridge uses {}, so a restart would lose this one's waiting events: give it \
             its own --name",
            backlog.display()
        );
    }
    let has_backlog = lock.is_some() && backlog.exists();
    let saved = if has_backlog { files::read(&backlog)? } else { String::new() };
    for line in saved.lines() {
        waiting.add(line);
    }
    tokio::select! {
        // Unbiased: a busy first branch would use up the task's cooperative budget.
        () = hear(client, &wanted, &waiting) => {}
        () = serve(client, &wanted, &waiting) => {}
        () = save_backlog(&waiting, &backlog, saved), if lock.is_some() => {}
    }
    Ok(())
}

/// An event for the server.
struct Event {
    id: String,
    routing_key: String,
    text: String,
    heard_at: Instant,
}

impl Event {
    fn read(line: &str) -> Option<Self> {
        #[derive(Deserialize)]
        struct Heading {
            id: Option<String>,
            event: Option<String>,
            account_id: Option<String>,
            call_id: Option<String>,
        }
        let Heading { id, event, account_id, call_id } = serde_json::from_str(line).ok()?;
        let [id, name, account, call] =
            [id, event, account_id, call_id].map(Option::unwrap_or_default);
        // As in Kazoo, whose programs subscribe to `call.CHANNEL_ANSWER.*`.
        let routing_key = match call.as_str() {
            "" => format!("{name}.{account}"),
            call => format!("call.{}.{call}", name.to_ascii_uppercase()),
        };
        Some(Self { id, routing_key, text: line.to_owned(), heard_at: Instant::now() })
    }
}

/// The events that the server has not confirmed.
struct Waiting {
    state: Mutex<State>,
    changed: Notify,
    file: PathBuf,
}

struct State {
    events: VecDeque<Event>,
    /// How many of them were sent over the present connection.
    sent: usize,
    /// The last event that the node has sent, and the last one that the server has confirmed.
    heard: String,
    confirmed: String,
    saved_at: Instant,
}

impl Waiting {
    fn new(file: PathBuf) -> Self {
        // There is none before the first start.
        let heard = files::read(&file).unwrap_or_default();
        let (events, confirmed) = Default::default();
        let state = State { events, sent: 0, heard, confirmed, saved_at: Instant::now() };
        Self { state: Mutex::new(state), changed: Notify::new(), file }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.locked()
    }

    /// Adds an event. Returns false if there is no room.
    fn add(&self, line: &str) -> bool {
        let mut state = self.state();
        if state.events.len() >= WAITING_MAX {
            return false;
        }
        if let Some(event) = Event::read(line) {
            if !event.id.is_empty() {
                state.heard.clone_from(&event.id);
            }
            state.events.push_back(event);
            self.changed.notify_waiters();
        }
        true
    }

    /// All events, if the oldest has waited long.
    fn backlog(&self) -> String {
        let events = &self.state().events;
        if events.front().is_none_or(|oldest| oldest.heard_at.elapsed() < BACKLOG_INTERVAL) {
            return String::new();
        }
        events.iter().flat_map(|event| [&event.text, "\n"]).collect()
    }

    /// Waits until `ready` returns something.
    async fn until<T>(&self, ready: impl Fn(&mut State) -> Option<T>) -> T {
        loop {
            let changed = self.changed.notified();
            if let Some(found) = ready(&mut self.state()) {
                return found;
            }
            changed.await;
        }
    }

    /// The next event to send.
    async fn next(&self) -> (String, String, String) {
        self.until(|state| {
            let event = state.events.get(state.sent)?;
            let next = (event.id.clone(), event.routing_key.clone(), event.text.clone());
            state.sent += 1;
            Some(next)
        })
        .await
    }

    /// The server has the oldest event.
    fn confirm(&self) -> Result<(), Error> {
        let mut state = self.state();
        state.sent = state.sent.saturating_sub(1);
        if let Some(event) = state.events.pop_front().filter(|event| !event.id.is_empty()) {
            state.confirmed = event.id;
        }
        self.changed.notify_waiters();
        if state.events.is_empty() || state.saved_at.elapsed() > SAVE_INTERVAL {
            state.saved_at = Instant::now();
            write_secret(&self.file, state.confirmed.as_bytes())?;
        }
        Ok(())
    }
}

/// Takes what the node sends, line by line.
struct Lines<'a> {
    waiting: &'a Waiting,
    rest: Vec<u8>,
}

impl Write for Lines<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.rest.extend(bytes);
        while let Some(end) = self.rest.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = self.rest.drain(..=end).collect();
            if !self.waiting.add(String::from_utf8_lossy(&line).trim()) {
                return Err(io::Error::other("too many events wait for the RabbitMQ server"));
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Listens to the node, and continues after the last event when it has been away.
async fn hear(client: &Client, wanted: &Options, waiting: &Waiting) {
    loop {
        let last = waiting
            .until(|state| (state.events.len() < WAITING_MAX / 2).then(|| state.heard.clone()))
            .await;
        let mut path = "/v2/events?format=lines".to_owned();
        if let Some(group) = &wanted.group {
            path += &format!("&group={}", segment(group));
        }
        if !last.is_empty() {
            path += &format!("&after={}", segment(&last));
        }
        let ended = client.download(&path, &mut Lines { waiting, rest: Vec::new() }).await;
        if let Err(error) = ended {
            eprintln!("no events from the node: {error}");
        }
        sleep(RETRY_PAUSE).await;
    }
}

/// Keeps the backlog on disk, for a bridge that restarts during a long outage of the server.
async fn save_backlog(waiting: &Waiting, file: &Path, mut saved: String) {
    loop {
        sleep(BACKLOG_INTERVAL).await;
        let backlog = waiting.backlog();
        if backlog != saved {
            match write_secret(file, backlog.as_bytes()) {
                Ok(()) => saved = backlog,
                Err(error) => eprintln!("a restart would lose the waiting events: {error}"),
            }
        }
    }
}

/// Connects to the server again and again.
async fn serve(client: &Client, wanted: &Options, waiting: &Waiting) {
    loop {
        if let Err(problem) = exchange(client, wanted, waiting).await.map_err(|it| it.to_string()) {
            eprintln!("the RabbitMQ server is away: {problem}");
            report_export(client, &wanted.url, Some(&problem)).await;
        }
        // What was sent and not confirmed is sent again.
        waiting.state().sent = 0;
        sleep(RETRY_PAUSE).await;
    }
}

type Problem = Box<dyn std::error::Error>;

/// Sends events and takes commands over one connection.
async fn exchange(client: &Client, wanted: &Options, waiting: &Waiting) -> Result<(), Problem> {
    let connection = Connection::connect(&wanted.url, ConnectionProperties::default()).await?;
    let (events, mut commands) = prepare(&connection, wanted).await?;
    eprintln!("connected with the RabbitMQ server");
    report_export(client, &wanted.url, None).await;
    let (mut unconfirmed, mut running) = (FuturesOrdered::new(), FuturesUnordered::new());
    // The commands of a call run one after the other.
    let mut later: BTreeMap<String, VecDeque<Delivery>> = BTreeMap::new();
    loop {
        tokio::select! {
            // Unbiased: a backlog of events must not starve commands, nor the reverse.
            Some(confirmed) = unconfirmed.next(), if !unconfirmed.is_empty() => {
                let confirmed: lapin::Result<lapin::Confirmation> = confirmed;
                if !confirmed?.is_ack() {
                    return Err("it did not accept an event".into());
                }
                waiting.confirm()?;
            }
            (id, key, text) = waiting.next(), if unconfirmed.len() < UNCONFIRMED_MAX => {
                let properties = BasicProperties::default()
                    .with_content_type("application/json".into())
                    .with_delivery_mode(PERSISTENT)
                    .with_message_id(id.into());
                let options = BasicPublishOptions::default();
                let exchange = wanted.exchange.as_str().into();
                let (key, text) = (key.into(), text.as_bytes());
                let sent = events.basic_publish(exchange, key, options, text, properties);
                unconfirmed.push_back(sent.await?);
            }
            message = commands.next() => {
                let message = message.ok_or("the queue for commands is gone")??;
                let call = call_of(&message);
                match later.get_mut(&call).filter(|_| !call.is_empty()) {
                    Some(later) => later.push_back(message),
                    None => {
                        later.insert(call.clone(), VecDeque::new());
                        running.push(carry_out(client, &events, call, message));
                    }
                }
            }
            Some(call) = running.next(), if !running.is_empty() => {
                let call = call?;
                match later.get_mut(&call).and_then(VecDeque::pop_front) {
                    Some(next) => running.push(carry_out(client, &events, call, next)),
                    None => drop(later.remove(&call)),
                }
            }
        }
    }
}

/// The channel for events, and the commands.
async fn prepare(
    connection: &Connection,
    wanted: &Options,
) -> Result<(Channel, Consumer), Problem> {
    let declared = async |passive: bool| {
        let (channel, name) = (connection.create_channel().await?, wanted.exchange.as_str().into());
        let options = ExchangeDeclareOptions { durable: true, passive, ..Default::default() };
        channel.exchange_declare(name, ExchangeKind::Topic, options, FieldTable::default()).await?;
        lapin::Result::Ok(channel)
    };
    // An exchange that exists stays as it is: Kazoo's is not durable. A refusal closes the channel.
    let events = match declared(true).await {
        Ok(events) => events,
        Err(_) => declared(false).await?,
    };
    events.confirm_select(ConfirmSelectOptions::default()).await?;
    let commands = connection.create_channel().await?;
    let queue = || wanted.commands.as_str().into();
    commands.queue_declare(queue(), QueueDeclareOptions::durable(), FieldTable::default()).await?;
    commands.basic_qos(COMMANDS_MAX, BasicQosOptions::default()).await?;
    let options = BasicConsumeOptions::default();
    let commands =
        commands.basic_consume(queue(), "fipple".into(), options, FieldTable::default()).await?;
    Ok((events, commands))
}

/// What a program wants, as over REST.
#[derive(Deserialize)]
struct Command {
    /// The channel; none to start a call.
    call_id: Option<String>,
    command: Value,
}

/// The call that a command is for; empty for a new one.
fn call_of(message: &Delivery) -> String {
    let command: Result<Command, _> = serde_json::from_slice(&message.data);
    command.ok().and_then(|command| command.call_id).unwrap_or_default()
}

/// Runs a command for a call and responds, if somebody waits for that. Returns the call.
async fn carry_out(
    client: &Client,
    channel: &Channel,
    call: String,
    message: Delivery,
) -> Result<String, Problem> {
    let mut outcome = command(client, &message).await;
    // Back in the queue, it would come after the call's next command. The server limits the wait.
    while let Err(Error::NotRunning { .. } | Error::Answer { status: 429 | 503, .. }) = outcome {
        sleep(RETRY_PAUSE).await;
        outcome = command(client, &message).await;
    }
    if let Some(reply_to) = message.properties.reply_to() {
        let response = match &outcome {
            Ok(data) => json!({ "status": "success", "data": data }),
            Err(error) => json!({ "status": "error", "message": error.to_string() }),
        };
        let id = message.properties.correlation_id().clone().unwrap_or_default();
        let properties = BasicProperties::default()
            .with_content_type("application/json".into())
            .with_correlation_id(id);
        let (options, text) = (BasicPublishOptions::default(), response.to_string());
        let reply_to = reply_to.clone();
        channel
            .basic_publish("".into(), reply_to, options, text.as_bytes(), properties)
            .await?
            .await?;
    }
    message.ack(BasicAckOptions::default()).await?;
    Ok(call)
}

/// A repeated message has the same ID, and the same effect only once.
async fn command(client: &Client, message: &Delivery) -> Result<Value, Error> {
    let wrong = |error: &dyn std::fmt::Display| Error::Usage(format!("not a command: {error}"));
    let Command { call_id, command } =
        serde_json::from_slice(&message.data).map_err(|error| wrong(&error))?;
    let key = message.properties.message_id().as_ref().map(|id| id.as_str().parse());
    let key: Option<IdempotencyKey> = key.transpose().map_err(|error| wrong(&error))?;
    let path = match call_id {
        Some(call) => format!("/v2/channels/{}", segment(&call)),
        None => "/v2/channels".to_owned(),
    };
    client.post_once(&path, command, key.as_ref()).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routing_keys_are_those_of_kazoo() {
        let key = |line| Event::read(line).unwrap().routing_key;
        assert_eq!(key(r#"{"event":"channel_answer","call_id":"c1"}"#), "call.CHANNEL_ANSWER.c1");
        let phone = r#"{"event":"device_registered","account_id":"a1","device_id":"d1"}"#;
        assert_eq!(key(phone), "device_registered.a1");
    }

    #[tokio::test]
    async fn what_the_server_has_not_confirmed_is_sent_again() {
        let folder = std::env::temp_dir().join(format!("fipple-rabbitmq-{}", std::process::id()));
        let waiting = Waiting::new(folder.join("position"));
        let mut lines = Lines { waiting: &waiting, rest: Vec::new() };
        lines.write_all(b"{\"id\":\"1\"}\n\n{\"id\":\"2\"}\n{\"id\"").unwrap();
        assert_eq!((waiting.next().await.0, waiting.next().await.0), ("1".into(), "2".into()));
        waiting.confirm().unwrap();
        waiting.state().sent = 0;
        assert_eq!(waiting.next().await.0, "2");
        waiting.confirm().unwrap();
        assert_eq!(Waiting::new(folder.join("position")).state().heard, "2");
        std::fs::remove_dir_all(folder).unwrap();
    }
}
