//! A full member's side: a prompt from its switch's sound files, or from a speech engine.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_callflow::Utterance;
use fipple_callflow::language::Language;
use fipple_cluster::Cluster;
use fipple_pbx::media::wav;
use fipple_protocol::NodeId;
use fipple_store::documents::{Documents, database_of};

use super::{FILE_MAX_BYTES, PromptRequest, PromptRpc, is_stock_file};
use crate::managed::folder::{Folder, PROMPTS};
use crate::managed::report::Report;
use crate::speech::Synthesizer;

/// Where a pack has a file, the smallest first.
const RATES: [&str; 3] = ["8000/", "", "16000/"];

#[derive(Clone)]
pub(super) struct Supplier {
    pub(super) rpc: PromptRpc,
    pub(super) cluster: Cluster,
    pub(super) documents: Documents,
    /// That of this machine's managed switch.
    pub(super) folder: Option<Folder>,
    pub(super) synthesizer: Synthesizer,
}

impl Supplier {
    /// Answers until it is canceled.
    pub(super) async fn serve(self) {
        let supplier = &self;
        let serving = self.rpc.serve(&self.cluster, |from, request| {
            Box::pin(async move {
                let audio = supplier.audio(from, request).await.map(wav::compressed);
                Some(audio.filter(|it| it.len() <= FILE_MAX_BYTES).map(|it| STANDARD.encode(it)))
            })
        });
        serving.await;
    }

    async fn audio(&self, from: NodeId, request: PromptRequest) -> Option<Vec<u8>> {
        let PromptRequest { file, rendered_for } = request;
        let Some(account) = rendered_for else { return self.sound_file(&file) };
        // An edge must not spend the allowance of another zone's account.
        if !self.documents.replicas(&database_of(&account))?.contains(&from) {
            return None;
        }
        let utterance = Utterance::new(&Language::stock_text(&file)?, "", None, None)?;
        self.synthesizer.prompt(&account, &utterance).await.ok().map(|audio| audio.wav)
    }

    fn sound_file(&self, file: &str) -> Option<Vec<u8>> {
        let (kind, name) = file.split_once('/').filter(|_| is_stock_file(file))?;
        let pack = Folder::at(&Report::current(self.folder.as_ref()?)?.sounds?.join(PROMPTS));
        RATES.iter().find_map(|rate| pack.bytes(&format!("{kind}/{rate}{name}")).ok()?)
    }
}
