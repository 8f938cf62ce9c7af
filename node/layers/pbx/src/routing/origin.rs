//! Which account a call belongs to.

use std::net::IpAddr;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_base::boxed;
use fipple_callflow::application::Request;
use fipple_callflow::engine::Account;
use fipple_callflow::number::normalized;
use fipple_store::documents::{ACCOUNT_DATABASE, database_of};

use super::Router;
use super::did::Invite;
use crate::accounts::Rejection;
use crate::carriers::Network;
use crate::carriers::refusals::Refused;
use crate::carriers::senders::Proof;
use crate::emergency_numbers;
use crate::records::{Ended, Numbers, Record};
use crate::webhook_events::Announcement;

impl Router {
    /// The account that an inbound call is for, as far as the dialed number tells.
    pub(super) async fn callee(
        &self,
        carrier: &str,
        realm: &str,
        dialed: &str,
    ) -> Result<Option<String>, Error> {
        let senders = self.carriers.senders(carrier, &[]).await?;
        let realm = senders.is_empty().then_some(realm);
        Ok(match (self.verdict(&Invite::to(dialed), &senders, realm).await?, &senders[..]) {
            (Ok(arrival), _) => Some(arrival.account.id),
            // The DID is in a header.
            (_, [only]) if only.proof == Proof::Contact && !only.prefers(dialed) => {
                Some(only.account.clone())
            }
            _ => None,
        })
    }

    /// The account that has a DID, which may be in the national format of one of these countries.
    #[boxed]
    pub(super) async fn number_owner(
        &self,
        dialed: &str,
        countries: &[&str],
    ) -> Result<Option<Account>, Error> {
        for number in forms(dialed, countries) {
            if let Some(account) = self.owner_of("phone_number", &number).await? {
                return self.account(&account).await.map(Some);
            }
        }
        Ok(None)
    }

    pub(super) async fn realm_owner(&self, realm: &str) -> Result<Option<Account>, Error> {
        if realm.is_empty() {
            return Ok(None);
        }
        match self.owner_of("realm", &realm.to_ascii_lowercase()).await? {
            Some(account) => self.account(&account).await.map(Some),
            None => Ok(None),
        }
    }

    /// The account that has a value which exists only once.
    async fn owner_of(&self, index: &str, value: &str) -> Result<Option<String>, Error> {
        let claimants = self.documents.claimants(index, "", value).await?;
        let account =
            |database: &String| database.strip_prefix(ACCOUNT_DATABASE).map(str::to_owned);
        Ok(claimants.first().and_then(|claimant| account(&claimant.database)))
    }

    /// What a callflow has to know of an account.
    #[boxed]
    pub(crate) async fn account(&self, id: &str) -> Result<Account, Error> {
        let entry = self.documents.get(&database_of(id), id).await?;
        let entry = entry.ok_or_else(|| Rejection::Unknown(format!("account {id:?}")))?;
        let fields = entry.fields();
        let view = fipple_model::Account::new(id, &fields);
        Ok(Account {
            id: id.to_owned(),
            realm: view.realm().to_owned(),
            country: emergency_numbers::country(&fields),
            timezone: view.settings().timezone().unwrap_or_default().to_owned(),
            allowed: view.allowed_classes().map(str::to_owned).collect(),
            fields,
        })
    }
}

#[async_trait]
impl Numbers for Router {
    async fn check_complete(&self) -> Result<(), Error> {
        self.documents.check_complete().await
    }

    async fn account_for(&self, carrier: &str, dialled: &str) -> Result<Option<String>, Error> {
        self.callee(carrier, "", dialled).await
    }

    async fn refusal_for(&self, dialed: &str) -> Option<Refused> {
        let did = fipple_callflow::number::did_in(dialed)?;
        self.unknown_source(&self.number_owner(&did, &[]).await.ok()??, &did).await.ok()?
    }

    async fn user_of(&self, account: &str, device: &str) -> Option<String> {
        let entry = self.documents.get(&database_of(account), device).await.ok()??;
        let fields = entry.fields();
        // A user without a phone forwards calls under their own ID.
        let own = (fipple_model::Document(&fields).kind() == "user").then_some(device);
        own.or(fipple_model::Device::new(device, &fields).user_id()).map(str::to_owned)
    }

