//! Turns legs into what `fsctl recover` reads: a CDR in XML. Pure.
//!
//! The rows of `track-calls` miss steps, and lose TCP, TLS and SRTP legs. `fipple_recovery.lua`
//! adds the corrections that those rows need too.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use fipple_pbx::records::first_variable;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::leg::Leg;
use super::variables::{PHONE_IP, RECOVERED_WITH, SRTP_RECOVERIES, STANDS_IN};

/// Channel flags, from `switch_types.h`. Without `AUDIO`, a bridge sleeps for 5 s.
const ANSWERED: u8 = 1;
const OUTBOUND: u8 = 2;
const BRIDGE_ORIGINATOR: u8 = 4;
const AUDIO: u8 = 160;

/// The old Via and the NAT mark would send the re-INVITE over the wrong transport. The rest belongs
/// to things that are over.
const DROPPED: [&str; 13] = [
    "sip_recover_via",
    "sip_nat_detected",
    "dlg_req_swap_direction",
    "origination_uuid",
    "signal_bond",
    "originate_signal_bond",
    "bridge_to",
    "app_uuid",
    "DP_MATCH",
    "sip_h_",
    "current_loop",
    "fipple_recovered_",
    STANDS_IN,
];

/// The copy may lack the last raises of the epoch, and the last requests of the dialog.
const EPOCH_JUMP: u64 = 100;
const CSEQ_JUMP: u64 = 100_000;

/// After this, a peer's SRTP packet counter may have rolled over, which a new switch cannot know.
const SAME_KEY_MAX_MS: u64 = 600_000;

/// Each recovery brings a new SSRC, and baresip takes eight for one key.
const SAME_KEY_MAX_RECOVERIES: u32 = 7;

const SUITES: [&str; 2] = ["AES_CM_128_HMAC_SHA1_80", "AES_CM_128_HMAC_SHA1_32"];

/// The switch does not decode the variable `uuid`.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

/// A hook that runs once the offer is written.
const KEEPS_KEY: &str = "api_on_sip_extra_headers_fipple_recovered";

type Variables = BTreeMap<String, String>;

/// What becomes of a leg that comes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate<'a> {
    /// It is bridged with this leg, and the first of the two does that.
    Talks { partner: &'a str, is_first: bool },
    /// It waits for a node, which repeats its step.
    Waits,
    /// It only says BYE.
    Ends,
}

/// Where the re-INVITE goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    Peer(SocketAddr),
    StandIn(SocketAddr),
}

/// What all rows of a recovery have in common.
pub(super) struct Occasion {
    /// The addresses that the switch writes into its Via.
    pub(super) own: Vec<IpAddr>,
    pub(super) now_ms: u64,
    pub(super) term: u64,
}

pub(super) fn row(leg: &Leg, fate: Fate<'_>, route: Route, occasion: &Occasion) -> Option<String> {
    let mut new = leg.variables.clone();
    new.retain(|name, _| !DROPPED.iter().any(|start| name.starts_with(start)));
    continue_dialog(leg, route, occasion, &mut new)?;
    continue_srtp(leg, route, occasion.now_ms, &mut new);
    set(&mut new, "fipple_leg_term", occasion.term);
    let epoch = leg.fipple_epoch().and_then(|epoch| epoch.parse::<u64>().ok());
    // Epoch 0 says that no node has taken the call.
    let epoch = epoch.map(|epoch| if epoch > 0 { epoch + EPOCH_JUMP } else { 0 });
    new.extend(epoch.map(|epoch| ("fipple_epoch".to_owned(), epoch.to_string())));
    let mut flags = vec![ANSWERED, AUDIO];
    flags.extend(leg.is_outbound().then_some(OUTBOUND));
    let applications: &[(&str, &str)] = match fate {
        Fate::Talks { partner, is_first } => {
            set(&mut new, "signal_bond", partner);
            set(&mut new, RECOVERED_WITH, partner);
            let bridged = leg.time("Bridged").to_string();
            new.entry(first_variable("bridge", partner)).or_insert(bridged);
            if leg.is_holding() {
                set(&mut new, "temp_hold_music", "silence");
                set(&mut new, "fipple_recovered_holding", true);
            }
            flags.extend(is_first.then_some(BRIDGE_ORIGINATOR));
            &[]
        }
        Fate::Waits => {
            new.remove("fipple_run");
            set(&mut new, "fipple_recovered_epoch", epoch?);
            &[("park", "")]
        }
        // A BYE can only follow the answer to the re-INVITE. A busy switch may let a node in first.
        Fate::Ends => &[
            ("sched_hangup", "+2 SYSTEM_SHUTDOWN"),
            ("sleep", "1000"),
            ("hangup", "SYSTEM_SHUTDOWN"),
        ],
    };
    Some(xml(leg, &new, &flags, applications))
}

