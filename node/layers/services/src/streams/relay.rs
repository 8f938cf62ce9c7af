//! `fipple agent`: runs next to a program, and keeps its WebSocket open when nodes die.
//!
//! It speaks Twilio's format on both sides. [`Replay`] decides what each side gets.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fipple_audio::replay::Replay;
use fipple_audio::twilio::{ATTEMPT, CONNECTED, Order};
use fipple_base::external::{self, Problem};
use fipple_cluster::net::{BoxStream, Listener, Locked, Network};
use fipple_model::view;
use futures_util::stream::SplitStream;
use futures_util::{SinkExt, StreamExt};
use hyper::header::HeaderValue;
use serde_json::{Value, json};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};
use tokio_rustls::TlsAcceptor;
use tokio_tungstenite::tungstenite::handshake::server::{Request, Response};
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::{Error as SocketError, Message};

use super::program::{CONNECT_TIMEOUT, SIGNATURE, Socket, has_returned, is_done, open, settings};
use super::stream::PLAYS_OUT;

/// How long a stream waits for its next node. The switch gives up sooner.
const PATIENCE: Duration = Duration::from_secs(10);

/// The most streams, and the most connections that have not yet said which stream they are. With
/// more, the program would be short of sockets first.
const STREAMS_MAX: usize = 4_096;
const GREETINGS_MAX: usize = 256;

/// How many messages wait for a node's socket. Others wait in [`Replay`], where `clear` drops them.
const SENDING_MAX: usize = 16;

/// The pause after a connection could not be accepted, such as for lack of sockets.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

struct Relay {
    network: Arc<dyn Network>,
    program: String,
    streams: Mutex<BTreeMap<String, mpsc::Sender<Arrival>>>,
}

/// A node that has sent `start`.
struct Arrival {
    socket: Socket,
    start: Value,
    signature: Option<HeaderValue>,
}

/// Passes each stream that comes to `listener` on to the program at a `ws://` or `wss://` URL,
/// until it is canceled.
pub async fn serve(
    network: Arc<dyn Network>,
    mut listener: Box<dyn Listener>,
    tls: Option<TlsAcceptor>,
    program: String,
) {
    let relay = Arc::new(Relay { network, program, streams: Mutex::default() });
    let greetings = Arc::new(Semaphore::new(GREETINGS_MAX));
    while let Ok(place) = greetings.clone().acquire_owned().await {
        let Ok((stream, from)) = listener.accept().await else {
            sleep(ACCEPT_PAUSE).await;
            continue;
        };
        let (relay, tls) = (relay.clone(), tls.clone());
        fipple_cluster::spawn(async move {
            let arrival = timeout(CONNECT_TIMEOUT, greet(stream, tls)).await;
            drop(place);
            match arrival.unwrap_or(Err(SocketError::ConnectionClosed)) {
                Ok(arrival) => relay.take(arrival).await,
                Err(error) => tracing::info!(%from, %error, "a connection began no stream"),
            }
        });
    }
}

async fn greet(mut stream: BoxStream, tls: Option<TlsAcceptor>) -> Result<Arrival, SocketError> {
    if let Some(tls) = tls {
        stream = Box::new(tls.accept(stream).await?);
    }
    let mut signature = None;
    let note = |request: &Request, response: Response| {
        signature = request.headers().get(SIGNATURE).cloned();
        Ok(response)
    };
    let accepted = tokio_tungstenite::accept_hdr_async_with_config(stream, note, Some(settings()));
    let mut socket = accepted.await?;
    loop {
        let start = json_of(&socket.next().await.ok_or(SocketError::ConnectionClosed)??);
        if NodeMessage::of(&start).event() == "start"
            && NodeMessage::of(&start).stream_sid().is_some()
        {
            return Ok(Arrival { socket, start, signature });
        }
    }
}

view! {
    /// What the relay reads of a node's Media Streams message.
    struct NodeMessage {
        event: &'a str = "event";
        stream_sid: Option<&'a str> = "streamSid";
        account_sid: &'a str = "start.accountSid";
        call_sid: &'a str = "start.callSid";
        parameters: fipple_model::Entries<'a, &'a str> = "start.customParameters";
    }
}

fn json_of(message: &Message) -> Value {
    message.to_text().ok().and_then(|text| text.parse().ok()).unwrap_or_default()
}

