//! One Event Socket connection.
//!
//! A dedicated task reads the socket and never waits for anything else: a controller that stops
//! reading freezes the switch (`tests/fixtures/freeswitch/README.md`). Replies arrive in the order
//! of the commands. Results of background jobs arrive whenever they are ready, and are matched by
//! the job's name.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fipple_base::boxed;
use fipple_cluster::SwitchTrouble;
use fipple_cluster::counters::Counter;
use fipple_cluster::keeper::KeeperLink;
use fipple_cluster::net::{BoxStream, Host, Locked};
use fipple_protocol::Inert;
use fipple_protocol::esl::{Command, Decoder, Event, EventFormat, Frame, FrameKind, names};
use fipple_protocol::peer::Refusal;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

use super::SwitchConfig;
use super::identifiers::random_uuid;
use super::login::connect_and_log_in;
use super::loss::Loss;
use super::pace::{Pace, SWITCH_SLOW_MS};
use super::script_errors::{self, ScriptError};
use super::window::Window;

/// Commands of one connection that may wait for replies. At 10,600 commands/s
/// (`tests/fixtures/freeswitch/README.md`, "Takeover") these are 0.4 s of the switch's work.
pub const SWITCH_PENDING_COMMANDS: usize = 4_096;

/// Background jobs of one connection that may run. FreeSWITCH starts a thread for each.
pub const SWITCH_PENDING_JOBS: usize = 1_024;

/// Bytes of commands that may wait for the socket. A full queue of full-sized commands would be
/// 32 MiB, so a few large ones count like many small ones.
pub const SWITCH_OUTGOING_MAX_BYTES: usize = 4 * 1024 * 1024;

/// Extra room for gate commands when [`SWITCH_PENDING_COMMANDS`] are waiting: one read, and an
/// answer to a question from every other node that reaches the switch.
pub const GATE_COMMANDS_RESERVED: usize = 64;

/// FreeSWITCH sends job results only when it has no command to read. After this long without a gap,
/// the node makes one. That costs a round trip.
const GAP_INTERVAL: Duration = Duration::from_millis(SWITCH_SLOW_MS);

/// How many short commands check a switch that has stalled. With 66 bytes in all, the last one is
/// slow on a switch that needs 15 ms for each byte. Faster than that, a lease renewal shows it.
const STALL_CHECKS: usize = 3;

