//! What both forms of the call API check and do.

use std::sync::Arc;

use axum::http::StatusCode;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_callflow::application::{Callback, Occasion, Request};
use fipple_callflow::channel_variables;
use fipple_callflow::engine::Fields;
use fipple_callflow::number::normalized;
use fipple_cluster::APPLICATIONS_FORMAT;
use fipple_model::{Account, Document, Step};
use fipple_pbx::accounts::types::API_KEY;
use fipple_pbx::accounts::{Caller, Problems, Rejection};
use fipple_pbx::routing::{Staged, Trial};
use fipple_protocol::peer::{IdempotencyKey, OriginateCommand, PhoneDials};
use fipple_services::delivery::applications::older_member;
use fipple_services::runtime::calls::placing::{NewCall, call_id, place};
use fipple_services::runtime::calls::state::{CallState, get};
use fipple_services::runtime::calls::steering::{PHONE_CONTEXT, limits_of};
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::state::ApiState;
use fipple_services::runtime::web_client::request::target;
use fipple_services::runtime::web_client::{Purpose, permitted};
use fipple_store::documents::database_of;
use serde_json::json;

use crate::calls::dry_run::authorize_placed;

/// How long a call rings by default, and at most, in seconds, as at Twilio.
pub(super) const RING_S: u64 = 60;
pub(super) const RING_MAX_S: u64 = 600;

/// How much longer the first half of the loopback waits, so that the second reports the cause.
const SETUP_S: u64 = 30;

/// The longest URL, in bytes, as in a step.
const URL_MAX_BYTES: usize = 2_048;

/// An account whose application sends a request.
pub(super) struct Tenant {
    pub(super) state: Arc<ApiState>,
    pub(super) caller: Caller,
    pub(super) account: String,
    pub(super) realm: String,
    /// The key that signs requests to its servers; empty for none.
    pub(super) api_key_id: String,
    /// Its external caller ID number.
    main_number: String,
}

/// A call that an application wants.
pub(super) struct Wish {
    pub(super) to: String,
    /// Empty for the account's number.
    pub(super) from: String,
    pub(super) ring_seconds: u64,
    /// How long it may last once it is answered.
    pub(super) longest_seconds: Option<u64>,
    pub(super) steps: Fields,
    pub(super) variables: Fields,
    /// Its fields are still to be filled in.
    pub(super) status: Option<(Request, Vec<Occasion>)>,
    pub(super) key: Option<IdempotencyKey>,
}

pub(super) fn invalid(field: &str, why: Message) -> Failure {
    Rejection::Invalid(Problems::coded(field, "invalid", why)).into()
}

impl Tenant {
    /// Requests are signed with the key that is named, or else with the one that the caller uses.
    pub(super) async fn of(
        state: &Arc<ApiState>,
        (caller, account): (&Caller, &str),
        named_key: Option<&str>,
    ) -> Result<Self, Failure> {
        let database = database_of(account);
        if !state.documents.keeps_whole(&database) {
            return Err(Rejection::Elsewhere.into());
        }
        let used = match caller {
            Caller::Member(session) if session.account == account => Some(&*session.subject),
            _ => None,
        };
        let key = match named_key.or(used).filter(|id| fipple_pbx::accounts::is_id(id)) {
            Some(id) => state.documents.get(&database, id).await?,
            None => None,
        };
        let key = key.filter(|entry| Document(&entry.fields()).is_a(API_KEY));
        if let Some(id) = named_key.filter(|_| key.is_none()) {
            let why = message!("the account has no API key with the ID {0}", id);
            return Err(invalid("api_key_id", why));
        }
        let fields =
            state.accounts.account(account).await?.map(|it| it.fields()).unwrap_or_default();
        let view = Account::new(account, &fields);
        Ok(Self {
            state: state.clone(),
            caller: caller.clone(),
            account: account.to_owned(),
            realm: view.realm().to_owned(),
            api_key_id: key.map(|entry| entry.document.clone()).unwrap_or_default(),
            main_number: view.settings().caller_id("external").number.to_owned(),
        })
    }

    /// Fails while a member would mishandle a call with these steps.
    pub(super) fn check_members(&self, steps: &Fields) -> Result<(), Failure> {
        self.check_format(steps, APPLICATIONS_FORMAT)
    }

    pub(super) fn check_format(&self, steps: &Fields, least: u32) -> Result<(), Failure> {
        let refusal = |why| Failure::coded(StatusCode::CONFLICT, "older_member", why);
        older_member(&self.state.cluster, Step(steps), least).map(refusal).map_or(Ok(()), Err)
    }

    /// Refuses a URL that no request could reach, before somebody answers and hears nothing.
    pub(super) async fn check_url(&self, field: &str, url: &str) -> Result<(), Failure> {
        let server = target(url).ok().filter(|_| url.len() <= URL_MAX_BYTES);
        let Some((server, _)) = server else {
            return Err(invalid(field, message!("must be an absolute HTTP or HTTPS URL")));
        };
        // The name may resolve by the time of the request.
        let Ok(all) = self.state.host.network.resolve(&server.address).await else { return Ok(()) };
        if permitted(&self.state.documents, Purpose::Server(&self.account), all).await?.is_empty() {
            let why = message!(
                "{0} is not a public address: an operator can allow it with `fipple account allow`",
                server.address
            );
            return Err(invalid(field, why));
        }
        Ok(())
    }