/// The CDR of a leg that has died with its switch.
pub(super) fn cdr(leg: &Leg, ended_ms: u64, term: u64) -> String {
    let mut new = leg.variables.clone();
    // It stays on the disk, and in the support files of whoever debugs it.
    new.retain(|name, _| !name.contains("crypto") && !name.contains("sdp"));
    set(&mut new, "start_uepoch", leg.time("Created"));
    set(&mut new, "answer_uepoch", leg.time("Answered"));
    set(&mut new, "end_uepoch", (ended_ms * 1_000).max(leg.time("Created")));
    set(&mut new, "hangup_cause", "SYSTEM_SHUTDOWN");
    set(&mut new, "fipple_leg_term", term);
    // Nodes read one element from each line.
    xml(leg, &new, &[], &[]).replace("><", ">\n<") + "\n"
}

fn set(variables: &mut Variables, name: &str, value: impl ToString) {
    variables.insert(name.to_owned(), value.to_string());
}

fn continue_dialog(leg: &Leg, route: Route, at: &Occasion, new: &mut Variables) -> Option<()> {
    let (own, other) = leg.ends(&at.own)?;
    set(new, "sip_force_full_from", own);
    set(new, "sip_force_full_to", other);
    // Sofia starts a dialog's CSeq at half the NTP time.
    let by_clock = ((at.now_ms / 1_000 + 2_208_988_800) >> 1) & 0x7FF_FFFF;
    let last = leg.sip_invite_cseq().and_then(|it| it.parse().ok()).unwrap_or(0);
    set(new, "sip_invite_cseq", by_clock.max(last) + CSEQ_JUMP);
    if leg.sip_invite_record_route().is_none() {
        new.remove("sip_invite_route_uri");
    }
    let (to, transport) = match route {
        Route::Peer(peer) => {
            if leg.stand_in_transport().is_some() {
                let (user, transport) = (leg.sip_contact_user()?, leg.transport());
                set(
                    new,
                    "sip_recover_contact",
                    format!("<sip:{user}@{peer};transport={transport}>"),
                );
            }
            (peer, leg.transport())
        }
        Route::StandIn(stand_in) => {
            set(new, STANDS_IN, leg.transport());
            set(new, PHONE_IP, leg.phone_ip()?);
            set(new, "fipple_recovered_doubt", true);
            set(new, "sip_recover_contact", format!("<sip:{stand_in}>"));
            (stand_in, "udp".to_owned())
        }
    };
    // mod_sofia builds a Route from it, and adds no brackets.
    let host = if to.is_ipv6() { format!("[{}]", to.ip()) } else { to.ip().to_string() };
    set(new, "sip_network_ip", host);
    set(new, "sip_network_port", to.port());
    set(new, "sip_route_uri", format!("sip:{to};transport={transport}"));
    set(new, "sip_via_protocol", &transport);
    set(new, "sip_transport", transport);
    Some(())
}

