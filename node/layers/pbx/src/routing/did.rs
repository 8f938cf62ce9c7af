//! Decides which trunk an inbound call has come through, and which DID it is for.
//!
//! Several tenants can use one carrier, and any tenant can name it. So a DID's owner decides, and
//! what a tenant can write by itself counts only if nobody else has a claim.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_callflow::engine::Account;
use fipple_callflow::number::{DID_SOURCES, did_in, did_variable};

use super::Router;
use super::origin::is_within;
use crate::carriers::refusals::{Reason, Refused};
use crate::carriers::senders::{Proof, Sender};

/// How many trunks list one refused call. Each takes two commands, while the caller waits.
const LISTS_MAX: usize = 4;

/// What is known of a carrier's INVITE.
pub(super) struct Invite<'a> {
    /// The number that the switch has read: from `To` at a registered Contact, or else from the
    /// Request-URI.
    pub(super) dialed: &'a str,
    /// The channel's variables, if they have been read.
    pub(super) variables: BTreeMap<String, String>,
}

impl<'a> Invite<'a> {
    pub(super) fn to(dialed: &'a str) -> Self {
        Self { dialed, variables: BTreeMap::new() }
    }

    fn number_in(&self, source: &str) -> Option<String> {
        let wanted = did_variable(source)?;
        did_in(self.variables.iter().find(|(name, _)| name.eq_ignore_ascii_case(&wanted))?.1)
    }

    /// The numbers in the usual places, and then in those that these trunks name.
    fn numbers(&self, senders: &[Sender]) -> Vec<String> {
        let own: BTreeSet<_> = senders.iter().filter_map(|it| it.did_source.as_deref()).collect();
        let mut numbers = vec![self.dialed.to_owned()];
        for number in DID_SOURCES.into_iter().chain(own).filter_map(|it| self.number_in(it)) {
            if !numbers.contains(&number) {
                numbers.push(number);
            }
        }
        numbers
    }

    /// What may be the DID on one trunk, best first. A login is often the main number.
    fn dids(&self, sender: &Sender) -> Vec<String> {
        let mut numbers = match &sender.did_source {
            Some(source) => Vec::from_iter(self.number_in(source)),
            None => self.numbers(&[]),
        };
        numbers.sort_by_key(|number| sender.has_login(number));
        numbers
    }
}

/// Where an inbound call goes.
pub(super) struct Arrival {
    pub(super) account: Account,
    pub(super) did: String,
    /// None if the carrier is the operator's.
    pub(super) sender: Option<Sender>,
    /// The extension that gets the call if the DID has no callflow.
    pub(super) default: Option<String>,
    /// Whether no further header or trunk could change this.
    pub(super) is_certain: bool,
}

/// The error has the entries for the lists of refused calls.
pub(super) type Verdict = Result<Arrival, Vec<Refused>>;

/// The numbers in an INVITE, each with the account that owns it.
type Owners = [(String, Option<Account>)];

pub(super) fn refused(sender: &Sender, number: &str, reason: Reason) -> Refused {
    let Sender { account, trunk, .. } = sender.clone();
    Refused { account, trunk, number: number.to_owned(), reason }
}

fn is_one_account(senders: &[&Sender]) -> bool {
    senders.first().is_some_and(|first| senders.iter().all(|it| it.account == first.account))
}

impl Router {
    /// The operator's carrier reaches every account: by its DIDs, or else by its SIP realm.
    pub(super) async fn judge_for_all(
        &self,
        invite: &Invite<'_>,
        realm: &str,
        senders: &[Sender],
    ) -> Result<Verdict, Error> {
        for did in invite.numbers(senders) {
            let account = match self.number_owner(&did, &[]).await? {
                None => self.realm_owner(realm).await?,
                owner => owner,
            };
            if let Some(account) = account {
                let serves =
                    |it: &&Sender| it.proof != Proof::Server && is_within(&account, &it.account);
                let sender = senders.iter().find(serves).cloned();
                return Ok(Ok(Arrival { account, did, sender, default: None, is_certain: true }));
            }
        }
        Ok(Err(Vec::new()))
    }

    /// A trunk reaches its own account, and the DIDs of those below it.
    pub(super) async fn judge(
        &self,
        invite: &Invite<'_>,
        all: &[Sender],
    ) -> Result<Verdict, Error> {
        let countries = Vec::from_iter(all.iter().map(|it| &*it.home).collect::<BTreeSet<_>>());
        let mut owners = Vec::new();
        for number in invite.numbers(all) {
            let owner = self.number_owner(&number, &countries).await?;
            owners.push((number, owner));
        }
        let (mut senders, is_contested) = self.narrow(all, &owners).await?;
        let is_named = |it: &Sender| owners.iter().any(|(number, _)| it.has_login(number));
        senders.sort_by_key(|it| (!is_named(it), it.proof));
        let named = all.iter().filter(|it| is_named(it)).count();
        let mut refusals = Vec::new();
        for sender in senders {
            let is_identified = (all.len() == 1 && sender.proof != Proof::Server)
                || (named == 1 && is_named(sender));
            let verdict = match is_contested {
                true => Err(vec![refused(sender, invite.dialed, Reason::Ambiguous)]),
                false => self.judge_on(sender, is_identified, invite, &owners).await?,
            };
            match verdict {
                Ok(arrival) => return Ok(Ok(arrival)),
                Err(own) => refusals.extend(own),
            }
        }
        refusals.truncate(LISTS_MAX);
        if let Some((number, Some(owner))) = owners.iter().find(|(_, owner)| owner.is_some())
            && !all.iter().any(|it| it.proof == Proof::Contact || is_within(owner, &it.account))
        {
            refusals.extend(self.unknown_source(owner, number).await?);
        }
        Ok(Err(refusals))
    }

