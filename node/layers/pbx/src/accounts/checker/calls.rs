//! Checks where a document sends calls: forwards, transfers and ring groups.

use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_callflow::engine::{Account, Facts, Wanted};
use fipple_callflow::policy::Reason;
use fipple_callflow::schema::Finding;
use fipple_callflow::{Numbering, silent_exits};
use fipple_model::{CallForward, Callflow, Device, Fields, Group, Trunk};
use fipple_store::documents::database_of;

use crate::accounts::types::{ACCOUNT, CALLFLOW, RESOURCE, Type, USER};
use crate::accounts::{Accounts, Place, is_id};
use crate::ancestors::Chains;
use crate::emergency_numbers::country;

pub(super) const FORWARD_PATH: &str = "call_forward.number";

/// How many forwards are followed in search of a loop. Each takes a read.
const FORWARDS_MAX: usize = 10;

/// The forward of a device, user or account, if it is on.
pub(super) fn forward_of(fields: &Fields) -> Option<CallForward<'_>> {
    Device::new("", fields).settings().forwarding().filter(|it| it.is_enabled())
}

/// Colleagues may cover for each other, by ringing together or on failover.
fn is_unconditional(forward: CallForward<'_>) -> bool {
    forward.replaces_phone() && !forward.is_failover()
}

fn looping(path: &str) -> Finding {
    Finding::new(path, "loop", message!("leads back here: choose another destination"))
}

impl Accounts {
    /// Needs the whole account.
    pub(super) async fn call_finding(
        &self,
        place: Place<'_>,
        fields: &Fields,
    ) -> Result<Option<Finding>, Error> {
        match place.kind.name {
            ACCOUNT | USER | "device" => self.forward_finding(place, fields).await,
            CALLFLOW => self.transfer_finding(place, fields).await,
            "group" if Group(fields).members().next().is_none() => {
                let users = self.used_by(place).await?;
                Ok(users.iter().find(|it| it.collection == "callflows").map(|it| {
                    let why = message!("{0} uses this group, so it needs a member", it.name);
                    Finding::new("endpoints", "in_use", why)
                }))
            }
            _ => Ok(None),
        }
    }

    /// The calls that need these documents, although no document names them.
    pub(super) async fn lost_calls(
        &self,
        account: &str,
        kind: &Type,
        ids: &[String],
    ) -> Result<Vec<Message>, Error> {
        let (mut lost, mut trunks) = (Vec::new(), Vec::new());
        if ![CALLFLOW, RESOURCE].contains(&kind.name) {
            return Ok(lost);
        }
        self.each(account, kind.name, |id, fields| {
            let is_deleted = ids.iter().any(|it| it == id);
            if kind.name == RESOURCE {
                trunks.extend(Trunk::new(id, fields).takes_calls().then_some(is_deleted));
            } else if is_deleted {
                lost.extend(Callflow(fields).numbers().filter_map(|number| match number {
                    "no_match" => Some(message!("is the default route, which outbound calls take")),
                    _ => {
                        number.starts_with('+').then(|| message!("takes the calls to {0}", number))
                    }
                }));
            }
        })
        .await?;
        if trunks.contains(&true) && !trunks.contains(&false) {
            lost.push(message!("is the account's last SIP trunk"));
        }
        Ok(lost)
    }

    async fn transfer_finding(
        &self,
        place: Place<'_>,
        fields: &Fields,
    ) -> Result<Option<Finding>, Error> {
        let exits = silent_exits(Callflow(fields));
        if exits.is_empty() {
            return Ok(None);
        }
        let numbering = self.numbering(place.account).await?.with_callflow(place.id, fields);
        let found = exits.iter().find(|(_, step)| numbering.leads_to(*step, place.id));
        Ok(found.map(|(path, _)| looping(path)))
    }

    async fn forward_finding(
        &self,
        place: Place<'_>,
        fields: &Fields,
    ) -> Result<Option<Finding>, Error> {
        let Some(forward) = forward_of(fields) else { return Ok(None) };
        if forward.number().trim().is_empty() {
            let why = message!("enter a number, or turn forwarding off");
            return Ok(Some(Finding::new(FORWARD_PATH, "required", why)));
        }
        let numbering = self.numbering(place.account).await?;
        let found = match numbering.party_at(forward.number()) {
            Some(party) => {
                let is_loop = party == place.id
                    || is_unconditional(forward)
                        && self.forwards_back(place, &numbering, party).await?;
                is_loop.then(|| looping(FORWARD_PATH))
            }
            None => self.forward_refusal(place, &numbering, fields, forward).await?.map(|reason| {
                let why = message!("calls cannot be forwarded there: {0}", reason.message());
                Finding::new(FORWARD_PATH, "denied", why)
            }),
        };
        Ok(found.map(|it| Finding { cause: forward.number().to_owned(), ..it }))
    }

    async fn forwards_back(
        &self,
        place: Place<'_>,
        numbering: &Numbering,
        first: &str,
    ) -> Result<bool, Error> {
        let mut party = first;
        for _ in 0..FORWARDS_MAX {
            let fields = self.party_fields(place.account, party).await?;
            let forward = forward_of(&fields).filter(|it| is_unconditional(*it));
            match forward.and_then(|it| numbering.party_at(it.number())) {
                Some(next) if next == place.id => return Ok(true),
                Some(next) => party = next,
                None => break,
            }
        }
        Ok(false)
    }

    /// Asks the outbound policy as if the document were stored.
    async fn forward_refusal(
        &self,
        place: Place<'_>,
        numbering: &Numbering,
        fields: &Fields,
        forward: CallForward<'_>,
    ) -> Result<Option<Reason>, Error> {
        // A document that is only validated has no ID.
        const MEMBER: &str = "forwarder";
        let mut chain = Chains::new(self.documents().clone()).of(place.account).await?;
        let Some((id, own)) = chain.first_mut() else { return Ok(None) };
        if place.kind.name == ACCOUNT {
            own.clone_from(fields);
        }
        let account = Account {
            id: id.clone(),
            country: country(own),
            fields: own.clone(),
            ..Account::default()
        };
        let mut member = if place.kind.name == ACCOUNT { Fields::new() } else { fields.clone() };
        member.insert("pvt_type".to_owned(), place.kind.name.into());
        let mut documents = vec![(MEMBER.to_owned(), member)];
        if let Some(user) = Device::new("", fields).user_id() {
            documents.push((user.to_owned(), self.party_fields(place.account, user).await?));
        }
        let mut facts = Facts::default();
        facts.live.insert(Wanted::Accounts, chain);
        for document in documents {
            facts.live.insert(Wanted::Document(document.0.clone()), vec![document]);
        }
        Ok(numbering.forwarding_refusal(&account, (MEMBER, forward), facts))
    }

    /// Empty if there is no such document.
    async fn party_fields(&self, account: &str, id: &str) -> Result<Fields, Error> {
        if !is_id(id) {
            return Ok(Fields::new());
        }
        let entry = self.documents().get(&database_of(account), id).await?;
        Ok(entry.map(|entry| entry.fields()).unwrap_or_default())
    }
}
