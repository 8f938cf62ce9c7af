//! The HTTP server. It limits idle connections, and the size and duration of requests.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use fipple_base::Error;
use fipple_base::fair_share::Who;
use fipple_cluster::net::{BoxStream, Host, Listener, Stream};
use futures_util::TryFutureExt;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tracing::Instrument;

use super::idle::{self, Idle};
use super::metrics::ApiMetrics;
use super::slot::{PIECE_BYTES, Slot};
use super::stalled::Stalled;
use super::tls::{ShownCertificate, TlsMaterial, acceptor};

/// How many REST connections can be open without a request that has a place, at some 20 KB each.
/// They never take more than a quarter of the files that the system allows a node.
pub const API_CONNECTIONS_MAX: usize = if cfg!(target_pointer_width = "64") { 4_096 } else { 256 };

/// The longest request line and headers together, in bytes: twice as much as a key, a path and a
/// browser's cookies need.
pub const API_HEADER_MAX_BYTES: usize = 16 * 1024;

/// How long a request's headers may take, and how long a connection may be idle between requests.
/// Prometheus asks every 15 s by default, and this lets it keep its connection.
pub const API_HEADER_READ_TIMEOUT: Duration = Duration::from_secs(30);

/// The same while more than half of [`API_CONNECTIONS_MAX`] are open: enough for real clients, and
/// short enough to get rid of idle ones.
pub const API_CROWDED_HEADER_READ_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a client may pause while it reads a response.
pub const API_WRITE_STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a TLS handshake may take: enough for two round trips over a lossy satellite link.
pub const API_TLS_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a stopping node waits for open requests. systemd allows 90 s, containers 10 s.
pub const API_STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// The pause after the system has run out of file descriptors.
pub const API_ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// A bound socket that does not serve requests yet: the cluster needs its address before the API
/// can start.
pub struct Listening {
    listener: Box<dyn Listener>,
    address: SocketAddr,
    certificate: Option<Arc<ShownCertificate>>,
    tls: Option<TlsAcceptor>,
}

impl Listening {
    /// Listens on `address`, with TLS if there is a certificate.
    pub async fn bind(
        host: Host,
        address: SocketAddr,
        tls: Option<TlsMaterial>,
    ) -> Result<Self, Error> {
        let certificate = tls.as_ref().map(ShownCertificate::new).transpose()?.map(Arc::new);
        let tls = certificate.clone().map(|shown| acceptor(shown, Vec::new())).transpose()?;
        let what = format!("serve REST on {address} (change it with --api)");
        Ok(Self { certificate, ..Self::open(&host, address, tls, &what).await? })
    }

    /// Listens on `address`. `what` says in an error what the node has tried.
    pub async fn open(
        host: &Host,
        address: SocketAddr,
        tls: Option<TlsAcceptor>,
        what: &str,
    ) -> Result<Self, Error> {
        // The thread that opens a socket also waits for it.
        let network = host.network.clone();
        let listening = async move { network.listen_tcp(address).await };
        let listener = host.on_service_thread(listening).await.and_then(|listener| listener);
        let listener = listener.map_err(Error::io(what))?;
        let address = listener.local_address().map_err(Error::io(what))?;
        Ok(Self { listener, address, certificate: None, tls })
    }

    /// The address that it listens on. If port 0 was configured, this has the actual port.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Starts to serve `router`, on a thread of its own.
    pub fn serve(self, host: &Host, router: Router, metrics: Arc<ApiMetrics>) -> Server {
        let Self { listener, address, certificate, tls } = self;
        let (stop, stopped) = watch::channel(false);
        let (running, ended) = oneshot::channel();
        let allowed = host.network.sockets_max().and_then(|max| usize::try_from(max / 4).ok());
        let idle = Idle::new(allowed.unwrap_or(usize::MAX).min(API_CONNECTIONS_MAX));
        host.store_thread.serve(Box::pin(async move {
            serve(listener, Connection { router, tls, stopped }, idle, metrics).await;
            drop::<oneshot::Sender<()>>(running);
        }));
        Server { address, certificate, stop, ended }
    }
}

/// A running server.
pub struct Server {
    address: SocketAddr,
    certificate: Option<Arc<ShownCertificate>>,
    stop: watch::Sender<bool>,
    /// Its other end is dropped when the server has ended.
    ended: oneshot::Receiver<()>,
}

impl Server {
    /// The address that it listens on.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Its certificate; `None` for plain HTTP.
    pub fn certificate(&self) -> Option<&ShownCertificate> {
        self.certificate.as_deref()
    }

    /// Stops listening, and waits up to [`API_STOP_TIMEOUT`] for open requests.
    pub async fn stop(self) {
        self.stop.send_replace(true);
        let _ended = self.ended.await;
    }
}

