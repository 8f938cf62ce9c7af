//! Tests a trunk step by step: DNS, the `connection`, the registration and a `call`.

mod call;
mod connection;

use std::net::SocketAddr;
use std::time::Duration;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_base::message::{Coded, Message};
use fipple_control::calls::Calls;
use fipple_control::switch::scripts::{self, Script};
use fipple_model::{Gateway, Transport, Trunk};
use fipple_pbx::accounts::Rights;
use fipple_pbx::carriers::state::states_of_carrier;
use fipple_pbx::carriers::trunk::is_for;
use fipple_pbx::carriers::{GatewayPosition, Server, problem};
use fipple_protocol::{Inert, inert};
use fipple_rest::account::{GatewayState, TrunkTestStep};
use fipple_rest::console::TrunkTest;
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::List;
use fipple_services::runtime::http::route::{Route, account_route};
use futures_util::future::{try_join, try_join_all};
use tokio::time::{Instant, sleep};

use super::carriers::switches_of;

/// How often the switch is asked for a result.
const POLL: Duration = Duration::from_millis(500);

/// The switch starts a registration within a second, and gives up after five.
const REGISTRATION_START: Duration = Duration::from_millis(1_500);
const REGISTRATION_MAX: Duration = Duration::from_secs(8);

const OLD_SCRIPTS: &str = "the switch has older scripts: run `fipple switch install` there";

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/resources/{id}/test";
    vec![
        account_route(Method::POST, path, AccountAdmin, test, "Test a carrier step by step")
            .describe("The call is charged like any other. It plays three beeps, and listens.")
            .takes("TrunkTest")
            .returns(List("TrunkTestStep"))
            .errors(&[503]),
    ]
}

enum Verdict {
    Passed(Message),
    Failed(Message),
    Skipped(Message),
}

use Verdict::{Failed, Passed, Skipped};

fn step(server: &str, step: &str, verdict: Verdict) -> Coded<TrunkTestStep> {
    let (result, Coded { value: detail, codes }) = match verdict {
        Passed(detail) => ("ok", detail),
        Failed(detail) => ("failed", detail),
        Skipped(detail) => ("skipped", detail),
    };
    let value =
        TrunkTestStep { server: server.into(), step: step.into(), result: result.into(), detail };
    Coded { value, codes }
}

async fn test(request: AccountRequest) -> Result<Response, Failure> {
    let (state, place) = (&request.state, request.place(kind("resources")?));
    let TrunkTest { number } = request.data()?;
    let fields = state.accounts.stored(&Rights::All, place).await?;
    request.slot.hold(state.places.waiting.take(request.who())?);
    let (preference, attached) =
        (state.catalog.preference(place.account), switches_of(&request).await?);
    let switch = preference.order(None).into_iter().map(|switch| switch.name.clone());
    let switch = switch.filter(|name| is_for(name, &fields)).find(|it| attached.contains_key(it));
    let trunk = Trunk::new(place.id, &fields);
    let refusal = match &switch {
        None => "no node is attached to a switch that may use this carrier",
        Some(_) if !trunk.gateways().any(Gateway::is_enabled) => "it has no enabled gateway",
        Some(switch) => {
            let steps = Test { request: &request, trunk, switch }.run(number.as_deref()).await?;
            return Ok(Success::coded(steps)?.into_response());
        }
    };
    Ok(Success::ok(&[step("", "settings", Failed(refusal.into())).value])?.into_response())
}

struct Test<'a> {
    request: &'a AccountRequest,
    trunk: Trunk<'a>,
    switch: &'a str,
}

