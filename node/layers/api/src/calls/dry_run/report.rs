//! The result of a dry run, as far as the client may see it.

use fipple_base::message::Coded;
use fipple_callflow::number::{Class, Dialed, normalized, read};
use fipple_callflow::policy::{Permit, TrunkRoute, Verdict};
use fipple_model::{Account, Party};
use fipple_pbx::accounts::{self, Rights};
use fipple_pbx::carriers::emergency::Site;
use fipple_pbx::emergency_numbers::country;
use fipple_pbx::routing::{DryRun, Rule, Trial};
use fipple_rest::account::{
    CallRoute, RouteForward, RouteLeg, RoutePrice, RouteRefusal, RouteReport, RouteRule, RouteTrunk,
};
use fipple_services::emergency::alerts::Office;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::http::refusal::try_again;

use super::caller::{Caller, document, name_of};
use super::emergency;
use super::refusal::{coded, of_denial, of_inbound, of_run};

pub(super) async fn report(
    request: &AccountRequest,
    caller: &Caller,
    number: &str,
) -> Result<Coded<RouteReport>, Failure> {
    let (state, account, device) = (&request.state, request.account(), caller.device_id.as_deref());
    let call = Trial { account, device, caller_number: &caller.number, number };
    let run = state.router.dry_run(call).await?;
    let site = emergency::site(state, account, caller, None).await;
    let dialed = normalized(number, &country(&caller.account));
    let settings = site.as_ref().map(|(_, site)| site);
    let is_intercepted = device.is_some()
        && emergency::is_intercepted(state, account, caller, settings, &dialed).await?;
    let urgent = run.verdicts.iter().flatten().find(|permit| permit.class == Class::Emergency);
    if is_intercepted || urgent.is_some() {
        let permit = urgent.filter(|_| !is_intercepted);
        let number = permit.map_or(&dialed, |permit| &permit.number);
        let message = "No switch answers, so the emergency route is unknown.".to_owned();
        let site = site.ok_or_else(|| try_again("switch_unavailable", message))?;
        let route = emergency_report(request, caller, number, site, permit).await?;
        return Ok(Coded::from(RouteReport { route, call_rules: Vec::new() }));
    }
    let mut legs = Vec::new();
    for verdict in &run.verdicts {
        legs.push(leg(request, verdict, settings).await);
    }
    let mut refusal = of_run(state, call, &run).await.or_else(|| obstacle(&run, legs.last()?));
    if refusal.is_none() && device.is_none() && dialed.starts_with('+') {
        refusal = of_inbound(state, account, &dialed).await;
    }
    if refusal.is_none() && run.rings_nobody() {
        let message = "nobody rings: the phones are on DND, disabled, missing or making this call";
        refusal = Some(RouteRefusal::new("nobody_rings", message));
    }
    for refusal in
        legs.iter_mut().map(|leg| &mut leg.refusal).chain([&mut refusal]).collect::<Vec<_>>()
    {
        if let Some(RouteRefusal { set_by: Some(id), set_by_name, .. }) = refusal {
            *set_by_name = holder_name(request, caller, id).await;
        }
    }
    let own = legs.last().filter(|_| run.dials_own_number());
    let own = own.or_else(|| legs.iter().find(|leg| leg.number == run.number));
    let class = match run.rule {
        Rule::Callflow(_) | Rule::Key => Class::Internal,
        _ => Class::of(&dialed, &country(&caller.account)),
    };
    let outcome = match refusal {
        Some(_) => "refused",
        None if run.verdicts.iter().any(Result::is_ok) => "outside",
        None => "internal",
    };
    let route = CallRoute {
        outcome: outcome.to_owned(),
        from: label(caller),
        device_id: caller.device_id.clone(),
        class: own.map_or(class.name(), |leg| &leg.class).to_owned(),
        rule: matched(request, &run).await?,
        number: own.map_or(&run.number, |leg| &leg.number).clone(),
        refusal,
        legs,
    };
    let rules = state.router.rules_at(call, &run).await?.into_iter().map(|it| RouteForward {
        when: it.rule.word().to_owned(),
        number: it.number,
        after_seconds: it.after_seconds,
        is_callable: it.is_callable,
    });
    Ok(coded(RouteReport { route, call_rules: rules.collect() }, &run))
}

/// The name of a device, user or account. Only its own admins see that of a parent account.
async fn holder_name(request: &AccountRequest, caller: &Caller, id: &str) -> Option<String> {
    let is_parent = Account::new(request.account(), &caller.account).ancestors().any(|it| it == id);
    if is_parent && !may_see(request, id).await {
        return None;
    }
    let account = if is_parent { id } else { request.account() };
    Some(name_of(&document(&request.state, account, id).await.ok()?)).filter(|it| !it.is_empty())
}

/// Why the switch would fail a call that the policy permits.
fn obstacle(run: &DryRun, leg: &RouteLeg) -> Option<RouteRefusal> {
    if !run.is_at_trunk() {
        return None;
    }
    if leg.call_limit == Some(0) {
        return Some(RouteRefusal::new(
            "call_limit",
            "the account has reached its limit of concurrent calls",
        ));
    }
    let is_down = leg.trunks.iter().all(|trunk| trunk.is_down);
    is_down.then(|| RouteRefusal::new("trunks_down", "all trunks for this number are down"))
}

fn label(caller: &Caller) -> String {
    if caller.device_id.is_some() { name_of(&caller.device) } else { caller.number.clone() }
}

