//! The files that `fipple switch install` writes. `deploy/freeswitch/README.md` describes them.

use crate::packed::{Packed, packed};

/// What happens to a file that is already there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Present {
    /// It is replaced: only fipple writes it.
    Replace,
    /// It stays: the operator edits it.
    Keep,
    /// It is one of FreeSWITCH's own. The first time, a copy is kept.
    Save,
}

/// The scripts of this version. Each comes before those that load it, because calls go on during an
/// upgrade.
pub(super) const SCRIPTS: [(&str, Packed); 28] = [
    ("fipple_pot.lua", packed!("fipple_pot.lua")),
    ("fipple_credit.lua", packed!("fipple_credit.lua")),
    ("fipple_outside.lua", packed!("fipple_outside.lua")),
    ("fipple_stream.lua", packed!("fipple_stream.lua")),
    ("fipple_legs.lua", packed!("fipple_legs.lua")),
    ("fipple_command.lua", packed!("fipple_command.lua")),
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
    ("fipple_record.lua", packed!("fipple_record.lua")),
    ("fipple_records.lua", packed!("fipple_records.lua")),
    ("fipple_lamps.lua", packed!("fipple_lamps.lua")),
    ("fipple_sounds.lua", packed!("fipple_sounds.lua")),
    ("fipple_carriers.lua", packed!("fipple_carriers.lua")),
    ("fipple_messages.lua", packed!("fipple_messages.lua")),
    ("fipple_dial.lua", packed!("fipple_dial.lua")),
    ("fipple_fax.lua", packed!("fipple_fax.lua")),
    ("fipple_signal.lua", packed!("fipple_signal.lua")),
    ("fipple_probe.lua", packed!("fipple_probe.lua")),
];

/// The name of the file with the extension that hands calls to fipple, relative to the dialplan
/// directory.
pub(super) const FLOWS: &str = "default/00_fipple.xml";

/// What runs the steps of calls on a switch without mod_lua, and the extension that sends calls to
/// fipple. They are relative to the dialplan directory.
pub(super) const DIALPLAN: [(&str, Present, Packed); 2] = [
    ("fipple.xml", Present::Replace, packed!("fipple_step.xml")),
    (FLOWS, Present::Keep, packed!("fipple.xml")),
];

/// The name of the file with the settings of the site, relative to the configuration directory.
pub(super) const SITE: &str = "dialplan/fipple/site.xml";

/// The name of the file that says which nodes the switch asks.
pub(super) const NODES: &str = "autoload_configs/xml_curl.conf.xml";

/// The name of the file with the SIP proxies in front of the switch.
pub(super) const PROXIES: &str = "sip_profiles/fipple/proxies.xml";

/// What phones need. The files are relative to the configuration directory.
pub(super) const PHONES: [(&str, Present, Packed); 11] = [
    (SITE, Present::Keep, packed!("site.xml")),
    ("dialplan/fipple/carrier_call.xml", Present::Replace, packed!("carrier_call.xml")),
    ("dialplan/fipple_phones.xml", Present::Replace, packed!("phones.xml")),
    ("dialplan/public/00_fipple_carriers.xml", Present::Replace, packed!("carriers.xml")),
    ("chatplan/fipple.xml", Present::Replace, packed!("chatplan.xml")),
    ("sip_profiles/external/fipple.xml", Present::Replace, packed!("gateways.xml")),
    ("directory/fipple_phones.xml", Present::Replace, packed!("directory.xml")),
    ("sip_profiles/fipple/internal.xml", Present::Replace, packed!("profile.xml")),
    ("sip_profiles/fipple/external.xml", Present::Replace, packed!("external.xml")),
    ("autoload_configs/json_cdr.conf.xml", Present::Save, packed!("json_cdr.conf.xml")),
    (NODES, Present::Save, packed!("xml_curl.conf.xml")),
];