impl Test<'_> {
    async fn run(&self, number: Option<&str>) -> Result<Coded<Vec<TrunkTestStep>>, Failure> {
        let gateways = self.trunk.gateways().filter(|gateway| gateway.is_enabled());
        let steps = try_join_all(gateways.map(|gateway| self.gateway(gateway))).await?;
        let call = match number.map(str::trim).filter(|number| !number.is_empty()) {
            Some(number) => self.call(number).await?,
            None => Skipped("no number was given".into()),
        };
        Ok(steps.into_iter().flatten().chain([step("", "call", call)]).collect())
    }

    async fn ask(&self, switch: &str, command: Inert) -> Result<String, Failure> {
        let switch = switch.to_owned();
        let ask = |calls: Calls| async move { calls.ask_switch(&switch, command).await };
        Ok(self.request.state.ask_calls(ask).await?.trim().to_owned())
    }

    async fn gateway(&self, gateway: Gateway<'_>) -> Result<Vec<Coded<TrunkTestStep>>, Failure> {
        let (account, carrier) = (self.request.account(), self.trunk.id);
        let place = GatewayPosition { account, carrier, index: gateway.index };
        let step = |name, verdict| step(gateway.server(), name, verdict);
        let next_hop = match (problem(self.trunk.fields, place, None), Server::of(gateway)) {
            (Some(problem), _) | (_, Err(problem)) => {
                return Ok(vec![step("settings", Failed(problem.message()))]);
            }
            (None, Ok((server, proxy))) => proxy.unwrap_or(server),
        };
        let (dns, addresses) = self.dns(&next_hop, gateway.transport()).await?;
        let (connection, registration) =
            try_join(self.connection(gateway, &next_hop, addresses), self.registration(gateway))
                .await?;
        Ok(vec![
            step("dns", dns),
            step("connection", connection),
            step("registration", registration),
        ])
    }

    async fn dns(
        &self,
        server: &Server,
        transport: Transport,
    ) -> Result<(Verdict, Vec<SocketAddr>), Failure> {
        let command =
            Script::RESOLVER.verb("dig").arg(transport.word()).arg(server.to_string()).line();
        let Ok(answer) = self.ask(self.switch, command).await else {
            return Ok((Failed("the switch's DNS server does not answer".into()), Vec::new()));
        };
        let Some(found) = scripts::Reply(&answer).text() else {
            return Ok((Skipped(OLD_SCRIPTS.into()), Vec::new()));
        };
        let addresses: Vec<_> = found.split(' ').flat_map(str::parse).collect();
        let verdict = match addresses.is_empty() {
            true => Failed(message!("{0} finds no address for {1}", self.switch, server)),
            false => Passed(message!("{0} resolves to {1}", server, found.replace(' ', ", "))),
        };
        Ok((verdict, addresses))
    }

    /// The gateway's state on each switch.
    async fn states(&self, gateway: Gateway<'_>) -> Result<Vec<Coded<GatewayState>>, Failure> {
        let (account, Trunk { id, fields }) = (self.request.account(), self.trunk);
        let mut all = states_of_carrier((account, id), fields, &switches_of(self.request).await?);
        all.retain(|it| it.gateway == fipple_callflow::gateway_name(account, id, gateway.index));
        Ok(all)
    }

    async fn registration(&self, gateway: Gateway<'_>) -> Result<Verdict, Failure> {
        if !gateway.registers() {
            return Ok(Skipped("this gateway does not register".into()));
        }
        // The last failure may be minutes old. A registration that holds is left alone.
        for down in self.states(gateway).await?.iter().filter(|it| it.state == "down") {
            let command = inert!("sofia profile external register {}", down.gateway);
            self.ask(down.switch.as_deref().unwrap_or(self.switch), command).await?;
            sleep(REGISTRATION_START).await;
        }
        let until = Instant::now() + REGISTRATION_MAX;
        loop {
            let mut all = self.states(gateway).await?;
            all.sort_by_key(|it| it.state == "standby");
            if let Some(good) = all.iter().find(|it| matches!(&*it.state, "registered" | "resting"))
            {
                let switch = good.switch.as_deref().unwrap_or_default();
                return Ok(Passed(message!("{0} is registered (200 OK)", switch)));
            }
            if !all.iter().any(|it| it.is_pending()) || Instant::now() >= until {
                let why = all
                    .into_iter()
                    .find_map(|it| Some(Message { value: it.value.why?, codes: it.codes }));
                return Ok(Failed(why.unwrap_or_else(|| "the carrier does not answer".into())));
            }
            sleep(POLL).await;
        }
    }
}