/// Takes the events of a connection, in the reader's task: it must not wait.
pub type EventSink = Box<dyn FnMut(Event<'_>) + Send>;

/// The counters of all connections to one switch.
#[derive(Clone, Debug, Default)]
pub struct Traffic {
    pub(crate) events: Counter,
    pub(crate) bytes_received: Counter,
    /// Events that could not be read, stored or forwarded.
    pub(crate) gaps: Counter,
    pub(crate) slow_replies: Counter,
    pub(crate) pace: Arc<Pace>,
}

/// A connection that is logged in. It ends when it is dropped.
pub struct Connection {
    shared: Arc<Shared>,
    /// Reader and writer; dropping the set ends them.
    _tasks: JoinSet<()>,
}

struct Shared {
    switch: String,
    host: Host,
    traffic: Traffic,
    queues: Mutex<Queues>,
    window: Window,
    /// Bytes wait in `Queues::outgoing`.
    outgoing: Notify,
    /// Why the connection is lost, once it is.
    lost: watch::Sender<Option<Loss>>,
}

#[derive(Default)]
struct Queues {
    outgoing: Vec<u8>,
    /// The waiters for the next replies, with their start times, in the order of the commands.
    replies: VecDeque<(oneshot::Sender<String>, Instant)>,
    /// When the last reply came.
    replied_at: Option<Instant>,
    /// How many of the commands in `replies` have left `outgoing`.
    in_flight: usize,
    /// When the switch was last known to have no command to read.
    gap_at: Option<Instant>,
    jobs: BTreeMap<String, oneshot::Sender<String>>,
    /// The latest one in the switch's log, if this connection listens to that.
    script_error: Option<ScriptError>,
    lost: bool,
    permit: Permit,
}

/// Whether commands may be sent.
#[derive(Clone, Copy, Default)]
enum Permit {
    #[default]
    Always,
    /// Only for a limited time after this node has read that it holds the gate.
    Until(Option<Instant>),
}

/// A reply that is on its way.
pub(crate) struct Pending {
    shared: Arc<Shared>,
    reply: oneshot::Receiver<String>,
}

impl Connection {
    /// Connects and logs in. Events other than the results of jobs go to `sink`.
    ///
    /// # Errors
    /// What went wrong.
    pub async fn open(
        host: &Host,
        config: &SwitchConfig,
        traffic: Traffic,
        sink: EventSink,
    ) -> Result<Self, Loss> {
        let (stream, decoder) = connect_and_log_in(host, config, &traffic.pace).await?;
        Ok(Self::over(stream, decoder, &config.name, host, traffic, sink))
    }

    /// The same through the switch's keeper.
    pub(crate) async fn through(
        keeper: &KeeperLink,
        host: &Host,
        config: &SwitchConfig,
        traffic: Traffic,
        sink: EventSink,
    ) -> Result<Self, Loss> {
        let stream = super::tunnel::open(keeper).await?;
        Ok(Self::over(stream, Decoder::new(), &config.name, host, traffic, sink))
    }

    /// A connection over a stream that is logged in. The decoder holds what has come since.
    fn over(
        stream: BoxStream,
        decoder: Decoder,
        switch: &str,
        host: &Host,
        traffic: Traffic,
        sink: EventSink,
    ) -> Self {
        let shared = Arc::new(Shared {
            switch: switch.to_owned(),
            host: host.clone(),
            traffic,
            queues: Mutex::default(),
            window: Window::default(),
            outgoing: Notify::new(),
            lost: watch::Sender::new(None),
        });
        let (reader, writer) = tokio::io::split(stream);
        let mut tasks = JoinSet::new();
        tasks.spawn(fipple_cluster::boxed(read(shared.clone(), reader, decoder, sink)));
        tasks.spawn(fipple_cluster::boxed(write(shared.clone(), writer)));
        Self { shared, _tasks: tasks }
    }

    /// Waits until the connection is lost, and says why.
    pub async fn lost(&self) -> Loss {
        let mut lost = self.shared.lost.subscribe();
        let loss = match lost.wait_for(Option::is_some).await {
            Ok(loss) => loss.clone(),
            Err(_) => None,
        };
        loss.unwrap_or_else(|| Loss::new(SwitchTrouble::Unusable, "fipple closed the connection"))
    }

    /// Why the connection is lost, if it is.
    pub(crate) fn loss(&self) -> Option<Loss> {
        self.shared.lost.borrow().clone()
    }

    pub(super) fn take_script_error(&self) -> Option<ScriptError> {
        self.shared.queues().script_error.take()
    }

    /// How long the node waits for a reply.
    pub(crate) fn timeout(&self) -> Duration {
        self.shared.traffic.pace.timeout()
    }

    /// Where REST commands wait before they use this connection.
    pub(crate) fn window(&self) -> &Window {
        &self.shared.window
    }

    /// Whether the switch is behind with this connection's commands. Work that can wait should. A
    /// switch that has been slow for a while gets such work one piece at a time: with hundreds of
    /// calls and too little CPU time, it runs only a few commands a second. REST commands do not
    /// count as such a piece, or a steady stream of them would keep new calls out.
    pub(crate) fn is_behind(&self) -> bool {
        let is_strained = self.shared.traffic.pace.lasting_delay().is_some();
        let slow = Duration::from_millis(SWITCH_SLOW_MS);
        let queues = self.shared.queues();
        let is_occupied = is_strained && queues.replies.len() > self.shared.window.in_progress();
        let is_late = |(_, sent): &(_, Instant)| is_occupied || sent.elapsed() >= slow;
        !queues.permit.is_valid() || queues.replies.front().is_some_and(is_late)
    }

    /// Allows commands until this time, or none at all without one; commands about the gate are
    /// always allowed. A node that was frozen notices it here, whichever of its tasks sends first.
    pub(crate) fn permit_until(&self, until: Option<Instant>) {
        self.shared.queues().permit = Permit::Until(until);
    }

    /// Sends commands in this order, with nothing in between. Their replies can be awaited.
    ///
    /// # Errors
    /// Nothing was sent.
    pub(crate) fn send(&self, commands: &[Command<'_>]) -> Result<Vec<Pending>, Refusal> {
        self.enqueue(commands, false)
    }

    /// Sends a command about the gate, which has reserved room when other commands are refused.
    ///
    /// # Errors
    /// Nothing was sent.
    pub(crate) fn send_for_gate(&self, command: Command<'_>) -> Result<Pending, Refusal> {
        let pending = self.enqueue(&[command], true)?.pop();
        pending.ok_or_else(|| self.shared.unavailable())
    }

    fn enqueue(&self, commands: &[Command<'_>], for_gate: bool) -> Result<Vec<Pending>, Refusal> {
        let mut queues = self.shared.queues();
        if queues.lost {
            return Err(self.shared.unavailable());
        }
        if !for_gate && !queues.permit.is_valid() {
            let detail = "this node cannot confirm that it still holds the gate".to_owned();
            return Err(Refusal::SwitchUnavailable { switch: self.shared.switch.clone(), detail });
        }
        let reserved = if for_gate { GATE_COMMANDS_RESERVED } else { 0 };
        if queues.replies.len() + commands.len() > SWITCH_PENDING_COMMANDS + reserved
            || (queues.outgoing.len() > SWITCH_OUTGOING_MAX_BYTES && !for_gate)
        {
            let detail = format!(
                "{} commands are already waiting for switch {}",
                queues.replies.len(),
                self.shared.switch
            );
            return Err(Refusal::Overloaded { detail });
        }
        let start = queues.outgoing.len();
        for command in commands {
            if let Err(error) = command.write(&mut queues.outgoing) {
                queues.outgoing.truncate(start);
                return Err(Refusal::InvalidArgument { detail: error.to_string() });
            }
        }
        let pending = commands.iter().map(|_| {
            let (sender, reply) = oneshot::channel();
            queues.replies.push_back((sender, Instant::now()));
            Pending { shared: self.shared.clone(), reply }
        });
        let pending = pending.collect();
        self.shared.outgoing.notify_one();
        Ok(pending)
    }

    /// Sends one command and waits for its reply: the text of a `command/reply`, the body of an
    /// `api/response`.
    ///
    /// # Errors
    /// `TimedOut` if the switch may have received it; any other error if it has not.
    pub(crate) async fn command(&self, command: Command<'_>) -> Result<String, Refusal> {
        self.commands(&[command]).await
    }

    /// The same for several commands. Returns the last reply.
    async fn commands(&self, commands: &[Command<'_>]) -> Result<String, Refusal> {
        let mut reply = String::new();
        for pending in self.send(commands)? {
            reply = pending.reply().await?;
        }
        Ok(reply)
    }

    /// Subscribes to these events.
    pub async fn subscribe(&self, names: &[&str], subclasses: &[&str]) -> Result<(), Loss> {
        let command = Command::Events { format: EventFormat::Plain, names, subclasses };
        let reply = self.send_for_gate(command)?.reply().await?;
        if reply.starts_with("+OK") {
            return Ok(());
        }
        Err(Loss::new(
            SwitchTrouble::Unusable,
            format_args!("the switch rejected the event subscription: {reply}"),
        ))
    }

    /// Checks a connection that is subscribed to `SHUTDOWN` at this interval, until it fails.
    ///
    /// It is also checked when another connection stalls. A switch that has just run short of CPU
    /// time needs more than the timeout to read a long command. It reads the short checks sooner,
    /// and their slow replies lengthen the timeout.
    pub(crate) async fn prove_alive(&self, interval: Duration) -> Refusal {
        // Unlike `api`, this delays no events.
        let check =
            Command::Events { format: EventFormat::Plain, names: &["SHUTDOWN"], subclasses: &[] };
        loop {
            let has_stalled = timeout(interval, self.shared.traffic.pace.stalled()).await.is_ok();
            let count = if has_stalled { STALL_CHECKS } else { 1 };
            if let Err(refusal) = self.commands(&[check; STALL_CHECKS][..count]).await {
                return refusal;
            }
        }
    }

    /// Asks the switch to leave out the events that have one of these header values. It does not
    /// wait for the replies: if the switch refuses filters, the events still come.
    pub(crate) fn exclude(&self, core_uuid: &str, headers: &[(&str, &str)]) -> Result<(), Loss> {
        // Once there is a filter, only events pass that some filter includes. A regular expression
        // for all of them would be compiled for each event.
        self.send_for_gate(Command::Filter { header: "Core-UUID", value: core_uuid })?;
        for (header, value) in headers {
            self.send_for_gate(Command::Filter { header, value: &format!("-{value}") })?;
        }
        Ok(())
    }

    /// Runs a short API command.
    ///
    /// # Errors
    /// As [`Connection::command`].
    pub async fn api(&self, line: impl Into<Inert>) -> Result<String, Refusal> {
        self.command(Command::Api(&line.into())).await
    }

    /// Runs an API command of any length as a background job and waits for its whole result. The
    /// connection must be subscribed to `BACKGROUND_JOB`.
    ///
    /// # Errors
    /// As [`Connection::command`].
    #[boxed]
    pub async fn background(&self, line: &Inert, deadline: Duration) -> Result<String, Refusal> {
        let job_uuid = random_uuid(&self.shared.host)?;
        let (sender, result) = oneshot::channel();
        {
            let mut queues = self.shared.queues();
            if queues.jobs.len() >= SWITCH_PENDING_JOBS {
                let detail = format!(
                    "{SWITCH_PENDING_JOBS} background jobs are already running on switch {}",
                    self.shared.switch
                );
                return Err(Refusal::Overloaded { detail });
            }
            queues.jobs.insert(job_uuid.clone(), sender);
        }
        let _forget = ForgetJob { shared: &self.shared, job_uuid: &job_uuid };
        let accepted =
            self.command(Command::BackgroundApi { command: line, job_uuid: &job_uuid }).await?;
        if !accepted.starts_with("+OK") {
            return Err(Refusal::SwitchRefused { reply: accepted });
        }
        match timeout(deadline, result).await {
            Ok(Ok(result)) => Ok(result),
            Ok(Err(_)) => Err(timed_out(
                &self.shared.switch,
                "lost the connection while the command was running",
            )),
            Err(_) => Err(timed_out(&self.shared.switch, "the command is still running")),
        }
    }
}

impl Queues {
    /// Moves the waiting commands into an empty batch, unless the switch needs a gap first.
    fn fill(&mut self, batch: &mut Vec<u8>) {
        if self.in_flight == 0 {
            self.gap_at = Some(Instant::now());
        }
        if self.jobs.is_empty() || self.gap_at.is_some_and(|at| at.elapsed() < GAP_INTERVAL) {
            std::mem::swap(batch, &mut self.outgoing);
            self.in_flight = self.replies.len();
        }
    }
}

impl Permit {
    fn is_valid(self) -> bool {
        match self {
            Self::Always => true,
            Self::Until(until) => until.is_some_and(|until| Instant::now() < until),
        }
    }
}

impl Pending {
    /// Waits for the reply.
    ///
    /// # Errors
    /// `TimedOut`: whether the switch has the command is not known.
    pub(crate) async fn reply(self) -> Result<String, Refusal> {
        let (Self { shared, mut reply }, began) = (self, Instant::now());
        // Other replies may show meanwhile that the switch is only slow.
        let deadline = || {
            let replied_at = shared.queues().replied_at;
            replied_at.map_or(began, |at| at.max(began)) + shared.traffic.pace.timeout()
        };
        let mut until = began + Duration::from_millis(SWITCH_SLOW_MS);
        let problem = loop {
            match timeout_at(until, &mut reply).await {
                Ok(Ok(reply)) => return Ok(reply),
                Ok(Err(_)) => break "lost the connection before the reply",
                Err(_) => until = deadline(),
            }
            if until <= Instant::now() {
                break "no reply in time";
            }
            shared.traffic.pace.note_overdue();
        };
        Err(timed_out(&shared.switch, problem))
    }
}

fn timed_out(switch: &str, what: &str) -> Refusal {
    Refusal::TimedOut { detail: format!("switch {switch}: {what}") }
}

/// Removes a job from the list when its result is not awaited any more.
struct ForgetJob<'a> {
    shared: &'a Shared,
    job_uuid: &'a str,
}

impl Drop for ForgetJob<'_> {
    fn drop(&mut self) {
        self.shared.queues().jobs.remove(self.job_uuid);
    }
}

impl Shared {
    fn queues(&self) -> MutexGuard<'_, Queues> {
        self.queues.locked()
    }

    fn unavailable(&self) -> Refusal {
        let detail = self.lost.borrow().as_ref().map(Loss::to_string).unwrap_or_default();
        Refusal::SwitchUnavailable { switch: self.switch.clone(), detail }
    }

    /// Fails all pending commands: those that were sent may or may not have run.
    fn give_up(&self, loss: Loss) {
        {
            let mut queues = self.queues();
            *queues = Queues { lost: true, ..Queues::default() };
        }
        self.lost.send_if_modified(|lost| {
            let first = lost.is_none();
            if first {
                *lost = Some(loss);
            }
            first
        });
        self.outgoing.notify_one();
    }

    fn reply(&self, text: String) {
        // A command that has timed out keeps its place in the queue for this.
        let mut queues = self.queues();
        queues.replied_at = Some(Instant::now());
        queues.in_flight = queues.in_flight.saturating_sub(1);
        if queues.in_flight == 0 && !queues.outgoing.is_empty() {
            self.outgoing.notify_one();
        }
        if let Some((waiting, sent)) = queues.replies.pop_front() {
            self.window.note_reply(sent.elapsed());
            if self.traffic.pace.note(sent.elapsed()) {
                self.traffic.slow_replies.inc();
            }
            let _ = waiting.send(text);
        }
    }
}

/// Wakes all waiters if a task of the connection panics.
struct GiveUp<'a>(&'a Shared);

