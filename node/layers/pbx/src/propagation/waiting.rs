//! The side of the node that a client has asked: it polls the members until all are done.

use std::time::Duration;

use fipple_base::Error;
use fipple_base::peer_requests::{ANSWER_TIMEOUT, PeerResult};
use fipple_cluster::{Cluster, Member, MemberState};
use fipple_model::Account;
use fipple_protocol::NodeId;
use fipple_rest::account::{Propagation as Report, PropagationTarget};
use fipple_store::documents::{CLUSTER_DATABASE, database_of};
use futures_util::future::join_all;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::{Propagation, Request, Response};
use crate::barriers::Stage;

/// The pause between two rounds grows with the time that has passed. Most waits take a quarter of a
/// second, and each round of a long one may make a synchronizer try again.
const PAUSE_MIN: Duration = Duration::from_millis(25);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// How long the first round waits for a silent member. That doubles with each round, for the sake
/// of slow links.
const FIRST_PATIENCE: Duration = Duration::from_millis(500);

/// How often documents are compared with a member whose digests differ. A push arrives sooner,
/// unless it was lost.
const COMPARISON_INTERVAL: Duration = Duration::from_millis(500);

/// How far a node or a switch is.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Standing {
    Confirmed,
    /// These parts are not up to date.
    Pending(Vec<String>),
    /// The node does not answer. That of an older release never does.
    NoAnswer,
    /// The node is down, or no node is attached to the switch.
    Down,
}

impl Standing {
    fn of(self, name: &str) -> PropagationTarget {
        let (state, pending) = match self {
            Self::Confirmed => ("confirmed", Vec::new()),
            Self::Pending(pending) => ("pending", pending),
            Self::NoAnswer => ("no_answer", Vec::new()),
            Self::Down => ("down", Vec::new()),
        };
        PropagationTarget { name: name.to_owned(), state: state.to_owned(), pending }
    }
}

/// What is known about a member that keeps the account.
struct Peer {
    id: NodeId,
    /// Whether this node has had the same documents, and so all that the client has written there.
    is_gathered: bool,
    /// None unless it has answered the last request.
    response: Option<Response>,
}

impl Peer {
    /// `switch` is none for the node itself.
    fn standing(&self, switch: Option<&str>) -> Standing {
        let Some(response) = &self.response else { return Standing::NoAnswer };
        if response.barrier.is_none() || !response.is_current {
            return Standing::Pending(vec!["documents".to_owned()]);
        }
        let Some(switch) = switch else { return Standing::Confirmed };
        match response.switches.iter().find(|(name, _)| name == switch) {
            Some((_, pending)) if pending.is_empty() => Standing::Confirmed,
            Some((_, pending)) => Standing::Pending(pending.clone()),
            None => Standing::Pending(Stage::OF_SWITCH.map(|(_, name)| name.to_owned()).into()),
        }
    }
}

/// Notes a round's responses, which are in the order of `peers`. If a member has had this node's
/// documents for the first time, the barriers of earlier rounds are void: they may have been raised
/// before that member's changes arrived.
fn note_round(peers: &mut [Peer], responses: Vec<Option<Response>>) {
    let is_equal = |response: &Option<Response>| {
        response.as_ref().is_some_and(|response| response.barrier.is_some())
    };
    let has_gathered =
        peers.iter().zip(&responses).any(|(peer, new)| !peer.is_gathered && is_equal(new));
    for (peer, response) in peers.iter_mut().zip(responses) {
        let is_void = has_gathered && is_equal(&peer.response);
        peer.is_gathered |= is_equal(&response);
        peer.response =
            response.map(|response| if is_void { Response::default() } else { response });
    }
}

impl Propagation {
    /// Waits until all that was written before is in force for an account, or until the deadline.
    ///
    /// # Errors
    /// If this node does not keep the account, or cannot read its documents.
    pub async fn wait(
        &self,
        cluster: &Cluster,
        account: &str,
        deadline: Instant,
    ) -> Result<Report, Error> {
        let began = Instant::now();
        let mut compared_at = began;
        let mut patience = FIRST_PATIENCE;
        let mut peers = Vec::new();
        loop {
            let databases = self.databases_of(account).await?;
            self.update_peers(cluster, &mut peers, account);
            let mut requests = Vec::new();
            for peer in &peers {
                requests.push(self.request_for(cluster, peer, account, &databases).await?);
            }
            // The last round too needs time for its answers.
            let until =
                deadline.min(Instant::now() + patience).max(Instant::now() + FIRST_PATIENCE);
            let asked = peers.iter().zip(&requests);
            let asked = asked.map(|(peer, request)| self.ask(cluster, peer.id, request, until));
            let responses = join_all(asked).await;
            note_round(&mut peers, responses);
            let report = self.report(cluster, &peers, account);
            let now = Instant::now();
            if report.confirmed || now >= deadline {
                return Ok(report);
            }
            if now >= compared_at + COMPARISON_INTERVAL {
                compared_at = now;
                for peer in &peers {
                    if peer.response.as_ref().is_some_and(|response| response.barrier.is_none()) {
                        self.documents.compare_with(cluster, peer.id);
                    }
                }
            }
            patience = ANSWER_TIMEOUT.min(2 * patience);
            sleep_until(deadline.min(now + ((now - began) / 8).clamp(PAUSE_MIN, PAUSE_MAX))).await;
        }
    }

