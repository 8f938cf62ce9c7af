//! The real machine.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::sync::mpsc::{SyncSender, TrySendError, sync_channel};
use std::sync::{Arc, OnceLock};
use std::time::UNIX_EPOCH;

use async_trait::async_trait;
use ring::rand::{SecureRandom, SystemRandom};
use socket2::{Domain, Socket, Type};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

use super::priority::{Priority, give_way};
use super::{
    BoxStorage, BoxStream, Clock, DataDirectory, Disk, Host, Listener, Network, PlainUdpSocket,
    Random, ServiceWork, StoreJob, StoreThread,
};

/// Store jobs that may wait for the disk. A job is a document's write or a page of replication; at
/// the 10 ms that a slow flash disk takes for an fsync this is 2.5 s of work, after which further
/// writes are refused.
pub const STORE_QUEUE_JOBS: usize = 256;

/// How long TCP data, above all to a switch, may stay unacknowledged before the system drops it and
/// closes the connection, in milliseconds. The node has given up its gate by then. Otherwise TCP
/// would deliver it once the network is back, even from a dead node, whose lease renewal would keep
/// callers waiting in vain. Only Linux supports this.
pub const TCP_UNACKNOWLEDGED_MAX_MS: u64 = fipple_protocol::limits::GATE_UNREAD_MS;

impl Host {
    /// This machine, with `data_directory` as the node's disk.
    ///
    /// # Errors
    /// If the directory cannot be made, or the store thread cannot be started.
    pub fn system(data_directory: &Path) -> io::Result<Self> {
        super::memory::keep_releasing();
        Self::with_disk(Arc::new(DataDirectory::open(data_directory)?))
    }

    /// This machine for a program that is not a node: its disk is empty and cannot be written.
    ///
    /// # Errors
    /// If the store thread cannot be started.
    pub fn without_data() -> io::Result<Self> {
        Self::with_disk(Arc::new(NoDisk))
    }

    fn with_disk(disk: Arc<dyn Disk>) -> io::Result<Self> {
        Ok(Self {
            network: Arc::new(SystemNetwork),
            clock: Arc::new(SystemClock),
            random: Arc::new(SystemRandomness(SystemRandom::new())),
            disk,
            store_thread: Arc::new(SystemThreads::start()?),
            #[cfg(feature = "planted")]
            planted: None,
        })
    }
}

/// What the system holds for a node that is busy, in bytes; Linux doubles it. Documents come in
/// bursts, and with Linux's default of 208 KB a busy node loses packets, which QUIC takes up to 30
/// ms to notice. With more, strangers could fill more than 64 KB each at once.
const UDP_RECEIVE_BUFFER_BYTES: usize = 256 * 1024;

/// The same for RTP: 200 ms of 500 streams. Linux gives at most `net.core.rmem_max`.
const SOUND_RECEIVE_BUFFER_BYTES: usize = 2 << 20;

/// The system's sockets, through tokio.
struct SystemNetwork;

#[async_trait]
#[expect(clippy::disallowed_methods, reason = "this is the seam")]
impl Network for SystemNetwork {
    fn sockets_max(&self) -> Option<u64> {
        super::capacity::raise_open_files()
    }

    fn bind_udp(&self, address: SocketAddr) -> io::Result<Arc<dyn quinn::AsyncUdpSocket>> {
        let socket = match bind_udp(address) {
            // A machine without IPv6 still has IPv4.
            Err(error)
                if address.ip() == Ipv6Addr::UNSPECIFIED
                    && error.kind() != io::ErrorKind::AddrInUse =>
            {
                bind_udp(SocketAddr::from((Ipv4Addr::UNSPECIFIED, address.port())))
            }
            bound => bound,
        }?;
        Ok(PlainUdpSocket::new(tokio::net::UdpSocket::from_std(socket)?))
    }

    fn bind_udp_for_sound(
        &self,
        address: SocketAddr,
    ) -> io::Result<Arc<dyn quinn::AsyncUdpSocket>> {
        let socket = bind_udp(address)?;
        // As in `bind_udp`.
        let _ = socket2::SockRef::from(&socket).set_recv_buffer_size(SOUND_RECEIVE_BUFFER_BYTES);
        Ok(PlainUdpSocket::new(tokio::net::UdpSocket::from_std(socket)?))
    }

    #[cfg(unix)]
    async fn connect_unix(&self, path: &Path) -> io::Result<BoxStream> {
        Ok(Box::new(tokio::net::UnixStream::connect(path).await?))
    }

