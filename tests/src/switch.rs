//! An emulated FreeSWITCH on a real socket.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::hearing::Heard;
use fipple_emulator::registrar::Phone;
use fipple_emulator::{
    Binding, Config, Connecting, Counts, Error, InboundCall, Ledger, Stream, SwitchHandle, Uuid,
    Watcher, serve_with,
};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinHandle;

use crate::TestCluster;

/// The nodes of a cluster that a switch asks about phones, at most.
const NODES_ASKED: usize = 3;

/// An emulated switch that listens on loopback until it is dropped.
pub struct TestSwitch {
    runtime: Runtime,
    handle: SwitchHandle,
    served: JoinHandle<()>,
    /// Where its Event Socket listens.
    pub address: SocketAddr,
    /// The REST addresses of the nodes that it asks about phones.
    nodes: Arc<Mutex<Vec<SocketAddr>>>,
}

/// A switch that hangs as long as this lasts.
pub struct Frozen {
    _thaw: std::sync::mpsc::Sender<()>,
}

impl Drop for TestSwitch {
    /// A Lua error panics on the switch's own thread, which a test might not notice.
    fn drop(&mut self) {
        let has_panicked = self.served.is_finished();
        assert!(!has_panicked || std::thread::panicking(), "the emulated switch has panicked");
    }
}

impl TestSwitch {
    /// Starts a switch whose chance comes from `seed`.
    pub fn start(seed: u64) -> Self {
        Self::start_with(Config::default(), seed)
    }

    /// The configuration of a switch that asks the nodes about phones, under this name. Before the
    /// first phone registers, it needs [`TestSwitch::ask_nodes_of`].
    pub fn with_phones(name: &str) -> Config {
        // Nodes get their ports when they start. So a binding holds the node's place in the list.
        let binding = |node: usize| Binding::new(node.to_string(), name, "ClueCon");
        Config::with_phones((0..NODES_ASKED).map(binding).collect())
    }

    /// Starts a switch with this configuration.
    pub fn start_with(config: Config, seed: u64) -> Self {
        // Not the test's own thread, so that the switch goes on while the test waits.
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.expect("a runtime can be made");
        let nodes: Arc<Mutex<Vec<SocketAddr>>> = Arc::default();
        let asked = nodes.clone();
        let connect = move |node: String| -> Connecting {
            let nodes = asked.lock().unwrap_or_else(PoisonError::into_inner);
            let address = node.parse().ok().and_then(|place: usize| nodes.get(place).copied());
            Box::pin(async move {
                let address = address.ok_or(std::io::ErrorKind::ConnectionRefused)?;
                Ok(Box::new(TcpStream::connect(address).await?) as Box<dyn Stream>)
            })
        };
        let (handle, served) = serve_with(config, seed, connect);
        let served = runtime.spawn(served);
        let listener =
            runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("loopback has a free port");
        let address = listener.local_addr().expect("a bound socket has an address");
        let accepting = handle.clone();
        runtime.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                // As mod_event_socket does: otherwise an event waits until the node acknowledges
                // the one before, up to 40 ms.
                stream.set_nodelay(true).expect("a connection can be set up");
                if accepting.connect(stream).await.is_err() {
                    return;
                }
            }
        });
        Self { runtime, handle, served, address, nodes }
    }

    /// From here on, the switch asks the nodes of this cluster about phones.
    pub fn ask_nodes_of(&self, cluster: &TestCluster) {
        let addresses = cluster.nodes.iter().map(|node| node.client.address).collect();
        *self.nodes.lock().unwrap_or_else(PoisonError::into_inner) = addresses;
    }

    /// A phone registers with its password. Returns the SIP status of the answer.
    pub fn log_in(&self, phone: &Phone) -> u16 {
        self.runtime.block_on(self.handle.log_in(phone.clone())).expect("the switch is there")
    }

    /// A phone calls, and logs in for the call.
    pub fn call_from(&self, phone: &Phone, call: InboundCall) -> Uuid {
        let taken = self.runtime.block_on(self.handle.call_from(phone.clone(), call));
        taken.expect("a phone of an account may call")
    }

    /// The person at the other end of a leg does something.
    ///
    /// # Errors
    /// If the leg is gone.
    pub fn act(&self, leg: &str, act: Act) -> Result<(), Error> {
        self.runtime.block_on(self.handle.act(leg, act))
    }

    /// From now on a dialled phone or carrier does this, each after so many milliseconds. `pattern`
    /// is its number or its whole address.
    pub fn set_habits(&self, pattern: &str, steps: &[(u64, Act)]) {
        let steps =
            steps.iter().map(|(ms, act)| Step::new(Duration::from_millis(*ms), act.clone()));
        let set = self.handle.set_habits(pattern, steps.collect());
        self.runtime.block_on(set).expect("the switch is there");
    }

    /// What the person at the other end of a leg hears now.
    pub fn hears(&self, leg: &str) -> Heard {
        self.runtime.block_on(self.handle.hears(leg)).expect("the switch is there")
    }

    /// A call comes in and runs the dialplan, which parks it with `fipple_flow` set to `flow`.
    pub fn inbound_call(&self, flow: &str) -> Uuid {
        let mut call = InboundCall::new("1001", "5000");
        call.variables.push(("fipple_flow".into(), flow.into()));
        self.call(call)
    }

    /// A call comes in.
    pub fn call(&self, call: InboundCall) -> Uuid {
        self.runtime.block_on(self.handle.inbound_call(call)).expect("the switch takes a call")
    }

    /// Numbers about it.
    pub fn counts(&self) -> Counts {
        self.runtime.block_on(self.handle.counts()).expect("the switch is there")
    }

    /// The person at the other end of a leg presses keys; nothing if the leg is gone.
    pub fn press(&self, uuid: &str, digits: &str) {
        let _gone = self.runtime.block_on(self.handle.caller_dtmf(uuid, digits));
    }

    /// Lets somebody look on from inside the switch.
    pub fn watch(&self, watcher: impl Watcher) {
        self.runtime.block_on(self.handle.watch(watcher)).expect("the switch is there");
    }

    /// What really happened to every call.
    pub fn ledger(&self) -> Ledger {
        self.runtime.block_on(self.handle.ledger()).expect("the switch is there")
    }

    /// Stops it in the middle of whatever it does, like a machine that hangs, until what this
    /// returns is dropped.
    pub fn freeze(&self) -> Frozen {
        let (thaw, thawed) = std::sync::mpsc::channel();
        let (freezes, frozen) = std::sync::mpsc::channel();
        // It has one thread, which now waits for somebody outside.
        self.runtime.spawn(async move {
            let _gone = freezes.send(());
            let _dropped: Result<(), _> = thawed.recv();
        });
        // Until then, it could answer one more command.
        frozen.recv().expect("the switch is there");
        Frozen { _thaw: thaw }
    }

    /// Cuts all its connections at once; its calls go on.
    pub fn drop_connections(&self) {
        self.runtime.block_on(self.handle.drop_connections()).expect("the switch is there");
    }
}
