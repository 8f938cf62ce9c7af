//! What applications ask of a call beyond steps, and what the timeline says if they ask in vain.

use fipple_base::message::Message;
use fipple_base::outages::Kind;
use fipple_base::{Error, message};
use fipple_callflow::application::Warning;
use fipple_callflow::engine::{Ability, Fields, SpokenInput, Wanted};
use fipple_control::calls::AccountCall;
use fipple_control::switch::scripts::Feature;

use super::Router;
use super::speaking::wants_captions;
use crate::media::read_copy;
use crate::records::steps::Step as Remark;

/// How many warnings about a response the timeline gets. They travel in a channel variable.
const WARNINGS_MAX: usize = 3;

/// The answer for the engine, and what the timeline says.
type Found = (Vec<(String, Fields)>, Vec<Remark>);

impl Router {
    /// Answers the questions of an application's steps; none for any other.
    pub(super) async fn for_application(
        &self,
        account: &str,
        wanted: &Wanted,
        call: &AccountCall<'_>,
    ) -> Result<Option<Found>, Error> {
        let answer = match wanted {
            Wanted::Warnings(all) => {
                let all = serde_json::from_str(all).unwrap_or_default();
                return Ok(Some((Vec::new(), self.warn(account, all))));
            }
            Wanted::Ability(ability) => match self.obstacle_to(*ability, account, call).await? {
                Some(why) => Err(why),
                None => Ok("able".to_owned()),
            },
            Wanted::Transcript(input) if cfg!(feature = "server") => {
                Box::pin(self.transcript(account, input, call)).await
            }
            _ => return Ok(None),
        };
        Ok(Some(match answer {
            Ok(text) if text.is_empty() => Found::default(),
            Ok(text) => (vec![(text, Fields::new())], Vec::new()),
            Err(why) => (Vec::new(), self.warn(account, vec![Warning::new(String::new(), why)])),
        }))
    }

    /// The first few warnings, for the timeline. Each feature that is left out raises a notice.
    pub(super) fn warn(&self, account: &str, mut warnings: Vec<Warning>) -> Vec<Remark> {
        warnings.sort_by_key(|warning| !warning.path.is_empty());
        warnings.dedup();
        let remark = |warning: Warning| {
            let path = warning.path.clone();
            let why = warning.message();
            if !path.is_empty() {
                return Remark::Warning { path, text: why.value, codes: why.codes };
            }
            self.outages().note_coded(Kind::LeftOut.of(account, &why.value), Some(why.clone()));
            Remark::LeftOut { text: why.value, codes: why.codes }
        };
        warnings.into_iter().take(WARNINGS_MAX).map(remark).collect()
    }

    async fn obstacle_to(
        &self,
        ability: Ability,
        account: &str,
        call: &AccountCall<'_>,
    ) -> Result<Option<Message>, Error> {
        let (feature, needs_service) = match ability {
            Ability::SpeechInput => (Some(Feature::SPEECH), true),
            Ability::Transcription => (None, true),
            Ability::Screening => (Some(Feature::SCREENING), false),
            Ability::ConferenceExit => (Some(Feature::EXIT), false),
        };
        if let Some(feature) = feature
            && !call.switch.has_feature(feature).await?
        {
            return Ok(Some(message!(
                "the switch's scripts are too old: run `fipple switch install`"
            )));
        }
        let Some(renderer) = self.speech.renderer().filter(|_| cfg!(feature = "server")) else {
            let is_here = matches!(ability, Ability::SpeechInput | Ability::Screening);
            return Ok(is_here.then(|| message!("a router neither takes speech nor screens calls")));
        };
        let lacks_service = needs_service
            && !renderer.has_transcription(account).await?
            && !(ability == Ability::SpeechInput && wants_captions(call).await);
        Ok(lacks_service.then(|| message!("no transcription service is named")))
    }

    /// The service is asked once, although a slow step is decided again.
    async fn transcript(
        &self,
        account: &str,
        input: &SpokenInput,
        call: &AccountCall<'_>,
    ) -> Result<String, Message> {
        let ask = async || {
            let audio = read_copy(&call.switch, &input.file).await?;
            match self.speech.renderer() {
                // The demo's switch records what its script says as text.
                _ if wants_captions(call).await => {
                    Ok(String::from_utf8_lossy(&audio).trim().to_owned())
                }
                Some(renderer) => renderer.transcribe(account, &audio, input).await,
                None => Err(message!("the node is still starting")),
            }
        };
        let text = self.transcripts.answer(&input.file).get_or_init(ask).await.clone();
        text.map_err(|why| message!("the caller's speech has no transcript: {0}", why))
    }
}