impl Relay {
    fn streams(&self) -> MutexGuard<'_, BTreeMap<String, mpsc::Sender<Arrival>>> {
        self.streams.locked()
    }

    /// Gives a node to its stream, or runs a new stream.
    async fn take(&self, arrival: Arrival) {
        let sid = NodeMessage::of(&arrival.start).stream_sid().unwrap_or_default().to_owned();
        let (sender, mut arrivals) = mpsc::channel(2);
        {
            let mut streams = self.streams();
            if let Some(known) = streams.get(&sid) {
                // A node that finds no room comes again.
                return drop(known.try_send(arrival));
            } else if streams.len() == STREAMS_MAX {
                return tracing::warn!("a stream is refused: there are {STREAMS_MAX} already");
            }
            streams.insert(sid.clone(), sender);
        }
        // The stream's ID lets anybody take it over, so the log names the call.
        let call = NodeMessage::of(&arrival.start).call_sid().to_owned();
        tracing::info!(call, "a stream begins");
        match Box::pin(self.run(&sid, arrival, &mut arrivals)).await {
            Ok(()) => {
                tracing::info!(call, "the stream has ended");
                // The node may die before it has notified the switch. The next one must not restart
                // the stream.
                let until = Instant::now() + PATIENCE;
                while let Ok(Some(late)) = timeout_at(until, arrivals.recv()).await {
                    fipple_cluster::spawn(close(late.socket));
                }
            }
            Err(problem) => tracing::warn!(call, %problem, "the stream has failed"),
        }
        self.streams().remove(&sid);
    }

    async fn run(
        &self,
        sid: &str,
        Arrival { socket, start, signature }: Arrival,
        arrivals: &mut mpsc::Receiver<Arrival>,
    ) -> Result<(), Problem> {
        let connect = async |server| self.connect(server).await;
        let mut carried = Carried {
            replay: Replay::new(sid),
            node: Some(Node::new(socket)),
            attempt: attempt_of(&start),
            program: None,
            has_stopped: false,
            gives_up: None,
        };
        let ended = async {
            carried.program = Some(open(&self.program, signature, connect).await?);
            carried.tell(vec![CONNECTED.to_owned(), start.to_string()]).await?;
            carried.run(self, arrivals, &start).await
        };
        let ended = ended.await;
        // With an error, the node calls again.
        let code = if ended.is_ok() { CloseCode::Normal } else { CloseCode::Error };
        let reason = ended.as_ref().err().map(|_| "the relay cannot reach its program".into());
        carried.close(CloseFrame { code, reason: reason.unwrap_or_default() }).await;
        ended
    }

    async fn connect(&self, server: String) -> Result<BoxStream, Problem> {
        Ok(external::connect(&*self.network, &server).await?.0)
    }
}

/// The `stop` that a node would have sent.
fn stop_after(start: &Value) -> Value {
    let start = NodeMessage::of(start);
    let stop = json!({ "accountSid": start.account_sid(), "callSid": start.call_sid() });
    json!({ "event": "stop", "streamSid": start.stream_sid(), "stop": stop })
}

fn attempt_of(start: &Value) -> u32 {
    let attempt = NodeMessage::of(start).parameters().get(ATTEMPT);
    attempt.and_then(|attempt| attempt.parse().ok()).unwrap_or_default()
}

/// The connection of the node that carries a stream. A task writes to it, because a frozen node
/// must not keep the relay from noticing the next one.
struct Node {
    source: SplitStream<Socket>,
    sender: mpsc::Sender<Message>,
    unsent: VecDeque<String>,
    /// Dropping it ends the task.
    writing: JoinSet<()>,
}

impl Node {
    fn new(socket: Socket) -> Self {
        let ((mut sink, source), mut writing) = (socket.split(), JoinSet::new());
        let (sender, mut messages) = mpsc::channel(SENDING_MAX);
        writing.spawn(fipple_cluster::boxed(async move {
            while let Some(message) = messages.recv().await
                && sink.send(message).await.is_ok()
            {}
        }));
        Self { source, sender, unsent: VecDeque::new(), writing }
    }

    /// Sends what it can, until the node says something. None when the connection has ended.
    async fn exchange(&mut self, replay: &mut Replay) -> Option<Value> {
        loop {
            if self.unsent.is_empty() {
                self.unsent.extend(replay.for_node());
            }
            tokio::select! {
                biased;
                place = self.sender.reserve(), if !self.unsent.is_empty() => {
                    place.ok()?.send(Message::text(self.unsent.pop_front()?));
                    if self.unsent.is_empty() && replay.is_idle() {
                        return Some(Value::Null);
                    }
                }
                message = self.source.next() => {
                    return message?.ok().filter(|it| !it.is_close()).as_ref().map(json_of);
                }
            }
        }
    }
}

