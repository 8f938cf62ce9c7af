//! Lets a router's calls reach their pivots. A router's build has no client for applications, so a
//! full member sends each request, and returns the steps.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use fipple_base::duty::Duty;
use fipple_base::message;
use fipple_base::message::{Codes, Message};
use fipple_base::peer_requests::{Envelope, Options, PeerResult, Protocol, Rpc};
use fipple_base::topic::Topic;
use fipple_callflow::application::Request;
use fipple_callflow::engine::{Compiler, Fields, Node};
use fipple_cluster::{Cluster, Members};
use fipple_protocol::NodeId;
use fipple_store::documents::database_of;
use serde::{Deserialize, Serialize};

use super::Router;
use super::pivot::Reply;

/// How long a member may take: as long as the slowest server, and a little more.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(12);

/// How many members a request tries if they die meanwhile.
const MEMBERS_MAX: usize = 3;

/// How many relayed requests a member has under way, and how many more wait. A router has a few
/// dozen calls.
const RELAYED_MAX: usize = 256;

static PROTOCOL: Protocol<Question, Answer> = Protocol {
    options: Options {
        is_urgent: true,
        timeout: ANSWER_TIMEOUT,
        waiting_max: RELAYED_MAX,
        ..Options::new(Topic::Pivots, RELAYED_MAX)
    },
    request: Envelope::json_fields("Question"),
    response: Envelope::json("Answer"),
    meaning: PeerResult::Found,
};

#[derive(Serialize, Deserialize)]
struct Question {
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

/// Takes other members' messages.
pub struct Relay {
    cluster: OnceLock<Cluster>,
    rpc: Rpc<Question, Answer>,
}

impl Default for Relay {
    fn default() -> Self {
        Self { cluster: OnceLock::new(), rpc: Rpc::new(&PROTOCOL) }
    }
}

impl Relay {
    pub fn receive(&self, from: NodeId, bytes: &[u8]) {
        self.rpc.receive(from, bytes);
    }
}

fn can_relay(members: &Members, node: NodeId) -> bool {
    members.all.get(&node).is_some_and(|member| Duty::Pivots.admits(member))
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
        let replicas = self.documents.replicas(&database_of(account));
        let mut members = cluster.members();
        let question =
            Question { account: account.to_owned(), id: id.to_owned(), request: request.clone() };
        for node in Duty::Pivots.ranking(cluster, replicas.as_ref()).into_iter().take(MEMBERS_MAX) {
            let answer = tokio::select! {
                biased;
                answer = self.relay().rpc.ask(cluster, node, &question) => answer,
                _ = members.wait_for(|all| !can_relay(all, node)) => PeerResult::Unknown,
            };
            if let PeerResult::Found(answer) = answer {
                return answer.map(Reply::from).map_err(|(value, codes)| Message { value, codes });
            }
        }
        Err(nobody())
    }

    /// Answers routers until it is canceled.
    pub(crate) async fn serve_relay(self: Arc<Self>, cluster: Cluster) {
        let router = &*self;
        let _started_before = router.relay().cluster.set(cluster.clone());
        let serving = router.relay().rpc.serve(&cluster, |from, question| {
            Box::pin(async move { Some(router.answer_router(from, question).await) })
        });
        serving.await;
    }

    async fn answer_router(&self, from: NodeId, question: Question) -> Answer {
        let Question { account, id, request } = question;
        // A stolen edge must not get requests signed for the accounts of other sites.
        let replicas = self.documents.replicas(&database_of(&account));
        let reply = match replicas.is_none_or(|all| all.contains(&from)) {
            true => self.pivots.ask(&account, &id, &request).await,
            false => {
                Err(message!("this router reaches no full member that could send the request"))
            }
        };
        reply.map(Relayed::from).map_err(|why| (why.value, why.codes))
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
    use serde_json::json;

    use super::*;

    #[test]
    fn the_bytes_are_those_of_0_3_0() {
        let request = Request { uri: "u".to_owned(), ..Request::default() };
        let question = Question { account: "a".to_owned(), id: "i".to_owned(), request };
        let expected = concat!(
            r#"P{"Question":{"account":"a","id":"i","number":7,"request":"#,
            r#"{"fields":{},"format":"","http_verb":"","timeout_ms":0,"uri":"u"}}}"#,
        );
        PROTOCOL.assert_request_bytes(&question, expected.as_bytes());
        let relayed = Relayed { status: 200, bytes: 2, nodes: Vec::new(), warnings: Vec::new() };
        PROTOCOL.assert_response_bytes(
            &Ok(relayed),
            br#"P{"Answer":[7,{"Ok":{"bytes":2,"nodes":[],"status":200,"warnings":[]}}]}"#,
        );
        let refused = Err(("no".to_owned(), Codes::default()));
        PROTOCOL.assert_response_bytes(&refused, br#"P{"Answer":[7,{"Err":["no",[]]}]}"#);
    }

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
