//! Checks the call rules of a device, user or account.

use fipple_base::{Error, message};
use fipple_callflow::engine::{Account, Facts, Wanted};
use fipple_callflow::policy::Reason;
use fipple_callflow::schema::Finding;
use fipple_callflow::{EXCEPTIONS_MAX, Numbering};
use fipple_model::{CallForward, CallRule, Device, Fields};
use fipple_store::documents::database_of;

use super::calls::looping;
use crate::accounts::types::{ACCOUNT, USER};
use crate::accounts::{Accounts, Place, is_id};
use crate::ancestors::Chains;
use crate::emergency_numbers::country;

pub(in crate::accounts) const EXCEPTIONS: &str = "call_forward.exceptions";

/// How many forwards are followed in search of a loop. Each takes a read.
const FORWARDS_MAX: usize = 10;

/// None unless the rule is on.
pub(in crate::accounts) fn rule_of(fields: &Fields, rule: CallRule) -> Option<CallForward<'_>> {
    Device::new("", fields).settings().call_rule(rule)
}

pub(in crate::accounts) fn has_rules(place: Place<'_>) -> bool {
    [ACCOUNT, USER, "device"].contains(&place.kind.name)
}

/// Whether a finding is about a rule that stays off, or keeps its target. Barring somebody's calls
/// must not fail because it also stops their forward.
pub(super) fn is_side_effect(finding: &Finding, before: &Fields, after: &Fields) -> bool {
    CallRule::at(&finding.path).is_some_and(|rule| {
        let [old, new] = [before, after].map(|it| rule_of(it, rule).map(CallForward::number));
        old == new && (finding.rule == "denied" || new.is_none() && finding.rule == "dangling")
    })
}

fn exception_finding(numbering: &Numbering, forward: CallForward<'_>) -> Option<Finding> {
    if forward.exceptions().count() > EXCEPTIONS_MAX {
        let why = message!("must have at most {0} numbers", EXCEPTIONS_MAX);
        return Some(Finding::new(EXCEPTIONS, "invalid", why));
    }
    let (place, number) = forward.exceptions().enumerate().find(|it| !numbering.is_caller(it.1))?;
    let why = message!("{0} is neither a colleague's extension nor a full phone number", number);
    let found = Finding::new(&format!("{EXCEPTIONS}.{place}"), "unusable", why);
    Some(Finding { cause: number.to_owned(), ..found })
}

impl Accounts {
    /// Needs the whole account.
    pub(super) async fn rule_findings(
        &self,
        place: Place<'_>,
        fields: &Fields,
    ) -> Result<Vec<Finding>, Error> {
        let always = Device::new("", fields).settings().forwarding().unwrap_or_default();
        let is_on = CallRule::ALL.iter().any(|rule| rule_of(fields, *rule).is_some());
        if !has_rules(place) || !is_on && !always.has_exceptions() {
            return Ok(Vec::new());
        }
        let numbering = self.numbering(place.account).await?;
        let mut found = Vec::from_iter(exception_finding(&numbering, always));
        for rule in CallRule::ALL {
            found.extend(self.target_finding(place, &numbering, fields, rule).await?);
        }
        Ok(found)
    }

    async fn target_finding(
        &self,
        place: Place<'_>,
        numbering: &Numbering,
        fields: &Fields,
        rule: CallRule,
    ) -> Result<Option<Finding>, Error> {
        let Some(forward) = rule_of(fields, rule) else { return Ok(None) };
        let path = format!("{}.number", rule.path());
        if forward.number().trim().is_empty() {
            let why = message!("enter a number, or turn forwarding off");
            return Ok(Some(Finding::new(&path, "required", why)));
        }
        let found = match numbering.party_at(forward.number()) {
            Some(party) => {
                let is_loop = party == place.id
                    || rule == CallRule::Always
                        && forward.is_unconditional()
                        && self.forwards_back(place, numbering, party).await?;
                is_loop.then(|| looping(&path))
            }
            None => self.forward_refusal(place, numbering, fields, forward).await?.map(|reason| {
                let why = message!("calls cannot be forwarded there: {0}", reason.message());
                Finding::new(&path, "denied", why)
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
            let forward = rule_of(&fields, CallRule::Always).filter(|it| it.is_unconditional());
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