impl Drop for GiveUp<'_> {
    fn drop(&mut self) {
        self.0.give_up(Loss::new(
            SwitchTrouble::Unusable,
            "fipple's task for the connection ended unexpectedly",
        ));
    }
}

async fn read(
    shared: Arc<Shared>,
    mut socket: ReadHalf<BoxStream>,
    mut decoder: Decoder,
    mut sink: EventSink,
) {
    let _panicked = GiveUp(&shared);
    let loss = read_until_lost(&shared, &mut socket, &mut decoder, &mut sink).await;
    shared.give_up(loss);
}

async fn read_until_lost(
    shared: &Shared,
    socket: &mut (impl AsyncRead + Unpin),
    decoder: &mut Decoder,
    sink: &mut EventSink,
) -> Loss {
    let mut shutting_down = false;
    loop {
        loop {
            match decoder.next_frame() {
                Ok(Some(frame)) => {
                    if let Some(loss) = take_frame(shared, frame, sink, &mut shutting_down) {
                        return loss;
                    }
                }
                Ok(None) => break,
                Err(error) => return Loss::new(SwitchTrouble::Unusable, error),
            }
        }
        match socket.read(decoder.space()).await {
            Ok(0) | Err(_) if shutting_down => return Loss::shut_down(),
            Ok(0) => {
                return Loss::new(
                    SwitchTrouble::Crashed,
                    "the switch closed the connection without notice",
                );
            }
            Ok(bytes) => {
                shared.traffic.bytes_received.inc_by(bytes as u64);
                decoder.filled(bytes);
            }
            Err(error) => return Loss::of_connection(&error),
        }
    }
}

