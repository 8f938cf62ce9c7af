//! Impostors at a seed's address.

#![expect(clippy::disallowed_methods, reason = "whoever keeps to no rules opens his own sockets")]

use std::sync::atomic::AtomicUsize;

use fipple_protocol::peer::WireVersions;
use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use quinn::{ClientConfig, ServerConfig};
use rustls::client::{ClientSessionMemoryCache, ClientSessionStore, Resumption};
use rustls::crypto::ring::sign::any_eddsa_type;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

use super::belonging::{ADMIN_KEY, join, join_zone, refused, token, trust};
use super::*;
use crate::authority::{new_key, self_issued};
use crate::connection::Close;
use crate::tls::{DOOR, resuming_client_config};

#[tokio::test]
async fn a_man_in_the_middle_learns_no_secret() {
    let first = Node::first("honest").await;
    // A node of another cluster answers at the seed's address, and eavesdrops.
    let liar = Node::first("liar").await;
    let token = token(&first, Role::Full, 1, 60_000);
    let said = refused(token.clone(), &liar, None).await;
    assert!(said.contains("another cluster"), "{said}");
    assert_eq!(liar.cluster.metrics().doors_opened.get(), 0, "nothing was asked of him");
    // The token is as good as before.
    let directory = TestDirectory::new("after-the-liar");
    join(&directory.host(), token, &[&first], None).await.unwrap();
}

/// Impersonates other nodes at its own address, and counts what it receives.
struct Impostor {
    address: SocketAddr,
    told: Arc<AtomicUsize>,
}

/// Shows a chain whether the key is its own or not.
#[derive(Debug)]
struct Disguise(Arc<CertifiedKey>);

impl ResolvesServerCert for Disguise {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.0.clone())
    }
}

impl Impostor {
    fn new(key: &rcgen::KeyPair, chain: Vec<CertificateDer<'static>>) -> Self {
        let key = any_eddsa_type(&PrivatePkcs8KeyDer::from(key.serialize_der())).unwrap();
        let mut tls =
            rustls::ServerConfig::builder_with_provider(Arc::new(crate::crypto_provider()))
                .with_protocol_versions(&[&rustls::version::TLS13])
                .unwrap()
                .with_no_client_auth()
                .with_cert_resolver(Arc::new(Disguise(Arc::new(CertifiedKey::new(chain, key)))));
        tls.alpn_protocols = vec![DOOR.to_vec()];
        let config = ServerConfig::with_crypto(Arc::new(QuicServerConfig::try_from(tls).unwrap()));
        let endpoint =
            quinn::Endpoint::server(config, SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
        let (address, told) = (endpoint.local_addr().unwrap(), Arc::new(AtomicUsize::new(0)));
        let count = told.clone();
        tokio::spawn(async move {
            while let Some(incoming) = endpoint.accept().await {
                let Ok(quic) = incoming.await else { continue };
                if quic.accept_uni().await.is_ok() {
                    count.fetch_add(1, Ordering::Relaxed);
                }
            }
        });
        Self { address, told }
    }
}

#[tokio::test]
async fn whoever_shows_what_others_were_given_is_told_nothing() {
    let first = Node::first("genuine").await;
    let edge = first.join_as("genuine-edge", &first, Role::Edge).await;
    let token = token(&first, Role::Full, 1, 60_000);
    let directory = TestDirectory::new("impostor");
    let key = new_key(&directory.host()).unwrap();
    let genuine = trust(&first).shown().unwrap().0.chain;
    let own = self_issued(&directory.host(), &key).unwrap();
    for (chain, expected) in [
        (vec![own, genuine[1].clone()], "cannot prove that it belongs to the token's cluster"),
        (genuine, "cannot prove its identity"),
    ] {
        let impostor = Impostor::new(&key, chain);
        let seeds = vec![impostor.address.to_string()];
        let said =
            join_zone(&directory.host(), token.clone(), seeds, None, None).await.unwrap_err();
        assert!(said.to_string().contains(expected), "{said}");
        assert_eq!(impostor.told.load(Ordering::Relaxed), 0);
    }
    // A member's keys are not enough if it is an edge's.
    let said = refused(token.clone(), &edge, None).await;
    assert!(said.contains("an edge, and only full members can admit nodes"), "{said}");
    assert_eq!(edge.cluster.metrics().doors_opened.get(), 0);
    join(&directory.host(), token, &[&first], None).await.unwrap();
}

#[tokio::test]
async fn nobody_comes_back_through_an_earlier_session() {
    let first = Node::first("session-1").await;
    let second = first.join("session-2", &first).await;
    first.sees_alive(&[&second]).await;
    second.cluster.shutdown().await;
    // An attacker has its keys, and would resume sessions.
    let shown = trust(&second).shown().unwrap().0;
    let mut tls = resuming_client_config(&shown, tls::members(WireVersions::OURS)).unwrap();
    let sessions = Arc::new(ClientSessionMemoryCache::new(8));
    tls.resumption = Resumption::store(sessions.clone());
    let config = ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls).unwrap()));
    let endpoint = quinn::Endpoint::client(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let name = tls::server_name(Role::Full);
    let connect = || endpoint.connect_with(config.clone(), first.cluster.address(), name).unwrap();
    let before = connect().await.unwrap();
    // What a member tells first comes after any ticket.
    before.accept_uni().await.unwrap();
    assert!(sessions.take_tls13_ticket(&name.try_into().unwrap()).is_none());

    first.cluster.state_operator(ADMIN_KEY).unwrap();
    first.cluster.exclude(second.id(), Exclusion::Revoked, ADMIN_KEY).unwrap();
    let after = connect().await.unwrap();
    for quic in [before, after] {
        let closed = timeout(PATIENCE, quic.closed()).await.unwrap();
        let quinn::ConnectionError::ApplicationClosed(close) = closed else { panic!("{closed}") };
        assert_eq!(close.error_code, Close::Excluded.code());
    }
}

#[tokio::test]
async fn a_node_notices_that_its_machine_was_copied() {
    let first = Node::first("first").await;
    let second = first.join("second", &first).await;
    first.sees_alive(&[&second]).await;
    assert!(!second.cluster.is_copied());
    let directory = TestDirectory::new("copy");
    std::fs::create_dir(&directory.0).unwrap();
    for file in std::fs::read_dir(&second.directory.0).unwrap().map(|file| file.unwrap()) {
        std::fs::copy(file.path(), directory.0.join(file.file_name())).unwrap();
    }
    let copy = Node::start(directory, config("second", &[first.cluster.address()])).await;
    until(|| second.cluster.is_copied()).await;
    assert!(!copy.cluster.is_copied());
}
