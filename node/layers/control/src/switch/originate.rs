//! Builds the `originate` command for a new call.

use fipple_protocol::call::Flow;
use fipple_protocol::inert::Part;
use fipple_protocol::peer::{OriginateCommand, PhoneDials, Refusal};
use fipple_protocol::{Inert, inert};

use super::commands::{invalid, name, word};
use super::scripts::Script;
use super::variables::{
    DONE_VARIABLE, EPOCH_VARIABLE, FLOW_VARIABLE, LEFT_VARIABLE, REQUEST_VARIABLE,
};

/// The dialplan context for the calls of phones.
const PHONE_CONTEXT: &str = "fipple_phones";

/// What the second leg of a loopback channel gets from the first.
const LOOPBACK_VARIABLES: &str = "media_mix_inbound_outbound_codecs=true,\
     export_vars='media_mix_inbound_outbound_codecs\\,fipple_app_vars',\
     loopback_export='fipple_account\\,fipple_device\\,export_vars\\,\
     media_mix_inbound_outbound_codecs'";

/// Without it, the switch would get no DTMF from a phone that chooses Opus.
const PHONE_OFFER: &str = "execute_on_originate_fipple_offer='lua fipple_offer.lua phone'";

/// How long an `originate` may ring, in seconds, where the command does not say: FreeSWITCH's own
/// default.
pub const ORIGINATE_TIMEOUT_SECONDS: u32 = 60;

/// The API command that starts a call. The call parks once it is answered, and is then claimed like
/// any other. `request` is the uuid derived from the client's key, if there is one. `has_comfort`
/// says whether the switch's scripts play the comfort tone.
///
/// # Errors
/// If something in it would be read as the syntax of the command.
pub(super) fn originate_line(
    request: Option<&str>,
    originate: &OriginateCommand,
    has_comfort: bool,
) -> Result<Inert, Refusal> {
    let flow = originate.flow.as_deref().unwrap_or(Flow::PARK);
    name("flow", flow)?;
    let timeout_seconds = originate.timeout_seconds.unwrap_or(ORIGINATE_TIMEOUT_SECONDS);
    let endpoint = endpoint(originate)?;
    if timeout_seconds == 0 {
        return Err(invalid("timeout_seconds", "must be at least 1"));
    }
    let (mut variables, target) = match &originate.dials {
        None => (flow_variables(flow), "&park()".into()),
        // The dialplan treats it like any call from the phone.
        Some(dials) => {
            dialled(&dials.number)?;
            let target = inert!("{} XML {}", dials.number, PHONE_CONTEXT);
            (phone_variables(dials, &endpoint)?, target)
        }
    };
    variables.push(assignment("originate_timeout", &timeout_seconds));
    // Otherwise, a carrier's ringing tone would count as an answer, and a phone that answers with
    // 302 could send the call to any server in the world: the switch has no caller to transfer.
    variables.push("ignore_early_media=true,outbound_redirect_fatal=true".into());
    variables.extend(request.map(|uuid| match rings_one_phone(&endpoint) {
        // The switch itself then starts no second call.
        true => assignment("origination_uuid", &uuid),
        false => assignment(REQUEST_VARIABLE, &uuid),
    }));
    // It passes no dialplan, so nothing else shows it to fipple_comfort.lua before a node takes it.
    let awaits_step = has_comfort && originate.dials.is_none() && flow != Flow::PARK;
    if let Some(uuid) = request.filter(|_| awaits_step && rings_one_phone(&endpoint)) {
        variables.push(inert!("api_on_answer_fipple_wait='hash insert/fipplewaiting/{}/0'", uuid));
    }
    if let Some(name) = &originate.caller_id_name {
        variables.push(inert!("origination_caller_id_name='{}'", Inert::name(name)));
    }
    if let Some(number) = &originate.caller_id_number {
        variables.push(inert!("origination_caller_id_number='{}'", Inert::number(number)));
    }
    Ok(inert!("originate {{{}}}{} {}", Inert::join(variables, ","), endpoint, target))
}

fn assignment(variable: &str, value: &dyn Part) -> Inert {
    inert!("{}={}", variable, value)
}

fn flow_variables(flow: &str) -> Vec<Inert> {
    vec![
        assignment(EPOCH_VARIABLE, &0),
        assignment(DONE_VARIABLE, &0),
        assignment(FLOW_VARIABLE, &flow),
        assignment(LEFT_VARIABLE, &flow),
        "continue_on_fail=true".into(),
    ]
}

