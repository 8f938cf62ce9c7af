//! Calls that look like fraud: many at once, or several to a destination that is new to the
//! account.
//!
//! An alarm is a document of the account, so it lasts until somebody clears it, and callflows can
//! read what it stops.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::message::{CODES, Message, take_codes};
use fipple_base::{Error, message};
use fipple_callflow::FRAUD_ALARM;
use fipple_callflow::number::country_code;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::Script;
use fipple_model::{Account, FraudAlarm, FraudLimits, Limits, Stop};
use fipple_pbx::records::{Record, Records};
use fipple_pbx::routing::Router;
use fipple_protocol::inert;
use fipple_store::documents::{ACCOUNT_DATABASE, Documents, TYPE_INDEX, database_of};
use fipple_store::journal::{Log, Search, Term};
use futures_util::future::join_all;
use serde_json::json;

use crate::runtime::health::{HealthCheck, Notice, fields};
use crate::runtime::stewards::Stewards;

/// The `pvt_type` of an alarm.
const ALARM: &str = "fraud_alarm";

/// How long a switch may take to list its legs.
const SWITCH_MAX: Duration = Duration::from_secs(2);

/// How long ago a call has to be for its destination to be a usual one, in milliseconds. Thieves
/// try a number before they use it, and often work over a weekend.
const USUAL_AFTER_MS: u64 = 3 * 86_400_000;

/// How many earlier calls are looked at for each destination.
const EARLIER_CALLS: u32 = 20;

/// A leg to a carrier, as `fipple_outside.lua` lists it.
#[derive(Clone, Debug)]
struct Leg {
    account: String,
    switch: String,
    uuid: String,
    /// The number, if it is abroad or a premium one.
    abroad: Option<String>,
    age_s: u64,
    is_running: bool,
}

/// The beginning of a number that names where it goes. Code 1 is many countries, and codes
/// that belong to no country are many networks.
fn destination(number: &str) -> &str {
    let digits = country_code(number).filter(|code| *code != "1").map_or(4, str::len);
    number.get(..=digits).unwrap_or(number)
}

/// Why running calls are too many, and which calls that stops.
fn too_many(legs: &[Leg], limits: FraudLimits<'_>) -> Option<(Message, Stop)> {
    let running = legs.iter().filter(|leg| leg.is_running);
    let (all, abroad) = (running.clone().count(), running.filter(|it| it.abroad.is_some()).count());
    let exceeds = |count: usize, limit: u64| limit > 0 && count as u64 > limit;
    if exceeds(all, limits.calls()) {
        Some((message!("{0} outside calls at once", all), Stop::All))
    } else if exceeds(abroad, limits.calls_abroad()) {
        Some((message!("{0} calls abroad at once", abroad), Stop::Abroad))
    } else {
        None
    }
}

pub(crate) struct Fraud {
    pub(crate) documents: Documents,
    pub(crate) log: Log,
    pub(crate) records: Records,
    pub(crate) router: Arc<Router>,
    pub(crate) stewards: Stewards,
    /// The accounts that may have an alarm.
    pub(crate) alarmed: Mutex<BTreeSet<String>>,
}

