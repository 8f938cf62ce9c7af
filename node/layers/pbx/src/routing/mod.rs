//! Finds the callflow for each call of an account, and decides its steps.
//!
//! `arrival` receives a carrier's call, and `did` and `origin` find its account. `selection` and
//! `programs` find the callflow, `lookups` what a step has to know, and `voices` the language.
//! `pivot` asks web servers, on a router through a `relay`, and `speaking` finds the audio for
//! texts. `placing` prepares the steps that applications send, and `abilities` has what else they
//! need. The decision itself is made by
//! [`fipple_callflow::engine`], also for a `dry_run`.

mod abilities;
mod arrival;
mod blacklists;
mod consultation;
mod did;
mod dry_run;
mod expiry;
mod inbound;
mod key_states;
mod keys;
mod lookups;
mod origin;
pub mod outside;
pub mod pivot;
mod placing;
#[cfg(feature = "planted")]
mod planted;
mod programs;
mod recent;
mod relay;
#[cfg(feature = "server")]
pub(crate) mod screening;
mod selection;
mod skipped;
mod speaking;
mod voices;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};

use arrival::Entry;
use async_trait::async_trait;
pub use dry_run::{DryRun, End, Trial};
pub(crate) use expiry::Expiry;
use expiry::Starts;
use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::message::Message;
use fipple_callflow::application::LIMITED;
use fipple_callflow::application::Request;
use fipple_callflow::engine::{
    Account, Application, Cursor, Decision, Facts, Fields, Interruption, Node, Outcome, Program,
    Route, Then, Wanted, Write, explain, is_mid_speech, planned_after, uses_variables,
};
use fipple_callflow::policy::Verdict;
use fipple_callflow::{PREFIX, Routing, is_url, menu_choice, texts_after, user_of};
use fipple_cluster::net::{Host, Locked};
use fipple_control::calls::{AccountCall, Callflows};
use fipple_crdt::Error::{Storage, WritesRefused};
use fipple_model::{Device, EndpointKind, Party};
use fipple_protocol::call::{DecidedStep, Origin, StepExtras};
use fipple_protocol::inert::{Inert, plain_name, plain_value};
use fipple_protocol::peer::Refusal;
use fipple_protocol::{NodeId, inert};
use fipple_store::documents::{Documents, PerAccount, database_of};
pub use placing::{Staged, note_attempt, was_attempted};
use programs::Programs;
pub use selection::Rule;
use selection::Selection;
use serde_json::Value;
use tokio::time::Instant;
use voices::Voices;

pub(crate) use self::key_states::{KeyStates, Lamp};
use crate::accounts::Rejection;
use crate::ancestors::Chains;
use crate::carriers::{Carriers, caller_forms};
use crate::contacts::{self, ContactNumbers};
use crate::emergency_callback::EmergencyCaller;
use crate::events::Events;
use crate::media::Sounds;
use crate::rates::Rates;
use crate::records::steps::{NOTE_VARIABLE, Note, USER};
use crate::speech::Speech;
use crate::webhook_events::Announcer;

/// How often a decision may ask for more documents. A step needs two or three rounds: a group, its
/// users, their devices. Each transfer before it takes two more.
const LOOKS_MAX: usize = 40;

/// The dialplan context for calls that a phone transfers: see `deploy/freeswitch`.
const PHONE_CONTEXT: &str = "fipple_phones";

/// The channel variables with the `name` and `number` of a leg's own party begin with this.
const PARTY_PREFIX: &str = "fipple_party_";

/// Decides the steps of all calls that belong to accounts.
pub struct Router {
    documents: Documents,
    pub carriers: Carriers,
    pub chains: Chains,
    pub(crate) keys: Arc<KeyStates>,
    rates: Rates,
    sounds: Sounds,
    speech: Speech,
    events: Events,
    announcer: Announcer,
    host: Host,
    programs: Programs,
    /// With the country or time zone by which the numbers were read.
    routings: PerAccount<(String, Arc<Routing>)>,
    emergency_callers: PerAccount<Arc<[EmergencyCaller]>>,
    contacts: ContactNumbers,
    starts: Starts,
    /// The folder for recordings on each switch, and the run of the switch that has named it.
    folders: Mutex<BTreeMap<String, (u64, String)>>,
    voices: Voices,
    pivots: pivot::Pivots,
    /// By the name of the recording.
    transcripts: recent::Recent<Result<String, Message>>,
    started: Instant,
}

