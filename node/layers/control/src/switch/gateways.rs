//! Tells the operator when a carrier's gateway goes down or comes back, and why it is down.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Mutex;

use async_trait::async_trait;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_cluster::net::Locked;
use fipple_protocol::esl::Event;
use fipple_protocol::{Inert, inert};
use tokio::sync::watch;

use super::families::{Family, IPV6_TRUNK_PROFILE, TRUNK_PROFILE};
use super::scripts::Script;
use super::service::{SwitchApi, SwitchService};
use super::sofia::is_profile_missing;

/// Where the switch stores why a gateway is down: `hash select/fipple_gateway/NAME`. FreeSWITCH
/// itself reports the reason only once, in an event.
pub const REASONS: &str = "fipple_gateway";

/// Where it stores the address that has accepted a registration: see `fipple_gateway.lua`.
pub const REGISTRARS: &str = "fipple_registrar";

/// The name suffix of a probe: a second gateway that pings the server of a registered one. It takes
/// no calls.
///
/// FreeSWITCH takes a registered gateway out of service as soon as one ping gets no answer, and
/// many carriers answer none. If a probe gets no answer, the switch registers the real gateway
/// again, and only a carrier that ignores this too is down.
pub const PROBE: &str = "-ping";

/// The name suffix of a gateway's copy for emergency calls: see `carriers::lifeline`.
pub const LIFELINE: &str = "-lifeline";

/// Whether a gateway or a realm belongs to a tie line between switches: see `fipple_ties.lua`.
pub fn is_tie_line(name: &str) -> bool {
    name.starts_with("fipple_tie_") || name.ends_with(".tie.invalid")
}

/// Whether a gateway carries a carrier's calls.
pub fn is_trunk(gateway: &str) -> bool {
    !gateway.ends_with(PROBE) && !gateway.ends_with(LIFELINE) && !is_tie_line(gateway)
}

/// The commands that list the gateways that are `up` or `down`: those of the main profile, and then
/// those for IPv6. A command about one gateway finds it through any profile.
pub fn gateway_lists(state: &str) -> [Inert; 2] {
    [TRUNK_PROFILE, IPV6_TRUNK_PROFILE]
        .map(|profile| inert!("sofia profile {} gwlist {}", profile, state))
}

/// The names in the answer to one of these. A profile that is not running has none.
pub fn gateway_names(answer: &str) -> impl Iterator<Item = &str> {
    let is_error = answer.starts_with('-') || is_profile_missing(answer);
    (if is_error { "" } else { answer }).split_whitespace()
}

/// The global variables of a switch that name the gateways for emergency calls: see
/// `deploy/freeswitch/site.xml`.
pub const EMERGENCY_GATEWAYS: [&str; 2] =
    ["fipple_emergency_gateway", "fipple_second_emergency_gateway"];

/// The first one's value until somebody names a gateway.
pub const NO_EMERGENCY_GATEWAY: &str = "emergency";

/// The longest reason, in characters. The standard ones are shorter.
const REASON_MAX: usize = 64;

/// Listens to the state of gateways.
#[derive(Default)]
pub(crate) struct GatewayWatch {
    /// Updates that have yet to be sent to the switches, by switch and gateway. There is at most
    /// one per gateway.
    news: Mutex<BTreeMap<(String, String), News>>,
    changed: watch::Sender<()>,
}

/// How long a gateway is up before it has been pinged twice, in microseconds.
const ASKED_TWICE_US: u64 = 100_000_000;

/// The state of a gateway, as a switch tells it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GatewayState {
    /// Such as `REGED`, or `NOREG` if it does not register.
    pub word: String,
    /// Whether the switch sends calls to it.
    pub is_up: bool,
    /// Whether the server answers no pings, although calls go there.
    pub is_silent: bool,
    /// Whether it is pinged, and has no answer to its credit. A new gateway is up all the same.
    pub is_unconfirmed: bool,
    /// The address family that its server needs, and the switch lacks.
    pub lacks: Option<Family>,
}

impl GatewayState {
    /// Whether the switch registers it, or tries to.
    pub fn registers(&self) -> bool {
        self.word != "NOREG"
    }
}

