//! Changes to the configuration files that come with FreeSWITCH.

use super::marks::{include_once, insert, insert_missing, remove_lines, undo, without_comments};

/// The modules that phones need, beside those that FreeSWITCH loads anyway. Each has a package of
/// its own.
pub(super) const MODULES: [&str; 2] = ["mod_xml_curl", "mod_json_cdr"];

/// The modules for text messages and faxes. Calls work without them.
pub(super) const OPTIONAL_MODULES: [&str; 2] = ["mod_sms", "mod_spandsp"];

/// How many registrations FreeSWITCH handles at the same time. While a node hangs, each waits for
/// two seconds, so this allows 100 a second. A thread takes about 250 kB.
const REGISTRATION_THREADS: u32 = 200;

/// The settings of a SIP profile that depend on the network. The operator knows it better.
const TUNABLE: [&str; 6] = [
    "local-network-acl",
    "NDLB-force-rport",
    "aggressive-nat-detection",
    "ping-mean-interval",
    "unregister-on-options-fail",
    "sip-force-expires-max",
];

/// The only one of them that FreeSWITCH ships with.
const STOCK_LOCAL_NETWORK: &str = "<param name=\"local-network-acl\" value=\"localnet.auto\"";

/// A file, relative to the configuration directory, and the change to its text.
type Change = (&'static str, fn(&str) -> String);

/// What changes in the files that FreeSWITCH ships with.
pub(super) const CHANGES: [Change; 10] = [
    ("sip_profiles/internal.xml", profile),
    ("sip_profiles/internal-ipv6.xml", profile),
    ("sip_profiles/external.xml", external),
    ("sip_profiles/external-ipv6.xml", external),
    ("freeswitch.xml", transfers),
    ("autoload_configs/sofia.conf.xml", sofia),
    ("autoload_configs/modules.conf.xml", modules),
    ("autoload_configs/lua.conf.xml", lua),
    ("autoload_configs/fifo.conf.xml", fifo),
    ("autoload_configs/switch.conf.xml", core),
];

/// Lets phones of all realms register: see `deploy/freeswitch/profile.xml`.
fn profile(text: &str) -> String {
    let one_realm = ["force-register-domain", "force-subscription-domain"].map(parameter);
    let text = remove_lines(text, |tag| one_realm.iter().any(|start| tag.starts_with(start)));
    include_once(&text, "fipple/internal.xml")
}

/// Keeps carriers from transferring calls: see `deploy/freeswitch/external.xml`.
fn external(text: &str) -> String {
    include_once(text, "fipple/external.xml")
}

/// fipple's settings for a SIP profile, without those that the operator has tuned in it. Coming
/// last, fipple's would override them.
pub(super) fn without_tuned(settings: &str, profile: &str) -> String {
    let above = profile.split("data=\"fipple/").next().unwrap_or_default();
    let own = without_comments(above).replace(STOCK_LOCAL_NETWORK, "");
    let tuned: Vec<_> = TUNABLE.map(parameter).into_iter().filter(|it| own.contains(it)).collect();
    remove_lines(settings, |tag| tuned.iter().any(|start| tag.starts_with(start)))
}

/// Refuses transfers to calls that the switch does not know. It would call the server that the
/// phone names. The switch needs the first parameter, too.
fn transfers(text: &str) -> String {
    let section = "<section name=\"channels\"><params><param name=\"dial-prefix\" value=\"\"/>\
                   <param name=\"absolute-dial-string\" value=\"error/CALL_REJECTED\"/></params>\
                   </section>";
    insert(&undo(text), "</document>", &[section.to_owned()])
}

fn sofia(text: &str) -> String {
    let settings = [
        ("max-reg-threads", REGISTRATION_THREADS.to_string()),
        // Otherwise the answer to a REGISTER has no Contact, and so no time: FreeSWITCH looks for
        // it under the phone's username, and has it under its registered name.
        ("reg-deny-binding-fetch-and-no-lookup", "true".to_owned()),
    ];
    let line =
        |(name, value)| (parameter(name), format!("{} value=\"{value}\"/>", parameter(name)));
    insert_missing(&undo(text), "</global_settings>", settings.map(line))
}

/// Otherwise an agent's 0 puts the caller on hold. No channel variable turns that off.
fn fifo(text: &str) -> String {
    let name = parameter("disable-dtmf-moh-key");
    let line = format!("{name} value=\"true\"/>");
    insert_missing(&undo(text), "</settings>", [(name, line)])
}

fn core(text: &str) -> String {
    let line = |name, value| format!("{} value=\"{value}\"/>", parameter(name));
    let mut text = undo(text);
    // The stock limit refuses calls, emergency calls too, when a group is paged. The operator's
    // stays.
    if without_comments(&text).contains(&line("sessions-per-second", "30")) {
        text = insert(&text, "</settings>", &[line("sessions-per-second", "1000")]);
    }
    // Otherwise a new call can get the RTP port of a recovered one.
    let ports = "rtp-port-usage-robustness";
    insert_missing(&text, "</settings>", [(parameter(ports), line(ports, "true"))])
}

/// After a restart, these correct the calls that `sofia recover` is about to bring back, end
/// prepaid calls on time, give waiting callers a tone, and accept calls from trunks' servers, even
/// if no node is running.
fn lua(text: &str) -> String {
    let scripts = "fipple_recovery.lua fipple_credit.lua fipple_comfort.lua fipple_resolver.lua";
    let line = format!("{} value=\"fipple_startup.lua {scripts}\"/>", parameter("startup-script"));
    insert(&undo(text), "</settings>", &[line])
}

/// What an earlier release has added stays: flows may play `http_cache://` URLs.
fn modules(text: &str) -> String {
    let load = |module| format!("<load module=\"{module}\"");
    let all = MODULES.into_iter().chain(OPTIONAL_MODULES);
    let lines = all.map(|module| (load(module), format!("{}/>", load(module))));
    insert_missing(text, "</modules>", lines)
}

fn parameter(name: &str) -> String {
    format!("<param name=\"{name}\"")
}

#[cfg(test)]
mod tests {
    use super::super::marks::ADDED;
    use super::*;

    const PROFILE: &str = "<profile name=\"internal\">\n  <settings>\n    <!-- <param \
                           name=\"force-register-domain\" value=\"x\"/> -->\n    <param \
                           name=\"force-register-domain\" value=\"$${domain}\"/>\n  </settings>\n\
                           </profile>\n";

    #[test]
    fn each_change_can_be_made_twice_and_undone() {
        let modules = "<modules>\n  <!-- <load module=\"mod_xml_curl\"/> -->\n  <load \
                       module=\"mod_json_cdr\"/>\n</modules>\n";
        let sofia = "<global_settings>\n</global_settings>\n";
        let all = "<document type=\"freeswitch/xml\">\n</document>\n";
        let texts = [PROFILE, PROFILE, PROFILE, PROFILE, all, sofia, modules, PROFILE, PROFILE];
        for ((name, change), text) in CHANGES.into_iter().zip(texts) {
            let changed = change(text);
            assert_ne!(changed, text, "{name}");
            assert_eq!(change(&changed), changed, "{name}");
            assert_eq!(undo(&changed), text, "{name}");
            assert_eq!(change("<other/>\n"), "<other/>\n", "{name}");
        }
        let changed = super::modules(modules);
        let added: Vec<_> = changed.lines().filter(|line| line.ends_with(ADDED)).collect();
        assert_eq!(added.len(), 3, "{changed}");
    }

    #[test]
    fn the_profile_keeps_everything_but_its_single_realm() {
        let changed = profile(PROFILE);
        let active: Vec<_> = changed.lines().filter(|line| !line.contains("<!-- <")).collect();
        let expected = [
            "<profile name=\"internal\">",
            "  <settings>",
            "    <!-- fipple removed: <param name=\"force-register-domain\" \
             value=\"$${domain}\"/> -->",
            "    <X-PRE-PROCESS cmd=\"include\" data=\"fipple/internal.xml\"/> <!-- fipple -->",
            "  </settings>",
            "</profile>",
        ];
        assert_eq!(active, expected);
    }

    #[test]
    fn what_the_operator_has_tuned_wins_wherever_it_is() {
        let own = "<param name=\"ping-mean-interval\" value=\"7\"/>\n  </settings>";
        let below = profile(PROFILE).replace("</settings>", own);
        assert_eq!(profile(&below), below);

        let settings = include_str!("../../../../deploy/freeswitch/profile.xml");
        let above = profile(&PROFILE.replace("</settings>", own));
        let left = without_comments(&without_tuned(settings, &above));
        assert!(!left.contains("ping-mean-interval") && left.contains("local-network-acl"));
        let stock = format!("{STOCK_LOCAL_NETWORK}/>\n<!-- {own} -->\n");
        assert_eq!(without_tuned(settings, &stock), settings);
    }
}
