//! The dialplan with which a switch takes calls from the others.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_base::Error;
use fipple_control::switch::scripts::FileSet;
use fipple_control::switch::service::SwitchApi;
use tokio::time::sleep;

use super::changes::FLUSH_ALL;
use super::{Routes, tickets};
use crate::catalog::{Listed, Switches};
use crate::tie_lines::are_tied;

/// How often switches ask each other whether a call is still there, in seconds. If a switch dies,
/// the other one ends the call after this time. Shorter times are not allowed (RFC 4028).
const SESSION_S: u32 = 90;

/// The pause after the switch could not be reached.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// The extension of the context "public" that rings a phone for another switch. Such a call belongs
/// to the other switch, and gets no callflow here unless the phone transfers it.
///
/// - The phone answers by itself if the other switch asks for that.
/// - `presence_id` lets colleagues at this switch take the call. It is the lamp that somebody has
///   chosen, or else the phone's own.
/// - A caller whom the phone transfers to an emergency number gets the phone's site. Users choose
///   some of these values, so each has its own action: `multiset` could find further assignments.
/// - A device that enforces SRTP gets it on the last leg.
/// - A telephone system gets the number that was called.
/// - The headers are cleared. Otherwise, they would reach the phone, and carriers after a transfer.
/// - A phone that forwards the call with a 302 sends the caller on, as a transfer does.
/// - Both legs' CDRs name the account, the call and the other switch's leg.
/// - A queue does not ring a phone that is in use.
///
/// The second extension takes the calls of `fipple_home.lua`. The third is the far end of probes
/// between switches. Their numbers are none that a carrier could send, because a switch may have
/// the address of one. The echo sends silence first, because behind a NAT it receives nothing until
/// it has sent.
const EXTENSION: &str = r#"<extension name="fipple_switches">
<condition field="${fipple_tie}/${sip_network_ip}" expression="^[^/]SOURCES"/>
<condition field="destination_number" expression="^[\w.-]+\*[\w.-]+$"/>
TICKET<condition field="destination_number" expression="^([\w.-]+)\*([\w.-]+)$">
<action application="set" data="sip_h_X-fipple-ticket=" inline="true"/>
<action application="set" data="fipple_called_device=$1" inline="true"/>
<action application="set" data="fipple_called_account=$2" inline="true"/>
<action application="set" data="fipple_of=fipple_called_account=$2" inline="true"/>
<action application="set" data="force_transfer_context=fipple_switches" inline="true"/>
<action application="set" data="hangup_after_bridge=true" inline="true"/>
<action application="set" inline="true"
  data="fipple_contacts=${expand(${fipple_contacts_prefix}sofia_contact */$1*$2)}"/>
</condition>
ALERT_INFO<condition field="${sip_h_X-fipple-leg}" break="never"
  expression="^([\w.-]{1,64}) ([\w.-]{1,64}) ?(recorded|)$">
<action application="multiset" inline="true"
  data="^^;fipple_remote_leg=$1;fipple_origin=$2;sip_info_h_X-fipple-recorded=$3;sip_h_X-fipple-leg="/>
<action application="set" inline="true"
  data="execute_on_blind_transfer_fipple=lua fipple_arrival.lua"/>
</condition>
<condition field="${sip_h_X-fipple-number}" expression="^(\+?[0-9*#]{1,36})$" break="never">
<action application="set" data="sip_h_X-fipple-number=" inline="true"/>
<action application="set" inline="true"
  data="fipple_contacts=${regex(${fipple_contacts}|^(.*):[^:@]+(@.*)$|%1:$1%2)}"/>
</condition>
<condition field="${sip_h_X-fipple-phone}" expression="^([\w.+-]+@[\w.-]+)$" break="never">
<action application="set" data="sip_h_X-fipple-phone=" inline="true"/>
<action application="set" data="fipple_lamp=${user_data($1 var presence_id)}:$1" inline="true"/>
<action application="set" data="fipple_lamp=${regex(${fipple_lamp}|^:?([^:]+)|%1)}" inline="true"/>
<action application="set" inline="true"
  data="emergency_caller_id_name=${user_data($1 var emergency_caller_id_name)}"/>
<action application="set" inline="true"
  data="emergency_caller_id_number=${user_data($1 var emergency_caller_id_number)}"/>
<action application="set" inline="true"
  data="fipple_emergency_gateway=${user_data($1 var fipple_emergency_gateway)}"/>
