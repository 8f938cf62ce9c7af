//! The scripts and XML that go onto a switch. `deploy/freeswitch/README.md` describes them.

use fipple_base::embedded::Packed;
use fipple_base::packed;

/// The scripts of this version. Each comes before those that load it, because calls go on during an
/// upgrade.
pub const SCRIPTS: [(&str, Packed); 78] = [
    ("fipple_inert.lua", packed!("fipple_inert.lua")),
    ("fipple_common.lua", packed!("fipple_common.lua")),
    ("fipple_files.lua", packed!("fipple_files.lua")),
    ("fipple_copies.lua", packed!("fipple_copies.lua")),
    ("fipple_contacts.lua", packed!("fipple_contacts.lua")),
    ("fipple_entrance.lua", packed!("fipple_entrance.lua")),
    ("fipple_account.lua", packed!("fipple_account.lua")),
    ("fipple_alert.lua", packed!("fipple_alert.lua")),
    ("fipple_pot.lua", packed!("fipple_pot.lua")),
    ("fipple_credit.lua", packed!("fipple_credit.lua")),
    ("fipple_offer.lua", packed!("fipple_offer.lua")),
    ("fipple_silence.lua", packed!("fipple_silence.lua")),
    ("fipple_hold.lua", packed!("fipple_hold.lua")),
    ("fipple_ptime.lua", packed!("fipple_ptime.lua")),
    ("fipple_headers.lua", packed!("fipple_headers.lua")),
    ("fipple_invite.lua", packed!("fipple_invite.lua")),
    ("fipple_redirect.lua", packed!("fipple_redirect.lua")),
    ("fipple_gateway.lua", packed!("fipple_gateway.lua")),
    ("fipple_outcomes.lua", packed!("fipple_outcomes.lua")),
    ("fipple_outside.lua", packed!("fipple_outside.lua")),
    ("fipple_dial.lua", packed!("fipple_dial.lua")),
    ("fipple_standby.lua", packed!("fipple_standby.lua")),
    ("fipple_prompts.lua", packed!("fipple_prompts.lua")),
    ("fipple_privacy.lua", packed!("fipple_privacy.lua")),
    ("fipple_link.lua", packed!("fipple_link.lua")),
    ("fipple_party.lua", packed!("fipple_party.lua")),
    ("fipple_tones.lua", packed!("fipple_tones.lua")),
    ("fipple_speech.lua", packed!("fipple_speech.lua")),
    ("fipple_screening.lua", packed!("fipple_screening.lua")),
    ("fipple_exit.lua", packed!("fipple_exit.lua")),
    ("fipple_stream.lua", packed!("fipple_stream.lua")),
    ("fipple_carriers.lua", packed!("fipple_carriers.lua")),
    ("fipple_breakout.lua", packed!("fipple_breakout.lua")),
    ("fipple_features.lua", packed!("fipple_features.lua")),
    ("fipple_home.lua", packed!("fipple_home.lua")),
    ("fipple_trunk.lua", packed!("fipple_trunk.lua")),
    ("fipple_legs.lua", packed!("fipple_legs.lua")),
    ("fipple_presence.lua", packed!("fipple_presence.lua")),
    ("fipple_agents.lua", packed!("fipple_agents.lua")),
    ("fipple_dispatcher.lua", packed!("fipple_dispatcher.lua")),
    ("fipple_resolver.lua", packed!("fipple_resolver.lua")),
    ("fipple_callback.lua", packed!("fipple_callback.lua")),
    ("fipple_emergency.lua", packed!("fipple_emergency.lua")),
    ("fipple_tie_tls.lua", packed!("fipple_tie_tls.lua")),
    ("fipple_tie_recovery.lua", packed!("fipple_tie_recovery.lua")),
    ("fipple_ties.lua", packed!("fipple_ties.lua")),
    ("fipple_command.lua", packed!("fipple_command.lua")),
    ("fipple_overload.lua", packed!("fipple_overload.lua")),
    ("fipple_erase.lua", packed!("fipple_erase.lua")),
    ("fipple_selftest.lua", packed!("fipple_selftest.lua")),
    ("fipple_eavesdrop.lua", packed!("fipple_eavesdrop.lua")),
    ("fipple_busy.lua", packed!("fipple_busy.lua")),
    ("fipple_beep.lua", packed!("fipple_beep.lua")),
    ("fipple_comfort.lua", packed!("fipple_comfort.lua")),
    ("fipple_startup.lua", packed!("fipple_startup.lua")),
    ("fipple_step.lua", packed!("fipple_step.lua")),
    ("fipple_fence.lua", packed!("fipple_fence.lua")),
    ("fipple_clock.lua", packed!("fipple_clock.lua")),
    ("fipple_watchdog.lua", packed!("fipple_watchdog.lua")),
    ("fipple_fallback.lua", packed!("fipple_fallback.lua")),
    ("fipple_take.lua", packed!("fipple_take.lua")),
    ("fipple_arrival.lua", packed!("fipple_arrival.lua")),
    ("fipple_park.lua", packed!("fipple_park.lua")),
    ("fipple_phones.lua", packed!("fipple_phones.lua")),
    ("fipple_pickup.lua", packed!("fipple_pickup.lua")),
    ("fipple_pins.lua", packed!("fipple_pins.lua")),
    ("fipple_queue.lua", packed!("fipple_queue.lua")),
    ("fipple_host.lua", packed!("fipple_host.lua")),
    ("fipple_record.lua", packed!("fipple_record.lua")),
    ("fipple_records.lua", packed!("fipple_records.lua")),
    ("fipple_lamps.lua", packed!("fipple_lamps.lua")),
    ("fipple_sounds.lua", packed!("fipple_sounds.lua")),
    ("fipple_messages.lua", packed!("fipple_messages.lua")),
    ("fipple_fax.lua", packed!("fipple_fax.lua")),
    ("fipple_signal.lua", packed!("fipple_signal.lua")),
    ("fipple_probe.lua", packed!("fipple_probe.lua")),
    ("fipple_recovery.lua", packed!("fipple_recovery.lua")),
    ("fipple_state.lua", packed!("fipple_state.lua")),
];

