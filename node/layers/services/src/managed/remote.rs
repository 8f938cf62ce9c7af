//! Asks other members about their managed switches, and answers them.

use fipple_base::peer_requests::{Envelope, Options, PeerResult, Protocol, Rpc};
use fipple_base::topic::Topic;
use fipple_cluster::Cluster;
use fipple_cluster::net::Host;
use fipple_protocol::NodeId;
use fipple_rest::operator::SipGapReason;
use futures_util::future::join;
use serde::{Deserialize, Serialize};

use super::LocalSwitch;
use super::diagnostics::{Answer, Query};
use super::report::Status;
use super::settings::Settings;

/// Requests that are answered at a time, and that wait: one for each open Switch page.
const REQUESTS_MAX: usize = 32;

const OPTIONS: Options =
    Options { waiting_max: REQUESTS_MAX, ..Options::new(Topic::Managed, REQUESTS_MAX) };

static STATUS: Protocol<StatusRequest, StatusResponse> = Protocol {
    options: OPTIONS,
    request: Envelope::json_fields("Ask"),
    response: Envelope::json_fields("Answer"),
    meaning: PeerResult::Found,
};

static DIAGNOSIS: Protocol<DiagnosisRequest, DiagnosisResponse> = Protocol {
    options: Options { is_transfer: true, ..OPTIONS },
    request: Envelope::json_fields("Query"),
    response: Envelope::json_fields("Found"),
    meaning: PeerResult::Found,
};

#[derive(Serialize, Deserialize)]
struct StatusRequest {
    settings: Box<Settings>,
}

#[derive(Serialize, Deserialize)]
struct StatusResponse {
    status: Status,
    is_applying: bool,
}

#[derive(Serialize, Deserialize)]
struct DiagnosisRequest {
    query: Query,
}

#[derive(Serialize, Deserialize)]
struct DiagnosisResponse {
    answer: Answer,
}

/// Cloning is cheap: clones share their state.
#[derive(Clone)]
pub(crate) struct RemoteSwitches {
    statuses: Rpc<StatusRequest, StatusResponse>,
    diagnoses: Rpc<DiagnosisRequest, DiagnosisResponse>,
}

impl Default for RemoteSwitches {
    fn default() -> Self {
        Self { statuses: Rpc::new(&STATUS), diagnoses: Rpc::new(&DIAGNOSIS) }
    }
}

impl RemoteSwitches {
    /// The status of a member's switch, and whether it is still applying these settings. None if
    /// the member does not answer, as none does to an edge.
    pub(crate) async fn status(
        &self,
        cluster: &Cluster,
        home: NodeId,
        settings: &Settings,
    ) -> Option<(Status, bool)> {
        if !cluster.is_full(cluster.local()) {
            return None;
        }
        let request = StatusRequest { settings: Box::new(settings.clone()) };
        let PeerResult::Found(response) = self.statuses.ask(cluster, home, &request).await else {
            return None;
        };
        Some((response.status, response.is_applying))
    }

    /// Has a member ask its keeper. None does that for an edge.
    pub(crate) async fn diagnose(&self, cluster: &Cluster, node: NodeId, query: Query) -> Answer {
        if !cluster.is_full(cluster.local()) {
            return Err(SipGapReason::NoAnswer);
        }
        match self.diagnoses.ask(cluster, node, &DiagnosisRequest { query }).await {
            PeerResult::Found(response) => response.answer,
            PeerResult::Absent | PeerResult::Unknown => Err(SipGapReason::NoAnswer),
        }
    }

    pub(crate) fn receive(&self, from: NodeId, bytes: &[u8]) {
        self.statuses.receive(from, bytes);
        self.diagnoses.receive(from, bytes);
    }

    /// Answers until it is canceled. It reads files, so it stays off the thread of the calls.
    pub(crate) async fn serve(self, host: Host, cluster: Cluster, local: LocalSwitch) {
        let host = &host;
        let cluster = &cluster;
        let local = &local;
        let statuses = self.statuses.serve(cluster, |from, StatusRequest { settings }| {
            Box::pin(async move {
                cluster.is_full(from).then(|| {
                    // First, so that a finished change never comes with the status before it.
                    let is_applying = local.is_applying(&settings);
                    StatusResponse { status: local.status().shown(), is_applying }
                })
            })
        });
        let diagnoses = self.diagnoses.serve(cluster, |from, DiagnosisRequest { query }| {
            Box::pin(async move {
                match cluster.is_full(from) {
                    true => Some(DiagnosisResponse { answer: local.ask(host, &query).await }),
                    false => None,
                }
            })
        });
        join(statuses, diagnoses).await;
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_bytes_are_those_of_0_3_0() {
        let settings = Box::<Settings>::default();
        let expected = format!(r#"M{{"Ask":{{"number":7,"settings":{}}}}}"#, json!(settings));
        STATUS.assert_request_bytes(&StatusRequest { settings }, expected.as_bytes());
        let response = StatusResponse { status: Status::default(), is_applying: true };
        let status = json!(response.status);
        let expected =
            format!(r#"M{{"Answer":{{"is_applying":true,"number":7,"status":{status}}}}}"#);
        STATUS.assert_response_bytes(&response, expected.as_bytes());
        let request = DiagnosisRequest { query: Query::Log };
        DIAGNOSIS.assert_request_bytes(&request, br#"M{"Query":{"number":7,"query":"Log"}}"#);
        DIAGNOSIS.assert_response_bytes(
            &DiagnosisResponse { answer: Err(SipGapReason::Off) },
            br#"M{"Found":{"answer":{"Err":"off"},"number":7}}"#,
        );
    }
}
