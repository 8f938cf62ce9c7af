//! Why the call of a dry run would fail.

use fipple_base::message::Coded;
use fipple_callflow::policy::Denial;
use fipple_pbx::routing::{DryRun, End, Rule, Trial};
use fipple_rest::account::RouteRefusal;
#[cfg(feature = "server")]
use fipple_services::billing::credit::Credit;
use fipple_services::runtime::state::ApiState;

/// The code for a number that nothing matches.
pub(super) const UNASSIGNED: &str = "unassigned";

/// Adds the codes of a run's denials to what is reported about it.
pub(super) fn coded<T>(value: T, run: &DryRun) -> Coded<T> {
    let denials = run.verdicts.iter().filter_map(|verdict| verdict.as_ref().err());
    Coded::<Vec<_>>::from_iter(denials.map(|denial| denial.reason.message())).map(|_| value)
}

pub(super) fn of_denial(denial: &Denial) -> RouteRefusal {
    RouteRefusal {
        setting: denial.rule(),
        set_by: denial.holder().map(|holder| holder.id.clone()),
        ..RouteRefusal::new(denial.code(), &denial.to_string())
    }
}

/// None if a carrier's call to the number arrives in the account, or this node cannot tell.
pub(super) async fn of_inbound(
    state: &ApiState,
    account: &str,
    number: &str,
) -> Option<RouteRefusal> {
    let arrives = state.router.receives(account, number).await.ok()?;
    let message = "the number is not assigned to this account";
    (!arrives).then(|| RouteRefusal::new(RouteRefusal::FOREIGN_NUMBER, message))
}

/// None if the call reaches something, even if one of its legs is refused.
pub(super) async fn of_run(
    state: &ApiState,
    call: Trial<'_>,
    run: &DryRun,
) -> Option<RouteRefusal> {
    let (code, message) = match (run.end, &run.rule) {
        (End::Blacklisted, _) => ("blacklisted", "the caller is on a blacklist"),
        (End::Loops, _) => ("loop", "the callflow loops without reaching anybody"),
        (End::HangsUp, Rule::Nothing) if call.device.is_none() => {
            (UNASSIGNED, "no callflow has this number, and outside callers cannot dial out")
        }
        (End::HangsUp, Rule::Nothing) => {
            (UNASSIGNED, "no callflow or default route matches this number")
        }
        (End::HangsUp, _) => {
            return run.verdicts.iter().find_map(|it| it.as_ref().err()).map(of_denial);
        }
        (End::Waits, _) if lacks_credit(state, call.account, run).await => {
            ("no_credit", "the prepaid credit is used up")
        }
        (End::Waits, _) => return None,
    };
    Some(RouteRefusal::new(code, message))
}

/// Whether the switch would refuse the call's only leg, because a payer cannot afford it.
async fn lacks_credit(state: &ApiState, account: &str, run: &DryRun) -> bool {
    let permit = run.verdicts.last().and_then(|verdict| verdict.as_ref().ok());
    let price = permit.and_then(|permit| permit.routes.first()?.price.as_ref());
    let Some(price) = price.filter(|_| run.is_at_trunk()) else { return false };
    for payer in &run.payers {
        // A prepaid reseller pays its own rate, which the permit does not have.
        let needed = if payer == account { price.rate.price(1).0.max(1) } else { 1 };
        if balance(state, payer).await.is_some_and(|balance| balance < needed) {
            return true;
        }
    }
    false
}

#[cfg(feature = "server")]
async fn balance(state: &ApiState, account: &str) -> Option<u64> {
    let credit = state.services.find::<Credit>()?;
    Some(credit.balance(account).await.ok()?.balance.0)
}

#[cfg(not(feature = "server"))]
fn balance(_: &ApiState, _: &str) -> impl Future<Output = Option<u64>> {
    std::future::ready(None)
}
