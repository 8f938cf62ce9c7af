//! The legs for a call that the switch makes by itself, a fax or a probe. The module `resources`
//! decides them, so the same carriers, restrictions, prices and credit apply as for a phone.

use fipple_callflow::NO_CREDIT;
use fipple_callflow::engine::{
    Compiler, Cursor, Facts, Fields, Outcome, Route, Then, Wanted, next,
};
use fipple_rates::Tariff;
use serde_json::{Value, json};

use super::Router;
use crate::Error;
use crate::documents::database_of;

/// How many gateways are tried at most, and how many decisions that may take.
const LEGS_MAX: usize = 8;
const DECISIONS_MAX: usize = 40;

/// A call without a caller.
pub(crate) struct Outgoing<'a> {
    pub(crate) account: &'a str,
    /// What calls, such as `fax`. The record names it in place of a device.
    pub(crate) device: &'a str,
    /// The caller ID; empty for that of the account.
    pub(crate) from: &'a str,
    pub(crate) to: &'a str,
    /// The only carrier that may take it; empty for all.
    pub(crate) through: &'a str,
}

/// The ways to a number, in the order in which to try them.
#[derive(Debug, Default)]
pub(crate) struct Legs {
    /// Such as `[variables]sofia/gateway/NAME/NUMBER`.
    pub(crate) dial_strings: Vec<String>,
    /// How many outside calls the account may have; `-` for any number.
    pub(crate) places: String,
    /// Why there are none.
    pub(crate) cause: String,
}

/// What people read for the cause with which such a call has failed.
pub(crate) fn reason_for(cause: &str) -> String {
    let known = match cause {
        NO_CREDIT => "the account has no credit left",
        "GATEWAY_DOWN" => "the carrier is down",
        "INVALID_GATEWAY" => "the switch does not have the carrier",
        "NO_ANSWER" | "NO_USER_RESPONSE" => "nobody answers",
        "NORMAL_CLEARING" => "the other side has hung up",
        "NORMAL_TEMPORARY_FAILURE" => "the other side is out of service",
        "NO_ROUTE_DESTINATION" => "no carrier takes calls to this number",
        "OUTGOING_CALL_BARRED" => "the account may not call this number, or all its lines are busy",
        "RECOVERY_ON_TIMER_EXPIRE" => "the other side does not respond",
        "UNALLOCATED_NUMBER" | "INVALID_NUMBER_FORMAT" => "the number does not exist",
        "USER_BUSY" => "the line is busy",
        other => other,
    };
    known.to_owned()
}

fn object(value: &Value) -> Fields {
    value.as_object().cloned().unwrap_or_default()
}

impl Router {
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub(crate) async fn legs_to(&self, call: &Outgoing<'_>) -> Result<Legs, Error> {
        let Outgoing { device, from, to, through, .. } = *call;
        let account = self.account(call.account).await?;
        let flow = json!({ "flow": { "module": "resources", "data": { "to_did": to } } });
        let program = Compiler::new(account.clone(), device, &object(&flow)).finish();
        let settings = object(&json!({ "caller_id": { "external": { "number": from } } }));
        let mut facts = Facts { device: Some(device.to_owned()), ..Facts::default() };
        facts.live.insert(Wanted::Document(device.to_owned()), vec![(device.to_owned(), settings)]);
        let mut cursor = Cursor::start(device, Route { number: to.to_owned(), ..Route::default() });
        let (mut legs, failed) =
            (Legs::default(), Outcome::read("c=NORMAL_TEMPORARY_FAILURE,p=503"));
        for _ in 0..DECISIONS_MAX {
            match next(&program, &cursor, &failed, &facts).then {
                Then::Look(wanted) => {
                    for one in wanted {
                        let found = match &one {
                            Wanted::Carriers => {
                                let mut all = self.carriers(&account).await?;
                                all.retain(|(id, _)| through.is_empty() || id == through);
                                all
                            }
                            Wanted::Tariffs(number) => self.tariffs(&account, number, None).await?,
                            Wanted::Document(id) => {
                                let database = database_of(&account.id);
                                let found = self.documents.get(&database, id).await?;
                                Vec::from_iter(found.map(|entry| (id.clone(), entry.fields())))
                            }
                            _ => Vec::new(),
                        };
                        facts.live.insert(one, found);
                    }
                }
                Then::Run(step, then)
                    if step.name == "bridge" && legs.dial_strings.len() < LEGS_MAX =>
                {
                    let variable = |wanted: &str| {
                        let found = step.variables.iter().find(|(name, _)| name == wanted);
                        found.map_or("", |(_, value)| value)
                    };
                    let caller = variable("effective_caller_id_number");
                    let caller = format!(",origination_caller_id_number={caller}]sofia/");
                    legs.dial_strings.push(step.argument.replacen("]sofia/", &caller, 1));
                    let places = Some(variable("fipple_places")).filter(|most| !most.is_empty());
                    (legs.places, cursor) = (places.unwrap_or("-").to_owned(), then);
                }
                Then::Run(step, _) => return Ok(Legs { cause: step.argument, ..legs }),
                Then::Route(_) | Then::Follow(..) | Then::GiveUp => break,
            }
        }
        Ok(legs)
    }

    /// What the account pays for such a call: the tariff of its own carrier, or else its price.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub(crate) async fn tariff_of(&self, call: &Outgoing<'_>) -> Result<Option<Tariff>, Error> {
        let tariffs = self.tariffs(&self.account(call.account).await?, call.to, None).await?;
        let of = |payee: &str| {
            let (_, found) = tariffs.iter().find(|(id, _)| id == payee)?;
            found.get("tariff")?.as_str()?.parse().ok()
        };
        Ok(of(call.through).or_else(|| of("")))
    }
}
