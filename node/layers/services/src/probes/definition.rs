//! The document of a probe.

use fipple_base::Error;
use fipple_callflow::number::Class;
use fipple_model::Document;
use fipple_pbx::routing::outside::Outgoing;
use fipple_rates::Money;
use fipple_rest::account::{self as rest, ProbeCost, ProbeLimits, ProbePath};
use fipple_store::documents::{ACCOUNT_DATABASE, CLUSTER_DATABASE, Documents, TYPE_INDEX};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::{Probes, database_of};

/// The `pvt_type` of a probe, and what its ID begins with.
const PROBE: &str = "probe";
pub const ID_PREFIX: &str = "probe-";

/// In `from` and `to`: every switch.
pub(super) const EVERY_SWITCH: &str = "*";

/// The longest pause between two calls: a day has a bar in the console.
const EVERY_MINUTES_MAX: u64 = 1_440;

/// How long a call lasts after the answer, in seconds: see `fipple_signal.lua`.
const CALL_SECONDS: u64 = 8;

/// Regular test calls. See docs/operator/probes.md
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "ProbeSettings", transform = with_paths))]
#[serde(default)]
pub struct Probe {
    pub name: String,
    pub enabled: bool,
    /// A switch, or * for each. For a number it may be empty: the switches take turns
    pub from: String,
    /// A number. Under /v2/probes a switch, or *
    pub to: String,
    /// The ID of a carrier; empty for the route that other calls take
    pub through: String,
    #[cfg_attr(test, schemars(range(min = 1, max = EVERY_MINUTES_MAX)))]
    pub every_minutes: u64,
    /// `delay_ms`, `lost_percent`, `quieter_db` and `ring_ms`
    #[cfg_attr(test, schemars(with = "fipple_model::Fields"))]
    pub limits: Limits,
}

/// A client may send a probe back as it has got it.
#[cfg(test)]
fn with_paths(schema: &mut schemars::Schema) {
    if let Some(properties) = schema.get_mut("properties") {
        properties["paths"] =
            json!({ "type": "array", "readOnly": true, "items": { "type": "object" } });
    }
}

#[cfg(test)]
fipple_schemas::generate!("probe_settings", reads: [Probe]);

/// A call that exceeds one of these has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// There and back.
    pub(crate) delay_ms: u32,
    pub(crate) lost_percent: u32,
    pub(crate) quieter_db: u32,
    /// Until it rings or is answered.
    pub(crate) ring_ms: u32,
}

impl Default for Probe {
    fn default() -> Self {
        let [name, from, to, through] = Default::default();
        Self {
            name,
            enabled: true,
            from,
            to,
            through,
            every_minutes: 30,
            limits: Limits::default(),
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self { delay_ms: 500, lost_percent: 5, quieter_db: 20, ring_ms: 10_000 }
    }
}

/// A probe, and where it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stored {
    /// Empty for a probe between switches.
    pub account: String,
    pub id: String,
    pub probe: Probe,
}

impl Stored {
    /// As REST shows it.
    pub fn shown(self, paths: Vec<ProbePath>) -> rest::Probe {
        let Self { account: account_id, id, probe } = self;
        let Probe { name, enabled, from, to, through, every_minutes, limits } = probe;
        let Limits { delay_ms, lost_percent, quieter_db, ring_ms } = limits;
        let limits = ProbeLimits { delay_ms, lost_percent, quieter_db, ring_ms };
        rest::Probe {
            id,
            account_id,
            name,
            enabled,
            from,
            to,
            through,
            every_minutes,
            limits,
            paths,
        }
    }
}