impl Router {
    pub(crate) fn new(
        host: Host,
        (documents, contacts): (Documents, ContactNumbers),
        (carriers, rates): (Carriers, Rates),
        keys: KeyStates,
        (sounds, speech): (Sounds, Speech),
        events: Events,
        announcer: Announcer,
    ) -> Self {
        let (programs, starts) = (Programs::default(), Starts::default());
        let (folders, voices) = (Mutex::default(), Voices::default());
        Self {
            host,
            chains: Chains::new(documents.clone()),
            documents,
            carriers,
            rates,
            keys: Arc::new(keys),
            sounds,
            speech,
            events,
            announcer,
            programs,
            routings: PerAccount::new(programs::ROUTINGS_KEPT),
            emergency_callers: PerAccount::new(programs::ROUTINGS_KEPT),
            contacts,
            starts,
            folders,
            voices,
            pivots: pivot::Pivots::default(),
            transcripts: recent::Recent::default(),
            started: Instant::now(),
        }
    }

    /// The callflow and the position of a call whose last step is done.
    async fn resume(&self, call: &AccountCall<'_>, cursor: &str) -> Result<Position, Error> {
        let cursor: Cursor = cursor.parse().map_err(|_| {
            let detail = "the switch has an unreadable position in a callflow".to_owned();
            Error::Damaged { file: format!("call {}", call.channel.uuid), detail }
        })?;
        let program = self.programs.load(&cursor.program, &call.switch).await?;
        match program {
            Some(program) => Ok((program, cursor)),
            // Somebody has reloaded mod_hash, which forgets everything.
            None => {
                tracing::warn!(call = call.channel.uuid, "the switch has lost a callflow");
                let gone = |_| Rejection::Unknown("account of a call that runs".to_owned());
                let account = Box::pin(self.arrival(call)).await?.map_err(gone)?.account;
                self.begin(call, &account, cursor.route).await
            }
        }
    }

    /// The callflow that a number selects, and its first step.
    async fn begin(
        &self,
        call: &AccountCall<'_>,
        account: &Account,
        route: Route,
    ) -> Result<Position, Error> {
        let Origin { device, actor, .. } = &call.origin;
        // The phone that has transferred the caller to this number could call it, too.
        let is_transferred = route.hops == 0 && !actor.is_empty();
        let is_trusted = route.is_trusted || !device.is_empty() || is_transferred;
        if is_trusted && let Some(key) = self.feature_selection(call, account, &route).await? {
            return self.start(call, key, route).await;
        }
        if let Some(mailbox) = Box::pin(self.mailbox_selection(call, account, &route)).await? {
            return self.start(call, mailbox, route).await;
        }
        let selection = self.selection(account, &route.number, is_trusted).await?;
        self.start(call, selection, route).await
    }

    async fn start(
        &self,
        call: &AccountCall<'_>,
        Selection { rule, program, number }: Selection,
        route: Route,
    ) -> Result<Position, Error> {
        if rule == Rule::Nothing {
            tracing::info!(account = program.account.id, number, "the number selects no callflow");
        }
        let (name, text) = programs::encode(&program)?;
        let now_ms = self.host.clock.unix_ms();
        let started_ms = now_ms.max(self.documents.expiry_ms());
        // Another switch may not have it yet, so it is stored even if this node knows it.
        let (stored, ()) = tokio::join!(
            call.switch.put(&name, &text),
            self.starts.note(&call.channel.switch, &name, &call.switch, started_ms),
        );
        stored?;
        let program = Arc::new(program);
        self.programs.keep(&name, program.clone());
        Ok((program, Cursor::start(&name, Route { number, ..route })))
    }