fn continue_srtp(leg: &Leg, route: Route, now_ms: u64, new: &mut Variables) -> Option<()> {
    let suite = leg.rtp_secure_media_negotiated().or(leg.rtp_has_crypto())?;
    set(new, "fipple_recovered_doubt", true);
    for name in ["rtp_secure_media", "rtp_secure_media_inbound", "rtp_secure_media_outbound"] {
        new.remove(name);
    }
    let age_ms = now_ms.saturating_sub(leg.time("Answered") / 1_000);
    let recoveries = leg.srtp_recoveries().and_then(|it| it.parse().ok()).unwrap_or(0) + 1;
    set(new, SRTP_RECOVERIES, recoveries);
    let is_worn = age_ms > SAME_KEY_MAX_MS || recoveries > SAME_KEY_MAX_RECOVERIES;
    if is_worn && matches!(route, Route::Peer(_)) {
        // Another suite makes a peer that can change keys restart its counter.
        let other = SUITES[usize::from(suite == SUITES[0])];
        let (_, key) = leg.srtp_remote_audio_crypto_key()?.split_once("inline:")?;
        new.retain(|name, _| !name.contains("crypto") && name != KEEPS_KEY);
        set(new, "rtp_secure_media", format!("mandatory:{other}"));
        set(new, "srtp_remote_audio_crypto_type", other);
        // Without a key of the peer's, the switch would offer plain RTP. The answer replaces it.
        let placeholder: String = key.get(..40)?.chars().rev().collect();
        set(new, "srtp_remote_audio_crypto_key", format!("1 {other} inline:{placeholder}"));
        return Some(());
    }
    // Some phones cannot change keys. The switch keeps its own only if SRTP is off until the offer.
    set(new, KEEPS_KEY, format!("uuid_setvar {} rtp_secure_media mandatory:{suite}", leg.uuid()));
    let lines = leg.rtp_local_sdp_str()?.lines();
    let mut keys = lines.filter_map(|line| line.strip_prefix("a=crypto:"));
    let key = keys.find(|key| key.split(' ').nth(1) == Some(suite));
    set(new, "rtp_last_audio_local_crypto_key", key?.trim());
    Some(())
}

/// On one line.
fn xml(leg: &Leg, variables: &Variables, flags: &[u8], applications: &[(&str, &str)]) -> String {
    let is_name = |name: &str| {
        name.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte))
    };
    let variables = variables.iter().filter(|(name, _)| is_name(name));
    let variables: String = variables
        .map(|(name, value)| format!("<{name}>{}</{name}>", utf8_percent_encode(value, ENCODED)))
        .collect();
    let fields = |names: &[(&str, &str)]| -> String {
        let field = |(tag, header): &(&str, &str)| {
            let text = leg.header(header).replace(char::is_control, " ");
            format!("<{tag}>{}</{tag}>", text.replace('&', "&amp;").replace('<', "&lt;"))
        };
        names.iter().map(field).collect()
    };
    let profile = fields(&[
        ("username", "Caller-Username"),
        ("dialplan", "Caller-Dialplan"),
        ("caller_id_name", "Caller-Caller-ID-Name"),
        ("caller_id_number", "Caller-Caller-ID-Number"),
        ("callee_id_name", "Caller-Callee-ID-Name"),
        ("callee_id_number", "Caller-Callee-ID-Number"),
        ("network_addr", "Caller-Network-Addr"),
        ("ani", "Caller-ANI"),
        ("rdnis", "Caller-RDNIS"),
        ("source", "Caller-Source"),
        ("context", "Caller-Context"),
        ("destination_number", "Caller-Destination-Number"),
    ]);
    // A called leg's CDR takes the dialed number from there.
    let dialed = ("destination_number", "Other-Leg-Destination-Number");
    let originator = match leg.is_outbound() && !leg.header(dialed.1).is_empty() {
        true => format!(
            "<originator><originator_caller_profile>{}</originator_caller_profile></originator>",
            fields(&[dialed])
        ),
        false => String::new(),
    };
    let times = fields(&[
        ("created_time", "Caller-Channel-Created-Time"),
        ("profile_created_time", "Caller-Profile-Created-Time"),
        ("progress_time", "Caller-Channel-Progress-Time"),
        ("answered_time", "Caller-Channel-Answered-Time"),
    ]);
    let flags: Vec<_> = flags.iter().map(|flag| format!("{flag}=1")).collect();
    let application = |(name, data): &(&str, &str)| {
        format!(r#"<application app_name="{name}" app_data="{data}"/>"#)
    };
    format!(
        "<cdr><channel_data><direction>{}</direction><flags>{}</flags>\
         <caps>1=1;2=1;3=1;4=1;5=1;6=1</caps></channel_data><variables>{variables}</variables>\
         <callflow><extension>{}</extension><caller_profile>{profile}{originator}</caller_profile>\
         <times>{times}</times></callflow></cdr>",
        leg.header("Call-Direction"),
        flags.join(";"),
        applications.iter().map(application).collect::<String>(),
    )
}