/// Delivers a frame to its waiter. Returns why the connection ends, if it does.
fn take_frame(
    shared: &Shared,
    mut frame: Frame<'_>,
    sink: &mut EventSink,
    shutting_down: &mut bool,
) -> Option<Loss> {
    match frame.kind() {
        FrameKind::CommandReply => {
            shared
                .reply(frame.reply_text().map(|text| text.text().into_owned()).unwrap_or_default());
        }
        FrameKind::ApiResponse => shared.reply(String::from_utf8_lossy(frame.body()).into_owned()),
        FrameKind::Event(_) => {
            shared.traffic.events.inc();
            match frame.event() {
                Ok(event) if event.name().is_some_and(|name| name.is("BACKGROUND_JOB")) => {
                    job_done(shared, event)
                }
                Ok(event) => {
                    *shutting_down |= event.name().is_some_and(|name| name.is("SHUTDOWN"));
                    sink(event);
                }
                Err(error) => {
                    shared.traffic.gaps.inc();
                    tracing::warn!(switch = shared.switch, "cannot read an event: {error}");
                }
            }
        }
        FrameKind::LogData => {
            if let Some(text) = script_errors::in_frame(&frame) {
                let at_ms = shared.host.clock.unix_ms();
                shared.queues().script_error = Some(ScriptError { at_ms, text });
            }
        }
        FrameKind::DisconnectNotice => {
            return Some(if *shutting_down {
                Loss::shut_down()
            } else {
                Loss::of_notice(frame.body())
            });
        }
        _ => {}
    }
    None
}