    /// The steps that a web server has sent for a call, and the first of them. `None` if they are
    /// too large, however often the server is asked. `request` is the ID of its request, if any.
    async fn follow(
        &self,
        call: &AccountCall<'_>,
        before: &Program,
        (first, route): (Fields, Route),
        request: Option<String>,
    ) -> Result<Option<Position>, Error> {
        let program = self.compile_step(before, first).await?;
        let Ok((name, text)) = programs::encode_for(&program, &call.channel.uuid) else {
            return Ok(None);
        };
        let note = async {
            let Some(request) = request else { return Ok(()) };
            call.set_variables(inert!("{}={} {}", pivot::ANSWERED, request, name)).await
        };
        tokio::try_join!(call.switch.put_for_call(&name, &text), note)?;
        let program = Arc::new(program);
        self.programs.keep(&name, program.clone());
        Ok(Some((program, Cursor::start(&name, route))))
    }

    /// The steps that an earlier owner has got for this request, with their name.
    async fn answered(
        &self,
        call: &AccountCall<'_>,
        facts: &Facts,
    ) -> Result<Option<(Arc<Program>, String)>, Error> {
        let noted = facts.variable(pivot::ANSWERED).split_once(' ');
        let Some((_, name)) = noted.filter(|(id, _)| *id == pivot::id_in(facts)) else {
            return Ok(None);
        };
        let program = self.programs.load(name, &call.switch).await?;
        Ok(program.map(|program| (program, name.to_owned())))
    }