<action application="set" inline="true"
  data="fipple_emergency_numbers=${user_data($1 var fipple_emergency_numbers)}"/>
<action application="set" inline="true"
  data="fipple_emergency_aliases=${user_data($1 var fipple_emergency_aliases)}"/>
<action application="set" inline="true"
  data="fipple_emergency_test_number=${user_data($1 var fipple_emergency_test_number)}"/>
<action application="set" data="fipple_srtp=${user_data($1 var rtp_secure_media)}" inline="true"/>
<action application="set" data="fipple_remote_phone=$1" inline="true"/>
</condition>
<condition field="${fipple_remote_leg}/${fipple_remote_phone}" expression="./." break="never">
<action application="set" inline="true"
  data="fipple_of=${fipple_of},fipple_origin=${fipple_origin}"/>
<action application="set" inline="true"
  data="fipple_link=execute_on_originate_fipple=lua fipple_legs.lua link ${fipple_remote_phone}"/>
</condition>
<condition field="${sip_h_X-fipple-offer}" expression="." break="never">
<action application="set" data="sip_h_X-fipple-offer=" inline="true"/>
<action application="lua" data="fipple_agents.lua guard ${fipple_lamp}"/>
</condition>
<condition>
<action application="set"
  data="fipple_leg=presence_id=${fipple_lamp},sip_auto_answer=${sip_auto_answer_detected}"/>
<action application="set"
  data="fipple_leg=${fipple_leg},alert_info=${fipple_alert_info},${fipple_of},${fipple_link}"/>
<action application="bridge"
  data="{${fipple_leg},sip_sticky_contact=false,rtp_secure_media=${fipple_srtp}}${fipple_contacts}"/>
</condition>
</extension>
<extension name="fipple_home">
<condition field="${fipple_tie}/${sip_network_ip}" expression="^[^/]SOURCES"/>
<condition field="destination_number" expression="^fipple~(?:home[.0-9a-f]*|emergency)$">
<action application="lua" data="fipple_host.lua"/>
</condition>
</extension>
<extension name="fipple_echo">
<condition field="${fipple_tie}/${sip_network_ip}" expression="^[^/]SOURCES"/>
<condition field="destination_number" expression="^fipple~echo$">
<action application="set" data="process_cdr=false"/>
<action application="sched_hangup" data="+30"/>
<action application="answer"/>
<action application="playback" data="silence_stream://500"/>
<action application="echo"/>
</condition>
</extension>
"#;

/// What comes before that on a switch with tie lines. A call that is passed on keeps its headers,
/// and the phone's switch checks the ticket.
const TIES: &str = r#"<extension name="fipple_ties">
<condition field="${sip_h_X-fipple-tie}" expression="."/>
<condition field="destination_number" expression="^(?:[\w.-]+\*[\w.-]+|fipple~[a-z.0-9]+)$">
<action application="lua" data="fipple_ties.lua admit" inline="true"/>
</condition>
ALERT_INFO<condition field="${fipple_onward}" expression=".">
<action application="multiset" data="process_cdr=false hangup_after_bridge=true call_timeout=3600"/>
<action application="set"
  data="fipple_leg=sip_auto_answer=${sip_auto_answer_detected},alert_info=${fipple_alert_info}"/>
<action application="bridge"
  data="{${fipple_leg},sip_auto_answer_suppress_notify=true}${fipple_onward}"/>
</condition>
</extension>
"#;

/// Copies the Alert-Info of the other switch, unless a dial string would read part of it as syntax.
const ALERT_INFO: &str = r#"<condition field="${alert_info}" break="never"
  expression="^([a-zA-Z0-9 .:/;=&lt;>@-]+)$">
<action application="set" data="fipple_alert_info=$1" inline="true"/>
</condition>
"#;

/// None while the switch has nobody to take calls from, and never had tie lines.
fn dialplan(switch: &str, all: &Switches, asks_for_tickets: bool) -> Option<String> {
    let (own, has_ties) = (all.get(switch)?, all.tie_key(switch).is_some());
    // A node of an earlier release sends the calls of a self-managed switch by address.
    let is_by_address = |other: &&Listed| {
        other.name != switch && (other.home().is_none() || !are_tied(all, [own, other]))
    };
    let others = all.iter().filter(is_by_address);
    let addresses = others.flat_map(|it| [it.sip.trunks.map(|own| own.ip()), it.sip.public]);
    // Not `acl`, which reads no more than 100 networks.
    let sources: BTreeSet<_> = addresses.flatten().map(|ip| format!(r"|^/\Q{ip}\E$")).collect();
    let is_needed = !sources.is_empty() || all.observed.contains_key(switch);
    let extensions = EXTENSION
        .replace("SOURCES", &String::from_iter(sources))
        .replace("TICKET", if asks_for_tickets { tickets::CONDITIONS } else { "" });
    let ties = if has_ties { TIES } else { "" };
    is_needed.then(|| {
        format!("<include>\n{ties}{extensions}</include>\n").replace("ALERT_INFO", ALERT_INFO)
    })
}

