//! The seam between fipple and the machine it runs on.
//!
//! Sockets, names, wall-clock time, randomness, files and threads are reached through a [`Host`]
//! and nowhere else (`clippy.toml` holds the rest of the crate to that). [`Host::system`] is the
//! real machine; the simulator and the tests hand in hosts of their own, so that the very same node
//! runs over an in-memory network under paused time. Monotonic time needs no seam: `tokio::time`
//! pauses by itself.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;

use async_trait::async_trait;
use redb::StorageBackend;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::oneshot;

#[cfg(windows)]
mod access_list;
#[cfg(unix)]
pub mod activity;
mod capacity;
pub mod datagrams;
pub(crate) mod disk;
#[cfg(unix)]
mod interfaces;
pub mod isolated;
mod locked;
mod memory;
pub mod piped;
pub(crate) mod priority;
#[cfg(unix)]
pub mod process;
mod service_manager;
pub(crate) mod system;
#[cfg(unix)]
pub mod takeover;
mod udp;

pub use capacity::Room;
pub use disk::{DataDirectory, Disk, FileInfo};
#[cfg(unix)]
pub use interfaces::{InterfaceAddress, interface_addresses};
pub use locked::Locked;
pub use service_manager::ServiceManager;
pub use system::address_towards;
pub use udp::PlainUdpSocket;

/// One machine, as a node sees it.
#[derive(Clone)]
pub struct Host {
    /// Sockets and names.
    pub network: Arc<dyn Network>,
    /// The time of day.
    pub clock: Arc<dyn Clock>,
    /// Unpredictable bytes.
    pub random: Arc<dyn Random>,
    /// The node's data directory.
    pub disk: Arc<dyn Disk>,
    /// Where everything runs that calls must not wait for.
    pub store_thread: Arc<dyn StoreThread>,
    /// The bug that the simulator has planted in this machine's node. Other builds lack this field,
    /// because it would break programs that construct a `Host`.
    #[cfg(feature = "planted")]
    pub planted: Option<crate::planted::Planted>,
}

/// Sockets and names.
#[async_trait]
pub trait Network: Send + Sync {
    /// A UDP socket for QUIC.
    fn bind_udp(&self, address: SocketAddr) -> io::Result<Arc<dyn quinn::AsyncUdpSocket>>;

    /// A UDP socket for RTP, which has far more packets.
    fn bind_udp_for_sound(
        &self,
        address: SocketAddr,
    ) -> io::Result<Arc<dyn quinn::AsyncUdpSocket>> {
        self.bind_udp(address)
    }

    /// A listening TCP socket.
    async fn listen_tcp(&self, address: SocketAddr) -> io::Result<Box<dyn Listener>>;

    /// A TCP connection. The caller sets the time-out.
    async fn connect_tcp(&self, address: SocketAddr) -> io::Result<BoxStream>;

    /// The same from one of this machine's addresses.
    async fn connect_tcp_from(&self, _source: IpAddr, to: SocketAddr) -> io::Result<BoxStream> {
        self.connect_tcp(to).await
    }

    /// A connection to a Unix socket of this machine.
    async fn connect_unix(&self, _path: &std::path::Path) -> io::Result<BoxStream> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// The addresses of `host:port`, where `host` is a name or an address. An unknown name is an
    /// error.
    async fn resolve(&self, host_and_port: &str) -> io::Result<Vec<SocketAddr>>;

    /// This machine's address on the network of its default route, if it has one.
    fn default_address(&self) -> Option<IpAddr> {
        None
    }

    /// How many sockets and files the node can have open; none if there is no limit.
    fn sockets_max(&self) -> Option<u64> {
        None
    }
}

/// A listening TCP socket.
#[async_trait]
pub trait Listener: Send {
    /// The next connection, and where it comes from.
    async fn accept(&mut self) -> io::Result<(BoxStream, SocketAddr)>;

    /// Where it listens, with the port that the system chose if 0 was asked for.
    fn local_address(&self) -> io::Result<SocketAddr>;
}

