//! A node that joins: it finds the cluster by a token, and is let in.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fipple_protocol::NodeId;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::authority::self_issued;
use super::door::{self, Answer, Ask, Enrolment};
use super::endpoint::{client_config, dialing_endpoint};
use super::identity::{Identity, node_id};
use super::naming::IfTaken;
use super::registry::Role;
use super::seeds;
use super::time::Time;
use super::tls::{self, Shown, server_name};
use super::token::JoinToken;
use super::versions::Release;
use super::wire_versions;
use crate::Error;
use crate::net::Host;
use crate::peers::{DIAL_BACKOFF_MAX, QUIC_HANDSHAKE_TIMEOUT};
use crate::table::DIAL_BACKOFF_MIN;

/// How much later than the one before it a newcomer asks each further seed: as long as one that is
/// there takes to answer.
pub const JOIN_STAGGER: Duration = Duration::from_millis(250);

/// Addresses of one seed's name that a newcomer tries in a round.
pub const SEED_ADDRESSES_MAX: usize = 8;

/// A newcomer's request to join.
#[derive(Clone)]
pub struct Newcomer {
    /// The token that admits it.
    pub token: JoinToken,
    /// Whom to ask, `host:port`. One that answers is enough.
    pub seeds: Vec<String>,
    /// What its operator calls it.
    pub name: String,
    /// The requested role; none for the token's.
    pub role: Option<Role>,
    /// The requested zone; none for the token's.
    pub zone: Option<String>,
}

/// A newcomer that was let in. Its data directory holds all that it needs.
#[derive(Debug)]
pub struct Joined {
    /// The node.
    pub node: NodeId,
    /// Where members are, `host:port`.
    pub members: Vec<String>,
    /// The zone that the token names.
    pub zone: Option<String>,
}

/// What all attempts of a newcomer share.
struct Applicant {
    identity: Identity,
    if_taken: Option<IfTaken>,
}

/// Why a seed did not let the newcomer in.
enum Failure {
    /// It may later.
    NotNow(String),
    /// It never will.
    Never(Refused),
}

/// Why a seed never will.
enum Refused {
    /// It does not belong to the token's cluster. Others may.
    Stranger(String),
    /// The cluster does not want this node, whomever it asks.
    ForGood(String),
}

impl Newcomer {
    /// Asks the seeds, each of them again and again, until one lets this node in.
    ///
    /// # Errors
    /// If the token is of no use, or the disk or the network cannot be used at all. Nothing is left
    /// on the disk then.
    pub async fn join(self, host: &Host) -> Result<Joined, Error> {
        self.join_named(host, None).await
    }

    /// [`Newcomer::join`], optionally with a unique name. The registry has the one that it got.
    ///
    /// # Errors
    /// As for [`Newcomer::join`].
    pub async fn join_named(self, host: &Host, if_taken: Option<IfTaken>) -> Result<Joined, Error> {
        let applicant = Arc::new(Applicant { identity: Identity::new(host)?, if_taken });
        let newcomer = Arc::new(self);
        let mut asking = JoinSet::new();
        for (number, seed) in (0..).zip(newcomer.seeds.clone()) {
            let (newcomer, applicant, host) = (newcomer.clone(), applicant.clone(), host.clone());
            asking.spawn(async move {
                // The first seed is most often there: the others are asked if it takes its time.
                sleep(JOIN_STAGGER * number).await;
                let answer = newcomer.keep_asking(&host, applicant, &seed).await;
                (seed, answer)
            });
        }
        let mut refused = Error::Configuration {
            origin: "--seed".into(),
            detail: "name at least one full member of the cluster, as HOST:7400".into(),
        };
        while let Some(answered) = asking.join_next().await {
            match answered {
                Ok((_, Ok(joined))) => return Ok(joined),
                Ok((seed, Err(Refused::ForGood(why)))) => {
                    return Err(Error::NotAdmitted { seed, why });
                }
                Ok((seed, Err(Refused::Stranger(why)))) => {
                    tracing::warn!(seed, "cannot join through this seed: {why}");
                    refused = Error::NotAdmitted { seed, why };
                }
                Err(_ended) => {}
            }
        }
        Err(refused)
    }

