//! The emulated switches, which the process of the demo serves on loopback.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use fipple_cluster::net::{Host, Listener};
use fipple_emulator::dialplan::{Action, Dialplan};
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::ledger::CallRecord;
use fipple_emulator::{
    Binding, Config, Connecting, Connector, Counts, InboundCall, Stream, SwitchHandle, Time,
    serve_with, stream_leg,
};
use fipple_pbx::captions::CAPTIONS;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::Error;

/// The flow of the test calls, and the number that they dial.
const FLOW: &str = "welcome";

/// How long a directory lookup may take. The usual 2 s are short for a debug build on a busy
/// machine, and the switch has no second address to try.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

/// How long each prompt plays. Tests should not wait for speech that nobody hears.
const PLAYBACK: Duration = Duration::from_millis(500);

/// What a number behind the trunk does without a script, each after so many milliseconds.
const PSTN_PARTY: [(u64, Act); 3] = [(50, Act::Rings), (500, Act::Answers), (3_000, Act::HangsUp)];

/// An emulated switch, which stops when this is dropped.
pub(super) struct EmulatedSwitch {
    /// `switch-1` and so on.
    pub(super) name: String,
    /// Its Event Socket.
    pub(super) address: SocketAddr,
    pub(super) handle: SwitchHandle,
    started_at: Instant,
    _tasks: JoinSet<()>,
}

impl EmulatedSwitch {
    /// Starts one on a port that the system chooses. It looks phones up at `directory`.
    pub(super) async fn start(
        host: &Host,
        number: u8,
        directory: SocketAddr,
    ) -> Result<Self, Error> {
        let name = format!("switch-{number}");
        let binding = Binding::new(directory.to_string(), &name, Config::default().password);
        let mut config = Config {
            switch_name: name.clone(),
            wall_clock_at_start_micros: host.clock.unix_ms() * 1000,
            dialplan: dialplan(),
            panics_on_lua_error: false,
            default_playback: PLAYBACK,
            ..Config::with_phones(vec![Binding { timeout: LOOKUP_TIMEOUT, ..binding }])
        }
        .with_trunks(PSTN_PARTY.map(|(ms, act)| Step::new(Duration::from_millis(ms), act)).into());
        config.globals.push(("tts_engine".into(), CAPTIONS.into()));
        config.habits.push(stream_leg::habit());
        // The demo has no conversation that a listener could hear.
        let refuses = vec![Step::new(Duration::ZERO, Act::Rejects(503, None))];
        config.habits.extend(["inbound", "outbound"].map(|track| (track.into(), refuses.clone())));
        let listen = || Error::io(format!("open a port for the emulated {name}"));
        let listener =
            host.network.listen_tcp((Ipv4Addr::LOCALHOST, 0).into()).await.map_err(listen())?;
        let address = listener.local_address().map_err(listen())?;
        let started_at = Instant::now();
        // Each switch needs a seed of its own, so that no two switches or demos use the same UUIDs.
        let mut seed = [0; 8];
        host.random.fill(&mut seed).map_err(Error::io("get random numbers"))?;
        let (handle, switch) =
            serve_with(config, u64::from_le_bytes(seed), connector(host, directory));
        let mut tasks = JoinSet::new();
        tasks.spawn(switch);
        tasks.spawn(accept(listener, handle.clone()));
        Ok(Self { name, address, handle, started_at, _tasks: tasks })
    }

    /// Places a call, which then waits for a node, and returns its UUID.
    pub(super) async fn place_call(&self, caller: &str) -> Result<String, Error> {
        let uuid = self.handle.inbound_call(InboundCall::new(caller, FLOW)).await;
        uuid.map(|uuid| uuid.to_string()).map_err(|error| self.failed(&error))
    }

    /// The switch's own record of a call.
    pub(super) async fn record(&self, uuid: &str) -> Result<Option<CallRecord>, Error> {
        self.handle.record(uuid).await.map_err(|error| self.failed(&error))
    }

    /// The statistics of the switch.
    pub(super) async fn counts(&self) -> Result<Counts, Error> {
        self.handle.counts().await.map_err(|error| self.failed(&error))
    }

    /// The current time by the clock of its records.
    pub(super) fn now(&self) -> Time {
        Time::default() + self.started_at.elapsed()
    }

    pub(super) fn failed(&self, error: &fipple_emulator::Error) -> Error {
        Error::Demo(format!("the emulated {} failed: {error}", self.name))
    }
}

/// Lets the switch connect to its directory, and nowhere else.
fn connector(host: &Host, directory: SocketAddr) -> impl Connector + use<> {
    let network = host.network.clone();
    move |address: String| -> Connecting {
        let network = network.clone();
        Box::pin(async move {
            if address != directory.to_string() {
                return Err(std::io::ErrorKind::ConnectionRefused.into());
            }
            Ok(Box::new(network.connect_tcp(directory).await?) as Box<dyn Stream>)
        })
    }
}

/// Sets the flow of every test call, and parks it.
fn dialplan() -> Dialplan {
    let mut dialplan = Dialplan::park_everything();
    for extension in &mut dialplan.extensions {
        extension.actions.insert(0, Action::new("set", format!("fipple_flow={FLOW}")));
    }
    dialplan
}

async fn accept(mut listener: Box<dyn Listener>, switch: SwitchHandle) {
    // `accept` fails if the process has run out of file descriptors, `connect` if the switch has
    // stopped.
    while let Ok((stream, _peer)) = listener.accept().await {
        if switch.connect(stream).await.is_err() {
            return;
        }
    }
}
