//! Plugs speech and transcription into a node.

use std::sync::Arc;

use fipple_base::Error;

use super::{LocalFolder, SpeechCommand, Synthesizer, Transcriber};
use crate::runtime::feature::{Feature, Startup};
use crate::runtime::http::route::Route;
use crate::runtime::outbox::{Outbox, Preparation};

pub(crate) struct SpeechFeature {
    pub(crate) command: Option<SpeechCommand>,
}

impl Feature for SpeechFeature {
    fn routes(&self) -> Vec<Route> {
        super::routes::routes()
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let for_calls = Synthesizer::new(Outbox::new(node), node.pbx.sounds.clone(), self.command);
        let local = node.services.find::<Arc<dyn LocalFolder>>().cloned();
        let for_calls = Synthesizer { local, ..for_calls };
        for_calls.remove_leftovers();
        let synthesizer = for_calls.for_background();
        node.pbx.speech.render_by(Box::new(for_calls));
        node.tasks.start("speech", synthesizer.clone(), Synthesizer::keep_storing);
        node.provide(Arc::new(Transcriber::new(&synthesizer)) as Arc<dyn Preparation>);
        node.provide(synthesizer);
        Ok(())
    }
}