    async fn steps(&self, call: &AccountCall<'_>) -> Result<Vec<DecidedStep>, Error> {
        let outcome = call.place.as_ref().map(|place| Outcome::read(&place.outcome));
        let mut outcome = outcome.unwrap_or_default();
        let inherited = self.inherited(call).await?;
        let mut is_inherited = inherited.is_some();
        let ((mut program, mut cursor), mut variables) = match (&call.place, inherited) {
            (Some(place), _) => (self.resume(call, &place.cursor).await?, Vec::new()),
            (None, Some((position, last))) => {
                outcome = last;
                (position, vec![(consultation::INHERITED.to_owned(), String::new())])
            }
            (None, None) => {
                let (route, cleared) = placing::first_route(call).await?;
                let Origin { account, device, actor, .. } = &call.origin;
                // A transferred caller has already talked to somebody in the account.
                if account.is_empty() || (device.is_empty() && actor.is_empty()) {
                    match Box::pin(self.receive(call, route)).await? {
                        Entry::Callflow(position, variables) => {
                            (position, [cleared, variables].concat())
                        }
                        Entry::Steps(steps) => return Ok(steps),
                    }
                } else {
                    (self.begin(call, &self.account(account).await?, route).await?, cleared)
                }
            }
        };
        let mut result =
            if is_inherited { Note::default() } else { result_of(&program, &cursor, &outcome) };
        let mut facts = self.facts(call, &program, &cursor).await?;
        let mut is_pivots = false;
        // The request whose steps follow, and those steps if an earlier owner has got them.
        let mut request_id = None;
        let mut answered: Option<(Arc<Program>, String)> = None;
        for _ in 0..LOOKS_MAX {
            let Some((decision, verdicts)) = decide(&program, &cursor, &outcome, &facts) else {
                break;
            };
            if is_inherited && consultation::continues_step(&decision, &cursor) {
                cursor.memory.clear();
                is_inherited = false;
                continue;
            }
            let Decision { writes, then, passed } = decision;
            if !matches!(then, Then::Look(_)) {
                result.remarks.extend(self.skipped(&program, passed).await);
            }
            for denial in verdicts.into_iter().filter_map(Result::err) {
                let (account, number) = (&program.account.id, &denial.number);
                tracing::info!(call = facts.call, account, number, "call refused: {denial}");
                result.denial = format!("{number} {denial}");
            }
            if writes.iter().any(|it| !it.is_new) && call.switch.variable(LIMITED).await?.is_some()
            {
                tracing::info!(
                    call = facts.call,
                    "a limited API key's call cannot change settings"
                );
                return Ok(hang_up(&cursor, "CALL_REJECTED"));
            }
            for write in writes {
                match self.write(&program.account.id, write).await {
                    // Retrying would leave the caller in silence until somebody fixes the disk.
                    Err(Error::Documents(error @ (WritesRefused { .. } | Storage { .. }))) => {
                        tracing::warn!(call = facts.call, %error, "cannot save a caller's change");
                        return Ok(hang_up(&cursor, "NORMAL_TEMPORARY_FAILURE"));
                    }
                    written => written?,
                }
            }
            match then {
                Then::Run(application, next) => {
                    result.passed = passed_user(&program, &cursor, &next)
                        .filter(|step| !skipped::is_among(&result.remarks, step))
                        .map_or("", Node::id)
                        .to_owned();
                    // Only now, because the engine has to render the caller's first text first.
                    if let Some(renderer) = self.speech.renderer().filter(|_| is_pivots) {
                        renderer.prepare(&program.account.id, texts_after(&program, next.node));
                    }
                    let first = (application, next);
                    let planned = plan(&program, &first, &facts);
                    let mut steps = vec![for_switch(call, &program, first, result)];
                    variables.extend(contacts::variable(&facts));
                    steps[0].extras.variables.splice(..0, variables);
                    // A call can begin in the middle of a callflow: see `Place::step`.
                    if call.channel.done == 0
                        && let Some(folder) = self.voice(call, &program.account).await?
                    {
                        steps[0].extras.variables.push(("sound_prefix".to_owned(), folder));
                    }
                    let planned = planned.into_iter();
                    steps.extend(
                        planned.map(|step| for_switch(call, &program, step, Note::default())),
                    );
                    return Ok(steps);
                }
                Then::Route(route) => {
                    (program, cursor) = self.begin(call, &program.account, route).await?;
                    facts = self.facts(call, &program, &cursor).await?;
                    outcome = Outcome::default();
                }
                Then::Follow(first, route) => {
                    let position = match answered.take() {
                        Some((program, name)) => Some((program, Cursor::start(&name, route))),
                        None => {
                            self.follow(call, &program, (first, route), request_id.take()).await?
                        }
                    };
                    (program, cursor) = match position {
                        Some(position) => position,
                        None => break,
                    };
                    (outcome, is_pivots) = (Outcome::default(), true);
                }
                Then::Look(wanted) => {
                    let since = tokio::time::Instant::now();
                    for one in wanted {
                        if let Wanted::Pivot(request) = &one {
                            let request: Request =
                                serde_json::from_str(request).unwrap_or_default();
                            answered = Box::pin(self.answered(call, &facts)).await?;
                            let (first, remarks) = match answered {
                                // Any step makes the engine follow.
                                Some(_) => (Some(stand_in()), Vec::new()),
                                None => {
                                    Box::pin(self.pivot(&program.account.id, &request, &facts))
                                        .await
                                }
                            };
                            request_id = first.as_ref().map(|_| pivot::id_in(&facts));
                            result.remarks.extend(remarks);
                            variables
                                .extend(request.consumed.into_iter().map(|it| (it, "".into())));
                            let found = first.map(|first| (String::new(), first));
                            facts.live.insert(one, Vec::from_iter(found));
                            continue;
                        }
                        let asked = self.for_application(&program.account.id, &one, call);
                        if let Some((found, remarks)) = Box::pin(asked).await? {
                            result.remarks.extend(remarks);
                            facts.live.insert(one, found);
                            continue;
                        }
                        let audio = self.audio(&program.account, &one, call, since).await?;
                        let (found, remark) = match audio {
                            Some(audio) => audio,
                            None => (self.look(&program.account, &one, Some(call)).await?, None),
                        };
                        result.remarks.extend(remark.filter(|it| !result.remarks.contains(it)));
                        facts.live.insert(one, found);
                    }
                }
                Then::GiveUp => break,
            }
        }
        let target = call.switch.fallback().await?;
        tracing::error!(
            call = call.channel.uuid,
            number = cursor.route.number,
            "the callflow never comes to a step: sending the call to the fallback, {target}"
        );
        Ok(bare_step(&cursor, "transfer", &target))
    }