#[async_trait]
impl HealthCheck for Fraud {
    /// Raises alarms, and returns a notice for each active one.
    async fn in_cluster(&self) -> Result<Vec<Notice>, Error> {
        for (account, legs) in self.with_sub_accounts(self.outside_legs().await).await? {
            match self.judge(&account, legs).await {
                Ok(true) => drop(self.alarmed.locked().insert(account)),
                Ok(false) | Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        let (alarmed, mut found) = (self.alarmed.locked().clone(), Vec::new());
        for account in &alarmed {
            let database = database_of(account);
            let mut alarm = fields(&self.documents, &database, FRAUD_ALARM).await;
            let codes = take_codes(&mut alarm);
            let Some(reason) = FraudAlarm(&alarm).reason() else { continue };
            let fields = fields(&self.documents, &database, account).await;
            let name = Some(Account::new(account, &fields).name()).filter(|name| !name.is_empty());
            let effect = match FraudAlarm(&alarm).stops() {
                Some(Stop::All) => {
                    "Outside calls are refused, except emergency and toll-free ones."
                }
                Some(Stop::Abroad) => "Calls abroad and to premium numbers are refused.",
                None => "The calls are not blocked, and you will be billed for them.",
            };
            let notice = Notice::new(
                format!("fraud/{account}"),
                message!(
                    "Possible fraud in {0}: {1}",
                    name.unwrap_or(account),
                    Message::stored(reason, codes)
                ),
                effect,
                "Look at the calls. If nobody knows them, change the phone's password and check \
                 its forwarding. Then clear the alarm, in the console or with \
                 `fipple fraud clear`.",
            );
            found.push(notice.critical().of_account(account));
        }
        Ok(found)
    }

    /// Finds the accounts that have ever had an alarm, which another lead may have raised.
    async fn in_depth(&self) -> Result<Vec<Notice>, Error> {
        let found = self.documents.find_everywhere(TYPE_INDEX, ALARM).await?;
        let accounts =
            found.iter().filter_map(|(database, _)| database.strip_prefix(ACCOUNT_DATABASE));
        *self.alarmed.locked() = accounts.map(str::to_owned).collect();
        Ok(Vec::new())
    }
}

impl Fraud {
    /// The legs of all switches, by account.
    async fn outside_legs(&self) -> BTreeMap<String, Vec<Leg>> {
        let asked = self.stewards.switches().into_iter().map(async |switch| {
            let command = Script::OUTSIDE.verb("legs").line();
            (self.stewards.run(&switch, command, SWITCH_MAX).await.unwrap_or_default(), switch)
        });
        let mut all: BTreeMap<String, Vec<Leg>> = BTreeMap::new();
        for (answer, switch) in join_all(asked).await {
            for line in answer.lines() {
                if let [uuid, account, number, age_s, lives] =
                    line.split(' ').collect::<Vec<_>>()[..]
                    && self.stewards.may_serve(&switch, account)
                {
                    all.entry(account.to_owned()).or_default().push(Leg {
                        account: account.to_owned(),
                        switch: switch.clone(),
                        uuid: uuid.to_owned(),
                        abroad: number.starts_with('+').then(|| number.to_owned()),
                        age_s: age_s.parse().unwrap_or(0),
                        is_running: lives == "true",
                    });
                }
            }
        }
        all
    }

    /// Counts legs for each ancestor that has fraud limits of its own, too. The defaults are meant
    /// for one office, and a provider's tenants together would exceed them.
    async fn with_sub_accounts(
        &self,
        own: BTreeMap<String, Vec<Leg>>,
    ) -> Result<BTreeMap<String, Vec<Leg>>, Error> {
        let mut all = own.clone();
        for (account, legs) in own {
            for ancestor in self.router.chains.ancestors(&account).await? {
                let limits = fields(&self.documents, &database_of(&ancestor), Limits::ID).await;
                if Limits(&limits).fraud().is_some() {
                    all.entry(ancestor).or_default().extend_from_slice(&legs);
                }
            }
        }
        Ok(all)
    }

    /// Raises an account's alarm if its legs call for it. Returns whether the alarm is active.
    async fn judge(&self, account: &str, mut legs: Vec<Leg>) -> Result<bool, Error> {
        let (database, now_ms) = (database_of(account), self.log.now_ms());
        let limits = fields(&self.documents, &database, Limits::ID).await;
        let limits = Limits(&limits).fraud().unwrap_or_default();
        let alarm = self.documents.get(&database, FRAUD_ALARM).await?;
        let seen = alarm.map(|alarm| alarm.fields());
        let alarm = seen.as_ref().map(FraudAlarm).unwrap_or_default();
        // The person who cleared the alarm has seen the earlier calls.
        let cleared_ms = alarm.cleared_at_ms();
        legs.retain(|leg| {
            now_ms.saturating_sub(leg.age_s.saturating_mul(1_000)) > cleared_ms + 1_000
        });
        let found = match too_many(&legs, limits) {
            None => self.unusual(&legs, limits).await?.map(|reason| (reason, Stop::Abroad)),
            found => found,
        };
        let (stands, mut stops) = (alarm.reason().is_some(), alarm.stops());
        if let Some((Message { value: reason, codes }, calls)) = found {
            let wanted = limits.stops_calls().then_some(calls);
            if !stands || wanted.is_some() && stops != wanted && stops != Some(Stop::All) {
                let word = wanted.map(Stop::word);
                tracing::warn!(account, reason, stops = word, "calls look like fraud");
                let alarm = json!({
                    TYPE_INDEX: ALARM, "reason": reason, "stops": word, "since_ms": now_ms,
                    CODES: codes,
                });
                let seen = seen.as_ref();
                if !self.documents.put_if_unchanged(&database, FRAUD_ALARM, seen, alarm).await? {
                    // Somebody has cleared or raised it meanwhile. The next round judges again.
                    return Ok(true);
                }
                stops = wanted;
            }
        } else if !stands {
            return Ok(false);
        }
        // Only legs abroad are ended: another one may be an emergency call.
        for leg in legs.iter().filter(|leg| stops.is_some() && leg.is_running) {
            if leg.abroad.is_some() {
                let command = inert!("uuid_kill {} OUTGOING_CALL_BARRED", leg.uuid);
                // The next round tries again.
                let _ = self.stewards.run(&leg.switch, command, SWITCH_MAX).await;
            }
        }
        Ok(true)
    }

    /// Says so if too many of the last calls went where the account has not called before.
    async fn unusual(
        &self,
        legs: &[Leg],
        limits: FraudLimits<'_>,
    ) -> Result<Option<Message>, Error> {
        let most = usize::try_from(limits.calls_to_new_destinations()).unwrap_or(usize::MAX);
        let is_listed = |number: &&str| {
            let mut listed = limits.usual_destinations();
            listed.any(|usual| number[1..].starts_with(usual.trim_start_matches('+')))
        };
        let mut counts: BTreeMap<(&str, &str), usize> = BTreeMap::new();
        for leg in legs {
            if let Some(number) = leg.abroad.as_deref().filter(|number| !is_listed(number)) {
                *counts.entry((destination(number), &leg.account)).or_default() += 1;
            }
        }
        for (place, account) in counts.keys().copied().collect::<Vec<_>>() {
            if most == 0 || counts.values().sum::<usize>() <= most {
                return Ok(None);
            }
            if self.has_called(account, place).await? {
                counts.remove(&(place, account));
            }
        }
        let count: usize = counts.values().sum();
        let places: BTreeSet<_> = counts.keys().map(|(place, _)| *place).collect();
        let places = places.into_iter().take(5).collect::<Vec<_>>().join(", ");
        Ok((count > most).then(|| {
            message!(
                "{0} calls within 15 minutes to {1}, which it has not called before",
                count,
                places
            )
        }))
    }

    /// Whether somebody at this destination has answered the account some days ago or earlier.
    async fn has_called(&self, account: &str, destination: &str) -> Result<bool, Error> {
        let forms = ["+", "00", "011"].map(|form| destination.replacen('+', form, 1));
        let mut search = Search {
            terms: vec![forms.iter().map(|form| Term::beginning(format!("n{form}"))).collect()],
            limit: EARLIER_CALLS,
            ..Search::all(Some(account.to_owned()))
        };
        search.before.at_ms = self.log.now_ms().saturating_sub(USUAL_AFTER_MS);
        let is_such = |record: &Record| {
            record.answered_at_ms.is_some()
                && forms.iter().any(|form| record.destination_number.starts_with(form))
        };
        Ok(self.records.page(search).await?.records.iter().any(is_such))
    }

    /// Clears an account's alarm. Its calls go through again.
    ///
    /// # Errors
    /// If the document cannot be written.
    pub(crate) async fn clear(&self, account: &str) -> Result<(), Error> {
        let cleared = json!({ TYPE_INDEX: ALARM, "cleared_at_ms": self.log.now_ms() });
        // Unconditional: an admin asks for it.
        self.documents.put(&database_of(account), FRAUD_ALARM, cleared).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_destination_is_a_country_or_an_area_under_code_1() {
        let numbers = ["+5372345678", "+2348012345678", "+18765550100", "+88216123456"];
        assert_eq!(numbers.map(destination), ["+53", "+234", "+1876", "+8821"]);
    }

    #[test]
    fn only_running_calls_count_as_calls_at_once() {
        let legs = |count: usize, number: Option<&str>, is_running| {
            let abroad = number.map(str::to_owned);
            let (switch, uuid) = (String::new, String::new);
            let leg = |_| Leg {
                account: String::new(),
                switch: switch(),
                uuid: uuid(),
                abroad: abroad.clone(),
                age_s: 1,
                is_running,
            };
            too_many(&(0..count).map(leg).collect::<Vec<_>>(), FraudLimits::default())
                .map(|it| it.1)
        };
        assert_eq!(legs(8, Some("+53"), true), None);
        assert_eq!(legs(9, Some("+53"), true), Some(Stop::Abroad));
        assert_eq!(legs(9, Some("+53"), false), None);
        assert_eq!((legs(50, None, true), legs(51, None, true)), (None, Some(Stop::All)));
    }
}
