//! Puts the wanted prompts into the switch's folder, where they stay while the branch is cut off.

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::Error;
use fipple_base::peer_requests::PeerResult;
use fipple_callflow::language::Language;
use fipple_cluster::Cluster;
use fipple_protocol::NodeId;
use fipple_store::documents::{Documents, TYPE_INDEX, database_of};
use tokio::time::sleep;

use super::wanted::Wanted;
use super::{PromptRequest, PromptRpc};
use crate::managed::LocalSwitch;
use crate::managed::folder::PROMPTS;
use crate::managed::problem::Problem;

/// The shortest pause between two rounds, each of which reads all callflows.
const PAUSE: Duration = Duration::from_secs(20);

/// More than twice as many as fipple's own, because steps can name further ones.
const FILES_MAX: usize = 500;

/// Callflows that are read at a time, so that a router never holds them all.
const PAGE_DOCUMENTS: usize = 100;

#[derive(Clone)]
pub(super) struct Fetcher {
    pub(super) rpc: PromptRpc,
    pub(super) cluster: Cluster,
    pub(super) documents: Documents,
    pub(super) local: LocalSwitch,
}

impl Fetcher {
    /// Works until it is canceled.
    pub(super) async fn run(self) {
        let mut changed = self.documents.changed();
        // A node that is starting has yet to reach the members, and has failed at nothing.
        let mut is_first = true;
        loop {
            changed.borrow_and_update();
            let problem = match self.fetch_missing().await {
                Ok(0) => None,
                Ok(missing) => Some(Problem::prompts_not_supplied(missing)),
                Err(error) => Some(Problem::not_applied(error)),
            };
            let is_complete = problem.is_none();
            self.local.prompt_problem.send_replace(problem.filter(|_| !is_first));
            is_first = false;
            sleep(PAUSE).await;
            if is_complete && changed.changed().await.is_err() {
                return;
            }
        }
    }

    /// Each file, with an account that plays it.
    async fn wanted(&self) -> Result<BTreeMap<String, String>, Error> {
        let mut all = BTreeMap::new();
        for account in self.documents.stored_accounts().await? {
            let database = database_of(&account);
            let mut wanted = Wanted::default();
            let mut after = None;
            loop {
                let read = self.documents.find_entries(
                    &database,
                    TYPE_INDEX,
                    "callflow",
                    after,
                    PAGE_DOCUMENTS,
                );
                let page = match read.await {
                    Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => Vec::new(),
                    page => page?,
                };
                let Some(last) = page.last() else { break };
                after = Some(last.document.clone());
                page.iter().for_each(|entry| wanted.add(&entry.fields()));
            }
            all.extend(wanted.files().into_iter().map(|file| (file, account.clone())));
        }
        Ok(all)
    }

    /// Returns how many are still missing.
    async fn fetch_missing(&self) -> Result<usize, Error> {
        let pack = self.local.folder.supplied_sounds().join(PROMPTS);
        let mut members = self.full_members();
        let mut missing = 0;
        let mut wanted = Vec::from_iter(self.wanted().await?);
        // What a tenant's steps name must not crowd out voicemail.
        wanted.sort_by_cached_key(|(file, _)| Language::stock_text(file).is_none());
        for (index, (file, account)) in wanted.into_iter().enumerate() {
            if pack.join(&file).exists() {
                continue;
            } else if index >= FILES_MAX {
                missing += 1;
                continue;
            }
            match self.fetch(&mut members, &file, account).await {
                Some(audio) => self.local.folder.put_prompt(&file, &audio)?,
                None => missing += 1,
            }
        }
        Ok(missing)
    }

    fn full_members(&self) -> Vec<NodeId> {
        let mut all = Vec::from_iter(self.cluster.members().borrow().all.keys().copied());
        all.retain(|node| {
            self.cluster.is_full(*node) && self.cluster.wire_version(*node).is_some()
        });
        all.retain(|node| *node != self.cluster.local() && !self.cluster.is_router(*node));
        all
    }

    /// Prefers any member's sound file to speech. Drops the members that do not answer.
    async fn fetch(
        &self,
        members: &mut Vec<NodeId>,
        file: &str,
        account: String,
    ) -> Option<Vec<u8>> {
        for rendered_for in [None, Some(account)] {
            let request = PromptRequest { file: file.to_owned(), rendered_for };
            for member in members.clone() {
                match self.rpc.ask(&self.cluster, member, &request).await {
                    PeerResult::Found(audio) => return STANDARD.decode(audio).ok(),
                    PeerResult::Absent => {}
                    PeerResult::Unknown => members.retain(|other| *other != member),
                }
            }
        }
        None
    }
}
