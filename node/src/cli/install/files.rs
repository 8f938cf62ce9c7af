//! The files that `fipple switch install` writes. `deploy/freeswitch/README.md` describes them.

use fipple_base::embedded::Packed;
use fipple_control::switch::files::{
    FLOWS_XML, FRAGMENTS, JSON_CDR_XML, SITE, SITE_XML, STEP_XML, XML_CURL_XML,
};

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

/// The name of the file with the extension that hands calls to fipple, relative to the dialplan
/// directory.
pub(super) const FLOWS: &str = "default/00_fipple.xml";

/// What runs the steps of calls on a switch without mod_lua, and the extension that sends calls to
/// fipple. They are relative to the dialplan directory.
pub(super) const DIALPLAN: [(&str, Present, Packed); 2] =
    [("fipple.xml", Present::Replace, STEP_XML), (FLOWS, Present::Keep, FLOWS_XML)];

/// The name of the file with the global variables.
pub(super) const VARS: &str = "vars.xml";

/// The name of the file that says which nodes the switch asks.
pub(super) const NODES: &str = "autoload_configs/xml_curl.conf.xml";

/// The name of the file with the SIP proxies in front of the switch.
pub(super) const PROXIES: &str = "sip_profiles/fipple/proxies.xml";

/// What phones need. The files are relative to the configuration directory.
pub(super) fn for_phones() -> impl Iterator<Item = (&'static str, Present, Packed)> {
    let own = [
        (SITE, Present::Keep, SITE_XML),
        ("autoload_configs/json_cdr.conf.xml", Present::Save, JSON_CDR_XML),
        (NODES, Present::Save, XML_CURL_XML),
    ];
    own.into_iter().chain(FRAGMENTS.map(|(name, file)| (name, Present::Replace, file)))
}
