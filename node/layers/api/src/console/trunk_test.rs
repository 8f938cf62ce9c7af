//! Tests a trunk step by step: DNS, the connection, the registration and a call.

use std::net::SocketAddr;
use std::time::Duration;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_base::message::{Coded, Message};
use fipple_cluster::net::address_towards;
use fipple_control::calls::Calls;
use fipple_control::switch::scripts::{self, Command, Script};
use fipple_control::switch::trunk_tls::{self, Check};
use fipple_model::{Gateway, Transport, Trunk};
use fipple_pbx::accounts::{Caller, Rights};
use fipple_pbx::carriers::ping::{Reply, ping};
use fipple_pbx::carriers::state::states_of_carrier;
use fipple_pbx::carriers::trunk::is_for;
use fipple_pbx::carriers::{GatewayPosition, Server, problem};
use fipple_pbx::routing::outside::{Outgoing, limit_argument, reason_for};
use fipple_rest::account::{GatewayState, TrunkTestStep};
use fipple_services::webhooks::{Purpose, permitted};
use futures_util::future::try_join_all;
use serde::Deserialize;
use tokio::time::{Instant, sleep};

use super::carriers::switches_of;
use super::kind;
use crate::accounts::request::AccountRequest;
use crate::http::outcome::{Failure, Success};
use crate::http::route::Access::AccountAdmin;
use crate::http::route::Content::List;
use crate::http::route::{Route, account_route};

/// How often the switch is asked for a result.
const POLL: Duration = Duration::from_millis(500);

/// The switch starts a registration within a second, and gives up after five.
const REGISTRATION_START: Duration = Duration::from_millis(1_500);
const REGISTRATION_MAX: Duration = Duration::from_secs(8);

/// The call rings for 30 seconds. All steps together must fit the 90 that a client waits.
const CALL_MAX: Duration = Duration::from_secs(45);

const OLD_SCRIPTS: &str = "the switch has older scripts: run `fipple switch install` there";

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/resources/{id}/test";
    vec![
        account_route(Method::POST, path, AccountAdmin, test, "Test a carrier step by step")
            .describe("The call is charged like any other, and plays three beeps if answered.")
            .takes("TrunkTest")
            .returns(List("TrunkTestStep"))
            .errors(&[503]),
    ]
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Wish {
    number: Option<String>,
}

