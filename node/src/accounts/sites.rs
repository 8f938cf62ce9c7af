//! Keeps a phone from naming an emergency site that does not exist.

use serde_json::{Map, Value};

use super::validation::Problems;
use super::{Accounts, Rejection};
use crate::Error;
use crate::location::{LOCATION, SITES};

fn site_of(fields: &Map<String, Value>) -> Option<&str> {
    fields.get(LOCATION)?["site"].as_str().filter(|site| !site.is_empty())
}

impl Accounts {
    pub(super) async fn check_site(
        &self,
        account: &str,
        before: &Map<String, Value>,
        after: &Map<String, Value>,
    ) -> Result<(), Error> {
        let Some(site) = site_of(after).filter(|site| site_of(before) != Some(site)) else {
            return Ok(());
        };
        let sites = self.account(account).await?.and_then(|entry| entry.fields().remove(SITES));
        if sites.is_some_and(|sites| sites[site].is_object()) {
            return Ok(());
        }
        let why = format!("the account has no site {site:?}: add its address first");
        Err(Rejection::Invalid(Problems::one(&format!("{LOCATION}.site"), "invalid", &why)).into())
    }
}
