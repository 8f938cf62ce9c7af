//! Prepares the steps that an application sends for a new call, or for one that is up.
//!
//! They are stored on the call's switch like any callflow, and the dialplan starts the call at
//! their cursor. So no node has to stay up for them.

use fipple_base::Error;
use fipple_callflow::application::CHOSEN_NUMBER;
use fipple_callflow::engine::{Cursor, Fields, Program, Route};
use fipple_callflow::{placed_call, placed_cursor};
use fipple_control::calls::{AccountCall, SwitchStore};
use fipple_control::switch::scripts::Link;
use fipple_protocol::call::Place;
use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;

use super::expiry::KEPT_SECONDS;
use super::selection::{Rule, Selection};
use super::{DryRun, Router, Trial, programs};

/// How long a switch remembers the ID of a placed call at least, in seconds. Clients have given up
/// repeating a request by then.
const ATTEMPT_KEPT_SECONDS: u64 = 3_600;

/// Notes on a switch that a call is about to be placed there. The note expires like a callflow.
///
/// # Errors
/// If the switch cannot be reached.
pub async fn note_attempt(switch: &impl Link, call: &str, now_ms: u64) -> Result<(), Refusal> {
    let started = (now_ms / 1_000 + ATTEMPT_KEPT_SECONDS).saturating_sub(KEPT_SECONDS);
    switch.api(inert!("hash insert/{}/{}/{}", SwitchStore::STARTS, call, started)).await.map(drop)
}

/// Whether the switch has such a note.
///
/// # Errors
/// If the switch cannot be reached.
pub async fn was_attempted(switch: &impl Link, call: &str) -> Result<bool, Refusal> {
    let started = switch.api(inert!("hash select/{}/{}", SwitchStore::STARTS, call)).await?;
    Ok(started.trim().parse::<u64>().is_ok())
}

/// Steps for one call.
pub struct Staged {
    call: String,
    text: String,
    cursor: Cursor,
}

impl Staged {
    /// The channel variable that the dialplan takes the call's position from.
    pub const VARIABLE: &str = "fipple_resumes";

    /// The value of that variable.
    pub fn place(&self) -> String {
        Place { step: 0, cursor: self.cursor.to_string(), outcome: String::new() }.to_string()
    }

    /// Stores the steps.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn store(&self, switch: &impl Link) -> Result<(), Refusal> {
        let (realm, name, text) = (SwitchStore::CALLFLOWS, &self.cursor.program, &self.text);
        switch.api(inert!("hash insert/{}/{}/{}", realm, name, text)).await.map(drop)
    }

    /// Has them deleted once the call has ended. Before it has begun, that could be at once.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn tie_to_call(&self, switch: &impl Link) -> Result<(), Refusal> {
        let (realm, name, call) = (SwitchStore::CALLS, &self.cursor.program, &self.call);
        switch.api(inert!("hash insert/{}/{}/{}", realm, name, call)).await.map(drop)
    }
}

/// The route of a call that has just come from the dialplan, and the variables to clear on it.
pub(super) async fn first_route(
    call: &AccountCall<'_>,
) -> Result<(Route, Vec<(String, String)>), Refusal> {
    let number = call.channel.destination_number.clone();
    // An application cannot have touched a new SIP call, so most calls need no lookup.
    let is_new_sip_call = call.channel.epoch <= 1 && !call.origin.realm.is_empty();
    let chosen = if is_new_sip_call { None } else { call.switch.variable(CHOSEN_NUMBER).await? };
    let is_from_application = chosen.as_ref() == Some(&number);
    let cleared = Vec::from_iter(chosen.map(|_| (CHOSEN_NUMBER.to_owned(), String::new())));
    Ok((Route { number, is_from_application, ..Route::default() }, cleared))
}

impl Router {
    async fn compile_for(&self, account: &str, steps: Fields) -> Result<Program, Error> {
        self.compile_step(&Program::unallocated(self.account(account).await?), steps).await
    }

    /// The steps that replace those of a call, which has dialed `number`.
    ///
    /// # Errors
    /// If the documents cannot be read, or the steps are too large.
    pub async fn stage(
        &self,
        (account, call): (&str, &str),
        number: &str,
        steps: Fields,
    ) -> Result<Staged, Error> {
        let (name, text) = programs::encode_for(&self.compile_for(account, steps).await?, call)?;
        let route = Route {
            number: number.to_owned(),
            has_variables: true,
            is_from_application: true,
            ..Route::default()
        };
        Ok(Staged { call: call.to_owned(), text, cursor: Cursor::start(&name, route) })
    }

    /// The steps of a new call to `trial.number`, and how far the outbound policy lets it get.
    ///
    /// # Errors
    /// As for [`Router::stage`].
    pub async fn stage_new(
        &self,
        (trial, call): (Trial<'_>, &str),
        ring_seconds: u64,
        steps: Fields,
    ) -> Result<(Staged, DryRun), Error> {
        let (to, from) = (trial.number, trial.caller_number);
        let flow = placed_call(to, from, ring_seconds, steps);
        let program = self.compile_for(trial.account, flow).await?;
        let (name, text) = programs::encode_for(&program, call)?;
        let (account, rule) = (program.account.clone(), Rule::Callflow(String::new()));
        let first = Selection { rule, program, number: to.to_owned() };
        // The policy would pass on a caller's own number, but the application chose this one.
        let run = self.run_from(&account, first, Trial { caller_number: "", ..trial }).await?;
        Ok((Staged { call: call.to_owned(), text, cursor: placed_cursor(&name, to) }, run))
    }
}