fn job_done(shared: &Shared, event: Event<'_>) {
    if event.is_sent_by_client() {
        return;
    }
    let job_uuid =
        event.get(names::JOB_UUID).map(|uuid| uuid.text().into_owned()).unwrap_or_default();
    let mut queues = shared.queues();
    queues.gap_at = Some(Instant::now());
    if let Some(waiting) = queues.jobs.remove(&job_uuid) {
        let _ = waiting.send(String::from_utf8_lossy(event.body()).into_owned());
    }
}

async fn write(shared: Arc<Shared>, mut socket: WriteHalf<BoxStream>) {
    let _panicked = GiveUp(&shared);
    if let Err(error) = write_until_lost(&shared, &mut socket).await {
        shared.give_up(Loss::of_connection(&error));
    }
}

async fn write_until_lost(
    shared: &Shared,
    socket: &mut (impl AsyncWrite + Unpin),
) -> io::Result<()> {
    let mut batch = Vec::new();
    loop {
        shared.outgoing.notified().await;
        loop {
            let lost = {
                let mut queues = shared.queues();
                queues.fill(&mut batch);
                queues.lost
            };
            if lost {
                return Ok(());
            }
            if batch.is_empty() {
                break;
            }
            socket.write_all(&batch).await?;
            batch.clear();
        }
        socket.flush().await?;
    }
}

#[cfg(test)]
#[path = "connection_tests.rs"]
pub(super) mod tests;