async fn serve(
    mut listener: Box<dyn Listener>,
    connection: Connection,
    idle: Idle,
    metrics: Arc<ApiMetrics>,
) {
    let mut stopped = connection.stopped.clone();
    let (mut connections, mut counted) = (JoinSet::new(), 0);
    loop {
        // A node can listen on two ports.
        metrics.connections.set(metrics.connections.get() - counted + connections.len() as u64);
        counted = connections.len() as u64;
        tokio::select! {
            biased;
            () = stop_asked(&mut stopped) => break,
            Some(_ended) = connections.join_next() => {}
            accepted = listener.accept() => {
                match accepted {
                    Ok((stream, peer)) => {
                        let serving = connection.clone().run(stream, peer, &idle);
                        let serving = serving.instrument(tracing::info_span!("api", %peer));
                        connections.spawn(fipple_cluster::boxed(serving));
                    }
                    Err(error) => {
                        // Usually out of file descriptors, until other connections close.
                        tracing::warn!(%error, "cannot accept a REST connection");
                        idle.close_one();
                        tokio::time::sleep(API_ACCEPT_RETRY).await;
                    }
                }
            }
        }
    }
    drop(listener);
    metrics.connections.set(metrics.connections.get() - counted);
    let all_ended = async { while connections.join_next().await.is_some() {} };
    if tokio::time::timeout(API_STOP_TIMEOUT, all_ended).await.is_err() {
        tracing::warn!("the node stopped before all REST requests were finished");
    }
}

async fn stop_asked(stopped: &mut watch::Receiver<bool>) {
    // An error means that the `Server` was dropped, which also stops it.
    let _dropped = stopped.wait_for(|stopped| *stopped).await;
}

/// The client. Handlers find it among the request's extensions.
#[derive(Clone, Copy, Debug)]
pub struct Peer {
    pub address: SocketAddr,
    /// Whether it speaks HTTPS.
    pub is_encrypted: bool,
}

/// What each connection needs.
#[derive(Clone)]
struct Connection {
    router: Router,
    tls: Option<TlsAcceptor>,
    stopped: watch::Receiver<bool>,
}

impl Connection {
    /// Serves a connection until it ends, or has to make room for another one.
    fn run(
        self,
        stream: BoxStream,
        peer: SocketAddr,
        idle: &Idle,
    ) -> impl Future<Output = ()> + use<> {
        let header_timeout = match idle.is_crowded() {
            true => API_CROWDED_HEADER_READ_TIMEOUT,
            false => API_HEADER_READ_TIMEOUT,
        };
        let open = Arc::new(idle.open(Who::at(peer.ip())));
        async move {
            tokio::select! {
                biased;
                () = open.displaced() => tracing::debug!("closed an idle REST connection"),
                () = self.serve(stream, peer, open.clone(), header_timeout) => {}
            }
        }
    }

    async fn serve(
        self,
        stream: BoxStream,
        peer: SocketAddr,
        open: Arc<idle::Connection>,
        header_timeout: Duration,
    ) {
        let peer = Peer { address: peer, is_encrypted: self.tls.is_some() };
        let ended = match self.tls.clone() {
            None => self.http(stream, peer, open, header_timeout).await,
            Some(tls) => {
                match tokio::time::timeout(API_TLS_HANDSHAKE_TIMEOUT, tls.accept(stream)).await {
                    Ok(Ok(stream)) => self.http(stream, peer, open, header_timeout).await,
                    Ok(Err(error)) => return tracing::debug!(%error, "TLS handshake failed"),
                    Err(_elapsed) => return tracing::debug!("TLS handshake timed out"),
                }
            }
        };
        if let Err(error) = ended {
            tracing::debug!(%error, "REST connection failed");
        }
    }

    async fn http(
        mut self,
        stream: impl Stream + 'static,
        peer: Peer,
        open: Arc<idle::Connection>,
        header_timeout: Duration,
    ) -> hyper::Result<()> {
        let router = TowerToHyperService::new(self.router);
        let service = service_fn(move |mut request: hyper::Request<Incoming>| {
            drop_final_slash(&mut request);
            request.extensions_mut().insert(peer);
            let slot = Slot::new(open.clone());
            request.extensions_mut().insert(slot.clone());
            router.call(request).map_ok(|response| response.map(|body| slot.until_sent(body)))
        });
        let io = TokioIo::new(Stalled::new(stream, API_WRITE_STALL_TIMEOUT));
        let serving = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(header_timeout)
            .max_header_size(API_HEADER_MAX_BYTES)
            .max_buf_size(PIECE_BYTES)
            .serve_connection(io, service)
            .with_upgrades();
        tokio::pin!(serving);
        tokio::select! {
            biased;
            ended = &mut serving => return ended,
            () = stop_asked(&mut self.stopped) => {}
        }
        serving.as_mut().graceful_shutdown();
        serving.await
    }
}

/// Makes `/v2/accounts/` the same as `/v2/accounts`. In a DELETE, the slash is more likely an ID
/// that a script has left empty.
fn drop_final_slash(request: &mut hyper::Request<Incoming>) {
    let path = request.uri().path().strip_suffix('/').filter(|path| path.starts_with("/v2"));
    let query = request.uri().query().map(|query| format!("?{query}")).unwrap_or_default();
    let path = path.filter(|_| request.method() != hyper::Method::DELETE);
    if let Some(Ok(uri)) = path.map(|path| format!("{path}{query}").parse()) {
        *request.uri_mut() = uri;
    }
}