/// A stream between its present node and the program.
struct Carried {
    replay: Replay,
    node: Option<Node>,
    attempt: u32,
    /// None after it has closed.
    program: Option<Socket>,
    /// Whether the node has sent `stop`.
    has_stopped: bool,
    /// Set while it lacks a node, and after the program has closed.
    gives_up: Option<Instant>,
}

impl Carried {
    async fn run(
        &mut self,
        relay: &Relay,
        arrivals: &mut mpsc::Receiver<Arrival>,
        start: &Value,
    ) -> Result<(), Problem> {
        // What a program has said before it closed survives a node too.
        while self.program.is_some() || !self.replay.is_idle() {
            let Self { node, program, replay, .. } = self;
            let (has_node, has_program) = (node.is_some(), program.is_some());
            tokio::select! {
                biased;
                Some(arrival) = arrivals.recv() => self.change_node(arrival),
                () = sleep_until(self.gives_up.unwrap_or_else(Instant::now)),
                    if self.gives_up.is_some() =>
                {
                    let stop = self.replay.for_program(stop_after(start));
                    return self.tell(stop).await;
                }
                said = async { node.as_mut()?.exchange(replay).await }, if has_node => match said {
                    Some(message) => {
                        self.has_stopped |= NodeMessage::of(&message).event() == "stop";
                        let messages = self.replay.for_program(message);
                        if self.tell(messages).await.is_err() {
                            self.lose_program(relay).await?;
                        }
                    }
                    None if self.has_stopped => break,
                    None => {
                        self.node = None;
                        self.gives_up.get_or_insert(Instant::now() + PATIENCE);
                    }
                },
                said = async { program.as_mut()?.next().await }, if has_program => match said {
                    Some(Ok(message)) => self.obey(message)?,
                    _ => self.lose_program(relay).await?,
                },
            }
        }
        Ok(())
    }

    fn change_node(&mut self, Arrival { socket, start, .. }: Arrival) {
        // A node that was frozen can come after its successor.
        if attempt_of(&start) >= self.attempt {
            let call = NodeMessage::of(&start).call_sid();
            tracing::info!(call, "another node carries the stream");
            (self.node, self.attempt) = (Some(Node::new(socket)), attempt_of(&start));
            self.gives_up = self.gives_up.filter(|_| self.program.is_none());
            self.replay.change_node();
        }
    }

    fn obey(&mut self, message: Message) -> Result<(), Problem> {
        match message {
            Message::Text(text) => {
                let taken = Order::read(&text).map_or(Ok(()), |order| self.replay.order(order));
                return taken.map_err(|overflow| Problem::Final(overflow.to_string().into()));
            }
            Message::Close(close) if self.has_stopped || is_done(close.as_ref()) => self.play_out(),
            Message::Close(_) => return Err(Problem::Later("the program has failed".into())),
            _ => {}
        }
        Ok(())
    }

    /// The connection to the program has dropped.
    async fn lose_program(&mut self, relay: &Relay) -> Result<(), Problem> {
        let connect = async |server| relay.connect(server).await;
        if !self.has_stopped && !has_returned(&relay.program, connect).await {
            return Err(Problem::Later("the program is down".into()));
        }
        self.play_out();
        Ok(())
    }

    /// Lets the caller hear the rest of what a program has said that is done.
    fn play_out(&mut self) {
        if let Some(program) = self.program.take() {
            fipple_cluster::spawn(close(program));
        }
        self.gives_up = Some(Instant::now() + PLAYS_OUT);
    }

    async fn tell(&mut self, messages: Vec<String>) -> Result<(), Problem> {
        let Some(program) = &mut self.program else { return Ok(()) };
        for text in messages {
            let sent = timeout(PATIENCE, program.send(Message::text(text))).await;
            // If the program has closed, reading finds out how.
            let _ = sent.map_err(|_| Problem::TimedOut)?;
        }
        Ok(())
    }

    async fn close(self, frame: CloseFrame) {
        if let Some(program) = self.program {
            fipple_cluster::spawn(close(program));
        }
        let Some(Node { mut source, sender, writing, .. }) = self.node else { return };
        // In a task of its own, so that a node that calls again begins a new stream.
        fipple_cluster::spawn(timeout(CONNECT_TIMEOUT, async move {
            if sender.send(Message::Close(Some(frame))).await.is_ok() {
                while let Some(Ok(_)) = source.next().await {}
            }
            drop(writing);
        }));
    }
}

/// Says goodbye, or answers the other side's.
async fn close(mut socket: Socket) {
    let closing = async {
        let _ = SinkExt::close(&mut socket).await;
        while let Some(Ok(_)) = socket.next().await {}
    };
    // The stream is over, whatever the other side does.
    let _ = timeout(CONNECT_TIMEOUT, closing).await;
}