async fn matched(request: &AccountRequest, run: &DryRun) -> Result<RouteRule, Failure> {
    let (state, account) = (&request.state, request.account());
    Ok(match &run.rule {
        Rule::Callflow(id) => {
            // A step may name a URL or a tone instead of a document.
            let target = document(state, account, &run.document).await.unwrap_or_default();
            RouteRule {
                id: Some(id.clone()),
                name: Some(name_of(&document(state, account, id).await?)),
                module: Some(run.module.clone()),
                target: Some(name_of(&target)),
                ..RouteRule::new("callflow")
            }
        }
        Rule::Key => RouteRule {
            name: Some(run.number.clone()),
            module: Some(run.module.clone()),
            ..RouteRule::new("callflow")
        },
        Rule::Inherited => RouteRule::new("inherited"),
        Rule::Nothing => RouteRule::new("none"),
    })
}

/// Whether the client administers the account that owns a trunk.
async fn may_see(request: &AccountRequest, owner: &str) -> bool {
    let Ok(client) = request.caller() else { return false };
    matches!(client, accounts::Caller::Operator)
        || matches!(request.state.accounts.rights(client, owner).await, Ok(Rights::All))
}

/// The policy calls a number internal if it cannot classify it.
fn outside_class(class: Class) -> String {
    if class == Class::Internal { "unknown" } else { class.name() }.to_owned()
}

async fn leg(request: &AccountRequest, verdict: &Verdict, site: Option<&Site>) -> RouteLeg {
    match verdict {
        Ok(permit) => RouteLeg {
            number: permit.number.clone(),
            class: outside_class(permit.class),
            refusal: None,
            is_private: permit.privacy.hides_number,
            price: permit
                .routes
                .first()
                .and_then(|first| first.price.as_ref())
                .map(RoutePrice::from),
            call_limit: permit.limits.iter().map(|limit| limit.calls).min(),
            trunks: trunks_of(request, permit, site).await,
        },
        Err(denial) => RouteLeg {
            number: denial.number.clone(),
            class: outside_class(denial.class),
            refusal: Some(of_denial(denial)),
            ..RouteLeg::default()
        },
    }
}

async fn trunks_of(
    request: &AccountRequest,
    permit: &Permit,
    site: Option<&Site>,
) -> Vec<RouteTrunk> {
    let mut trunks = Vec::new();
    for route in &permit.routes {
        let is_down =
            site.is_some_and(|site| site.states.get(&route.gateway).is_none_or(|it| !it.is_up));
        let caller_id = route.presented_number.clone().unwrap_or_default();
        let mut trunk = RouteTrunk { caller_id, is_down, ..RouteTrunk::default() };
        if may_see(request, &route.owner).await {
            (trunk.name, trunk.gateway) = (Some(route.name.clone()), Some(route.gateway.clone()));
            (trunk.rule, trunk.dials) = (route.rule.clone(), Some(route.number.clone()));
            trunk.cost = route.cost.as_ref().map(RoutePrice::from);
        }
        trunks.push(trunk);
    }
    trunks.dedup();
    trunks
}

/// `permit` is that of the callflow that dials the number. Its first trunk is the last resort.
async fn emergency_report(
    request: &AccountRequest,
    caller: &Caller,
    dialed: &str,
    (switch, site): (String, Site),
    permit: Option<&Permit>,
) -> Result<CallRoute, Failure> {
    let number = match read(dialed, &country(&caller.account)) {
        Dialed::Emergency { digits } => digits,
        _ => dialed.to_owned(),
    };
    let callback = Party::of(&caller.device, Some(&caller.user), &caller.account).callback_number();
    let routes = emergency::routes(&request.state, request.account(), caller, &site).await?;
    let mut trunks = Vec::new();
    for route in &routes {
        let caller_id = route.presented(request.account(), callback);
        let caller_id = caller_id.unwrap_or_else(|| caller.number.clone());
        let mut trunk = RouteTrunk { caller_id, is_down: !route.is_up, ..RouteTrunk::default() };
        if may_see(request, route.gateway.split('-').next().unwrap_or_default()).await {
            (trunk.name, trunk.gateway) = (Some(route.name.clone()), Some(route.gateway.clone()));
            trunk.dials = Some(route.dialed(&number));
        }
        trunks.push(trunk);
    }
    let is_new = |own: &TrunkRoute| routes.iter().all(|route| route.gateway != own.gateway);
    let last_resort = permit.filter(|permit| permit.routes.first().is_some_and(is_new));
    if let Some(permit) = last_resort {
        trunks.extend(trunks_of(request, permit, Some(&site)).await.into_iter().take(1));
    }
    trunks.dedup();
    let why = match routes.len() {
        0 => "there is no emergency gateway",
        _ => "all emergency gateways are down",
    };
    let works = trunks.iter().any(|trunk| !trunk.is_down);
    let class = Class::Emergency.name().to_owned();
    let office = Office::read(&request.state.documents, request.account()).await?;
    let phone = office.phone(caller.device_id.as_deref().unwrap_or_default()).await?;
    Ok(CallRoute {
        outcome: if works { "emergency" } else { "refused" }.to_owned(),
        from: label(caller),
        device_id: caller.device_id.clone(),
        class: class.clone(),
        rule: RouteRule {
            switch: Some(switch),
            is_test: Some(emergency::is_test(caller, &site, &number)),
            address: Some(phone.location.address),
            ..RouteRule::new("emergency")
        },
        refusal: (!works).then(|| RouteRefusal::new("no_emergency_route", why)),
        legs: vec![RouteLeg { number: number.clone(), class, trunks, ..RouteLeg::default() }],
        number,
    })
}