/// The variables of a leg to a phone at another switch. `login` is the phone's username and realm.
pub(super) fn leg_variables(login: Option<(&str, &str)>, ticket: &str) -> Vec<String> {
    // See `EXTENSION`.
    let name = login.map(|(user, realm)| format!("sip_h_X-fipple-phone={user}@{realm}"));
    let ticket = format!("sip_h_X-fipple-ticket={ticket}");
    // FreeSWITCH also sends a NOTIFY to a phone that is to answer by itself. Another FreeSWITCH
    // takes it for an order to answer, and sends the caller to its extension `auto_answer`.
    let quiet = "sip_auto_answer_suppress_notify=true".to_owned();
    // Only the new leg knows its UUID. Scripts of earlier releases ignore the word.
    let link = "execute_on_originate_fipple_link=lua fipple_legs.lua link".to_owned();
    let timer = format!("sofia_session_timeout={SESSION_S}");
    [timer, quiet, link, ticket].into_iter().chain(name).collect()
}

/// Keeps the switch open to the others as they come and go, until it is canceled.
pub(super) async fn keep_open(routes: &Routes, switch: &str, api: &SwitchApi) {
    let current = || {
        let asks = routes.members().is_none_or(|all| crate::compat::all_give_tickets(&all));
        (routes.catalog.now(), asks)
    };
    let (mut known, mut stored) = (current(), None);
    loop {
        let wanted = dialplan(switch, &known.0, known.1);
        if wanted != stored
            && let Err(error) = put(api, wanted.as_deref().unwrap_or("\n")).await
        {
            tracing::warn!(switch, %error, "the switch cannot take calls from other switches");
            sleep(RETRY_PAUSE).await;
            known = current();
        } else {
            (stored, known) = (wanted, routes.changed(&known, current).await);
        }
    }
}

async fn put(api: &SwitchApi, dialplan: &str) -> Result<(), Error> {
    if FileSet::CARRIERS.read(api).await?.put(api, "addresses.switches", dialplan).await? {
        // What a node of an earlier release has told it about phones lacks their tickets.
        api.run(FLUSH_ALL).await?;
        api.run("reloadxml").await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::{Origin, Sip};

    #[test]
    fn switches_without_tie_lines_are_known_by_their_addresses() {
        let switch = |number: u8| Listed {
            pair: None,
            name: format!("fs{number}"),
            zone: String::new(),
            origin: Origin::Configured,
            edge: None,
            since_ms: 0,
            sip: Sip { trunks: Some(([10, 0, 0, number], 5080).into()), ..Sip::default() },
        };
        assert_eq!(dialplan("fs1", &Switches::of(vec![switch(1)]), true), None);
        let all = Switches::of((1..=3).map(switch).collect());
        for asks_for_tickets in [false, true] {
            let text = dialplan("fs1", &all, asks_for_tickets).unwrap();
            assert!(text.contains(r#""^[^/]|^/\Q10.0.0.2\E$|^/\Q10.0.0.3\E$""#));
            assert_eq!(text.contains(tickets::CONDITIONS), asks_for_tickets);
        }
    }

    #[test]
    fn the_other_switch_is_told_which_phone_rings_and_sends_it_no_order_to_answer() {
        let variables = leg_variables(Some(("101", "acme.example")), "f00d");
        assert!(variables.contains(&"sip_h_X-fipple-ticket=f00d".to_owned()));
        assert!(variables.contains(&"sip_auto_answer_suppress_notify=true".to_owned()));
        let (name, phone) = variables.last().unwrap().split_once('=').unwrap();
        assert_eq!(phone, "101@acme.example");
        assert!(EXTENSION.contains(&format!("<condition field=\"${{{name}}}\"")));
        assert_eq!(leg_variables(None, "f00d").len() + 1, variables.len());
    }

    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant(
            "home",
            "SESSION_TIMER",
            format!("sofia_session_timeout={}", super::SESSION_S),
        );
    }
}
