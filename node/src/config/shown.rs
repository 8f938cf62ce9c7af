//! A node's settings for `fipple support`, without its secrets.

use fipple_control::switch::Fence;
use serde_json::{Value, json};

use super::Config;

/// The settings of a node. Each is listed here, so that a new one is not revealed by accident. Of
/// flows it contains only the names, because their steps may contain passwords.
pub(crate) fn shown(config: &Config) -> Value {
    let switches = config.switches.iter().map(|switch| {
        json!({
            "name": switch.name,
            "zone": switch.zone,
            "address": switch.address,
            "fence": switch.fence.map(Fence::word),
            "fallback_extension": switch.fallback.extension,
            "fallback_dialplan": switch.fallback.dialplan,
            "fallback_context": switch.fallback.context,
            "fallback_seconds": switch.fallback.seconds,
        })
    });
    json!({
        "name": config.name,
        "listen": config.listen,
        "advertise": config.advertise,
        "api": config.api,
        "api_tls": config.api_tls.is_some(),
        "https": config.https,
        "api_cors": config.api_cors,
        "api_url": config.api_url,
        "api_proxies": config.api_proxies,
        "metrics_key": config.metrics_key.is_some(),
        "streams": config.streams,
        "speech_command": config.speech_command.as_ref().map(|words| words.first()),
        "seeds": config.seeds,
        "zone": config.zone,
        "weight": config.weight,
        "log_level": config.log_level,
        "flows": config.flows.iter().map(|flow| &flow.name).collect::<Vec<_>>(),
        "switches": switches.collect::<Vec<_>>(),
    })
}

/// The passwords of the switches and the admin key, to be removed from log lines.
pub(crate) fn secrets(config: &Config, admin_key: Option<String>) -> Vec<String> {
    let passwords = config.switches.iter().map(|switch| switch.password.clone());
    passwords.chain(admin_key).filter(|secret| !secret.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use fipple_services::runtime::support::{RecentLog, Support};

    use super::*;
    use crate::config::Settings;

    #[test]
    fn no_password_is_revealed() {
        let text = "switch_password = \"sesame\"\n[[switch]]\nname = \"fs1\"\naddress = \
                    \"a:8021\"\n\
                    password = \"swordfish\"\n[[switch]]\nname = \"fs2\"\naddress = \"b:8021\"\n\
                    [[flow]]\nname = \"out\"\nsteps = [{ do = \"bridge\", to = \
                    \"{sip_auth_password=hush}user/1\" }]\n";
        let config = Settings::parse(text, "f").unwrap().complete().unwrap();
        let mut log = RecentLog::default();
        writeln!(log, "auth swordfish and then sesame, by key-1").unwrap();
        let secrets = secrets(&config, Some("key-1".into()));
        let support = Support::new(shown(&config), secrets, log);
        assert_eq!(support.log(), "auth (secret) and then (secret), by (secret)\n");
        let settings = support.configuration.to_string();
        assert!(settings.contains("fs2") && settings.contains("out"), "{settings}");
        for secret in ["sesame", "swordfish", "hush"] {
            assert!(!settings.contains(secret), "{settings}");
        }
    }
}
