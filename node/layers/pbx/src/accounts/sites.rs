//! The checks of an emergency address that need the account: its sites and its country.

use fipple_base::{Error, message};
use fipple_model::{Account, Device};
use serde_json::{Map, Value};

use super::types::ACCOUNT;
use super::{Accounts, Place, Problems, Rejection};
use crate::emergency_numbers;
use crate::location::{LOCATION, normalize};

fn site_of(fields: &Map<String, Value>) -> Option<&str> {
    Device::new("", fields).settings().emergency_location().site()
}

impl Accounts {
    /// Accepts callback numbers in national format.
    pub(super) async fn tidy_callbacks(
        &self,
        place: Place<'_>,
        fields: &mut Map<String, Value>,
    ) -> Result<(), Error> {
        if place.kind.name == ACCOUNT {
            let country = emergency_numbers::country(fields);
            normalize(fields, &country);
        } else if fields.contains_key(LOCATION)
            && let Some(account) = self.account(place.account).await?
        {
            normalize(fields, &emergency_numbers::country(&account.fields()));
        }
        Ok(())
    }

    pub(super) async fn check_site(
        &self,
        account: &str,
        before: &Map<String, Value>,
        after: &Map<String, Value>,
    ) -> Result<(), Error> {
        let Some(site) = site_of(after).filter(|site| site_of(before) != Some(site)) else {
            return Ok(());
        };
        let fields = self.account(account).await?.map(|entry| entry.fields()).unwrap_or_default();
        if Account::new(account, &fields).emergency_sites().get(site).is_some() {
            return Ok(());
        }
        let why =
            message!("the account has no site {0}: add its address first", format!("{site:?}"));
        Err(Rejection::Invalid(Problems::coded(&format!("{LOCATION}.site"), "invalid", why)).into())
    }
}