/// A field, and what is wrong with it.
pub type Invalid = (&'static str, String);

impl Probe {
    /// The defaults of a probe between switches, whose calls are free.
    pub fn between_switches() -> Self {
        let [from, to] = [EVERY_SWITCH; 2].map(str::to_owned);
        Self { from, to, every_minutes: 1, ..Self::default() }
    }

    /// The fields of its document.
    pub fn fields(&self) -> Map<String, Value> {
        let mut fields = json!(self).as_object().cloned().unwrap_or_default();
        fields.insert(TYPE_INDEX.to_owned(), PROBE.into());
        fields
    }

    pub(super) fn call<'a>(&'a self, account: &'a str) -> Outgoing<'a> {
        Outgoing { account, device: PROBE, from: "", to: &self.to, through: &self.through }
    }

    /// What is wrong with it in itself. Nobody checks a document that is written directly, so this
    /// comes before each call, too.
    pub(super) fn problem(&self, account: &str) -> Option<Invalid> {
        let digits = self.to.strip_prefix('+').unwrap_or_default();
        let is_public = (7..=15).contains(&digits.len())
            && digits.bytes().all(|byte| byte.is_ascii_digit())
            && Class::of(&self.to, "") != Class::Emergency;
        let (field, why) = if !(1..=EVERY_MINUTES_MAX).contains(&self.every_minutes) {
            ("every_minutes", "must be 1 to 1440")
        } else if self.name.len() > 128 || self.name.contains(char::is_control) {
            ("name", "must be one line of up to 128 bytes")
        } else if !account.is_empty() && !is_public {
            ("to", "must be a public phone number")
        } else if account.is_empty() && !self.through.is_empty() {
            ("through", "is only for the probes of an account")
        } else if account.is_empty() && self.from == self.to && self.to != EVERY_SWITCH {
            ("to", "must be another switch")
        } else {
            return None;
        };
        Some((field, why.to_owned()))
    }
}

/// Gives a new cluster its probe for each pair of switches.
///
/// # Errors
/// If the document cannot be written.
pub async fn probe_all_switches(documents: &Documents) -> Result<(), Error> {
    let fields = Probe::between_switches().fields().into();
    let id = format!("{ID_PREFIX}switches");
    documents.put_if_unchanged(CLUSTER_DATABASE, &id, None, fields).await.map(drop)
}

impl Probes {
    /// None if there is no such probe, or this release cannot read it.
    ///
    /// # Errors
    /// If the documents cannot be read.
    pub async fn get(&self, account: &str, id: &str) -> Result<Option<Stored>, Error> {
        let entry = self.documents.get(&database_of(account), id).await?;
        let fields = entry.map(|entry| entry.fields()).unwrap_or_default();
        let is_probe = id.starts_with(ID_PREFIX) && Document(&fields).kind() == PROBE;
        let probe = serde_json::from_value(fields.into()).ok().filter(|_| is_probe);
        Ok(probe.map(|probe| Stored { account: account.to_owned(), id: id.to_owned(), probe }))
    }

    /// The probes of an account, or all.
    ///
    /// # Errors
    /// If the documents cannot be read.
    pub async fn list(&self, account: Option<&str>) -> Result<Vec<Stored>, Error> {
        let places = match account.map(database_of) {
            None => self.documents.find_everywhere(TYPE_INDEX, PROBE).await?,
            Some(database) => {
                let found = self.documents.find_all(&database, TYPE_INDEX, PROBE).await?;
                found.iter().map(|entry| (database.clone(), entry.document.clone())).collect()
            }
        };
        let mut all = Vec::new();
        for (database, id) in places {
            all.extend(
                self.get(database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default(), &id).await?,
            );
        }
        Ok(all)
    }

    /// Why a probe could make no call.
    ///
    /// # Errors
    /// If the documents cannot be read.
    pub async fn check(&self, account: &str, probe: &Probe) -> Result<Option<Invalid>, Error> {
        if let Some(problem) = probe.problem(account) {
            return Ok(Some(problem));
        }
        if account.is_empty() {
            let ends = [("from", &probe.from), ("to", &probe.to)].into_iter();
            let mut named = ends.filter(|(_, switch)| *switch != EVERY_SWITCH);
            let all = self.routes.catalog.now();
            let unknown =
                named.find(|(_, name)| all.get(name).is_none_or(|it| it.sip.trunks.is_none()));
            let why = "must be `*`, or a switch whose SIP address is known";
            return Ok(unknown.map(|(field, _)| (field, why.to_owned())));
        }
        if !probe.from.is_empty() && !self.stewards.may_serve(&probe.from, account) {
            return Ok(Some(("from", "must be the name of a switch".to_owned())));
        }
        if !probe.through.is_empty() {
            let carriers =
                self.documents.find_all(&database_of(account), TYPE_INDEX, "resource").await?;
            if !carriers.iter().any(|carrier| carrier.document == probe.through) {
                return Ok(Some(("through", "must be a carrier of the account".to_owned())));
            }
        }
        let denial = self.router.authorize(&probe.call(account)).await?.err();
        Ok(denial.filter(|_| probe.enabled).map(|denial| ("to", denial.to_string())))
    }

    /// How many calls an account's probe makes in 30 days while all succeed, and what they cost if
    /// a price list says it.
    ///
    /// # Errors
    /// If the documents cannot be read.
    pub async fn cost(&self, account: &str, probe: &Probe) -> Result<ProbeCost, Error> {
        let calls = 30 * EVERY_MINUTES_MAX / probe.every_minutes.max(1);
        let tariff = self.router.tariff_of(&probe.call(account)).await?;
        let amount =
            tariff.as_ref().map(|it| Money(it.rate.price(CALL_SECONDS).0.saturating_mul(calls)));
        let currency = tariff.map(|tariff| tariff.currency);
        Ok(ProbeCost { calls, seconds: CALL_SECONDS, amount, currency })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_probes_only_public_numbers() {
        let is_refused =
            |to: &str| Probe { to: to.into(), ..Probe::default() }.problem("a").is_some();
        assert!(
            ["911", "112", "+1911", "101", "fs2", "*", "+49301234x"].into_iter().all(is_refused)
        );
        assert!(!is_refused("+442079460142"));
    }
}
