//! Commands about the switch and its modules that fit nowhere else.

use std::net::Ipv4Addr;

use crate::connection::split_word;
use crate::custom::Contents;
use crate::hash::TABLE_VALUE_MAX_BYTES;
use crate::separate;
use crate::switch::{ConnectionId, Switch};

/// Global variables that `global_setvar` may add up to.
pub const GLOBALS_MAX: usize = 10_000;

/// Modules that the emulated switch behaves as if it had.
const MODULES: &[&str] = &[
    "mod_commands",
    "mod_conference",
    "mod_console",
    "mod_db",
    "mod_dialplan_xml",
    "mod_dptools",
    "mod_event_socket",
    "mod_expr",
    "mod_fifo",
    "mod_flite",
    "mod_loopback",
    "mod_say_en",
    "mod_sms",
    "mod_sndfile",
    "mod_sofia",
    "mod_tone_stream",
    "mod_valet_parking",
];

/// Whether an address is in a network such as `192.0.2.0/24`.
fn is_in_network(address: &str, network: &str) -> bool {
    let (base, length) = network.trim().split_once('/').unwrap_or((network.trim(), "32"));
    let number = |text: &str| text.parse::<Ipv4Addr>().ok().map(u32::from);
    let host_bits = length.parse::<u32>().ok().and_then(|length| 32_u32.checked_sub(length));
    match (number(address), number(base), host_bits) {
        (Some(address), Some(base), Some(bits)) => {
            address.checked_shr(bits).unwrap_or(0) == base.checked_shr(bits).unwrap_or(0)
        }
        _ => false,
    }
}

impl Switch {
    /// The reply of such a command; `None` if it is none.
    pub(super) fn api_general(
        &mut self,
        by: Option<ConnectionId>,
        command: &str,
        argument: &str,
    ) -> Option<String> {
        let argument = argument.trim();
        Some(match command {
            "reloadxml" => {
                self.read_copies();
                self.read_stored_extensions();
                self.tell_reloaded();
                "+OK [Success]\n".into()
            }
            "module_exists" => match argument {
                "mod_hash" => self.config.mod_hash,
                "mod_lua" => self.config.mod_lua,
                "mod_json_cdr" => self.config.mod_json_cdr,
                "mod_xml_curl" => !self.config.bindings.is_empty(),
                _ => MODULES.contains(&argument),
            }
            .to_string(),
            "load" | "reload" => {
                self.tell_reloaded();
                self.config.mod_hash |= argument == "mod_hash";
                self.config.mod_lua |= argument == "mod_lua";
                let outcome = match command {
                    "load" => "+OK\n",
                    _ => "+OK module unloaded\n+OK module loaded\n",
                };
                format!("+OK Reloading XML\n{outcome}")
            }
            "unload" => "+OK\n".into(),
            "acl" => {
                let (address, networks) = split_word(argument);
                networks.split(',').any(|network| is_in_network(address, network)).to_string()
            }
            "global_setvar" => self.set_global(argument),
            "bgapi" => {
                let job = self.random.uuid();
                let begun = self.nested(|switch| match by {
                    Some(connection) => {
                        switch.count_pending_job(connection);
                        let reply_to =
                            super::ReplyTo::Background { connection, job_uuid: job.clone() };
                        switch.run_api(reply_to, argument);
                    }
                    None => switch.run_api(super::ReplyTo::Nobody, argument),
                });
                begun.map_or_else(|| "-ERR\n".into(), |()| format!("+OK Job-UUID: {job}\n"))
            }
            "file_exists" => {
                let folder = format!("{argument}/");
                let mut files = self.config.files.iter();
                files.any(|(path, _)| path == argument || path.starts_with(&folder)).to_string()
            }
            "db" => self.database.execute(argument),
            "limit_usage" => self.limit_usage(argument),
            _ => return None,
        })
    }

    fn tell_reloaded(&mut self) {
        self.fire_with(
            "RELOADXML",
            None,
            ("switch_xml.c", "switch_xml_open_root", "2423"),
            Contents::default(),
        );
    }

    /// `<name>=<value>[=<old value>]`: with an old value, the variable is set only if it still has
    /// that value; the reply is the same either way (`tests/fixtures/freeswitch/README.md`,
    /// "Compare-and-set on the switch"). Without a value the variable is deleted.
    fn set_global(&mut self, argument: &str) -> String {
        let parts = separate::fields(argument, '=', 3);
        let part = |index: usize| parts.get(index).map(String::as_str).unwrap_or_default();
        let (name, value, expected) = (part(0), part(1), part(2));
        if name.is_empty() {
            return "-USAGE: <var>=<value> [=<value2>]\n".into();
        }
        let globals = &mut self.config.globals;
        let present = globals.iter().position(|(key, _)| key == name);
        let current = present.map(|index| globals[index].1.as_str()).unwrap_or_default();
        if expected.is_empty() || expected == current {
            if let Some(index) = present {
                globals.remove(index);
            }
            if !value.is_empty()
                && value.len() <= TABLE_VALUE_MAX_BYTES
                && globals.len() < GLOBALS_MAX
            {
                globals.push((name.to_owned(), value.to_owned()));
            }
        }
        "+OK".into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn networks_of_carriers() {
        for (address, network, is_in) in [
            ("192.0.2.7", "192.0.2.0/24", true),
            ("192.0.3.7", "192.0.2.0/24", false),
            ("192.0.2.7", "192.0.2.7", true),
            ("192.0.2.7", "0.0.0.0/0", true),
            ("192.0.2.7", "", false),
        ] {
            assert_eq!(is_in_network(address, network), is_in, "{address} in {network}");
        }
    }
}
