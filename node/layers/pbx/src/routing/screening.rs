//! Decides the steps of a leg that an application screens: see `fipple_screening.lua`.
//!
//! Such a leg has no owner, so the node that is attached to its switch replies. The leg keeps its
//! own place and repeats its question, so the next node continues if this one dies.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use fipple_base::hex::to_hex;
use fipple_base::{Error, message};
use fipple_callflow::application::Warning;
use fipple_callflow::engine::Cursor;
use fipple_callflow::screening_cursor;
use fipple_cluster::net::Locked;
use fipple_control::calls::AccountCall;
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::call::{DecidedStep, Place};
use fipple_protocol::esl::{Event, names};
use fipple_protocol::inert;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::sync::watch;

use super::Router;
use crate::catalog::Catalog;

/// How many legs of a switch wait for a step, and how many are decided. Others ask again.
const LEGS_MAX: usize = 256;

/// What such a leg can run.
const APPLICATIONS: [&str; 9] = [
    "answer",
    "eval",
    "hangup",
    "loop_playback",
    "playback",
    "read",
    "respond",
    "send_dtmf",
    "sleep",
];

/// The length of a UUID.
const LEG_BYTES: usize = 36;

pub(crate) struct Screening {
    router: Arc<Router>,
    catalog: Catalog,
    /// By switch.
    waiting: Mutex<BTreeMap<String, BTreeSet<String>>>,
    woken: watch::Sender<()>,
}

#[async_trait]
impl SwitchService for Screening {
    fn subclasses(&self) -> &'static [&'static str] {
        &["fipple::screening"]
    }

    fn event(&self, switch: &str, event: Event<'_>) {
        let leg = event.get(names::UNIQUE_ID).map(|leg| leg.text().into_owned());
        let mut waiting = self.waiting.locked();
        let waiting = waiting.entry(switch.to_owned()).or_default();
        waiting.extend(leg.filter(|leg| leg.len() <= LEG_BYTES && waiting.len() < LEGS_MAX));
        self.woken.send_replace(());
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let mut woken = self.woken.subscribe();
        let mut deciding = BTreeSet::new();
        let mut replies = FuturesUnordered::new();
        loop {
            let mut legs = self.waiting.locked().remove(switch).unwrap_or_default();
            // The next question can come before the switch has confirmed the reply to the last.
            for leg in legs.clone() {
                if deciding.len() < LEGS_MAX && deciding.insert(leg.clone()) {
                    legs.remove(&leg);
                    replies.push(self.reply(switch, &api, leg));
                }
            }
            self.waiting.locked().entry(switch.to_owned()).or_default().extend(legs);
            tokio::select! {
                biased;
                Some(leg) = replies.next() => drop(deciding.remove(&leg)),
                _ = woken.changed() => {}
            }
        }
    }
}

impl Screening {
    pub(crate) fn new(router: Arc<Router>, catalog: Catalog) -> Self {
        Self { router, catalog, waiting: Mutex::default(), woken: watch::Sender::default() }
    }

    async fn reply(&self, switch: &str, api: &SwitchApi, leg: String) -> String {
        if let Err(error) = Box::pin(self.decide(switch, api, &leg)).await {
            tracing::warn!(switch, leg, %error, "a leg that is being screened has to wait");
        }
        leg
    }

    async fn decide(&self, switch: &str, api: &SwitchApi, leg: &str) -> Result<(), Error> {
        let call = AccountCall::of_leg(api, switch, leg, Place::default());
        let variables = call.switch.variables("fipple_").await?;
        let variable = |name: &str| variables.get(name).map_or("", String::as_str);
        let Some(place) = place_in(variable("question")) else { return Ok(()) };
        let done = place.step;
        if variable("reply").starts_with(&format!("{done}.")) {
            return Ok(());
        }
        let mut call = AccountCall::of_leg(api, switch, leg, place.clone());
        let (program, _) = self.router.resume(&call, &place.cursor).await?;
        // An edge's switch must not run the steps of other customers.
        if !self.catalog.may_serve(switch, &program.account.id) {
            return Ok(());
        }
        call.origin.account.clone_from(&program.account.id);
        let Some(step) = self.router.steps(&call).await?.into_iter().next() else { return Ok(()) };
        let step = self.permitted(&program.account.id, step);
        api.run(inert!("uuid_setvar {} fipple_reply {}", leg, reply(done, step))).await?;
        Ok(())
    }

    /// The leg has no callflow of its own, so a step that would need one bridges it instead.
    fn permitted(&self, account: &str, step: DecidedStep) -> DecidedStep {
        if APPLICATIONS.contains(&step.application.as_str()) {
            return step;
        }
        let why =
            message!("a party who is being screened cannot dial, record or join a conference");
        self.router.warn(account, vec![Warning::new(String::new(), why)]);
        DecidedStep { application: "hangup".into(), argument: "NORMAL_CLEARING".into(), ..step }
    }
}

/// Reads `<steps done> <cursor>`. The first question has the cursor of the leg's caller.
fn place_in(question: &str) -> Option<Place> {
    let (done, cursor) = question.split_once(' ')?;
    let step = done.parse().ok()?;
    let cursor: Cursor = cursor.parse().ok()?;
    let cursor = if step == 0 { screening_cursor(cursor) } else { cursor };
    Some(Place { step, cursor: cursor.to_string(), outcome: String::new() })
}

fn reply(done: u32, DecidedStep { application, argument, extras }: DecidedStep) -> String {
    let variables = extras.variables.iter().map(|(name, value)| format!("{name}={value}"));
    let texts = [argument, extras.cursor].into_iter().chain(variables);
    let words = Vec::from_iter(texts.map(|text| to_hex(text.as_bytes())));
    format!("{done}.{application}.{}", words.join("."))
}
