//! The configuration files on each member's own disk.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use fipple_base::Error;
use fipple_base::peer_requests::{Envelope, Options, PeerResult, Protocol, Rpc};
use fipple_base::topic::Topic;
use fipple_cluster::net::{DataDirectory, Disk};
use fipple_cluster::{Cluster, Member, MemberState};
use fipple_protocol::NodeId;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::timeout;

use super::{Engine, Item, Machine, retrying};

/// How much of its files a member sends. Escaped, it still fits into a message of a megabyte.
const FILES_MAX_BYTES: usize = 400 * 1024;

/// How long a member may be missing. It, or this node, may have just restarted.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// How often a member is asked. A thin link can stall for longer than one timeout.
const ATTEMPTS: usize = 3;

/// Questions that may wait for their answer: one for each running backup. More are dropped.
const QUEUE: usize = 8;

static PROTOCOL: Protocol<(), Report> = Protocol {
    options: Options { is_transfer: true, waiting_max: QUEUE, ..Options::new(Topic::Backup, 1) },
    request: Envelope::json_without_body("Ask"),
    response: Envelope::json("Answer"),
    meaning: PeerResult::Found,
};

#[derive(Default, Serialize, Deserialize)]
pub struct Files {
    /// `fipple.toml`
    pub config: Option<String>,
    /// The operator's XML files, by their paths in the managed switch's folder.
    pub switch: BTreeMap<String, String>,
}

#[derive(Serialize, Deserialize)]
struct Report {
    /// It may come from a flag, and a restore with a lower one would delete CDRs.
    record_days: u16,
    files: Files,
    unreadable: Vec<String>,
}

/// Where a node's files are.
#[derive(Clone, Default)]
pub struct Paths {
    pub config: Option<PathBuf>,
    #[cfg(unix)]
    pub switch: Option<crate::managed::folder::Folder>,
}

/// Cloning is cheap: clones share their state.
#[derive(Clone)]
pub struct Machines {
    paths: Paths,
    record_days: u16,
    rpc: Rpc<(), Report>,
}

impl Machines {
    pub fn new(paths: Paths, record_days: u16) -> Self {
        Self { paths, record_days, rpc: Rpc::new(&PROTOCOL) }
    }

    pub(crate) fn receive(&self, from: NodeId, bytes: &[u8]) {
        self.rpc.receive(from, bytes);
    }

    /// Answers full members until it is canceled.
    pub(crate) async fn serve(self, cluster: Cluster) {
        let serving = self.rpc.serve(&cluster, |from, ()| {
            Box::pin(std::future::ready(cluster.is_full(from).then(|| self.own())))
        });
        serving.await;
    }

    fn own(&self) -> Report {
        let (mut room, mut unreadable) = (FILES_MAX_BYTES, Vec::new());
        let mut take = |name: &str, text: Option<String>| {
            let text = text.filter(|text| text.len() <= room);
            room -= text.as_ref().map_or(0, String::len);
            unreadable.extend(text.is_none().then(|| name.to_owned()));
            text
        };
        let config = self.paths.config.as_deref().filter(|path| path.exists());
        let config = config.and_then(|path| take(&path.to_string_lossy(), read_text(path)));
        let files = self.switch_files().into_iter();
        let switch =
            files.filter_map(|(name, text)| take(&name, text).map(|text| (name, text))).collect();
        Report { record_days: self.record_days, files: Files { config, switch }, unreadable }
    }

    fn switch_files(&self) -> BTreeMap<String, Option<String>> {
        #[cfg(unix)]
        if let Some(folder) = &self.paths.switch {
            return crate::managed::operator_files::OperatorFiles::of(folder).0;
        }
        BTreeMap::new()
    }

    async fn report_of(&self, cluster: &Cluster, node: NodeId) -> PeerResult<Report> {
        if node == cluster.local() {
            return PeerResult::Found(self.own());
        }
        // Earlier releases know neither that nor this question.
        if !cluster.announces_switches(node) {
            return PeerResult::Absent;
        }
        self.rpc.ask(cluster, node, &()).await
    }
}

fn read_text(path: &Path) -> Option<String> {
    let path = path.canonicalize().ok()?;
    let bytes = DataDirectory::open(path.parent()?).ok()?.read(path.file_name()?.to_str()?);
    fipple_base::encoding::decode(&bytes.ok()??).ok()
}

/// Whether a member would have sent its files, had the question and its answer arrived in time.
/// Routers have no backup service, and nobody answers an edge.
fn was_missed(report: &PeerResult<Report>, member: &Member, is_asker_full: bool) -> bool {
    matches!(report, PeerResult::Unknown)
        && member.state == MemberState::Alive
        && member.is_steward == Some(true)
        && is_asker_full
}