    /// Asks a seed until it lets this node in, or never will.
    async fn keep_asking(
        self: Arc<Self>,
        host: &Host,
        applicant: Arc<Applicant>,
        seed: &str,
    ) -> Result<Joined, Refused> {
        let (mut pause, mut said) = (DIAL_BACKOFF_MIN, String::new());
        loop {
            match self.clone().ask_seed(host, applicant.clone(), seed).await {
                Ok(joined) => return Ok(joined),
                Err(Failure::Never(refused)) => return Err(refused),
                // Said once: it is tried again and again.
                Err(Failure::NotNow(why)) if said != why => {
                    tracing::warn!(seed, "cannot join yet, retrying: {why}");
                    said = why;
                }
                Err(Failure::NotNow(_)) => {}
            }
            sleep(jittered(host, pause)).await;
            pause = (pause * 2).min(DIAL_BACKOFF_MAX);
        }
    }

    async fn ask_seed(
        self: Arc<Self>,
        host: &Host,
        applicant: Arc<Applicant>,
        seed: &str,
    ) -> Result<Joined, Failure> {
        let addresses = host.network.resolve(seed).await;
        let addresses = addresses
            .map_err(|error| Failure::NotNow(format!("cannot resolve its name: {error}")))?;
        let mut asking = JoinSet::new();
        for (number, address) in (0..).zip(addresses.into_iter().take(SEED_ADDRESSES_MAX)) {
            let (newcomer, applicant, host) = (self.clone(), applicant.clone(), host.clone());
            asking.spawn(async move {
                // A name has often an IPv6 address that leads nowhere.
                sleep(JOIN_STAGGER * number).await;
                newcomer.ask_address(&host, &applicant, address).await
            });
        }
        let (mut not_now, mut stranger) = (None, None);
        while let Some(answered) = asking.join_next().await {
            match answered {
                Ok(Err(failure @ Failure::NotNow(_))) => not_now = Some(failure),
                Ok(Err(failure @ Failure::Never(Refused::Stranger(_)))) => stranger = Some(failure),
                Ok(answer) => return answer,
                Err(_ended) => {}
            }
        }
        // One that is down may be the one that belongs to the cluster.
        let nowhere = || Failure::NotNow("its name resolves to no address".into());
        Err(not_now.or(stranger).unwrap_or_else(nowhere))
    }

    async fn ask_address(
        &self,
        host: &Host,
        Applicant { identity, if_taken }: &Applicant,
        address: SocketAddr,
    ) -> Result<Joined, Failure> {
        let time = Time::of(host);
        let not_now = |error: Error| Failure::NotNow(error.to_string());
        let endpoint = endpoint(host, identity, address).map_err(not_now)?;
        let connecting = endpoint.connect(address, server_name(Role::Full));
        let connecting = connecting.map_err(|error| Failure::NotNow(error.to_string()))?;
        let quic = match timeout(QUIC_HANDSHAKE_TIMEOUT, connecting).await {
            Ok(Ok(quic)) => quic,
            // It presents another node's certificate without having the key.
            Ok(Err(quinn::ConnectionError::TransportError(error))) => {
                let why = format!("it cannot prove its identity: {error}");
                return Err(Failure::Never(Refused::Stranger(why)));
            }
            Ok(Err(error)) => return Err(Failure::NotNow(format!("{address}: {error}"))),
            Err(_) => return Err(Failure::NotNow(diagnose(host, address).await)),
        };
        // Nothing has been sent yet, and only a full member of the token's cluster gets the
        // request.
        if let Err(why) = self.recognise(&quic, &time) {
            quic.close(
                super::connection::Close::Refused.code(),
                b"this is not the token's cluster",
            );
            return Err(Failure::Never(Refused::Stranger(format!("it {why}"))));
        }
        let exporter = door::exporter(&quic).map_err(Failure::NotNow)?;
        let enrolment = Enrolment {
            token: self.token.id(),
            issuer: self.token.issuer,
            proof: self.token.prove(&exporter, &identity.public_key()),
            name: self.name.clone(),
            role: self.role,
            zone: self.zone.clone(),
            release: Some(Release::own(wire_versions(host))),
            if_taken: *if_taken,
        };
        match door::knock(&quic, &Ask::Enrol(enrolment)).await.map_err(Failure::NotNow)? {
            Answer::Welcome { welcome, members, zone } => {
                let settled = welcome.settle(host, &time, identity);
                let settled = settled.and_then(|()| seeds::remember(host, &members));
                settled.map_err(|error| Failure::Never(Refused::ForGood(error.to_string())))?;
                Ok(Joined { node: identity.id(), members, zone })
            }
            Answer::Refused { why, for_good: true } => Err(Failure::Never(Refused::ForGood(why))),
            Answer::Refused { why, .. } => Err(Failure::NotNow(why)),
            Answer::Renewed { .. } | Answer::Compared(_) => {
                Err(Failure::NotNow(format!("{address} sent an unexpected answer")))
            }
        }
    }