    /// The entry for a call to this account's DID that none of its trunks has delivered.
    pub(super) async fn unknown_source(
        &self,
        owner: &Account,
        did: &str,
    ) -> Result<Option<Refused>, Error> {
        let (trunk, number, reason) = (String::new(), did.to_owned(), Reason::UnknownSource);
        let provider = self.carriers.provider_of(&owner.id).await?;
        Ok(provider.map(|account| Refused { account, trunk, number, reason }))
    }

    /// The trunks with the best claim to a call, and whether their accounts contest it.
    async fn narrow<'a>(
        &self,
        all: &'a [Sender],
        owners: &Owners,
    ) -> Result<(Vec<&'a Sender>, bool), Error> {
        let mut senders: Vec<_> = all.iter().collect();
        if is_one_account(&senders) {
            return Ok((senders, false));
        }
        let approved: Vec<_> = all.iter().filter(|it| it.proof == Proof::Approval).collect();
        for (number, owner) in owners {
            if let Some(owner) = owner {
                senders.retain(|it| is_within(owner, &it.account));
                senders.sort_by_key(|it| it.account != owner.id);
                return Ok((senders, false));
            }
            let claimants = self.claimants(&approved, &[number.as_str()]).await?;
            if is_one_account(&claimants) && claimants[0].prefers(number) {
                return Ok((claimants, false));
            }
        }
        let numbers: Vec<_> = owners.iter().map(|(number, _)| number.as_str()).collect();
        let claimants = self.claimants(&senders, &numbers).await?;
        let is_contested = !is_one_account(&claimants);
        // Only approved trunks get a shared server's calls by a pattern.
        Ok(if claimants.is_empty() { (approved, false) } else { (claimants, is_contested) })
    }

    /// The trunks that have one of these numbers as their login, or in a callflow.
    async fn claimants<'a>(
        &self,
        senders: &[&'a Sender],
        numbers: &[&str],
    ) -> Result<Vec<&'a Sender>, Error> {
        let mut found = Vec::new();
        for &sender in senders {
            let routing = self.routing_of(&sender.account, &sender.home).await?;
            if numbers.iter().any(|it| sender.has_login(it) || routing.has_number(it)) {
                found.push(sender);
            }
        }
        Ok(found)
    }

    /// `is_identified`: the call can have come through no other trunk.
    async fn judge_on(
        &self,
        sender: &Sender,
        is_identified: bool,
        invite: &Invite<'_>,
        owners: &Owners,
    ) -> Result<Verdict, Error> {
        let owner_of = |did: &str| owners.iter().find(|it| it.0 == did)?.1.as_ref();
        let is_foreign =
            |did: &str| owner_of(did).is_some_and(|it| !is_within(it, &sender.account));
        let foreign = owners.iter().map(|(number, _)| number).find(|it| is_foreign(it));
        let default =
            sender.default_destination.as_ref().filter(|_| is_identified && foreign.is_none());
        let arrival = |account: Account, did: &str, is_certain: bool| Arrival {
            default: default.filter(|_| account.id == sender.account).cloned(),
            account,
            did: did.to_owned(),
            sender: Some(sender.clone()),
            is_certain: is_certain && sender.prefers(invite.dialed),
        };
        // At its Contact, the carrier itself has chosen this trunk, perhaps by forwarding the call.
        let is_at_contact = sender.proof == Proof::Contact;
        let is_bystander = sender.proof == Proof::Server && foreign.is_some();
        let dids = invite.dids(sender);
        for did in &dids {
            match owner_of(did) {
                Some(owner) if !is_foreign(did) => {
                    return Ok(Ok(arrival(owner.clone(), did, true)));
                }
                Some(_) if !is_at_contact && !sender.has_login(invite.dialed) => break,
                Some(_) if !is_at_contact => continue,
                _ => {}
            }
            let routing = self.routing_of(&sender.account, &sender.home).await?;
            if !is_bystander && routing.select(did, false).is_some() {
                return Ok(Ok(arrival(self.account(&sender.account).await?, did, is_at_contact)));
            }
        }
        let did = dids.first().map_or(invite.dialed, String::as_str);
        if default.is_some() {
            return Ok(Ok(arrival(self.account(&sender.account).await?, did, false)));
        }
        Ok(Err(match foreign {
            // Naming a server does not entitle a tenant to learn of other tenants' calls.
            Some(_) if is_bystander => Vec::new(),
            Some(number) => vec![refused(sender, number, Reason::ForeignNumber)],
            None if dids.is_empty() => vec![refused(sender, did, Reason::NoDid)],
            None => vec![refused(sender, did, Reason::UnknownNumber)],
        }))
    }
}
