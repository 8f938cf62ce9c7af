//! The legs for a call that the switch makes by itself, such as a fax. The module `resources`
//! decides them, so the same carriers, restrictions, prices and credit apply as for a phone.

use fipple_callflow::engine::{
    Compiler, Cursor, Facts, Fields, Outcome, Route, Then, Wanted, next,
};
use serde_json::{Value, json};

use super::{ACCOUNT_DATABASE, Router};
use crate::Error;

/// The device that seems to call, and that the record names as the payer.
const DEVICE: &str = "fax";

/// How many gateways are tried at most, and how many decisions that may take.
const LEGS_MAX: usize = 8;
const DECISIONS_MAX: usize = 40;

/// The ways to a number, in the order in which to try them.
#[derive(Debug, Default)]
pub(crate) struct Legs {
    /// Such as `[variables]sofia/gateway/NAME/NUMBER`.
    pub(crate) dial_strings: Vec<String>,
    /// How many outside calls the account may have; empty for any number.
    pub(crate) places: String,
    /// Why there are none.
    pub(crate) cause: String,
}

fn object(value: &Value) -> Fields {
    value.as_object().cloned().unwrap_or_default()
}

impl Router {
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub(crate) async fn legs_to(&self, account: &str, from: &str, to: &str) -> Result<Legs, Error> {
        let account = self.account(account).await?;
        let flow = json!({ "flow": { "module": "resources", "data": { "to_did": to } } });
        let program = Compiler::new(account.clone(), "fax", &object(&flow)).finish();
        let device = object(&json!({ "caller_id": { "external": { "number": from } } }));
        let mut facts = Facts { device: Some(DEVICE.to_owned()), ..Facts::default() };
        facts.live.insert(Wanted::Document(DEVICE.to_owned()), vec![(DEVICE.to_owned(), device)]);
        let mut cursor = Cursor::start("fax", Route { number: to.to_owned(), ..Route::default() });
        let (mut legs, failed) =
            (Legs::default(), Outcome::read("c=NORMAL_TEMPORARY_FAILURE,p=503"));
        for _ in 0..DECISIONS_MAX {
            match next(&program, &cursor, &failed, &facts).then {
                Then::Look(wanted) => {
                    for one in wanted {
                        let found = match &one {
                            Wanted::Carriers => self.carriers(&account).await?,
                            Wanted::Tariffs(number) => self.tariffs(&account, number, None).await?,
                            Wanted::Document(id) => {
                                let database = format!("{ACCOUNT_DATABASE}{}", account.id);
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
                    (legs.places, cursor) = (variable("fipple_places").to_owned(), then);
                }
                Then::Run(step, _) => return Ok(Legs { cause: step.argument, ..legs }),
                Then::Route(_) | Then::GiveUp => break,
            }
        }
        Ok(legs)
    }
}
