//! Lets a router's calls reach their pivots. A router's build has no client for applications, so a
//! full member sends each request, and returns the steps.

use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use fipple_base::message;
use fipple_base::message::{Codes, Message};
use fipple_base::peer_requests::{Questions, ask};
use fipple_base::topic::Topic;
use fipple_callflow::application::Request;
use fipple_callflow::engine::{Compiler, Fields, Node};
use fipple_cluster::net::Locked;
use fipple_cluster::{APPLICATIONS_FORMAT, Cluster, MemberState, Members, Role};
use fipple_protocol::NodeId;
use fipple_store::documents::database_of;
use futures_util::StreamExt;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::mpsc;

use super::Router;
use super::pivot::Reply;

/// How long a member may take: as long as the slowest server, and a little more.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(12);

/// How many members a request tries if they die meanwhile.
const MEMBERS_MAX: usize = 3;

/// How many relayed requests a member has under way, and how many more wait. A router has a few
/// dozen calls.
const RELAYED_MAX: usize = 256;

#[derive(Serialize, Deserialize)]
struct Question {
    number: u64,
    account: String,
    id: String,
    request: Request,
}

/// A [`Reply`]. Its steps are a list, because a JSON reader limits how deep they can nest.
#[derive(Serialize, Deserialize)]
struct Relayed {
    status: u16,
    bytes: usize,
    nodes: Vec<Node>,
    warnings: Vec<(String, String, Codes)>,
}

type Answer = Result<Relayed, (String, Codes)>;

#[derive(Serialize, Deserialize)]
enum Sent {
    Question(Box<Question>),
    Answer(u64, Answer),
}

/// Takes other members' messages.
#[derive(Default)]
pub struct Relay {
    cluster: OnceLock<Cluster>,
    questions: Mutex<Questions<Answer>>,
    asked: Mutex<Option<mpsc::Sender<(NodeId, Question)>>>,
}

impl Relay {
    pub fn receive(&self, from: NodeId, bytes: &[u8]) {
        match serde_json::from_slice(bytes) {
            Ok(Sent::Question(question)) => {
                if let Some(asked) = &*self.asked.locked() {
                    let _dropped = asked.try_send((from, *question));
                }
            }
            Ok(Sent::Answer(number, answer)) => {
                self.questions.locked().answered(from, number, answer)
            }
            Err(error) => tracing::debug!(%from, %error, "cannot read a relayed pivot"),
        }
    }
}

fn send(cluster: &Cluster, to: NodeId, message: &Sent) -> bool {
    let text = format!("{}{}", char::from(Topic::Pivots as u8), json!(message));
    cluster.send_urgent(to, text.into_bytes()).is_ok()
}

fn can_relay(members: &Members, node: NodeId) -> bool {
    members.all.get(&node).is_some_and(|member| {
        member.role == Role::Full
            && member.is_sender
            && member.state != MemberState::Down
            && member.document_format >= APPLICATIONS_FORMAT
    })
}

impl Router {
    pub(super) async fn ask_full_member(
        &self,
        account: &str,
        id: &str,
        request: &Request,
    ) -> Result<Reply, Message> {
        let nobody = || message!("this router reaches no full member that could send the request");
        let cluster = self.relay().cluster.get().ok_or_else(nobody)?;
        let keepers = self.documents.keepers(&database_of(account));
        let mut members = cluster.members();
        let mut able = Vec::from_iter(members.borrow().all.keys().copied());
        able.retain(|node| can_relay(&members.borrow(), *node));
        able.retain(|node| keepers.as_ref().is_none_or(|all| all.contains(node)));
        for node in able.into_iter().take(MEMBERS_MAX) {
            let question = |number| {
                let (account, id, request) = (account.to_owned(), id.to_owned(), request.clone());
                send(
                    cluster,
                    node,
                    &Sent::Question(Box::new(Question { number, account, id, request })),
                )
            };
            let answer = tokio::select! {
                biased;
                answer = ask(&self.relay().questions, node, question) => answer,
                _ = members.wait_for(|all| !can_relay(all, node)) => None,
            };
            match answer {
                Some(Ok(relayed)) => return Ok(relayed.into()),
                Some(Err((value, codes))) => return Err(Message { value, codes }),
                None => {}
            }
        }
        Err(nobody())
    }

    /// Answers routers until it is canceled.
    pub(crate) async fn serve_relay(self: Arc<Self>, cluster: Cluster) {
        let relay = self.relay();
        let _started_before = relay.cluster.set(cluster.clone());
        relay.questions.locked().timeout = ANSWER_TIMEOUT;
        let (sender, mut asked) = mpsc::channel(RELAYED_MAX);
        *relay.asked.locked() = Some(sender);
        let asked = futures_util::stream::poll_fn(|context| asked.poll_recv(context));
        let answer =
            async |(from, Question { number, account, id, request }): (NodeId, Question)| {
                // A stolen edge must not get requests signed for the accounts of other sites.
                let keepers = self.documents.keepers(&database_of(&account));
                let reply = match keepers.is_none_or(|all| all.contains(&from)) {
                    true => self.pivots.ask(&account, &id, &request).await,
                    false => Err(message!(
                        "this router reaches no full member that could send the request"
                    )),
                };
                let answer = reply.map(Relayed::from).map_err(|why| (why.value, why.codes));
                send(&cluster, from, &Sent::Answer(number, answer));
            };
        asked.for_each_concurrent(RELAYED_MAX, answer).await;
    }
}

impl From<Reply> for Relayed {
    fn from(Reply { status, bytes, step, warnings }: Reply) -> Self {
        let has_steps = !step.is_empty();
        let callflow = Fields::from_iter(has_steps.then(|| ("flow".to_owned(), step.into())));
        let nodes = Compiler::new(Default::default(), "", &callflow).finish().nodes;
        let warnings = warnings.into_iter().map(|(path, why)| (path, why.value, why.codes));
        Self { status, bytes, nodes, warnings: warnings.collect() }
    }
}

impl From<Relayed> for Reply {
    fn from(Relayed { status, bytes, nodes, warnings }: Relayed) -> Self {
        // Children come after their parents.
        let mut steps = vec![Fields::new(); nodes.len()];
        for (index, Node { module, data, children }) in nodes.into_iter().enumerate().rev() {
            let mut take = |at: u32| steps.get_mut(at as usize).map(std::mem::take);
            let children: Fields = children
                .into_iter()
                .filter_map(|(key, at)| Some((key, take(at)?.into())))
                .collect();
            let parts =
                [("module", module.into()), ("data", data.into()), ("children", children.into())];
            steps[index] = parts.into_iter().map(|(name, part)| (name.to_owned(), part)).collect();
        }
        let warnings =
            warnings.into_iter().map(|(path, value, codes)| (path, Message { value, codes }));
        let step = steps.into_iter().next().unwrap_or_default();
        Self { status, bytes, step, warnings: warnings.collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_arrive_whole_however_deep_they_nest() {
        let end = json!({ "module": "hangup", "data": {}, "children": {} });
        let flow = (0..150).fold(end.clone(), |next, length| {
            let mut step = json!({ "module": "sleep", "data": { "duration": length } });
            step["children"]["_"] = next;
            step["children"]["other"] = end.clone();
            step
        });
        for step in [flow.as_object().unwrap().clone(), Fields::new()] {
            let sent = json!(Relayed::from(Reply { step: step.clone(), ..Reply::default() }));
            let read: Relayed = serde_json::from_str(&sent.to_string()).unwrap();
            assert!(Reply::from(read).step == step);
        }
    }
}
