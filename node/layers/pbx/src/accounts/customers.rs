//! Adds a reseller's customer: an account with a number, an admin with a phone, and a route out.

use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_model::{Account, Document, Fields};
use serde::Deserialize;
use serde_json::json;

use super::caller_ids::OWN_CALLER_IDS;
use super::numbers::is_number;
use super::people::draft::fields;
use super::people::{PersonChange, Saved, split_name};
use super::types::type_of_collection;
use super::{Accounts, Place, Problems, Rejection, Requester, Rights};

/// The callflow for the numbers that no other one has.
const NO_MATCH: &str = "no_match";

/// A sub-account, with its main number and its admin.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NewCustomer {
    name: String,
    /// The reseller's by default.
    timezone: Option<String>,
    /// The main number: a spare one of the reseller, or a new one if it may add numbers.
    number: String,
    admin_name: String,
    admin_email: Option<String>,
    /// Such as `ratedeck_id` and `prepaid`.
    #[serde(default)]
    limits: Fields,
}

fn invalid(why: Message) -> Error {
    Rejection::Invalid(Problems::coded("number", "invalid", why)).into()
}

impl Accounts {
    /// Returns the ID of the new account, and its admin. If anything is refused, nothing is added.
    ///
    /// # Errors
    /// [`Rejection`], or if the documents cannot be written.
    pub async fn add_customer(
        &self,
        requester: &Requester,
        reseller: &str,
        mut wanted: NewCustomer,
    ) -> Result<(String, Saved), Error> {
        wanted.limits.entry(OWN_CALLER_IDS).or_insert(true.into());
        let above = self.stored(&Rights::All, Place::of_account(reseller)).await?;
        let above = Account::new(reseller, &above);
        let line: Vec<_> = above.ancestors().chain([reseller]).collect();
        let number = self.number_meant(reseller, wanted.number.trim()).await?;
        self.check_main_number(requester, &line, &number).await?;
        requester.scrutiny.judge_number("number", &wanted.number)?;
        let account = json!({
            "name": wanted.name.trim(),
            "timezone": wanted.timezone.as_deref().unwrap_or(above.timezone()),
            "caller_id": { "external": { "number": number } },
            "limits": wanted.limits,
        });
        let account = self.create_account(requester, Some(reseller), fields(account)).await?;
        let id = Document::of(&account.data).id().to_owned();
        match Box::pin(self.furnish(requester, (&line, &id), &number, &wanted)).await {
            Ok(admin) => Ok((id, admin)),
            Err(error) => self.delete_account(requester, &id, None).await.and(Err(error)),
        }
    }

    /// A customer can get a spare number of the accounts above, or one that the requester may add.
    async fn check_main_number(
        &self,
        requester: &Requester,
        line: &[&str],
        number: &str,
    ) -> Result<(), Error> {
        if !is_number(number) {
            return Err(invalid(message!(
                "{0} is not a phone number: write it like +14155550100",
                number
            )));
        }
        let may_add = self.check_may_add_numbers(&requester.caller).await.is_ok();
        match self.holder_of(&requester.caller, number).await? {
            Some((holder, _))
                if line.contains(&&*holder) && !self.has_callflow(&holder, number).await? =>
            {
                Ok(())
            }
            None if !may_add => {
                Err(invalid(message!("your provider has not assigned {0} to you", number)))
            }
            None if self.is_free(number).await? => Ok(()),
            _ => Err(invalid(message!("{0} is in use", number))),
        }
    }

    /// The number comes last, so that it stays where it is if something else is refused.
    async fn furnish(
        &self,
        requester: &Requester,
        (line, account): (&[&str], &str),
        number: &str,
        wanted: &NewCustomer,
    ) -> Result<Saved, Error> {
        let kind = |collection| type_of_collection(collection).ok_or(Rejection::Forbidden);
        let (first_name, last_name) = split_name(&wanted.admin_name);
        let admin = json!({
            "first_name": first_name, "last_name": last_name, "email": wanted.admin_email,
            "is_admin": true,
        });
        let admin = PersonChange::deserialize(admin).unwrap_or_default();
        let admin = self.save_person(requester, account, None, admin).await?;
        self.add_star_codes(requester, account).await?;
        let own = self.all_of(&Rights::Own(admin.id.clone()), account, kind("callflows")?).await?;
        let flow =
            json!({ "module": "callflow", "data": { "id": own.keys().next() }, "children": {} });
        let mut callflows =
            vec![json!({ "name": "Main number", "numbers": [number], "flow": flow })];
        let mut inherits_route = false;
        for above in line {
            inherits_route |= self.has_callflow(above, NO_MATCH).await?;
        }
        if !inherits_route {
            let flow = json!({ "module": "resources", "data": {}, "children": {} });
            callflows.push(json!({ "name": "Outside", "numbers": [NO_MATCH], "flow": flow }));
        }
        let all = &Rights::All;
        for callflow in callflows {
            self.create(requester, all, account, kind("callflows")?, None, fields(callflow))
                .await?;
        }
        let place = Place { account, kind: kind("phone_numbers")?, id: number };
        if self.is_free(number).await? {
            self.create(requester, all, account, place.kind, Some(number), Fields::new()).await?;
        } else {
            self.fetch_number(requester, place).await?;
        }
        Ok(admin)
    }
}

#[cfg(test)]
fipple_schemas::generate!("new_customer", reads: [NewCustomer]);