    async fn facts(
        &self,
        call: &AccountCall<'_>,
        program: &Program,
        cursor: &Cursor,
    ) -> Result<Facts, Error> {
        let channel = &call.channel;
        let (number, caller_name) = self.caller(call, &program.account).await?;
        let number = self.as_extension(&program.account, &call.origin.device, number).await;
        let uses_variables = uses_variables(program, cursor);
        // A transfer starts a new route, which does not say whether the caller was normalized.
        let may_have_forms = !call.origin.actor.is_empty()
            && call.origin.device.is_empty()
            && !number.starts_with('+');
        let (mut all, bridged_seconds) =
            match uses_variables || may_have_forms || is_mid_speech(program, cursor) {
                true => call.switch.variables_and_bridge(channel.epoch).await?,
                false => Default::default(),
            };
        let forms = all.get(caller_forms::VARIABLE);
        let (caller_number, raw_caller_number) =
            match forms.and_then(|forms| caller_forms::in_e164(&number, forms)) {
                Some(e164) => (e164.to_owned(), Some(number)),
                None => (number, None),
            };
        let contact_name = match call.origin.device.as_str() {
            "" => {
                Box::pin(self.contacts.name_of(&self.documents, &program.account, &caller_number))
                    .await
            }
            _ => None,
        };
        // Another switch sends the name that phones show. A contact's must not reach a trunk.
        let received = raw_caller_number.as_ref().unwrap_or(&caller_number);
        let is_contacts = contact_name.is_some()
            && ![received.as_str(), "Anonymous"].contains(&caller_name.as_str())
            && Box::pin(call.switch.variable("fipple_remote_phone")).await?.is_some();
        let caller_name = if is_contacts { received.clone() } else { caller_name };
        let interruption = Interruption::of_channel(&all);
        all.retain(|_, _| uses_variables);
        let variables = all
            .iter()
            .filter_map(|(name, value)| {
                Some((name.strip_prefix(PREFIX)?.to_owned(), plain_value(value)))
            })
            .collect();
        Ok(Facts {
            call: channel.uuid.clone(),
            step: channel.done.saturating_add(1),
            now_ms: self.documents.wall_ms(),
            caller_number,
            raw_caller_number,
            caller_name,
            contact_name,
            device: Some(call.origin.device.clone()).filter(|device| !device.is_empty()),
            actor: Some(call.origin.actor.clone()).filter(|device| !device.is_empty()),
            is_answered: channel.answered_at_ms.is_some() || channel.state == "active",
            variables,
            channel: all,
            bridged_seconds,
            interruption,
            switch: channel.switch.clone(),
            sounds: self.folder(call).await?,
            context: PHONE_CONTEXT.to_owned(),
            live: BTreeMap::new(),
        })
    }

    /// The number and name of the caller. The channel of a party that was called, and then
    /// transferred or made to dial, names somebody else. So can that of a transferred caller, if a
    /// node has read it after a pickup or a queue.
    async fn caller(
        &self,
        call: &AccountCall<'_>,
        account: &Account,
    ) -> Result<(String, String), Error> {
        let (channel, device) = (&call.channel, &call.origin.device);
        let own = || (channel.caller_id_number.clone(), channel.caller_id_name.clone());
        let is_inbound = channel.direction != "outbound";
        if is_inbound && (!device.is_empty() || call.origin.actor.is_empty()) {
            return Ok(own());
        }
        if !device.is_empty()
            && let Some(entry) = self.documents.get(&database_of(&account.id), device).await?
            && let fields = entry.fields()
            && let device = Device::new(device, &fields)
            && let Some(username) = device.sip_username()
        {
            return Ok((username.to_owned(), device.name().to_owned()));
        }
        let mut party = call.switch.variables(PARTY_PREFIX).await?;
        // A trunk has to get a withheld number, which only the channel has.
        let number = party.remove("number").filter(|it| !is_inbound || it != "anonymous");
        let Some(number) = number else { return Ok(own()) };
        // Without a name, the switch would send the one in the leg's swapped caller profile.
        let name = party.remove("name").map_or_else(|| number.clone(), |name| plain_name(&name));
        Ok((number, name))
    }

