//! Which account a call belongs to.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_callflow::engine::Account;
use fipple_callflow::number::normalized;
use fipple_control::calls::AccountCall;
use fipple_protocol::call::Origin;
use fipple_store::documents::{ACCOUNT_DATABASE, database_of};

use super::Router;
use crate::accounts::Rejection;
use crate::carriers::Network;
use crate::emergency_numbers;
use crate::records::{Ended, Numbers, Record};
use crate::webhook_events::Announcement;

/// How long a node that has just started does not take a number for unallocated: it may not have
/// all documents yet.
const DOCUMENTS_MISSING_FOR: Duration = Duration::from_secs(10);

impl Router {
    /// The account of a call: that of the phone that makes it, or else the one that has the dialled
    /// number, or else the one that has the SIP domain. None if no account has the number.
    pub(super) async fn account_of(
        &self,
        call: &AccountCall<'_>,
    ) -> Result<Option<Account>, Error> {
        let origin = &call.origin;
        if !origin.account.is_empty() {
            return self.account(&origin.account).await.map(Some);
        }
        let dialled = &call.channel.destination_number;
        let receivers = self.receivers(call).await?;
        if let Some(account) = self.callee(origin, dialled, &receivers).await? {
            return Ok(Some(account));
        }
        if self.started.elapsed() < DOCUMENTS_MISSING_FOR {
            let detail = format!("account for a call to {dialled:?}");
            return Err(Rejection::Unknown(detail).into());
        }
        Ok(None)
    }

    /// The account that an inbound call is for, among those that this node keeps.
    pub(super) async fn local_callee(&self, origin: &Origin, dialed: &str) -> Option<Account> {
        let receivers = self.carriers.receivers(&origin.carrier).await.ok()?;
        self.callee(origin, dialed, &self.accounts(receivers).await.ok()?).await.ok()?
    }

    /// The account that has the dialed number, or else the SIP domain.
    async fn callee(
        &self,
        origin: &Origin,
        dialed: &str,
        receivers: &[Account],
    ) -> Result<Option<Account>, Error> {
        let by_number = self.account_with(dialed, receivers).await?;
        if by_number.is_some() || !receivers.is_empty() || origin.realm.is_empty() {
            return Ok(by_number);
        }
        match self.owner_of("realm", &origin.realm.to_ascii_lowercase()).await? {
            Some(account) => self.account(&account).await.map(Some),
            None => Ok(None),
        }
    }

    /// The account that has a number, among these accounts and those below them; among all if there
    /// are none.
    pub(super) async fn account_with(
        &self,
        dialled: &str,
        receivers: &[Account],
    ) -> Result<Option<Account>, Error> {
        for number in forms(dialled, receivers) {
            if let Some(account) = self.owner_of("phone_number", &number).await? {
                let account = self.account(&account).await?;
                if receivers.is_empty() || receivers.iter().any(|one| is_within(&account, one)) {
                    return Ok(Some(account));
                }
            }
        }
        // The number need not be a document if the carrier belongs to an account.
        for account in receivers {
            if self.select(account, dialled, false).await?.is_some() {
                return Ok(Some(account.clone()));
            }
        }
        Ok(None)
    }

    /// The accounts to which the call's carrier delivers calls, beside the accounts below them; all
    /// if there are none.
    async fn receivers(&self, call: &AccountCall<'_>) -> Result<Vec<Account>, Error> {
        let carrier = &call.origin.carrier;
        if carrier.is_empty() {
            return Ok(Vec::new());
        }
        let found = self.carriers.receivers(carrier).await?;
        // The operator may have the same carrier, for all accounts.
        if let (false, Ok(address)) = (found.is_empty(), carrier.parse::<IpAddr>())
            && is_listed(&call.switch.global("fipple_carriers").await?, address)
        {
            return Ok(Vec::new());
        }
        self.accounts(found).await
    }

    async fn accounts(&self, ids: BTreeSet<String>) -> Result<Vec<Account>, Error> {
        let mut accounts = Vec::new();
        for id in ids {
            accounts.push(self.account(&id).await?);
        }
        Ok(accounts)
    }

    /// The account that has a value which exists only once.
    async fn owner_of(&self, index: &str, value: &str) -> Result<Option<String>, Error> {
        let claimants = self.documents.claimants(index, "", value).await?;
        let account =
            |database: &String| database.strip_prefix(ACCOUNT_DATABASE).map(str::to_owned);
        Ok(claimants.first().and_then(|claimant| account(&claimant.database)))
    }

    /// What a callflow has to know of an account.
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
    async fn account_for(&self, carrier: &str, dialled: &str) -> Result<Option<String>, Error> {
        let receivers = self.accounts(self.carriers.receivers(carrier).await?).await?;
        Ok(self.account_with(dialled, &receivers).await?.map(|account| account.id))
    }

    async fn user_of(&self, account: &str, device: &str) -> Option<String> {
        let entry = self.documents.get(&database_of(account), device).await.ok()??;
        fipple_model::Device::new(device, &entry.fields()).user_id().map(str::to_owned)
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

    async fn rated(&self, records: &[Record]) -> Result<(), Error> {
        self.announcer.ask_for_taxes(records).await
    }
}

/// Whether an account is this one or below it.
fn is_within(account: &Account, top: &Account) -> bool {
    account.id == top.id || account.view().ancestors().any(|above| above == top.id)
}

/// Whether a list of addresses and networks, separated by commas, has this address.
fn is_listed(list: &str, address: IpAddr) -> bool {
    let networks = list.split(',').filter_map(|one| one.trim().parse::<Network>().ok());
    { networks }.any(|network| network.contains(address))
}

/// The forms in which a phone number may have been stored that a carrier writes like this: with or
/// without a `+`, or as people in the country of one of these accounts dial it.
pub(super) fn forms(dialled: &str, receivers: &[Account]) -> Vec<String> {
    let number = normalized(dialled, "");
    let mut forms = vec![number.clone(), format!("+{}", number.trim_start_matches('+'))];
    for form in receivers.iter().map(|account| normalized(dialled, &account.country)) {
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
        let german = [account("a", "DE", &[])];
        for dialled in ["+4930123456", "004930123456", "4930123456", "030123456"] {
            let forms = forms(dialled, &german);
            assert!(forms.iter().any(|form| form == "+4930123456"), "{dialled} {forms:?}");
        }
        assert_eq!(forms("+4930123456", &german).len(), 2, "no form is looked up twice");
        assert!(forms("3125550100", &[account("a", "US", &[])]).contains(&"+13125550100".into()));
    }

    #[test]
    fn a_carrier_delivers_calls_to_its_account_and_those_below() {
        let top = account("top", "", &[]);
        assert!(is_within(&top, &top));
        assert!(is_within(&account("x", "", &["root", "top", "middle"]), &top));
        assert!(!is_within(&account("x", "", &["root"]), &top));
        assert!(!is_within(&account("root", "", &[]), &top));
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