    async fn document(&self, account: &str, id: &str) -> Option<fipple_model::Fields> {
        Some(self.documents.get(&database_of(account), id).await.ok()??.fields())
    }

    async fn callflow_at(&self, account: &str, number: &str) -> Option<fipple_model::Fields> {
        Some(self.documents.holder(&database_of(account), "number", number).await.ok()??.fields())
    }

    async fn contact_name(&self, account: &str, number: &str) -> Option<String> {
        let account = self.account(account).await.ok()?;
        Box::pin(self.contacts.name_of(&self.documents, &account, number)).await
    }

    async fn ended(&self, legs: Vec<Ended>) -> Result<(), Error> {
        let announcement = |leg: Ended| {
            let Ended { account, uuid, call, switch, event } = leg;
            let mut content = event.clone();
            content["switch"] = switch.as_str().into();
            self.events.publish("call_record", &account, &uuid, content);
            Announcement { account, id: uuid, group: call, switch, event }
        };
        self.announcer.announce(legs.into_iter().map(announcement).collect()).await
    }

    async fn call_back(&self, due: Vec<(String, Request)>) -> Result<(), Error> {
        self.announcer.announce(due.into_iter().map(Announcement::of_callback).collect()).await
    }

    async fn rated(&self, records: &[Record]) -> Result<(), Error> {
        self.announcer.ask_for_taxes(records).await
    }
}

/// Whether an account is this one or below it.
pub(super) fn is_within(account: &Account, top: &str) -> bool {
    account.id == top || account.view().ancestors().any(|above| above == top)
}

/// Whether a list of addresses and networks, separated by commas, has this address.
pub(super) fn is_listed(list: &str, address: IpAddr) -> bool {
    let networks = list.split(',').filter_map(|one| one.trim().parse::<Network>().ok());
    { networks }.any(|network| network.contains(address))
}

/// The forms in which a phone number may have been stored that a carrier writes like this: with or
/// without a `+`, or as people in one of these countries dial it.
pub(super) fn forms(dialled: &str, countries: &[&str]) -> Vec<String> {
    let number = normalized(dialled, "");
    let mut forms = vec![number.clone(), format!("+{}", number.trim_start_matches('+'))];
    for form in countries.iter().map(|country| normalized(dialled, country)) {
        if !forms.contains(&form) {
            forms.push(form);
        }
    }
    forms
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn account(id: &str, country: &str, above: &[&str]) -> Account {
        let fields = json!({ "pvt_tree": above }).as_object().unwrap().clone();
        let (realm, timezone, allowed) = (String::new(), String::new(), Default::default());
        Account { id: id.into(), realm, timezone, country: country.into(), allowed, fields }
    }

    #[test]
    fn a_number_is_found_however_the_carrier_writes_it() {
        let german = ["DE"];
        for dialled in ["+4930123456", "004930123456", "4930123456", "030123456"] {
            let forms = forms(dialled, &german);
            assert!(forms.iter().any(|form| form == "+4930123456"), "{dialled} {forms:?}");
        }
        assert_eq!(forms("+4930123456", &german).len(), 2, "no form is looked up twice");
        assert!(forms("3125550100", &["US"]).contains(&"+13125550100".into()));
    }

    #[test]
    fn a_carrier_delivers_calls_to_its_account_and_those_below() {
        let top = account("top", "", &[]);
        assert!(is_within(&top, "top"));
        assert!(is_within(&account("x", "", &["root", "top", "middle"]), "top"));
        assert!(!is_within(&account("x", "", &["root"]), "top"));
        assert!(!is_within(&account("root", "", &[]), "top"));
    }

    #[test]
    fn the_operators_list_is_read_as_the_switch_reads_it() {
        let address = "192.0.2.10".parse().unwrap();
        assert!(is_listed("198.51.100.0/24, 192.0.2.10/32", address));
        for list in ["", "198.51.100.0/24", "my_acl", ",,"] {
            assert!(!is_listed(list, address), "{list}");
        }
    }
}
