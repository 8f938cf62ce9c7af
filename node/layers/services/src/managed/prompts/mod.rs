//! Prompts for a branch's switch that has no sound files. OpenWrt has no package of them.
//!
//! Its node works out which stock files are `wanted`, and keeps `fetching` them into the switch's
//! folder. Full members are `supplying` them. Calls play them like any installed sound pack.

mod fetching;
#[cfg(feature = "server")]
mod supplying;
mod wanted;

use std::time::Duration;

use fipple_base::Error;
use fipple_base::peer_requests::{Envelope, Options, PeerResult, Protocol, Rpc};
use fipple_base::topic::Topic;
use serde::{Deserialize, Serialize};

use self::fetching::Fetcher;
use super::LocalSwitch;
use crate::runtime::feature::{Feature, Inboxes, Startup};

/// Half a minute of G.711. The longest stock prompt has a third of that.
const FILE_MAX_BYTES: usize = 256 << 10;

/// Each branch asks for one file at a time. Those that find no room ask again later.
const ANSWERING_MAX: usize = 4;
const WAITING_MAX: usize = 32;

/// The response is the WAV file in Base64.
static PROTOCOL: Protocol<PromptRequest, Option<String>, String> = Protocol {
    options: Options {
        // Older members would warn of a new topic.
        mark: "S",
        is_transfer: true,
        // A speech engine may take its time.
        timeout: Duration::from_secs(15),
        response_max_bytes: 2 * FILE_MAX_BYTES,
        waiting_max: WAITING_MAX,
        ..Options::new(Topic::Managed, ANSWERING_MAX)
    },
    request: Envelope::json("Request"),
    response: Envelope::json("Response"),
    meaning: PeerResult::from_answer,
};

#[derive(Serialize, Deserialize)]
struct PromptRequest {
    /// Such as `digits/4.wav`.
    file: String,
    /// The account whose speech engine may render it. Without one, only a sound file will do.
    rendered_for: Option<String>,
}

type PromptRpc = Rpc<PromptRequest, Option<String>, String>;

/// Whether a name is a stock file's, and so stays within a sound pack.
fn is_stock_file(name: &str) -> bool {
    let is_word = |word: &str| {
        !word.is_empty() && word.bytes().all(|it| it.is_ascii_alphanumeric() || b"_-".contains(&it))
    };
    let parts = name.strip_suffix(".wav").and_then(|stem| stem.split_once('/'));
    parts.is_some_and(|(kind, stem)| is_word(kind) && is_word(stem))
}

/// Starts after the speech engines.
pub(crate) struct PromptsFeature(PromptRpc);

impl Default for PromptsFeature {
    fn default() -> Self {
        Self(Rpc::new(&PROTOCOL))
    }
}

impl Feature for PromptsFeature {
    fn listen(&self, inboxes: &mut Inboxes) {
        inboxes.subscribe(Topic::Managed, &self.0, PromptRpc::receive);
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let local = node.services.find::<LocalSwitch>().cloned();
        let cluster = &node.tasks.cluster;
        let documents = &node.pbx.store.documents;
        #[cfg(feature = "server")]
        {
            let supplier = supplying::Supplier {
                rpc: self.0.clone(),
                cluster: cluster.clone(),
                documents: documents.clone(),
                folder: local.as_ref().map(|local| local.folder.clone()),
                synthesizer: node.service()?,
            };
            node.tasks.start("prompts for branches", supplier, supplying::Supplier::serve);
        }
        if let Some(local) = local.filter(|local| local.needs_prompts) {
            let fetcher = Fetcher {
                rpc: self.0,
                cluster: cluster.clone(),
                documents: documents.clone(),
                local,
            };
            node.tasks.start("prompts", fetcher, Fetcher::run);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stock_file_names_nothing_outside_the_pack() {
        assert!(is_stock_file("ivr/ivr-im_sorry.wav"));
        for name in ["../a.wav", "/a.wav", "a/b/c.wav", "a/.wav", "a/b.mp3", "a.wav", "a/b c.wav"] {
            assert!(!is_stock_file(name), "{name}");
        }
    }
}
