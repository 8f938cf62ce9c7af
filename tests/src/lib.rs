//! What the end-to-end tests share: real node processes, a client for their REST, emulated switches
//! on real sockets. The tests themselves are in `tests/tests`, each named as the sentence that it
//! proves.

#![expect(
    clippy::disallowed_methods,
    reason = "tests of real processes need the real machine: sockets, files, threads and the time"
)]

mod audio_leg;
mod cluster;
mod connection;
mod event_socket;
mod flood;
mod http;
mod mail_server;
mod node_process;
mod proxy;
mod real_switch;
mod sites;
mod steps;
mod stranger;
mod switch;
mod trap;
mod wait;

// Only the benchmarks use these, or Cargo.toml names them for their features.
#[cfg(feature = "rabbitmq")]
use lapin as _;
use {indexmap as _, regex_syntax as _, tempfile as _, tokio_rustls as _, tokio_tungstenite as _};

pub use audio_leg::AudioLeg;
pub use cluster::{TestCluster, own_address};
pub use connection::Connection;
pub use event_socket::EventSocket;
pub use flood::flood;
pub use http::{Answer, Client};
pub use mail_server::MailServer;
pub use node_process::{Ended, Killer, NodeProcess};
pub use proxy::{Way, proxy};
pub use real_switch::RealSwitch;
pub use sites::Sites;
pub use steps::{faults_of, step_of, step_runs};
pub use stranger::{Disguise, Level, Stranger, crypto, datagram, stream};
pub use switch::TestSwitch;
pub use trap::{Moment, Sprung, Trap, Victims, Watch, call_and_step};
pub use wait::eventually;