impl Engine {
    /// Each member's settings, and what is missing of them. Full members come first, the one with
    /// the oldest switch at their head: a restore takes its place.
    pub(super) async fn machine_items(&self) -> Result<Vec<Item>, Error> {
        let (cluster, switches) = (&self.cluster, self.catalog.now());
        let mut nodes: Vec<_> = cluster.registry().borrow().members().map(|(id, _)| id).collect();
        nodes.sort_by_key(|node| {
            let since_ms = switches.managed_by(*node).map_or(u64::MAX, |switch| switch.since_ms);
            (!cluster.is_full(*node), since_ms, *node != cluster.local())
        });
        let mut items = Vec::new();
        for own in join_all(nodes.into_iter().map(|node| self.items_of(node))).await {
            items.extend(own?);
        }
        let others = switches.iter().filter(|switch| switch.home().is_none());
        let names = others.map(|switch| &*switch.name).collect::<Vec<_>>().join(", ");
        items.extend((!names.is_empty()).then(|| {
            Item::Note(format!("self-managed switches need a backup of their own: {names}"))
        }));
        Ok(items)
    }

    async fn items_of(&self, node: NodeId) -> Result<Vec<Item>, Error> {
        let mut members = self.cluster.members();
        drop(timeout(RECONNECT_TIMEOUT, members.wait_for(|all| all.is_alive(node))).await);
        let (members, name) = (members.borrow().clone(), self.name_of(node));
        let zone = members.all.get(&node).map(|member| member.zone.clone()).unwrap_or_default();
        let mut machine = Machine { name: name.clone(), zone, ..Machine::default() };
        #[cfg(unix)]
        if let Some(switch) = self.catalog.now().managed_by(node) {
            use crate::managed::document::{Place, effective};
            let settings = effective(&self.documents, Place::of(switch)).await?;
            machine.switch_settings = settings.unwrap_or_default();
            machine.switch = Some(switch.name.clone());
            machine.address = switch.sip.phones.map(|address| address.ip());
            machine.pair = switch.pair.as_ref().map(|pair| pair.active.address.into());
        }
        let mut items = Vec::new();
        // Branches are often switched off, and full members have copies of their data.
        let gap = if self.cluster.is_full(node) { Item::Omission } else { Item::Note };
        let is_full = self.cluster.is_full(self.cluster.local());
        let is_missed = |report: &PeerResult<Report>| {
            members.all.get(&node).is_some_and(|member| was_missed(report, member, is_full))
        };
        let mut report = self.machines.report_of(&self.cluster, node).await;
        for _ in 1..ATTEMPTS {
            if is_missed(&report) {
                report = self.machines.report_of(&self.cluster, node).await;
            }
        }
        if is_missed(&report) {
            items.push(gap(format!(
                "node {name} did not answer, so its configuration files are missing. Try again"
            )));
        } else if let PeerResult::Found(report) = report {
            machine.record_days = Some(report.record_days);
            let sealed = retrying(|| self.documents.seal_for_backup(json!(report.files))).await;
            let failed = |error| format!("the files of {name} cannot be encrypted: {error}");
            items.extend(sealed.map(|it| machine.files = it).err().map(failed).map(Item::Omission));
            items.extend(report.unreadable.iter().map(|path| {
                Item::Omission(format!("{path} on {name} is unreadable or too large"))
            }));
        } else if members.is_alive(node) {
            items.push(Item::Note(format!(
                "node {name} did not send its configuration files: router builds and earlier \
                 releases cannot"
            )));
            if self.cluster.is_full(node) && !self.cluster.announces_switches(node) {
                items.push(Item::Note(format!(
                    "node {name} runs an earlier release, which sends only one ledger or tax entry \
                     for each call: resellers should back up again after its upgrade"
                )));
            }
        } else {
            items.push(gap(format!(
                "node {name} is down, so its configuration files and whatever only it has are \
                 missing. Start or remove it"
            )));
        }
        items.push(Item::Machine(Box::new(machine)));
        Ok(items)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_are_those_of_0_3_0() {
        PROTOCOL.assert_request_bytes(&(), br#"B{"Ask":7}"#);
        let report = Report { record_days: 30, files: Files::default(), unreadable: Vec::new() };
        let expected = concat!(
            r#"B{"Answer":[7,{"files":{"config":null,"switch":{}},"#,
            r#""record_days":30,"unreadable":[]}]}"#,
        );
        PROTOCOL.assert_response_bytes(&report, expected.as_bytes());
    }

    #[test]
    fn a_server_that_does_not_answer_is_not_taken_for_a_router() {
        let router =
            Member { is_steward: Some(false), ..Member::example(NodeId::from_bytes([1; 16])) };
        let server = Member { is_steward: Some(true), ..router.clone() };
        assert!(was_missed(&PeerResult::Unknown, &server, true));
        assert!(!was_missed(&PeerResult::Unknown, &router, true));
        assert!(!was_missed(&PeerResult::Unknown, &server, false), "an edge has asked");
        assert!(!was_missed(&PeerResult::Absent, &server, true), "it runs an earlier release");
    }
}