/// What `fipple_probe.lua ring` reports.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Rung {
    response: Option<String>,
    cause: Option<String>,
    obstacle: Option<String>,
    codec: String,
    srtp: Option<String>,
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
    let Wish { number } = request.data()?;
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

    async fn ask(&self, switch: &str, command: String) -> Result<String, Failure> {
        let switch = switch.to_owned();
        let ask = |calls: Calls| async move { calls.switch_api(&switch, &command).await };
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
        let detour = addresses.first().and_then(|first| self.other_interface(*first));
        let is_down = self.states(gateway).await?.iter().any(|it| it.state == "down");
        let connection = self.connection(&next_hop, addresses, gateway.transport()).await?;
        let connection = match (connection, detour) {
            (failed @ Failed(_), _) => failed,
            (_, Some(why)) if is_down => Failed(why),
            (_, Some(why)) => Skipped(why),
            (verdict, None) => verdict,
        };
        let registration = self.registration(gateway).await?;
        Ok(vec![
            step("dns", dns),
            step("connection", connection),
            step("registration", registration),
        ])
    }

    /// Says so if this node's request has another source than its switch's, and so proves nothing.
    fn other_interface(&self, server: SocketAddr) -> Option<Message> {
        let state = &self.request.state;
        let switches = state.catalog.now();
        let own = switches.managed_by(state.cluster.local())?;
        let trunks = own.sip.trunks.filter(|_| own.name == self.switch && own.pair.is_none())?.ip();
        let source = address_towards(&server.to_string()).ok().filter(|it| !it.is_loopback())?;
        (source != trunks).then(|| {
            message!(
                "the route to {0} leaves from {1}, but trunks use {2}: see --trunk-address in \
                 docs/operator/addresses.md",
                server.ip(),
                source,
                trunks
            )
        })
    }

    async fn dns(
        &self,
        server: &Server,
        transport: Transport,
    ) -> Result<(Verdict, Vec<SocketAddr>), Failure> {
        let command = Script::RESOLVER.verb("dig").arg(transport.word()).arg(server).line();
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

    async fn connection(
        &self,
        server: &Server,
        mut addresses: Vec<SocketAddr>,
        transport: Transport,
    ) -> Result<Verdict, Failure> {
        let (request, state) = (self.request, &self.request.state);
        if addresses.is_empty() {
            return Ok(Skipped("there is no address".into()));
        }
        if !matches!(request.caller()?, Caller::Operator) && !server.is_trusted_by(self.trunk) {
            let purpose = Purpose::Server(request.account());
            addresses = permitted(&state.documents, purpose, addresses).await?;
        }
        let Some(&address) = addresses.first() else {
            return Ok(Skipped("only an operator can test a private address".into()));
        };
        let mut check = None;
        if transport == Transport::Tls {
            check = Check::of(&self.ask(self.switch, trunk_tls::QUESTION.into()).await?);
            if check.is_none() {
                let switch = self.switch;
                return Ok(Failed(message!(
                    "{0} has no TLS for trunks: see docs/office/carriers.md",
                    switch
                )));
            }
        }
        let needs_own_name = check == Some(Check::Name) && !server.has_wildcard_in(self.trunk);
        let (id, how) = (state.accounts.new_id()?, transport.word().to_uppercase());
        Ok(match ping(&state.host, (server, address), transport, &id).await {
            Err(error) => Failed(message!(
                "no {0} connection to {1}: {2}",
                how,
                address,
                Message::plain(&error)
            )),
            Ok(reply) if reply.has_only_wildcard && needs_own_name => Failed(message!(
                "the certificate covers {0} only by a wildcard, which the switch refuses: see \
                 docs/office/carriers.md",
                server.name()
            )),
            Ok(Reply { response: Some(response), .. }) => {
                Passed(message!("{0} answers OPTIONS over {1} with {2}", address, how, response))
            }
            Ok(_) if transport == Transport::Udp => Skipped(message!(
                "{0} does not answer OPTIONS over UDP. Some carriers never do",
                address
            )),
            Ok(_) => {
                Passed(message!("{0} takes {1} connections, but ignores OPTIONS", address, how))
            }
        })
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
            let command = format!("sofia profile external register {}", down.gateway);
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

    async fn call(&self, to: &str) -> Result<Verdict, Failure> {
        let (state, account) = (&self.request.state, self.request.account());
        let call = Outgoing { account, device: "trunk-test", from: "", to, through: self.trunk.id };
        let legs = match state.router.authorize(&call).await? {
            Ok(legs) => legs,
            Err(denial) => return Ok(Failed(message!("{0} {1}", to, denial.reason.message()))),
        };
        let (attempt, limit) = (state.accounts.new_id()?, limit_argument(&legs));
        let ring = Script::PROBE.verb("ring").arg(attempt).arg(account).arg(limit);
        let command = legs.dial_strings.iter().fold(ring, Command::hex).line();
        let until = Instant::now() + CALL_MAX;
        while Instant::now() < until {
            let answer = self.ask(self.switch, command.clone()).await?;
            let Some(result) = scripts::Reply(&answer).text() else {
                return Ok(Failed(OLD_SCRIPTS.into()));
            };
            if let Some((_age, result)) = result.split_once(' ') {
                return Ok(serde_json::from_str::<Rung>(result).unwrap_or_default().verdict(to));
            }
            sleep(POLL).await;
        }
        Ok(Failed(message!("no gateway has connected the call in {0} s", CALL_MAX.as_secs())))
    }
}

impl Rung {
    fn verdict(self, to: &str) -> Verdict {
        if let Some(cause) = self.obstacle.or(self.cause) {
            let reason = Message::from(reason_for(&cause));
            return Failed(match self.response {
                Some(response) => message!("{0} ({1})", reason, response),
                None => reason,
            });
        }
        let response = self.response.map(|it| format!(" ({it})")).unwrap_or_default();
        let media = if self.srtp.is_some() { "SRTP" } else { "RTP" };
        Passed(message!("{0} has answered{1}, with {2} over {3}", to, response, self.codec, media))
    }
}
