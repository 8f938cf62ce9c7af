//! The connection between the keepers of a pair: messages over TLS.
//!
//! Each keeper accepts only the certificate that the other's node has announced to the cluster. The
//! machine with the lower address dials.

use std::convert::Infallible;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use fipple_base::{Error, message};
use fipple_cluster::net::{BoxStream, Listener, Locked};
use fipple_pbx::catalog::PairMachine;
use fipple_services::managed::folder::{File, Folder};
use fipple_services::managed::pair::PORT;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt, split};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tokio_rustls::{TlsAcceptor, TlsConnector};

use super::session::{self, Message};
use crate::Keeper;
use crate::addresses::Interfaces;
use crate::recovery::State;

/// The name in both certificates.
const NAME: &str = "pair.fipple.invalid";

const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// For a connection, a handshake, and the next message. Claims come ten times a second.
const SILENCE_MAX: Duration = Duration::from_secs(3);

/// The largest file is a recording of 32 MB, in Base64.
const MESSAGE_MAX_BYTES: u32 = 128 << 20;
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(60);

/// Messages in each direction that may wait. Only one of each kind is ever unanswered.
const QUEUE: usize = 16;

#[derive(Serialize, Deserialize)]
pub(super) struct Identity {
    pub(super) certificate_pem: String,
    key_pem: String,
}

impl File for Identity {
    const NAME: &str = "pair-key.json";
}

impl Identity {
    pub(super) fn load_or_create(folder: &Folder) -> Result<Self, Error> {
        if let Ok(Some(identity)) = folder.read() {
            return Ok(identity);
        }
        let made = rcgen::generate_simple_self_signed([NAME.to_owned()]);
        let made = made.map_err(io::Error::other).map_err(Error::io("make the pair's key"))?;
        let identity =
            Self { certificate_pem: made.cert.pem(), key_pem: made.signing_key.serialize_pem() };
        folder.write(&identity).map(|()| identity)
    }

    async fn handshake(
        &self,
        stream: BoxStream,
        partner: &PairMachine,
        is_client: bool,
    ) -> Result<BoxStream, Box<dyn std::error::Error + Send + Sync>> {
        let (provider, mut roots) =
            (Arc::new(fipple_cluster::crypto_provider()), RootCertStore::empty());
        roots.add(CertificateDer::from_pem_slice(partner.certificate.as_bytes())?)?;
        let chain = vec![CertificateDer::from_pem_slice(self.certificate_pem.as_bytes())?];
        let key = PrivateKeyDer::from_pem_slice(self.key_pem.as_bytes())?;
        if is_client {
            let config = ClientConfig::builder_with_provider(provider)
                .with_safe_default_protocol_versions()?
                .with_root_certificates(roots)
                .with_client_auth_cert(chain, key)?;
            let connector = TlsConnector::from(Arc::new(config));
            return Ok(Box::new(connector.connect(ServerName::try_from(NAME)?, stream).await?));
        }
        let verifier = WebPkiClientVerifier::builder_with_provider(roots.into(), provider.clone());
        let config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(verifier.build()?)
            .with_single_cert(chain, key)?;
        Ok(Box::new(TlsAcceptor::from(Arc::new(config)).accept(stream).await?))
    }
}

pub(super) async fn run(keeper: &Keeper<'_>, shared: Ipv4Addr, identity: &Identity) -> Infallible {
    let mut listener = None;
    loop {
        sleep(RETRY_PAUSE).await;
        // A switch that still runs on its own address must keep its files.
        let is_paired =
            !matches!(*keeper.recovery.state.borrow(), State::Unknown | State::Serving(0));
        let partner = keeper.partner().filter(|_| is_paired);
        // The supervisor reports that.
        let Ok(interfaces) = Interfaces::now() else { continue };
        let Some((partner, (own, _))) = partner.zip(interfaces.beside(shared)) else {
            keeper.half.0.locked().link_failure = None;
            continue;
        };
        let connect = async {
            let is_client = own < partner.address;
            let stream = match is_client {
                true => keeper.host.network.connect_tcp((partner.address, PORT).into()).await?,
                false => accept(keeper, &mut listener, own, partner.address).await?,
            };
            io::Result::Ok((stream, is_client))
        };
        let converse = async {
            let (stream, is_client) = timeout(SILENCE_MAX, connect).await??;
            let handshake = timeout(SILENCE_MAX, identity.handshake(stream, &partner, is_client));
            let stream = handshake.await?.map_err(io::Error::other)?;
            keeper.half.0.locked().link_failure = None;
            tracing::info!(partner = %partner.address, "connected to the pair's other machine");
            exchange(keeper, stream, &partner).await
        };
        let Err(error) = converse.await;
        let (mut shared, failure) = (keeper.half.0.locked(), error.to_string());
        let failure = match error.kind() {
            io::ErrorKind::TimedOut => message!("{0} does not answer", partner.address),
            _ => format!("{}: {failure}", partner.address).into(),
        };
        if shared.link_failure.replace(failure).is_none() {
            tracing::warn!(%error, "no connection to the pair's other machine");
        }
        (shared.partner, shared.synced_at, shared.agreed_at) = (None, None, None);
    }
}

async fn accept(
    keeper: &Keeper<'_>,
    kept: &mut Option<Box<dyn Listener>>,
    own: Ipv4Addr,
    partner: Ipv4Addr,
) -> io::Result<BoxStream> {
    let address = SocketAddr::from((own, PORT));
    let listener = match kept.take().filter(|it| it.local_address().is_ok_and(|it| it == address)) {
        Some(listener) => kept.insert(listener),
        None => kept.insert(keeper.host.network.listen_tcp(address).await?),
    };
    loop {
        let (stream, peer) = listener.accept().await?;
        if peer.ip() == partner {
            return Ok(stream);
        }
    }
}

/// Each message is its length in four bytes, and JSON.
async fn exchange(
    keeper: &Keeper<'_>,
    stream: BoxStream,
    partner: &PairMachine,
) -> io::Result<Infallible> {
    let (mut reader, mut writer) = split(stream);
    let ((received, inbox), (outbox, mut unsent)) = (mpsc::channel(QUEUE), mpsc::channel(QUEUE));
    let read = async {
        // A member that is revoked is no longer the partner.
        while keeper.partner().as_ref() == Some(partner) {
            let length = timeout(SILENCE_MAX, reader.read_u32()).await??;
            let mut bytes = Vec::new();
            let mut message = (&mut reader).take(length.min(MESSAGE_MAX_BYTES).into());
            timeout(MESSAGE_TIMEOUT, message.read_to_end(&mut bytes)).await??;
            let message: Message = serde_json::from_slice(&bytes)?;
            received.send(message).await.map_err(io::Error::other)?;
        }
        Err(io::Error::other("it has left the pair"))
    };
    let write = async {
        while let Some(message) = unsent.recv().await {
            let bytes = serde_json::to_vec::<Message>(&message)?;
            writer.write_all(&[&(bytes.len() as u32).to_be_bytes(), &bytes[..]].concat()).await?;
            writer.flush().await?;
        }
        Err(io::ErrorKind::BrokenPipe.into())
    };
    tokio::select! {
        biased;
        ended = session::run(keeper, inbox, outbox) => ended,
        ended = read => ended,
        ended = write => ended,
    }
}