    /// The account's own, its ancestors' with their trunks, limits and rates, and the cluster's.
    async fn databases_of(&self, account: &str) -> Result<Vec<String>, Error> {
        let own = database_of(account);
        self.documents.check_kept(&own)?;
        if self.documents.keeps_part(&own) {
            let advice = "this node keeps only a part of the account: ask one that keeps all of it";
            return Err(Error::Usage(advice.to_owned()));
        }
        let fields = self.documents.get(&own, account).await?.map(|entry| entry.fields());
        let fields = fields.unwrap_or_default();
        let mut databases = vec![own, CLUSTER_DATABASE.to_owned()];
        databases.extend(Account::new(account, &fields).ancestors().map(database_of));
        Ok(databases)
    }

    fn update_peers(&self, cluster: &Cluster, peers: &mut Vec<Peer>, account: &str) {
        let members = cluster.members().borrow().clone();
        let database = database_of(account);
        let keeps = |member| self.documents.is_any_kept_by(cluster, member, &database);
        // A drained member still answers lookups.
        let is_asked = |member: &Member| member.state != MemberState::Down && keeps(member.id);
        peers.retain(|peer| members.all.get(&peer.id).is_some_and(is_asked));
        for member in members.all.values().filter(|member| is_asked(member)) {
            if peers.iter().all(|peer| peer.id != member.id) {
                peers.push(Peer { id: member.id, is_gathered: false, response: None });
            }
        }
    }

    async fn request_for(
        &self,
        cluster: &Cluster,
        peer: &Peer,
        account: &str,
        databases: &[String],
    ) -> Result<Request, Error> {
        let mut digests = Vec::new();
        for database in databases {
            let digest = self.documents.digest(cluster, peer.id, database).await?;
            digests.extend(digest.map(|digest| (database.clone(), digest)));
        }
        let barrier = peer.response.as_ref().and_then(|response| response.barrier);
        Ok(Request { account: account.to_owned(), digests, barrier })
    }

    async fn ask(
        &self,
        cluster: &Cluster,
        member: NodeId,
        request: &Request,
        until: Instant,
    ) -> Option<Response> {
        if member == cluster.local() {
            return Some(self.answer(cluster, member, request).await);
        }
        match timeout_at(until, self.rpc.ask(cluster, member, request)).await {
            Ok(PeerResult::Found(response)) => Some(response),
            _ => None,
        }
    }

    /// By the members as they are now: one that has come up during the round has not answered.
    fn report(&self, cluster: &Cluster, peers: &[Peer], account: &str) -> Report {
        let members = cluster.members().borrow().clone();
        let database = database_of(account);
        let keeps = |member| self.documents.is_any_kept_by(cluster, member, &database);
        let standing = |member: &Member, switch: Option<&str>| match peers
            .iter()
            .find(|peer| peer.id == member.id)
        {
            _ if member.state == MemberState::Down => Standing::Down,
            Some(peer) => peer.standing(switch),
            None if keeps(member.id) => Standing::NoAnswer,
            None => Standing::Pending(vec!["documents".to_owned()]),
        };
        let mut report = Report { confirmed: true, nodes: Vec::new(), switches: Vec::new() };
        for member in members.all.values().filter(|member| keeps(member.id)) {
            let standing = standing(member, None);
            // A node that is down serves no call, but a switch without a node may take them.
            report.confirmed &= matches!(standing, Standing::Confirmed | Standing::Down);
            report.nodes.push(standing.of(&member.name));
        }
        for switch in self.catalog.now().iter() {
            let name = switch.name.as_str();
            let attached = members.attached_to(name).next();
            let node = attached.map(|member| member.id).or(switch.home());
            // A switch in a zone that does not keep the account knows nothing of it.
            let has_data = node.is_none_or(keeps);
            if self.catalog.expects(name, account)
                || self.catalog.may_serve(name, account) && has_data
            {
                let standing = attached.map_or(Standing::Down, |node| standing(node, Some(name)));
                report.confirmed &= standing == Standing::Confirmed;
                report.switches.push(standing.of(name));
            }
        }
        report
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peers() -> [Peer; 2] {
        [1, 2].map(|id| Peer {
            id: NodeId::from_bytes([id; 16]),
            is_gathered: false,
            response: None,
        })
    }

    fn done() -> Option<Response> {
        let switches = vec![("fs1".to_owned(), Vec::new())];
        Some(Response { barrier: Some(1), is_current: true, switches })
    }

    #[test]
    fn a_barrier_from_before_the_last_members_changes_arrived_is_void() {
        let mut peers = peers();
        note_round(&mut peers, vec![done(), Some(Response::default())]);
        note_round(&mut peers, vec![done(), done()]);
        assert_eq!(peers[0].standing(Some("fs1")), Standing::Pending(vec!["documents".into()]));
        assert_eq!(peers[1].standing(None), Standing::Confirmed);
        note_round(&mut peers, vec![done(), done()]);
        assert!(peers.iter().all(|peer| peer.standing(Some("fs1")) == Standing::Confirmed));
    }

    #[test]
    fn neither_silence_nor_a_switch_that_is_left_out_confirms_anything() {
        let mut peers = peers();
        note_round(&mut peers, vec![done(), None]);
        assert!(matches!(peers[0].standing(Some("fs2")), Standing::Pending(_)));
        assert_eq!(peers[1].standing(Some("fs1")), Standing::NoAnswer);
    }
}