/// The gateways in the answer to `sofia xmlstatus gateway`, also to that about a single one.
pub fn states_of_gateways(xml: &str) -> BTreeMap<String, GatewayState> {
    let gateways = xml.split("<gateway>").skip(1).filter_map(|gateway| {
        let value = |name: &str| {
            let (_, rest) = gateway.split_once(&format!("<{name}>"))?;
            Some(rest.split_once('<')?.0)
        };
        let number = |name: &str| value(name).and_then(|value| value.parse().ok()).unwrap_or(0_u64);
        let word = value("state")?.to_owned();
        // The switch may have got its address since a node has written the gateway.
        let has_answered = word == "REGED" || number("pingcount") > 0;
        let lacks = [Family::Ipv4, Family::Ipv6]
            .into_iter()
            .find(|family| !has_answered && gateway.contains(&family.contact_parameter()));
        let is_up = value("status")? == "UP" && lacks.is_none();
        let is_unconfirmed = number("pingfreq") > 0 && value("pingcount") == Some("0");
        let is_silent = is_up && is_unconfirmed && number("uptime-usec") > ASKED_TWICE_US;
        Some((
            value("name")?.to_owned(),
            GatewayState { word, is_up, is_silent, is_unconfirmed, lacks },
        ))
    });
    gateways.collect()
}

/// Why no gateway of a switch takes an emergency call; none if one does. `emergency` has their
/// names.
pub fn emergency_problem(
    emergency: &[String],
    states: &BTreeMap<String, GatewayState>,
) -> Option<Message> {
    if emergency.iter().any(|name| states.get(name).is_some_and(|state| state.is_up)) {
        return None;
    }
    let why = emergency.iter().map(|name| match states.contains_key(name) {
        true => message!("the gateway {0} is down", name),
        false if name == NO_EMERGENCY_GATEWAY => "no trunk has been chosen for them".into(),
        false => message!("there is no gateway {0}", name),
    });
    let why = why.reduce(|one, other| message!("{0}, and {1}", one, other));
    Some(why.unwrap_or_else(|| "no gateway is named for them".into()))
}

/// A change in a gateway's state.
enum News {
    /// Where it is registered, if it is.
    Up(Option<SocketAddr>),
    /// Why it is down.
    Down(Inert),
    /// Its probe has gone silent or recovered: only a new registration shows its state.
    Probed,
}

/// What the carrier has answered, such as `403 Forbidden`, in characters that the switch can store.
fn reason(status: &str, phrase: &str) -> Option<Inert> {
    let fits = |letter: &char| letter.is_ascii_alphanumeric() || " -".contains(*letter);
    let text = format!("{status} {phrase}");
    let text: String = text.chars().filter(fits).take(REASON_MAX).collect();
    Some(Inert::join(text.split_whitespace(), " ")).filter(|text| !text.is_empty())
}

impl GatewayWatch {
    fn note(&self, switch: &str, gateway: &str, news: News) {
        let place = (switch.to_owned(), gateway.to_owned());
        self.news.locked().insert(place, news);
        self.changed.send_replace(());
    }

    /// The commands that apply the pending updates to a switch.
    fn commands(&self, switch: &str) -> Vec<Inert> {
        let mut commands = Vec::new();
        self.news.locked().retain(|(of, gateway), news| {
            if of != switch {
                return true;
            }
            if let News::Up(Some(registrar)) = news {
                commands.push(inert!("hash insert/{}/{}/{}", REGISTRARS, gateway, *registrar));
                commands.push(Script::RESOLVER.verb("registered").arg(gateway).detached());
            }
            commands.push(match news {
                News::Up(_) => inert!("hash delete/{}/{}", REASONS, gateway),
                News::Down(reason) => inert!("hash insert/{}/{}/{}", REASONS, gateway, *reason),
                News::Probed => inert!("sofia profile {} register {}", TRUNK_PROFILE, gateway),
            });
            false
        });
        commands
    }
}