    fn default_address(&self) -> Option<IpAddr> {
        // An address for documentation (RFC 5737), which only a default route covers.
        address_towards("198.51.100.1:9").ok()
    }

    async fn listen_tcp(&self, address: SocketAddr) -> io::Result<Box<dyn Listener>> {
        Ok(Box::new(SystemListener(TcpListener::bind(address).await?)))
    }

    async fn connect_tcp(&self, address: SocketAddr) -> io::Result<BoxStream> {
        let stream = TcpStream::connect(address).await?;
        // Commands are small and each waits for its answer: Nagle would add 40 ms to them.
        stream.set_nodelay(true)?;
        #[cfg(any(target_os = "linux", target_os = "android"))]
        {
            let longest = std::time::Duration::from_millis(TCP_UNACKNOWLEDGED_MAX_MS);
            socket2::SockRef::from(&stream).set_tcp_user_timeout(Some(longest))?;
        }
        Ok(Box::new(stream))
    }

    async fn connect_tcp_from(&self, source: IpAddr, to: SocketAddr) -> io::Result<BoxStream> {
        let socket = if source.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.bind((source, 0).into())?;
        Ok(Box::new(socket.connect(to).await?))
    }

    async fn resolve(&self, host_and_port: &str) -> io::Result<Vec<SocketAddr>> {
        Ok(tokio::net::lookup_host(host_and_port).await?.collect())
    }
}

/// The local address that this machine uses to reach `host:port`. Behind a NAT the other side sees
/// a different one.
///
/// # Errors
/// If the name is unknown, or no way leads there.
#[expect(clippy::disallowed_methods, reason = "this is the seam")]
pub fn address_towards(host_and_port: &str) -> io::Result<IpAddr> {
    let from = |any: IpAddr| {
        let socket = std::net::UdpSocket::bind((any, 0))?;
        // Nothing is sent: the system only chooses the way.
        socket.connect(host_and_port)?;
        Ok(socket.local_addr()?.ip())
    };
    from(Ipv4Addr::UNSPECIFIED.into()).or_else(|_: io::Error| from(Ipv6Addr::UNSPECIFIED.into()))
}

fn bind_udp(address: SocketAddr) -> io::Result<std::net::UdpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, None)?;
    if address.is_ipv6() {
        // [::] means all addresses, including IPv4, whatever the machine's default.
        socket.set_only_v6(!address.ip().is_unspecified())?;
    }
    // Without it, the node only loses more packets when it is busy.
    let _ = socket.set_recv_buffer_size(UDP_RECEIVE_BUFFER_BYTES);
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    Ok(socket.into())
}

struct SystemListener(TcpListener);

#[async_trait]
impl Listener for SystemListener {
    async fn accept(&mut self) -> io::Result<(BoxStream, SocketAddr)> {
        let (stream, address) = self.0.accept().await?;
        stream.set_nodelay(true)?;
        Ok((Box::new(stream), address))
    }

