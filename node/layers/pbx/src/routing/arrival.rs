//! The one step that every call from a carrier takes before its callflow: it identifies the trunk,
//! finds the DID and normalizes the caller.

use std::net::IpAddr;
use std::time::Duration;

use fipple_base::Error;
use fipple_callflow::engine::{Cursor, Route};
use fipple_callflow::number::normalized;
use fipple_control::calls::AccountCall;
use fipple_control::switch::scripts::Link;
use fipple_protocol::call::DecidedStep;
use fipple_protocol::inert;

use super::did::{Arrival, Invite, Verdict, refused};
use super::origin::is_listed;
use super::{Position, Router, Rule, bare_step, hang_up};
use crate::accounts::Rejection;
use crate::carriers::refusals::{Reason, Refused};
use crate::carriers::senders::{Proof, Sender};
use crate::carriers::{DID_VARIABLE, caller_forms};
use crate::emergency_callback::CALLBACK_VARIABLE;
use crate::records::steps::{BLOCKED, NOTE_VARIABLE, Note};

/// How long a node that has just started does not take a number for unallocated: it may not have
/// all documents yet.
const DOCUMENTS_MISSING_FOR: Duration = Duration::from_secs(10);

/// The realm that `servers.xml` gives its calls.
const UNAPPROVED: &str = "[unapproved]";

/// Without this variable, `fipple_step.lua` refuses such a call.
const VETTED: &str = "fipple_vetted";

/// How a call begins.
pub(super) enum Entry {
    /// With variables for its first step.
    Callflow(Position, Vec<(String, String)>),
    /// It is refused, or the switch first has to store what the INVITE has turned out to mean.
    Steps(Vec<DecidedStep>),
}

impl Router {
    /// Begins a call that belongs to no account yet.
    pub(super) async fn receive(
        &self,
        call: &AccountCall<'_>,
        mut route: Route,
    ) -> Result<Entry, Error> {
        let Arrival { account, did, sender, default, .. } = match self.arrival(call).await? {
            Ok(arrival) => arrival,
            Err(refusals) => {
                tracing::warn!(
                    number = route.number,
                    carrier = call.origin.carrier,
                    "no account has the dialled number: add it to a callflow"
                );
                self.list(call, &refusals).await;
                let cursor = Cursor::start("none", route);
                return Ok(Entry::Steps(hang_up(&cursor, "UNALLOCATED_NUMBER")));
            }
        };
        let raw = call.channel.caller_id_number.as_str();
        // A number that the account reads correctly stays as it is.
        let e164 = sender.as_ref().and_then(|sender| sender.caller_in_e164(raw));
        let e164 = e164.filter(|it| *it != normalized(raw, &account.country));
        let callers: Vec<_> = e164.as_deref().into_iter().chain([raw]).collect();
        let numbers = (did.as_str(), default.as_deref());
        let device = self.awaiting_callback(&account, &did, Some(call)).await?;
        let Some(selection) = self
            .inbound_selection(&account, &callers, numbers, device.as_deref(), Some(call))
            .await?
        else {
            let mut steps = hang_up(&Cursor::start("blocked", route), "CALL_REJECTED");
            let note = Note { module: BLOCKED.to_owned(), ..Note::default() };
            steps[0].extras.variables = vec![
                ("fipple_account".to_owned(), account.id),
                (NOTE_VARIABLE.to_owned(), note.to_string()),
            ];
            return Ok(Entry::Steps(steps));
        };
        if let (Rule::Nothing, Some(sender)) = (&selection.rule, &sender) {
            self.list(call, &[refused(sender, &did, Reason::UnknownNumber)]).await;
        }
        let headers = sender.as_ref().and_then(|sender| sender.allowed_headers.clone());
        let headers = headers.map(|list| (fipple_callflow::ALLOWED_HEADERS.to_owned(), list));
        let vetted = (call.origin.realm == UNAPPROVED).then(|| (VETTED.into(), "true".into()));
        let callback = device.map(|_| (CALLBACK_VARIABLE.into(), "true".into()));
        let of_trunk: Vec<_> = headers.into_iter().chain(vetted).chain(callback).collect();
        let mut variables = Vec::new();
        if did != call.channel.destination_number {
            variables.push((DID_VARIABLE.to_owned(), did.clone()));
        }
        if let Some(e164) = &e164 {
            let exported = call.switch.variable("export_vars").await?.unwrap_or_default();
            variables.extend(caller_forms::variables(raw, e164, &exported));
            route.has_variables = true;
        }
        // The gateway and the dialplan do this for other calls.
        if sender.is_some_and(|it| it.proof == Proof::Server && it.requires_srtp) {
            variables.push(("rtp_secure_media".to_owned(), "mandatory".to_owned()));
        }
        let position = self.start(call, selection, route).await?;
        if variables.is_empty() {
            return Ok(Entry::Callflow(position, of_trunk));
        }
        variables.extend(of_trunk);
        variables.extend(self.voice(call, &account).await?.map(|it| ("sound_prefix".into(), it)));
        variables.push(("fipple_account".to_owned(), account.id));
        let mut steps =
            bare_step(&position.1, "set_profile_var", &format!("destination_number={did}"));
        steps[0].extras.variables = variables;
        Ok(Entry::Steps(steps))
    }