    /// The extension of a phone that calls under its SIP username, which depends on the node that
    /// has created it. Any other number stays, such as one that a PBX behind the phone has chosen.
    #[boxed]
    async fn as_extension(&self, account: &Account, device: &str, number: String) -> String {
        let database = database_of(&account.id);
        // This must not fail a call that needs no documents.
        let read = async |id: &str| match id {
            "" => None,
            id => Some(self.documents.get(&database, id).await.ok()??.fields()),
        };
        let Some(device) = read(device).await else { return number };
        if Device::new("", &device).sip_username() != Some(number.as_str()) {
            return number;
        }
        let user = read(user_of(&device)).await;
        let extension = Party::of(&device, user.as_ref(), &account.fields).extension();
        extension.map_or(number, |extension| Inert::number(extension).into())
    }

    /// The folder for fipple's recordings on the call's switch.
    async fn folder(&self, call: &AccountCall<'_>) -> Result<String, Error> {
        let (switch, run) = (&call.channel.switch, call.switch.run());
        let known = self.folders.locked().get(switch).cloned();
        if let Some((_, folder)) = known.filter(|(known, _)| Some(*known) == run) {
            return Ok(folder);
        }
        let folder = format!("{}/fipple", call.switch.global("recordings_dir").await?);
        self.folders.locked().extend(run.map(|run| (switch.clone(), (run, folder.clone()))));
        Ok(folder)
    }

    /// The folder with the sounds in the caller's language.
    async fn voice(
        &self,
        call: &AccountCall<'_>,
        account: &Account,
    ) -> Result<Option<String>, Error> {
        let database = database_of(&account.id);
        let read = async |document: &str| {
            let entry = match document {
                "" => None,
                document => self.documents.get(&database, document).await?,
            };
            Ok::<_, Error>(entry.map(|entry| entry.fields()).unwrap_or_default())
        };
        let device = read(&call.origin.device).await?;
        let user = read(user_of(&device)).await?;
        let language = Party::of(&device, Some(&user), &account.fields).language();
        let language = language.unwrap_or_default();
        Ok(self.voices.folder(&call.channel.switch, &call.switch, language).await?)
    }

    /// Carries out a change that a callflow makes, such as switching on do not disturb. Repeating
    /// it changes nothing.
    async fn write(&self, account: &str, write: Write) -> Result<(), Error> {
        let Value::Object(fields) = write.fields else { return Ok(()) };
        let database = database_of(account);
        #[cfg(feature = "planted")]
        let fields =
            planted::written(&self.host, &self.documents, (&database, &write.document), fields)
                .await?;
        let edit = if write.is_new {
            fipple_crdt::Edit::Create(fields)
        } else {
            fipple_crdt::Edit::Patch(fields)
        };
        match self.documents.write(fipple_crdt::Write::new(database, write.document, edit)).await {
            Ok(_)
            // Somebody has deleted the document during the call.
            | Err(Error::Documents(fipple_crdt::Error::NotFound { .. }))
            // The node that owned the call before has created it.
            | Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => Ok(()),
            Err(error) => Err(error),
        }
    }
}

/// A callflow, and where a call is in it.
type Position = (Arc<Program>, Cursor);

/// An application, and where the call is while it runs.
type EngineStep = (Application, Cursor);

#[async_trait]
impl Callflows for Router {
    fn deciders(&self, origin: &Origin) -> Option<BTreeSet<NodeId>> {
        // Only who keeps all accounts knows whose number a carrier's call is for. For others, an
        // account without a name is one that they do not keep.
        self.documents.replicas(&database_of(&origin.account))
    }

    async fn keeps_callee(&self, origin: &Origin, dialed: &str) -> bool {
        let account = self.callee(&origin.carrier, &origin.realm, dialed).await.ok().flatten();
        account.is_some_and(|account| self.documents.keeps_whole(&database_of(&account)))
    }

    async fn decide(&self, call: &AccountCall<'_>) -> Result<Option<DecidedStep>, Refusal> {
        Ok(self.plan(call).await?.into_iter().next())
    }