    fn local_address(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

/// The disk of a program without a data directory.
struct NoDisk;

impl Disk for NoDisk {
    fn read(&self, _name: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    fn replace(&self, _name: &str, _bytes: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn rename(&self, _name: &str, _new_name: &str) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn open_storage(&self, _name: &str) -> io::Result<BoxStorage> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

struct SystemClock;

impl Clock for SystemClock {
    #[expect(clippy::disallowed_methods, reason = "this is the seam")]
    fn unix_ms(&self) -> u64 {
        let since_1970 =
            std::time::SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since_1970.as_millis()).unwrap_or(u64::MAX)
    }
}

struct SystemRandomness(SystemRandom);

impl Random for SystemRandomness {
    fn fill(&self, bytes: &mut [u8]) -> io::Result<()> {
        self.0
            .fill(bytes)
            .map_err(|_| io::Error::other("the system's random number generator failed"))
    }
}

/// The threads beside the runtime. They end when their host is dropped.
struct SystemThreads {
    writing: JobThread,
    reading: JobThread,
    log: JobThread,
    audio: JobThread,
    computing: JobThread,
    hashing: JobThread,
    speaking: JobThread,
    service: SecondRuntime,
    sound: SecondRuntime,
    backup: SecondRuntime,
}

impl SystemThreads {
    fn start() -> io::Result<Self> {
        Ok(Self {
            writing: JobThread::start("fipple-store", Some(Priority::Store))?,
            // Steps of calls wait for it.
            reading: JobThread::start("fipple-read", None)?,
            log: JobThread::start("fipple-log", Some(Priority::Store))?,
            audio: JobThread::start("fipple-files", Some(Priority::Store))?,
            computing: JobThread::start("fipple-compute", Some(Priority::Service))?,
            hashing: JobThread::start("fipple-hash", Some(Priority::Login))?,
            speaking: JobThread::start("fipple-speech", None)?,
            service: SecondRuntime::new("fipple-service", Some(Priority::Service)),
            sound: SecondRuntime::new("fipple-sound", None),
            backup: SecondRuntime::new("fipple-backup", Some(Priority::Service)),
        })
    }
}

impl StoreThread for SystemThreads {
    fn run(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.writing.run(job)
    }

    fn read(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.reading.run(job)
    }

    fn log(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.log.run(job)
    }

    fn audio(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.audio.run(job)
    }

    fn compute(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.computing.run(job)
    }

    fn hash(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.hashing.run(job)
    }

    fn speak(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.speaking.run(job)
    }

    fn serve(&self, work: ServiceWork) {
        self.service.spawn(work);
    }

    fn carry_sound(&self, work: ServiceWork) {
        self.sound.spawn(work);
    }

    fn back_up(&self, work: ServiceWork) {
        self.backup.spawn(work);
    }
}

/// A thread that runs store jobs in the order in which they came.
struct JobThread(SyncSender<StoreJob>);

impl JobThread {
    #[expect(clippy::disallowed_methods, reason = "this is the seam: the threads for the disk")]
    fn start(name: &str, priority: Option<Priority>) -> io::Result<Self> {
        let (jobs, queue) = sync_channel::<StoreJob>(STORE_QUEUE_JOBS);
        std::thread::Builder::new().name(name.to_owned()).spawn(move || {
            if let Some(priority) = priority {
                give_way(priority);
            }
            for job in queue {
                // A job that panics loses its own answer; the panic's message is logged by its
                // hook. The store itself is consistent: what was not committed is not there.
                let _panicked = std::panic::catch_unwind(AssertUnwindSafe(job));
            }
        })?;
        Ok(Self(jobs))
    }

    fn run(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.0.try_send(job).map_err(|error| match error {
            TrySendError::Full(job) | TrySendError::Disconnected(job) => job,
        })
    }
}

/// A thread with a runtime of its own. It starts with the first work, and ends when its host is
/// dropped.
struct SecondRuntime {
    name: &'static str,
    priority: Option<Priority>,
    running: OnceLock<RunningRuntime>,
}

struct RunningRuntime {
    handle: Handle,
    /// Dropped with this.
    _stop: oneshot::Sender<()>,
}

impl RunningRuntime {
    #[expect(
        clippy::disallowed_methods,
        reason = "this is the seam: the threads for REST and sound"
    )]
    fn start(name: &str, priority: Option<Priority>) -> io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let (handle, (stop, stopped)) = (runtime.handle().clone(), oneshot::channel::<()>());
        std::thread::Builder::new().name(name.to_owned()).spawn(move || {
            if let Some(priority) = priority {
                give_way(priority);
            }
            // The sender sends nothing.
            let _ = runtime.block_on(stopped);
        })?;
        Ok(Self { handle, _stop: stop })
    }
}

impl SecondRuntime {
    fn new(name: &'static str, priority: Option<Priority>) -> Self {
        Self { name, priority, running: OnceLock::new() }
    }

    fn spawn(&self, work: ServiceWork) {
        if self.running.get().is_none() {
            match RunningRuntime::start(self.name, self.priority) {
                // Another thread may have been faster.
                Ok(running) => drop(self.running.set(running)),
                Err(error) => {
                    let thread = self.name;
                    tracing::error!(thread, %error, "cannot start a thread: calls may wait");
                }
            }
        }
        match self.running.get() {
            Some(running) => drop(running.handle.spawn(work)),
            None => drop(crate::spawn(work)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::sync_channel;

    #[test]
    fn the_store_thread_outlives_a_job_that_panics() {
        let thread = JobThread::start("test", None).unwrap();
        let (sender, receiver) = sync_channel(1);
        assert!(thread.run(Box::new(|| panic!("a job that panics"))).is_ok());
        assert!(thread.run(Box::new(move || sender.send(7).unwrap())).is_ok());
        assert_eq!(receiver.recv(), Ok(7));
    }
}