/// A connected stream of bytes.
pub trait Stream: AsyncRead + AsyncWrite + Send + Sync + Unpin {}
impl<S: AsyncRead + AsyncWrite + Send + Sync + Unpin> Stream for S {}

/// A connected stream of bytes, of whatever network.
pub type BoxStream = Box<dyn Stream>;

/// The time of day.
pub trait Clock: Send + Sync {
    /// Milliseconds since 1970. It may jump, and on a router it may start in 1970.
    fn unix_ms(&self) -> u64;
}

/// Unpredictable bytes.
pub trait Random: Send + Sync {
    /// Fills `bytes`, or fails where the machine has no randomness to give; nothing secret may then
    /// be made.
    fn fill(&self, bytes: &mut [u8]) -> io::Result<()>;
}

/// Runs the jobs that wait for the disk, one after the other, so that no call waits for an fsync.
pub trait StoreThread: Send + Sync {
    /// Queues a job. A simulated host runs it at once.
    ///
    /// # Errors
    /// Gives the job back if [`STORE_QUEUE_JOBS`](crate::net::system::STORE_QUEUE_JOBS) wait
    /// already.
    fn run(&self, job: StoreJob) -> Result<(), StoreJob>;

    /// Queues a job that only reads. It waits for others of its kind, but for no fsync.
    ///
    /// # Errors
    /// As for [`StoreThread::run`].
    fn read(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.run(job)
    }

    /// Queues a job for the log. It waits for others of its kind, but not for documents, and they
    /// do not wait for it.
    ///
    /// # Errors
    /// As for [`StoreThread::run`].
    fn log(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.run(job)
    }

    /// Queues a job for stored audio, for which neither documents nor the log wait.
    ///
    /// # Errors
    /// As for [`StoreThread::run`].
    fn audio(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.run(job)
    }

    /// Queues a job that keeps a processor busy for seconds, such as converting sound. It gives way
    /// to calls.
    ///
    /// # Errors
    /// As for [`StoreThread::run`].
    fn compute(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.run(job)
    }

    /// Queues a job that hashes a password. A user waits for it, perhaps to find out why the
    /// machine is busy, so it gets a full share of the CPU and waits for no audio conversion.
    ///
    /// # Errors
    /// As for [`StoreThread::run`].
    fn hash(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.run(job)
    }

    /// Queues a job that converts a few seconds of speech. A caller waits for it, so it waits for
    /// no upload.
    ///
    /// # Errors
    /// As for [`StoreThread::run`].
    fn speak(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.run(job)
    }

    /// Begins to serve requests that may keep a processor busy, such as those of REST. The system's
    /// threads do this on one of their own; others on the thread of the calls.
    fn serve(&self, work: ServiceWork) {
        crate::spawn(work);
    }

    /// Begins to carry sound, which must wait neither for calls nor for REST. The system's threads
    /// do this on one of their own, too.
    fn carry_sound(&self, work: ServiceWork) {
        crate::spawn(work);
    }

    /// Begins a backup's work, which compresses and encrypts for minutes. The system's threads do
    /// this on one of their own, so that REST does not wait for it.
    fn back_up(&self, work: ServiceWork) {
        crate::spawn(work);
    }
}

/// Work for [`StoreThread::serve`].
pub type ServiceWork = Pin<Box<dyn Future<Output = ()> + Send>>;

impl Host {
    /// Does something where REST is served.
    ///
    /// # Errors
    /// If that thread has ended.
    pub async fn on_service_thread<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> io::Result<T> {
        let (result, done) = oneshot::channel();
        self.store_thread.serve(Box::pin(async move {
            // The caller may be gone.
            let _ = result.send(work.await);
        }));
        done.await.map_err(|_| io::Error::other("the thread for REST has ended"))
    }
}

/// A job for the [`StoreThread`].
pub type StoreJob = Box<dyn FnOnce() + Send>;

/// A file for redb, opened through [`Disk`].
pub type BoxStorage = Box<dyn StorageBackend>;