    async fn plan(&self, call: &AccountCall<'_>) -> Result<Vec<DecidedStep>, Refusal> {
        self.steps(call).await.map_err(|error| match error {
            Error::Refused(refusal) => refusal,
            other => Refusal::Overloaded { detail: other.to_string() },
        })
    }
}

/// Lets the engine decide; none if a callflow makes it panic, which other calls must not feel.
fn decide(
    program: &Program,
    cursor: &Cursor,
    outcome: &Outcome,
    facts: &Facts,
) -> Option<(Decision, Vec<Verdict>)> {
    let decision = catch_unwind(AssertUnwindSafe(|| explain(program, cursor, outcome, facts)));
    decision.inspect_err(|_| tracing::error!(call = facts.call, "the callflow panicked")).ok()
}

/// The steps that follow one without a decision. A panic is left to the turn of its step.
fn plan(program: &Program, step: &EngineStep, facts: &Facts) -> Vec<EngineStep> {
    catch_unwind(AssertUnwindSafe(|| planned_after(program, step, facts))).unwrap_or_default()
}

/// A step with the variables for call records and stories. `result` is that of the step before.
fn for_switch(
    call: &AccountCall<'_>,
    program: &Program,
    (Application { name, argument, mut variables }, cursor): EngineStep,
    result: Note,
) -> DecidedStep {
    // Call records and the legs of the call need it.
    if call.origin.account.is_empty() {
        variables.push(("fipple_account".to_owned(), program.account.id.clone()));
    }
    // After a skipped last step, the hangup has that step's position.
    let at = program.nodes.get(cursor.node as usize);
    let note = match at.filter(|at| name != "hangup" || !skipped::is_among(&result.remarks, at)) {
        Some(at) => Note { module: at.module.clone(), document: named_by(at).to_owned(), ..result },
        None => result,
    };
    variables.push((NOTE_VARIABLE.to_owned(), note.to_string()));
    let extras = StepExtras { cursor: cursor.to_string(), variables };
    DecidedStep { application: name, argument, extras }
}

/// The document after which a step is called in timelines and searches.
fn named_by(step: &Node) -> &str {
    let mut members = step.settings().endpoints();
    let group = members.find(|member| member.kind_in_step() == EndpointKind::Group);
    // A URL can have a password or a token, and employees read timelines.
    group.map_or(if is_url(step.id()) { "" } else { step.id() }, |group| group.id())
}

/// What the story of a call says about the result of its last step.
fn result_of(program: &Program, cursor: &Cursor, outcome: &Outcome) -> Note {
    let step = program.nodes.get(cursor.node as usize);
    let choice = step.and_then(|step| menu_choice(step, &cursor.memory, &outcome.digits));
    let keys = choice.unwrap_or_default().to_owned();
    let cause = if outcome.was_answered() { String::new() } else { outcome.disposition.clone() };
    Note { keys, cause, ..Note::default() }
}

/// The user's step that leads to the next one without having rung a phone.
fn passed_user<'a>(program: &'a Program, last: &Cursor, next: &Cursor) -> Option<&'a Node> {
    let has_run = |index: usize| index == last.node as usize && !last.memory.is_empty();
    let mut steps = program.nodes.iter().enumerate().filter(|_| next.node != last.node);
    let parent = steps.find(|(_, step)| step.children.values().any(|child| *child == next.node));
    let passed = parent.filter(|(index, step)| step.module == USER && !has_run(*index));
    passed.map(|(_, step)| step)
}

fn stand_in() -> Fields {
    Fields::from_iter([("module".to_owned(), "noop".into())])
}

fn hang_up(cursor: &Cursor, cause: &str) -> Vec<DecidedStep> {
    bare_step(cursor, "hangup", cause)
}

/// A step that is no part of the callflow.
fn bare_step(cursor: &Cursor, application: &str, argument: &str) -> Vec<DecidedStep> {
    let extras = StepExtras { cursor: cursor.to_string(), variables: Vec::new() };
    vec![DecidedStep { application: application.to_owned(), argument: argument.to_owned(), extras }]
}