    /// Whether the other end is a full member of the token's cluster.
    fn recognise(&self, quic: &quinn::Connection, time: &Time) -> Result<(), &'static str> {
        let issued = tls::peer(quic)
            .and_then(|peer| Some((peer.issued(time.unix_ms())?, peer.is_full_member())));
        match issued {
            Some((issued, _)) if node_id(&issued.by) != self.token.authority => {
                Err("belongs to another cluster than the token, or the cluster has replaced its \
                     certificate authority since the token was created: create a new token")
            }
            Some((issued, _)) if issued.expired => {
                Err("has an expired certificate: check the clocks of both machines")
            }
            Some((_, false)) => {
                Err("is an edge, and only full members can admit nodes: name a full member as the \
                     seed")
            }
            Some((_, true)) => Ok(()),
            None => Err("cannot prove that it belongs to the token's cluster"),
        }
    }
}

/// An endpoint for one question. It can only dial.
fn endpoint(host: &Host, identity: &Identity, to: SocketAddr) -> Result<quinn::Endpoint, Error> {
    let mut endpoint = dialing_endpoint(host, to)?;
    let shown =
        Shown { chain: vec![self_issued(host, identity.key_pair())?], key: identity.private_key() };
    endpoint.set_default_client_config(client_config(&shown, vec![tls::DOOR.to_vec()])?);
    Ok(endpoint)
}

/// Explains a timeout: TCP shows whether the machine is there at all.
async fn diagnose(host: &Host, address: SocketAddr) -> String {
    let port = address.port();
    match timeout(QUIC_HANDSHAKE_TIMEOUT, host.network.connect_tcp(address)).await {
        Ok(Err(error)) if error.kind() != std::io::ErrorKind::ConnectionRefused => {
            format!("{address} does not answer, and its machine cannot be reached: {error}")
        }
        Ok(_) => format!(
            "{address} does not answer, but its machine is up: either no node is running there, \
             or a firewall blocks UDP port {port}. Let UDP {port} through in both directions"
        ),
        Err(_) => format!(
            "{address} does not answer on UDP or TCP: check the address, and whether the machine \
             is up"
        ),
    }
}

fn jittered(host: &Host, pause: Duration) -> Duration {
    let mut byte = [0];
    // Without randomness there is no jitter; nothing worse.
    let _no_jitter = host.random.fill(&mut byte);
    pause.mul_f64(1.0 - f64::from(byte[0]) / 512.0)
}

#[cfg(test)]
mod tests {
    use std::io;

    use async_trait::async_trait;
    use quinn::AsyncUdpSocket;

    use super::*;
    use crate::net::{BoxStream, Listener, Network};
    use crate::tests::TestDirectory;

    /// Where every TCP connection ends like this; in silence if none.
    struct Dead(Option<io::ErrorKind>);

    #[async_trait]
    impl Network for Dead {
        fn bind_udp(&self, _: SocketAddr) -> io::Result<Arc<dyn AsyncUdpSocket>> {
            Err(io::ErrorKind::Unsupported.into())
        }
        async fn listen_tcp(&self, _: SocketAddr) -> io::Result<Box<dyn Listener>> {
            Err(io::ErrorKind::Unsupported.into())
        }
        async fn connect_tcp(&self, _: SocketAddr) -> io::Result<BoxStream> {
            match self.0 {
                Some(kind) => Err(kind.into()),
                None => std::future::pending().await,
            }
        }
        async fn resolve(&self, _: &str) -> io::Result<Vec<SocketAddr>> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn what_a_seeds_silence_means_is_said_in_words() {
        let directory = TestDirectory::new("silence");
        for (tcp, expected) in [
            (Some(io::ErrorKind::HostUnreachable), "its machine cannot be reached"),
            (Some(io::ErrorKind::ConnectionRefused), "Let UDP 7400 through in both directions"),
            (None, "check the address"),
        ] {
            let host = Host { network: Arc::new(Dead(tcp)), ..directory.host() };
            let said = diagnose(&host, SocketAddr::from(([192, 0, 2, 1], 7400))).await;
            assert!(said.contains(expected), "{said}");
        }
    }
}