/// The XML that every switch has unchanged, by its path in the configuration directory.
pub const FRAGMENTS: [(&str, Packed); 11] = [
    ("dialplan/fipple/entrance.xml", packed!("entrance.xml")),
    ("dialplan/fipple/overload.xml", packed!("overload.xml")),
    ("dialplan/fipple/carrier_call.xml", packed!("carrier_call.xml")),
    ("dialplan/fipple_phones.xml", packed!("phones.xml")),
    ("dialplan/public/00_fipple_carriers.xml", packed!("carriers.xml")),
    ("dialplan/public/zz_fipple_servers.xml", packed!("servers.xml")),
    ("chatplan/fipple.xml", packed!("chatplan.xml")),
    ("sip_profiles/external/fipple.xml", packed!("gateways.xml")),
    ("directory/fipple_phones.xml", packed!("directory.xml")),
    ("sip_profiles/fipple/internal.xml", packed!("profile.xml")),
    ("sip_profiles/fipple/external.xml", packed!("external.xml")),
];

/// The dialplan that runs steps without mod_lua.
pub const STEP_XML: Packed = packed!("fipple_step.xml");

/// The extension that hands calls to flows.
pub const FLOWS_XML: Packed = packed!("fipple.xml");

/// The template for [`SITE`].
pub const SITE_XML: Packed = packed!("site.xml");

/// A self-managed switch's CDR settings.
pub const JSON_CDR_XML: Packed = packed!("json_cdr.conf.xml");

/// The template for a self-managed switch's directory lookups.
pub const XML_CURL_XML: Packed = packed!("xml_curl.conf.xml");

/// The SIP profile for call buttons.
pub const VISITORS_XML: Packed = packed!("visitors.xml");

/// The path of the file with the site's emergency settings.
pub const SITE: &str = "dialplan/fipple/site.xml";

/// Checks an emergency or test number for that file.
pub fn site_number(text: &str) -> Result<String, String> {
    let is_number = (2..=15).contains(&text.len()) && text.bytes().all(|c| c.is_ascii_digit());
    is_number.then(|| text.into()).ok_or(format!("{text:?} is not 2 to 15 digits"))
}

/// Whether a file in the switch's storage folder has accounts' phones or trunks, which are part of
/// its configuration.
pub fn is_accounts_xml(name: &str) -> bool {
    let is_of_accounts = name.starts_with("fipple_phones.") || name.starts_with("fipple_gateways.");
    is_of_accounts && name.ends_with(".xml")
}

/// The dialplan for call buttons.
pub const VISITS: (&str, Packed) = ("dialplan/fipple/visits.xml", packed!("visits.xml"));