    /// Most calls are decided without reading their headers from the switch.
    pub(super) async fn arrival(&self, call: &AccountCall<'_>) -> Result<Verdict, Error> {
        let (origin, mut invite) = (&call.origin, Invite::to(&call.channel.destination_number));
        if !origin.account.is_empty() {
            let (account, did) = (self.account(&origin.account).await?, invite.dialed.to_owned());
            return Ok(Ok(Arrival { account, did, sender: None, default: None, is_certain: true }));
        }
        let address = origin.carrier.parse::<IpAddr>().ok();
        let mut senders = self.carriers.senders(&origin.carrier, &[]).await?;
        let is_operators = match address {
            Some(_) if origin.realm == UNAPPROVED => false,
            // The operator may have the same carrier as an account.
            Some(address) if !senders.is_empty() => {
                is_listed(&call.switch.global("fipple_carriers").await?, address)
            }
            _ => senders.is_empty(),
        };
        let realm = is_operators.then_some(origin.realm.as_str());
        let verdict = self.verdict(&invite, &senders, realm).await?;
        if verdict.as_ref().is_ok_and(|arrival| arrival.is_certain) {
            return Ok(verdict);
        }
        invite.variables = call.switch.variables("").await?;
        if address.is_some() && !is_operators {
            // See `fipple_resolver.lua`.
            let noted =
                call.switch.api(inert!("hash select/fipple_servers/{}", origin.carrier)).await?;
            let servers: Vec<_> =
                noted.split(' ').filter_map(|it| Some(it.split_once('=')?.0.to_owned())).collect();
            senders = self.carriers.senders(&origin.carrier, &servers).await?;
        }
        let verdict = self.verdict(&invite, &senders, realm).await?;
        if verdict.is_err() && self.started.elapsed() < DOCUMENTS_MISSING_FOR {
            let detail = format!("account for a call to {:?}", invite.dialed);
            return Err(Rejection::Unknown(detail).into());
        }
        Ok(verdict)
    }

    /// Only a call from the operator's carrier has a `realm`.
    pub(super) async fn verdict(
        &self,
        invite: &Invite<'_>,
        senders: &[Sender],
        realm: Option<&str>,
    ) -> Result<Verdict, Error> {
        match realm {
            Some(realm) => self.judge_for_all(invite, realm, senders).await,
            None => Box::pin(self.judge(invite, senders)).await,
        }
    }

    async fn list(&self, call: &AccountCall<'_>, refusals: &[Refused]) {
        if !refusals.is_empty()
            && let Ok(Some(source)) = call.switch.variable("sip_network_ip").await
        {
            for refused in refusals {
                refused.note(&call.switch, &source, self.host.clock.unix_ms()).await;
            }
        }
    }
}
