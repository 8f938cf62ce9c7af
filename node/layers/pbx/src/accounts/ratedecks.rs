//! Who may use which rate deck. The account that has a trunk sells the calls through it. Its decks
//! apply, and those of the resellers between it and the caller.

use fipple_base::{Error, message};
use fipple_model::{Document, Limits, Trunk};
use fipple_rest::account::RatedeckUser;
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::{Map, Value};

use super::quantities::LIMITS;
use super::rights::Standing;
use super::types::{RATEDECK, RESOURCE, type_of_collection};
use super::{Accounts, Caller, Place, Problems, Rejection, Rights};
use crate::rates::{RATEDECK_ID, SMS_RATEDECK_ID, Stored};

impl Accounts {
    /// Refuses a price list that a carrier or an account is given, if it would not apply.
    pub(super) async fn check_ratedeck(
        &self,
        caller: &Caller,
        place: Place<'_>,
        before: &Map<String, Value>,
        after: &Map<String, Value>,
    ) -> Result<(), Error> {
        // A trunk names its deck in the same field as an account's limits.
        let (before, after) = (Limits(before), Limits(after));
        for (field, old, new) in [
            (RATEDECK_ID, before.ratedeck_id(), after.ratedeck_id()),
            (SMS_RATEDECK_ID, before.sms_ratedeck_id(), after.sms_ratedeck_id()),
        ] {
            if let Some(id) = new.filter(|_| new != old) {
                self.check_list(caller, place, field, id).await?;
            }
        }
        Ok(())
    }

    async fn check_list(
        &self,
        caller: &Caller,
        place: Place<'_>,
        field: &str,
        id: &str,
    ) -> Result<(), Error> {
        let owners = match place.kind.name {
            RESOURCE => vec![place.account.to_owned()],
            LIMITS => self.possible_sellers(place, field == SMS_RATEDECK_ID).await?,
            _ => return Ok(()),
        };
        for owner in owners {
            let found = self.documents().get(&database_of(&owner), id).await?;
            let fields = found.map(|entry| entry.fields()).unwrap_or_default();
            if Document(&fields).kind() == RATEDECK
                && Stored::of(&fields).is_some()
                && self.rights(caller, &owner).await.is_ok_and(|rights| rights == Rights::All)
            {
                return Ok(());
            }
        }
        let why =
            "must name a rate deck with prices, of the account with the trunks or of a reseller";
        Err(Rejection::Invalid(Problems::one(field, "invalid", why)).into())
    }

    /// The same for the limits of an account that is about to be created below another one.
    pub(super) async fn check_ratedeck_of_new(
        &self,
        caller: &Caller,
        parent: Option<&str>,
        limits: &Map<String, Value>,
    ) -> Result<(), Error> {
        let kind = type_of_collection(LIMITS).ok_or(Rejection::Forbidden)?;
        let place = Place { account: parent.unwrap_or_default(), kind, id: "" };
        self.check_ratedeck(caller, place, &Map::new(), limits).await
    }

    /// The account whose trunks an account uses and, for calls, the resellers between them. While
    /// there is none, it and all above it. A new account has its parent's place, without an ID.
    async fn possible_sellers(
        &self,
        limits: Place<'_>,
        for_sms: bool,
    ) -> Result<Vec<String>, Error> {
        let account = limits.account;
        let standing = self.account(account).await?.map(|entry| Standing::of(&entry));
        let mut line = standing.map(|standing| standing.pvt_tree).unwrap_or_default();
        line.push(account.to_owned());
        for (depth, one) in line.iter().enumerate().rev() {
            let carriers =
                self.documents().find_all(&database_of(one), TYPE_INDEX, RESOURCE).await?;
            let fits = |carrier: Map<String, Value>| match for_sms {
                true => Trunk::new("", &carrier).smpp().is_some(),
                false => Trunk::new("", &carrier).takes_calls(),
            };
            if carriers.iter().any(|carrier| fits(carrier.fields())) {
                let below = line[depth + 1..].iter().filter(|_| !for_sms);
                let resellers = below.filter(|id| *id != account || limits.id.is_empty());
                return Ok([one].into_iter().chain(resellers).cloned().collect());
            }
        }
        Ok(line)
    }

    /// Refuses to delete a price list that is in use: calls would have no price.
    pub(super) async fn check_unused(&self, list: Place<'_>) -> Result<(), Error> {
        let users = self.users_of_ratedecks(list.account).await?;
        let Some(user) = users
            .iter()
            .find(|user| [&user.ratedeck_id, &user.sms_ratedeck_id].contains(&&list.id.to_owned()))
        else {
            return Ok(());
        };
        let why = message!("{0} uses this rate deck: choose another one there first", user.name);
        Err(Rejection::Invalid(Problems::coded("id", "forbidden", why)).into())
    }

    /// The account's carriers, the account and the accounts below it, each with its price list.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn users_of_ratedecks(&self, account: &str) -> Result<Vec<RatedeckUser>, Error> {
        let documents = self.documents();
        let mut users = Vec::new();
        for carrier in documents.find_all(&database_of(account), TYPE_INDEX, RESOURCE).await? {
            let fields = carrier.fields();
            let trunk = Trunk::new(&carrier.document, &fields);
            let [name, ratedeck_id] =
                [trunk.name(), trunk.ratedeck_id().unwrap_or_default()].map(str::to_owned);
            let (id, sms_ratedeck_id) = (carrier.document.clone(), String::new());
            users.push(RatedeckUser {
                kind: "carrier".into(),
                id,
                name,
                ratedeck_id,
                sms_ratedeck_id,
            });
        }
        for id in [account.to_owned()].into_iter().chain(self.descendants(account).await?) {
            let Some(entry) = self.account(&id).await? else { continue };
            let limits = documents.get(&database_of(&id), LIMITS).await?;
            let limits = limits.map(|limits| limits.fields()).unwrap_or_default();
            let ids = [Limits(&limits).ratedeck_id(), Limits(&limits).sms_ratedeck_id()];
            let [ratedeck_id, sms_ratedeck_id] = ids.map(|id| id.unwrap_or_default().to_owned());
            let name = Standing::of(&entry).name;
            users.push(RatedeckUser {
                kind: "account".into(),
                id,
                name,
                ratedeck_id,
                sms_ratedeck_id,
            });
        }
        Ok(users)
    }
}