    /// Places a call. Also returns whether an earlier request has done that.
    pub(super) async fn place(&self, wish: Wish) -> Result<(CallState, bool), Failure> {
        let Self { state, account, .. } = self;
        self.check_members(&wish.steps)?;
        let country = state.accounts.country(account).await?;
        let from = if wish.from.is_empty() { &self.main_number } else { &wish.from };
        let (to, from) = (normalized(&wish.to, &country), normalized(from, &country));
        let is_dialed = |it: char| it.is_ascii_alphanumeric() || "+*#._-".contains(it);
        if to.is_empty() || to.len() > 64 || !to.chars().all(is_dialed) {
            return Err(invalid("to", "must be a phone number or an extension".into()));
        }
        let digits = from.strip_prefix('+').unwrap_or(&from);
        if !(1..=15).contains(&digits.len()) || !digits.bytes().all(|it| it.is_ascii_digit()) {
            return Err(invalid("from", "must be a phone number or an extension".into()));
        } else if !(1..=RING_MAX_S).contains(&wish.ring_seconds) {
            return Err(invalid("timeout", message!("must be 1 to {0} seconds", RING_MAX_S)));
        }
        let wrong = |why| invalid("custom_application_vars", why);
        let mut variables = channel_variables(&wish.variables).map_err(wrong)?;
        let id = call_id(state, account, wish.key.as_ref())?;
        let trial = Trial { account, device: None, caller_number: &from, number: &to };
        let (steps, run) =
            state.router.stage_new((trial, &id), wish.ring_seconds, wish.steps).await?;
        if let Err(refusal) = authorize_placed(state, trial, &run).await {
            // The call may have used up the credit since the first request.
            let earlier = match wish.key {
                Some(_) => {
                    fipple_services::runtime::calls::state::find(state, account, &id).await?
                }
                None => None,
            };
            return earlier.filter(|it| it.to == to).map(|it| (it, true)).ok_or(refusal);
        }
        variables.extend(wish.status.map(|(request, occasions)| {
            let fields = json!({
                "Account-ID": account,
                "Call-ID": id,
                "Direction": "outbound",
                "From": from,
                "To": to,
                "Custom-Application-Vars": wish.variables,
            });
            let (fields, api_key_id) = (fields.as_object().cloned(), self.api_key_id.clone());
            let request = Request { fields: fields.unwrap_or_default(), api_key_id, ..request };
            Callback::new(request, &occasions).variable(&id)
        }));
        variables.extend(wish.longest_seconds.map(|seconds| {
            ("execute_on_answer_fipple_placed".to_owned(), format!("sched_hangup:+{seconds}"))
        }));
        variables.extend(limits_of(&self.caller));
        variables.push((Staged::VARIABLE.to_owned(), steps.place()));
        // Otherwise the switch would end the loopback, and with it the steps, when they bridge.
        variables.push(("loopback_bowout".to_owned(), "false".to_owned()));
        let dials = PhoneDials {
            account: account.clone(),
            number: to.clone(),
            variables,
            ..Default::default()
        };
        let originate = OriginateCommand {
            switch: None,
            endpoint: format!("loopback/{to}/{PHONE_CONTEXT}"),
            flow: None,
            caller_id_name: Some(from.clone()),
            caller_id_number: Some(from),
            timeout_seconds: u32::try_from(wish.ring_seconds + SETUP_S).ok(),
            dials: Some(dials),
        };
        let (account, is_keyed, steps) = (account.clone(), wish.key.is_some(), Some(steps));
        let call = NewCall { account, id: id.clone(), is_keyed, originate, steps };
        let mut placed = place(state, call).await?;
        let is_repeated = placed.is_repeated;
        let call = match placed.call.take() {
            Some(call) => call,
            None => match get(state, &self.account, &id).await {
                Ok(call) => call,
                Err(unknown) => {
                    return Err(placed.answered().await.map_or_else(Into::into, |()| unknown));
                }
            },
        };
        if call.to != to && is_repeated {
            let message = "This Idempotency-Key has placed a call to another number.";
            return Err(Failure::new(StatusCode::CONFLICT, "key_reused", message));
        }
        Ok((call, is_repeated))
    }
}

/// The occasions with these names, in their order. By default only the end is reported.
pub(super) fn occasions<'a>(
    field: &str,
    names: impl Iterator<Item = &'a str> + Clone,
) -> Result<Vec<Occasion>, Failure> {
    let words = Occasion::OF_STATUS.map(Occasion::word);
    if names.clone().any(|name| !words.contains(&name)) {
        return Err(invalid(field, message!("must be one of {0}", words.join(", "))));
    }
    let wanted =
        Occasion::OF_STATUS.into_iter().filter(|it| names.clone().any(|name| name == it.word()));
    Ok(Some(Vec::from_iter(wanted))
        .filter(|all| !all.is_empty())
        .unwrap_or(vec![Occasion::Completed]))
}
