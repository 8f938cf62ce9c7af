//! Reads the files that mod_json_cdr writes.

use fipple_callflow::application_vars;
use fipple_cluster::EARLIEST_UNIX_MS;
use fipple_control::switch::LIFELINE;
use fipple_model::{CdrVariables, SwitchCdr};
use fipple_protocol::inert::plain_name;
use serde_json::Value;

use super::record::{Record, source};
use super::{charges, damaged, facts, media, queue_visits};
use crate::carriers::{DID_VARIABLE, caller_forms};
use crate::contacts;

/// How far the switch's clock may be ahead, in milliseconds. Beyond that it is wrong, and its
/// records would stay at the top of every list.
const CLOCK_AHEAD_MAX_MS: u64 = 3_600_000;

/// The content of a leg's file, and whether it was whole: see [`source`].
pub(super) type Parsed = (Value, &'static str);

/// Makes a record of the content of a leg's file. If the file is damaged, the record has what is
/// left in it.
pub(super) fn read(uuid: &str, (cdr, source): &Parsed, switch: &str, now_ms: u64) -> Record {
    let cdr = SwitchCdr::of(cdr);
    let (variables, profile) = (cdr.variables(), cdr.first_profile());
    let time_ms = |us: u64| Some(us / 1_000).filter(|ms| *ms > 0);

    let end = uuid.get(uuid.len().saturating_sub(8)..).unwrap_or_default();
    let first = |part: &str| {
        Some(variables.named(&facts::first_variable(part, uuid))).filter(|it| !it.is_empty())
    };
    let created_us = first("created").and_then(|us| us.parse().ok());

    let is_outbound = variables.direction() == "outbound";
    // Between switches, a phone goes by the name of its registration.
    let remote_phone = variables.remote_phone().and_then(|login| Some(login.split_once('@')?.0));
    let did = Some(variables.named(DID_VARIABLE)).filter(|it| !it.is_empty() && !is_outbound);
    let destination =
        remote_phone.or(did).or(first("called")).or(profile.destination()).unwrap_or_default();
    // The switch calls a phone by the name in its registration, which tells people nothing.
    let called = variables.dialed_user().filter(|_| is_outbound).unwrap_or(destination);
    let dialed = profile.originators().next().and_then(|caller| caller.destination());
    let dialed = first("dialed").or(dialed).filter(|_| !variables.is_for_another_switch());
    // A queue's callback comes from an agent's leg, which has dialed nothing.
    let dialed =
        dialed.filter(|_| variables.named("fipple_payer") != fipple_callflow::CALLBACK_PAYER);
    // The leg of a called phone has the name with which that phone would call others.
    let is_called_phone = is_outbound && !variables.device_id().is_empty();
    let own_name = variables.own_name().filter(|_| is_called_phone);

    // A carrier calls the name under which the switch has registered there.
    let address = |uri: &str| match uri.split_once('@') {
        Some((user, host)) if user.starts_with("gw+") => format!("{destination}@{host}"),
        _ => uri.to_owned(),
    };

    let from = first("from").unwrap_or(variables.sip_from());
    let to = first("to").unwrap_or(variables.sip_to());
    // Any re-INVITE from the switch to a caller swaps them. The channel keeps the first From.
    let is_named = |uri| variables.channel_name().splitn(3, '/').nth(2) == Some(uri);
    let is_reversed = !is_outbound && is_named(to) && !is_named(from);
    let (from, to) = if is_reversed { (to, from) } else { (from, to) };

    let caller = first("caller").unwrap_or(profile.caller_number());
    // A transfer or a queue makes a called party the caller in its own profile.
    let is_swapped = is_outbound && [called, variables.party_number()].contains(&caller);
    // `fipple_privacy.lua` has taken a withheld caller ID out of the profile.
    let caller_id = |part: &str, shown: &str| {
        if is_swapped {
            return variables.presented_caller_id(part).unwrap_or(shown).to_owned();
        }
        let withheld = variables.named(&format!("fipple_withheld_{part}_{end}"));
        let own = Some(withheld).filter(|it| !it.is_empty()).or(variables.swapped_caller_id(part));
        own.filter(|_| !is_outbound).unwrap_or(shown).to_owned()
    };

    // `fipple_entrance.lua` has repaired a name that mod_sofia had garbled.
    let repaired = Some(variables.named(&format!("fipple_caller_name_{end}")));
    let caller_name = repaired.filter(|it| !it.is_empty()).unwrap_or(profile.caller_name());

    // A click-to-call's loopback has no INVITE. It dials once its first party has answered.
    let is_loopback = is_called_phone && variables.channel_name().starts_with("loopback/");
    let request = cdr.first_transfer().filter(|_| is_loopback).or(first("req"));

    let forms = variables.named(caller_forms::VARIABLE);
    let ended_at_ms = variables.ended_us().and_then(time_ms).unwrap_or(now_ms);
    let mut record = Record {
        ended_at_ms,
        uuid: uuid.to_owned(),
        account: match variables.is_for_another_switch() {
            true => variables.called_account_id().to_owned(),
            false => variables.account_id().to_owned(),
        },
        device: variables.device_id().to_owned(),
        carrier: variables.carrier().unwrap_or_default().trim_end_matches(LIFELINE).to_owned(),
        call: variables.call_id().unwrap_or(uuid).to_owned(),
        other_leg: variables.other_leg().unwrap_or_default().to_owned(),
        switch: switch.to_owned(),
        direction: variables.direction().to_owned(),
        caller_id_name: caller_id("name", caller_name),
        caller_id_number: caller_forms::as_received(&caller_id("number", caller), forms).to_owned(),
        callee_id_name: variables.callee_name().or(own_name).unwrap_or_default().to_owned(),
        destination_number: dialed.unwrap_or(called).to_owned(),
        callee_id_number: called.to_owned(),
        from: from.to_owned(),
        to: address(to),
        request: address(request.unwrap_or(variables.sip_request())),
        sip_call_id: variables.sip_call_id().to_owned(),
        emergency: variables.is_emergency(),
        created_at_ms: time_ms(created_us.unwrap_or(variables.created_us())).unwrap_or(ended_at_ms),
        answered_at_ms: time_ms(variables.answered_us()),
        hangup_cause: variables.hangup_cause().to_owned(),
        hung_up_by: hung_up_by(variables, is_outbound).to_owned(),
        custom_application_vars: application_vars::read(
            variables.named(application_vars::VARIABLE),
        ),
        term: Some(variables.term()).filter(|term| *term > 0),
        source: (*source).to_owned(),
        ..Record::default()
    };
    if let Some(name) = contacts::name_in(variables, record.party().1) {
        let Record { caller_id_name, callee_id_name, .. } = &mut record;
        name.clone_into(if is_outbound { callee_id_name } else { caller_id_name });
    }
    record.caller_id_name = plain_name(&record.caller_id_name);
    record.callee_id_name = plain_name(&record.callee_id_name);
    record.ack_timeout = record.answered_at_ms.is_some() && is_ack_timeout(variables);
    if record.ack_timeout {
        record.hung_up_by = "system".to_owned();
    }
    record.unattended = record.answered_at_ms.is_some()
        && !is_outbound
        && !record.carrier.is_empty()
        && !variables.was_connected();
    if let Some((queue, since_s)) = variables.named(fipple_callflow::QUEUE).split_once(':')
        && !queue_visits::has_moved(variables, uuid)
    {
        let times = variables.agent_answered_s().zip(since_s.parse().ok());
        record.queue = queue.to_owned();
        record.queue_wait_seconds = times.map(|(taken_s, since_s)| taken_s.saturating_sub(since_s));
    }
    facts::read(&mut record, cdr);
    if is_outbound {
        // `billsec` counts the seconds that the clock has shown, so 0.2 s can be one.
        let times_us = Some(variables.answered_us()).filter(|us| *us > 0).zip(variables.ended_us());
        let talk_ms = times_us.map_or(0, |(from, to)| to.saturating_sub(from) / 1_000);
        charges::read(&mut record, talk_ms.div_ceil(1_000), variables);
    }
    record.compute();
    // Other programs that read the switch's records get these numbers too. They count the seconds
    // that the clock has shown, not full seconds.
    let duration_seconds = variables.duration_seconds().filter(|_| created_us.is_none());
    record.duration_seconds = duration_seconds.unwrap_or(record.duration_seconds);
    record.billing_seconds = variables.billing_seconds().unwrap_or(record.billing_seconds);
    media::read(&mut record, variables);
    correct_clock(&mut record, now_ms);
    record.clean()
}

/// The causes with which the switch ends a leg although nobody has hung up.
const OWN_CAUSES: [&str; 8] = [
    "ALLOTTED_TIMEOUT",
    "LOSE_RACE",
    "MANAGER_REQUEST",
    "MEDIA_TIMEOUT",
    "NO_ANSWER",
    "PICKED_OFF",
    "RECOVERY_ON_TIMER_EXPIRE",
    "SYSTEM_SHUTDOWN",
];

/// Who ended a call, by what its leg has sent or received last.
fn hung_up_by(variables: CdrVariables<'_>, is_outbound: bool) -> &'static str {
    let disposition = variables.hangup_disposition();
    let (own, other) = if is_outbound { ("callee", "caller") } else { ("caller", "callee") };
    match disposition.split('_').next() {
        Some("recv") => own,
        _ if OWN_CAUSES.contains(&variables.hangup_cause()) => "system",
        // The switch ends a leg because the other one has ended, or by itself.
        Some("send") if variables.last_bridged_leg().is_some() || is_outbound => other,
        Some("send") => "system",
        _ => "",
    }
}

/// No variable names an ACK timeout. The SIP stack sends the BYE by itself, and so mod_sofia ends
/// the leg with cause 31, without a SIP status, and without having sent or received a BYE.
fn is_ack_timeout(variables: CdrVariables<'_>) -> bool {
    variables.term_cause() == 31
        && variables.term_status().is_none()
        && variables.hangup_disposition().is_empty()
}

/// Parses the content of a leg's file, or what is left of it, and says which it was.
pub(super) fn parse(content: &str) -> Parsed {
    if content.starts_with('<') {
        return super::xml::parse(content);
    }
    match serde_json::from_str(content) {
        Ok(cdr) => (cdr, source::SWITCH),
        Err(_) => {
            let left = serde_json::from_str(&damaged::close(content));
            (left.unwrap_or_default(), source::DAMAGED)
        }
    }
}

/// Moves a record to the present if the switch's clock is wrong. Some machines start in 1970.
fn correct_clock(record: &mut Record, now_ms: u64) {
    let valid = EARLIEST_UNIX_MS..now_ms.saturating_add(CLOCK_AHEAD_MAX_MS);
    if valid.is_empty() || valid.contains(&record.ended_at_ms) {
        return;
    }
    let ended_at_ms = record.ended_at_ms;
    let times = [&mut record.created_at_ms].into_iter().chain(&mut record.answered_at_ms);
    for at_ms in times.chain(record.events.iter_mut().map(|event| &mut event.at_ms)) {
        *at_ms = now_ms.saturating_sub(ended_at_ms.saturating_sub(*at_ms));
    }
    record.ended_at_ms = now_ms;
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_ack_timeout_is_told_from_a_peer_that_hangs_up_with_the_same_cause() {
        let is_dropped = |disposition: &str| {
            let variables = json!({
                "answer_uepoch": "1800000000000000",
                "sip_term_cause": "31",
                "sip_hangup_disposition": disposition,
            });
            read("leg", &(json!({ "variables": variables }), source::SWITCH), "fs1", 0).ack_timeout
        };
        assert_eq!(["", "recv_bye", "send_bye"].map(is_dropped), [true, false, false]);
    }
}