#[async_trait]
impl SwitchService for GatewayWatch {
    fn subclasses(&self) -> &'static [&'static str] {
        &["sofia::gateway_state"]
    }

    fn event(&self, switch: &str, event: Event<'_>) {
        let text = |name| event.get(name).map(|value| value.text().into_owned());
        let (Some(gateway), Some(state)) = (text("Gateway"), text("State")) else { return };
        let is_up = text("Ping-Status").is_none_or(|status| status == "UP");
        if let Some(probed) = gateway.strip_suffix(PROBE) {
            self.note(switch, probed, News::Probed);
            return;
        }
        match state.as_str() {
            _ if !is_trunk(&gateway) => {}
            "REGED" | "NOREG" if is_up => {
                tracing::info!(switch, gateway, "the gateway is up");
                let registrar = || {
                    let ip = text("Register-Network-IP")?.trim_matches(['[', ']']).parse().ok()?;
                    Some(SocketAddr::new(ip, text("Register-Network-Port")?.parse().ok()?))
                };
                self.note(switch, &gateway, News::Up(registrar()));
            }
            "FAILED" | "FAIL_WAIT" | "DOWN" | "EXPIRED" | "NOREG" => {
                let [status, phrase] =
                    ["Status", "Phrase"].map(|name| text(name).unwrap_or_default());
                let reason = reason(&status, &phrase);
                // The switch repeats the state without the reason.
                if let Some(reason) = reason.clone() {
                    self.note(switch, &gateway, News::Down(reason));
                }
                tracing::warn!(
                    switch,
                    gateway,
                    reason = reason.as_deref().unwrap_or_default(),
                    "the gateway is down: calls through it fail"
                );
            }
            _ => {}
        }
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let mut changed = self.changed.subscribe();
        loop {
            for command in self.commands(switch) {
                if let Err(refusal) = api.run(&command).await {
                    tracing::debug!(switch, %refusal, "cannot store why a gateway is down");
                }
            }
            if changed.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gateway_is_silent_if_it_has_answered_nothing_for_long() {
        let state = |count: u64, up_us: u64| {
            let xml = format!(
                "<gateway>\n<name>a</name><state>NOREG</state><pingfreq>30</pingfreq>\
                 <pingcount>{count}</pingcount><status>UP</status>\
                 <uptime-usec>{up_us}</uptime-usec></gateway>"
            );
            states_of_gateways(&xml)["a"].is_silent
        };
        assert!(state(0, 200_000_000));
        assert!(!state(1, 200_000_000) && !state(0, 50_000_000));
        assert!(states_of_gateways("Invalid Gateway!\n").is_empty());
    }

    #[test]
    fn a_gateway_without_its_address_family_is_down_until_the_server_answers() {
        let state = |pings: u64| {
            let xml = format!(
                "<gateway><name>a</name><contact>&lt;sip:gw+a@10.0.0.5;fipple-lacks=ipv6&gt;\
                 </contact><state>NOREG</state><pingcount>{pings}</pingcount><status>UP</status>"
            );
            let state = &states_of_gateways(&xml)["a"];
            (state.is_up, state.lacks)
        };
        assert_eq!(state(0), (false, Some(Family::Ipv6)));
        assert_eq!(state(1), (true, None));
    }

    #[test]
    fn an_emergency_call_needs_one_gateway_that_is_up() {
        let state = |is_up| GatewayState { is_up, ..GatewayState::default() };
        let states =
            BTreeMap::from([("a".to_owned(), state(true)), ("b".to_owned(), state(false))]);
        let problem = |names: &[&str]| {
            let names: Vec<_> = names.iter().map(|name| (*name).to_owned()).collect();
            emergency_problem(&names, &states).unwrap_or_default().value
        };
        assert_eq!(problem(&["a"]), "");
        assert_eq!(problem(&["b", "a"]), "");
        assert_eq!(problem(&["b", "c"]), "the gateway b is down, and there is no gateway c");
        assert_eq!(problem(&["emergency"]), "no trunk has been chosen for them");
        assert_eq!(problem(&[]), "no gateway is named for them");
    }

    #[test]
    fn each_switch_stores_why_its_gateways_are_down() {
        let watch = GatewayWatch::default();
        let down = |status: &str, phrase: &str| News::Down(reason(status, phrase).unwrap());
        watch.note("fs1", "a-b-1", down("403", "Forbidden"));
        watch.note("fs2", "a-b-1", News::Up(None));
        watch.note("fs1", "a-b-2", down("500", "x/y\r\n\napi shutdown"));
        assert_eq!(reason("", ""), None);
        let commands = watch.commands("fs1");
        assert_eq!(
            commands,
            [
                "hash insert/fipple_gateway/a-b-1/403 Forbidden",
                "hash insert/fipple_gateway/a-b-2/500 xyapi shutdown"
            ]
        );
        assert_eq!(watch.commands("fs1"), [""; 0]);
        assert_eq!(watch.commands("fs2"), ["hash delete/fipple_gateway/a-b-1"]);
    }
}