fn phone_variables(dials: &PhoneDials, endpoint: &str) -> Result<Vec<Inert>, Refusal> {
    name("account", &dials.account)?;
    let mut variables = vec![assignment("fipple_account", &dials.account)];
    if !dials.device.is_empty() {
        name("device", &dials.device)?;
        variables.push(assignment("fipple_device", &dials.device));
    }
    variables.push(assignment("force_transfer_context", &PHONE_CONTEXT));
    for (variable, value) in dials.variables.iter().filter(|(_, value)| !value.is_empty()) {
        name("variable", variable)?;
        variables.push(assignment(variable, value));
        if !Inert::is_token(value) {
            // The dial string can carry only a token, so the new leg corrects its value.
            let hook =
                Script::LEGS.command().args(["set", variable]).hex(&*Inert::value(value)).line();
            variables.push(inert!("execute_on_originate_{}='{}'", variable, hook));
        }
    }
    if endpoint.starts_with("loopback/") {
        // The call to the first party belongs to the account, too. Without its own codecs, that
        // party would be offered only the one between the two legs, which no phone has.
        variables.push(LOOPBACK_VARIABLES.into());
    } else if endpoint.starts_with("user/") {
        variables.push(PHONE_OFFER.into());
    }
    Ok(variables)
}

/// Checks what a phone is to dial: the switch would read other characters as further arguments.
fn dialled(number: &str) -> Result<(), Refusal> {
    let is_dialled = |c: char| c.is_ascii_alphanumeric() || "+*#._-".contains(c);
    match !number.is_empty() && number.len() <= 64 && number.chars().all(is_dialled) {
        true => Ok(()),
        false => Err(invalid("number", "must be an extension or a phone number")),
    }
}

/// Whether a dial string creates one channel at most. Every channel needs a uuid of its own, and a
/// user can have several phones.
pub(crate) fn rings_one_phone(endpoint: &str) -> bool {
    let fixed = ["sofia/", "loopback/", "null/"].iter().any(|kind| endpoint.starts_with(kind));
    fixed && !endpoint.contains([',', '|']) && !endpoint.contains(":_:")
}

/// The channel that was answered, from the switch's reply to `originate`.
///
/// # Errors
/// If nobody answered; the reply names the cause.
pub(super) fn originated(reply: &str) -> Result<String, Refusal> {
    let reply = reply.trim();
    match reply.strip_prefix("+OK ") {
        Some(uuid) if word("uuid", uuid).is_ok() => Ok(uuid.to_owned()),
        _ => Err(Refusal::SwitchRefused { reply: reply.to_owned() }),
    }
}

/// The operator's dial string is written as it is, and must stay one argument. That of an account's
/// call names one party.
fn endpoint(originate: &OriginateCommand) -> Result<Inert, Refusal> {
    let text = originate.endpoint.as_str();
    let forbidden = |c: char| c.is_whitespace() || c.is_control() || "{}<>[]'\"\\&".contains(c);
    let is_foreign = originate.dials.is_some() && !Inert::is_token(text);
    if !text.contains('/') || text.contains(forbidden) || is_foreign {
        return Err(invalid(
            "endpoint",
            "must be a dial string such as user/1001, without spaces, quotes or brackets",
        ));
    }
    Ok(Inert::trusted(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn command(endpoint: &str) -> OriginateCommand {
        OriginateCommand {
            switch: None,
            endpoint: endpoint.to_owned(),
            flow: None,
            caller_id_name: None,
            caller_id_number: None,
            timeout_seconds: None,
            dials: None,
        }
    }

    #[test]
    fn the_line_claims_the_call_and_waits_for_an_answer() {
        let mut originate = command("user/1001");
        originate.caller_id_name = Some("Žofie Test".to_owned());
        let line = originate_line(None, &originate, false).unwrap();
        assert_eq!(
            line,
            "originate {fipple_epoch=0,fipple_done=0,fipple_flow=park,fipple_left=park,continue_on_fail=true,\
             originate_timeout=60,ignore_early_media=true,outbound_redirect_fatal=true,\
             origination_caller_id_name='Žofie Test'}user/1001 &park()"
        );
    }

    #[test]
    fn a_call_with_a_flow_gets_the_comfort_tone_even_if_no_node_takes_it() {
        let is_watched = |flow: &str, has_comfort| {
            let originate = OriginateCommand { flow: Some(flow.into()), ..command("sofia/a/1@b") };
            let line = originate_line(Some("u"), &originate, has_comfort).unwrap();
            line.to_string().contains("='hash insert/fipplewaiting/u/0'")
        };
        assert!(is_watched("welcome", true));
        assert!(!is_watched("welcome", false) && !is_watched(Flow::PARK, true));
    }

    #[test]
    fn a_phone_of_an_account_dials_a_number_when_it_is_answered() {
        let [account, device, number] = ["a", "d", "+14155550100"].map(str::to_owned);
        let dials = PhoneDials { account, device, number, variables: Vec::new() };
        let originate = OriginateCommand { dials: Some(dials.clone()), ..command("user/1@r") };
        assert_eq!(
            originate_line(None, &originate, false).unwrap(),
            "originate {fipple_account=a,fipple_device=d,force_transfer_context=fipple_phones,\
             execute_on_originate_fipple_offer='lua fipple_offer.lua phone',\
             originate_timeout=60,ignore_early_media=true,outbound_redirect_fatal=true}user/1@r \
             +14155550100 XML fipple_phones"
        );
        let click = OriginateCommand {
            dials: Some(dials.clone()),
            ..command("loopback/102/fipple_phones")
        };
        let line = originate_line(None, &click, false).unwrap();
        assert!(line.contains(r"loopback_export='fipple_account\,fipple_device\,"), "{line}");
        let dials = PhoneDials { number: "1 &system(x)".to_owned(), ..dials };
        let originate = OriginateCommand { dials: Some(dials), ..originate };
        assert!(originate_line(None, &originate, false).is_err());
    }

    #[test]
    fn an_accounts_call_has_one_party_whatever_its_variables_contain() {
        let [account, device, number] = ["a", "d", "102"].map(str::to_owned);
        let variables = vec![("account_x".to_owned(), "a:_:b,c".to_owned())];
        let dials = Some(PhoneDials { account, device, number, variables });
        let originate = OriginateCommand { dials, ..command("user/1@r") };
        let line = originate_line(None, &originate, false).unwrap();
        let expected = ",account_x=a:%5F:b%2Cc,\
                        execute_on_originate_account_x='lua fipple_legs.lua set account_x \
                        613a5f3a622c63',";
        assert!(line.contains(expected), "{line}");
        let endpoint = "user/1@r,sofia/external/1@b".to_owned();
        assert!(originate_line(None, &OriginateCommand { endpoint, ..originate }, false).is_err());
    }

    #[test]
    fn names_are_written_as_people_have_them() {
        for (name, written) in [
            ("Miller, Ann", "'Miller%2C Ann'"),
            ("Sean O'Brien", "'Sean O%27Brien'"),
            ("Smith & Sons", "'Smith & Sons'"),
            ("a:_:sofia/external/1@b", "'a%3A_%3Asofia%2Fexternal%2F1%40b'"),
            ("a\n${b}", "'a %24(b)'"),
        ] {
            let mut originate = command("user/1");
            originate.caller_id_name = Some(name.to_owned());
            let line = originate_line(None, &originate, false).unwrap();
            assert!(line.contains(&format!("caller_id_name={written}}}")), "{line}");
        }
    }

    #[test]
    fn only_a_call_that_rings_one_phone_gets_the_uuid_of_its_key() {
        for (endpoint, variable) in [
            ("sofia/gateway/carrier/13125550100", "origination_uuid=u-1"),
            ("null/a", "origination_uuid=u-1"),
            ("user/1001", "fipple_request=u-1"),
            ("group/sales", "fipple_request=u-1"),
            ("sofia/gateway/a/1,sofia/gateway/b/1", "fipple_request=u-1"),
            ("sofia/gateway/a/1|sofia/gateway/b/1", "fipple_request=u-1"),
            ("sofia/gateway/a/1:_:sofia/gateway/b/1", "fipple_request=u-1"),
        ] {
            let line = originate_line(Some("u-1"), &command(endpoint), false).unwrap();
            assert!(line.contains(&format!(",{variable}}}")), "{line}");
        }
    }

    #[test]
    fn what_would_be_syntax_is_refused() {
        for endpoint in
            ["", "1001", "user/1 &hangup()", "{a=b}user/1", "user/1\n\napi x", "user/1'"]
        {
            assert!(originate_line(None, &command(endpoint), false).is_err(), "{endpoint}");
        }
        let mut originate = command("user/1");
        originate.flow = Some("a,b".to_owned());
        assert!(originate_line(None, &originate, false).is_err());
    }

    #[test]
    fn the_reply_names_the_phone_that_answered_or_the_cause() {
        assert_eq!(originated("+OK u-1\n").unwrap(), "u-1");
        let busy = Refusal::SwitchRefused { reply: "-ERR USER_BUSY".to_owned() };
        assert_eq!(originated("-ERR USER_BUSY\n"), Err(busy));
        assert!(originated("+OK \n").is_err() && originated("").is_err());
    }
}
