//! Whether a FreeSWITCH is ready for the phones of accounts.

use std::collections::BTreeMap;

use fipple_protocol::peer::Refusal;
use fipple_protocol::{Inert, inert};

use super::check::{Checked, Verdict};
use super::connection::Connection;
use super::detection::has_module;
use super::gateways::{
    EMERGENCY_GATEWAYS, GatewayState, emergency_problem, gateway_lists, gateway_names, is_trunk,
    states_of_gateways,
};
use super::handwritten::{flaws, flaws_command};
use super::mend::Managed;
use super::network_check::network;
use super::sample_check::samples;
use super::scripts::{Feature, Features, Reply, Script};
use super::step_check::steps;
use super::{SwitchConfig, mend};

/// The modules that phones use, and what happens without them.
const MODULES: [(&str, Verdict, &str); 9] = [
    ("mod_sofia", Verdict::Missing, "the switch speaks no SIP"),
    ("mod_dialplan_xml", Verdict::Missing, "no call gets to fipple"),
    ("mod_dptools", Verdict::Missing, "the switch cannot answer or connect calls"),
    ("mod_sndfile", Verdict::Missing, "the switch cannot play prompts or record messages"),
    ("mod_tone_stream", Verdict::Missing, "callers hear no ringing tone and no beep"),
    ("mod_conference", Verdict::Advice, "callflows cannot use `conference` or `page_group`"),
    ("mod_valet_parking", Verdict::Advice, "callflows cannot use `park`"),
    ("mod_fifo", Verdict::Advice, "callflows cannot use queues"),
    ("mod_say_en", Verdict::Advice, "mailboxes and parking places cannot say numbers"),
];

/// The switch's replies about its setup for phones.
#[derive(Default)]
struct Told {
    dialplan: String,
    profiles: String,
    asks_node: bool,
    /// The gateways for emergency calls, in the order in which they are tried.
    emergency: Vec<String>,
    flaws: Vec<String>,
    gateways: BTreeMap<String, GatewayState>,
    /// The names of all gateways that are down.
    down: Vec<String>,
    /// Whether the switch has the sounds of its language, for voicemail and for forwarded calls.
    sounds: [String; 2],
    /// What callers hear on hold, and the music that the switch has.
    hold_music: String,
    music: String,
    /// The features of the script that runs the steps of calls.
    features: Features,
    /// Whether the emergency script is installed, but what it loads is not.
    lacks_libraries: bool,
}

/// Checks what phones need. If the switch is not prepared for them at all, that is one finding.
pub(super) async fn phones(
    connection: &Connection,
    config: &SwitchConfig,
    is_managed: bool,
) -> Result<Vec<Checked>, Refusal> {
    let ask = async |command: Inert| connection.api(command).await;
    let mut told = Told {
        dialplan: ask("xml_locate dialplan context name fipple_phones".into()).await?,
        ..Told::default()
    };
    if !told.dialplan.contains("fipple_account") {
        return Ok(judge(&told, config));
    }
    let mut findings = Vec::new();
    let (directory, records) =
        if is_managed { ("mod_xml_scgi", "mod_xml_cdr") } else { ("mod_xml_curl", "mod_json_cdr") };
    let links = [
        (directory, Verdict::Missing, "the switch cannot ask a node which phones may register"),
        (records, Verdict::Missing, "there are no call records"),
    ];
    for (module, verdict, purpose) in MODULES.into_iter().chain(links) {
        if !has_module(connection, module).await? {
            let detail = format!("not loaded: {purpose}");
            let lines = mend::load(config, module);
            findings.push(Checked::lacking(module, verdict, detail, lines));
        }
    }
    let configuration =
        |name: &str| inert!("xml_locate configuration configuration name {}.conf", name);
    told.profiles = ask(configuration("sofia")).await?;
    let bindings = ask(configuration(directory.trim_start_matches("mod_"))).await?;
    told.asks_node = bindings.contains(if is_managed { "directory" } else { "/fetch" });
    for variable in EMERGENCY_GATEWAYS {
        let name = ask(inert!("global_getvar {}", variable)).await?.trim().to_owned();
        // Without a value, the switch says "-ERR no reply".
        if !name.is_empty() && !name.starts_with('-') {
            let status = ask(inert!("sofia xmlstatus gateway {}", name)).await?;
            told.gateways.extend(states_of_gateways(&status));
            let found = flaws(&config.name, &name, &ask(flaws_command(&name)).await?);
            told.flaws.extend(found.into_iter().map(|flaw| flaw.value));
            told.emergency.push(name);
        }
    }
    for command in gateway_lists("down") {
        told.down.extend(gateway_names(&ask(command).await?).map(str::to_owned));
    }
    let sounds = ask("global_getvar sound_prefix".into()).await?;
    for (place, folder) in ["voicemail", "ivr"].into_iter().enumerate() {
        told.sounds[place] =
            ask(inert!("file_exists {}/{}", Inert::trusted(sounds.trim()), folder)).await?;
    }
    told.hold_music = ask("global_getvar hold_music".into()).await?;
    told.music = ask("local_stream show".into()).await?;
    told.features = Features(ask(Features::QUESTION.into()).await?);
    // The first answers before it loads anything. The second needs both libraries.
    told.lacks_libraries = Reply(&ask(Script::EMERGENCY.verb("version").line()).await?).is_ok()
        && !Reply(&ask(Script::RESOLVER.verb("version").line()).await?).is_ok();
    // Older scripts, or none, have a finding of their own.
    if told.features.has(Feature::PLAN) {
        findings.push(steps(connection, config).await?);
    }
    findings.extend(judge(&told, config));
    findings.extend(network(connection, config).await?);
    findings.extend(samples(connection, &told.profiles).await?);
    Ok(findings)
}

fn judge(told: &Told, config: &SwitchConfig) -> Vec<Checked> {
    let install = [mend::INSTALL, mend::RESTART].map(str::to_owned);
    let subject = "phones";
    if !told.dialplan.contains("fipple_account") {
        let detail = "the switch is not prepared for the phones of accounts";
        return vec![Checked::lacking(subject, Verdict::Advice, detail, install)];
    }
    let has = |name: &str| told.profiles.contains(&format!("name=\"{name}\""));
    // The operator's other profiles may serve a single realm.
    let has_one_realm = told.profiles.split("<profile name=").any(|profile| {
        ["\"internal\"", "\"internal-ipv6\""].iter().any(|name| profile.starts_with(name))
            && profile.contains("name=\"force-register-domain\"")
    });
    let problem = if has_one_realm || !has("inbound-reg-in-new-thread") {
        Some("the SIP profile does not have fipple's settings")
    } else if !has("max-reg-threads") {
        Some("a node that hangs stops all registrations: max-reg-threads is not set")
    } else if !told.asks_node {
        Some("the switch does not ask any node who may register")
    } else {
        None
    };
    let phones = match problem {
        Some(detail) => Checked::lacking(subject, Verdict::Missing, detail, install),
        None if !has("aggressive-nat-detection") || !has("sip-force-expires-max") => {
            let detail = "the SIP profile lacks fipple's NAT settings: phones behind routers can \
                          be unreachable for up to an hour";
            Checked::lacking(subject, Verdict::Advice, detail, install)
        }
        None => Checked::ok(subject, "phones of all accounts can register"),
    };
    let emergency = if let Some(why) = emergency_problem(&told.emergency, &told.gateways) {
        let detail = format!("phones cannot call 911 or 112: {}", why.value);
        let list = "fipple carriers   # lists the gateways of accounts";
        let flag = "--emergency-gateway NAME".to_owned();
        let lines = [
            list.to_owned(),
            format!("{}   # lists all gateways", mend::fs_cli(config, "sofia status")),
            format!("fipple switch install {flag}   # on the switch's machine"),
            mend::fs_cli(config, "reloadxml"),
        ];
        Checked::lacking("emergency calls", Verdict::Missing, detail, lines)
            .if_managed(Managed::Set { first: Some(list), flag })
    } else if told.lacks_libraries {
        let detail = "their scripts fail: fipple_common.lua, fipple_files.lua or \
                      fipple_resolver.lua is missing or broken";
        Checked::lacking("emergency calls", Verdict::Missing, detail, [mend::INSTALL.to_owned()])
    } else if !told.flaws.is_empty() {
        Checked::lacking(
            "emergency calls",
            Verdict::Advice,
            told.flaws.join("; "),
            Vec::<String>::new(),
        )
    } else {
        let gateways = told.emergency.join(", or else to ");
        Checked::ok("emergency calls", format!("they go to the gateway {gateways}"))
    };
    // Without any, the switch says "-ERR no reply".
    let down: Vec<_> = told.down.iter().map(String::as_str).filter(|name| is_trunk(name)).collect();
    let down = (!down.is_empty()).then(|| {
        let detail = format!("calls through these gateways fail: {}", down.join(", "));
        let lines = ["fipple carriers   # says why".to_owned()];
        Checked::lacking("carriers", Verdict::Advice, detail, lines).if_managed(Managed::Same)
    });
    let others = [silent(told), without_music(told), outdated(told)];
    [phones, emergency].into_iter().chain(down).chain(others.into_iter().flatten()).collect()
}

/// Whether prompts are missing.
fn silent(told: &Told) -> Option<Checked> {
    told.sounds.iter().any(|there| there.trim() == "false").then(|| {
        let detail = "not installed: voicemail and menus are silent, and calls that are forwarded \
                      to a mobile phone end when it answers";
        let lines = [
            "apt install freeswitch-sounds-en-us-callie   # on the switch's machine".to_owned(),
            "make sounds-install   # or this, in FreeSWITCH's source folder".to_owned(),
        ];
        Checked::lacking("sounds", Verdict::Missing, detail, lines)
            .if_managed(Managed::SameAndRestart)
    })
}

/// Whether callers on hold hear nothing. The answer to `local_stream show` has a line for each
/// stream, such as `moh/8000,/usr/share/freeswitch/sounds/music/8000`.
fn without_music(told: &Told) -> Option<Checked> {
    let name = told.hold_music.trim().strip_prefix("local_stream://")?;
    let is_there = told
        .music
        .lines()
        .any(|line| line.strip_prefix(name).is_some_and(|rest| rest.starts_with([',', '/'])));
    (!is_there).then(|| {
        let detail = "not installed: who is on hold, parked or in a queue hears nothing";
        let lines = [
            "apt install freeswitch-music-default   # on the switch's machine".to_owned(),
            "make moh-install   # or this, in FreeSWITCH's source folder".to_owned(),
        ];
        Checked::lacking("music on hold", Verdict::Advice, detail, lines)
            .if_managed(Managed::SameAndRestart)
    })
}

/// Whether the scripts are older than this program.
fn outdated(told: &Told) -> Option<Checked> {
    let has_legs = told.features.has(Feature::LEGS);
    (!has_legs).then(|| {
        let detail = "from an older version of fipple: transfers to the outside and forwarding on \
                      the phone itself fail, and limits on calls do not count";
        let lines = [mend::INSTALL.to_owned()];
        Checked::lacking("scripts", Verdict::Advice, detail, lines)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_thing_that_phones_need_is_checked() {
        let config = SwitchConfig::example("127.0.0.1:8021", "ClueCon");
        let verdicts = |told: &Told| {
            let found = judge(told, &config);
            found.into_iter().map(|it| (it.finding.subject, it.finding.verdict)).collect::<Vec<_>>()
        };
        assert_eq!(verdicts(&Told::default()), [("phones", Verdict::Advice)]);

        let profiles = concat!(
            "<param name=\"max-reg-threads\"/><profile name=\"internal\">",
            include_str!("../../../../../deploy/freeswitch/profile.xml")
        );
        let up = GatewayState { is_up: true, ..GatewayState::default() };
        let ready = || Told {
            dialplan: "<extension name=\"fipple_account\">".into(),
            profiles: profiles.into(),
            asks_node: true,
            emergency: vec!["telco".into()],
            gateways: BTreeMap::from([("telco".into(), up.clone())]),
            flaws: Vec::new(),
            down: Vec::new(),
            sounds: ["true", "true"].map(str::to_owned),
            hold_music: "local_stream://moh\n".into(),
            music: "moh/8000,/usr/share/freeswitch/sounds/music/8000\n".into(),
            features: Features("+OK callflow digits legs run\n".into()),
            lacks_libraries: false,
        };
        let emergency = "emergency calls";
        assert_eq!(verdicts(&ready()), [("phones", Verdict::Ok), (emergency, Verdict::Ok)]);
        let one_realm = format!("{profiles}<param name=\"force-register-domain\"/>");
        let other =
            format!("{profiles}<profile name=\"own\"><param name=\"force-register-domain\"/>");
        let old = profiles.replace("aggressive-nat-detection", "");
        for (told, expected) in [
            (Told { profiles: other, ..ready() }, [Verdict::Ok, Verdict::Ok]),
            (Told { profiles: old, ..ready() }, [Verdict::Advice, Verdict::Ok]),
            (Told { profiles: one_realm, ..ready() }, [Verdict::Missing, Verdict::Ok]),
            (Told { profiles: String::new(), ..ready() }, [Verdict::Missing, Verdict::Ok]),
            (Told { asks_node: false, ..ready() }, [Verdict::Missing, Verdict::Ok]),
            (Told { lacks_libraries: true, ..ready() }, [Verdict::Ok, Verdict::Missing]),
            (Told { gateways: BTreeMap::new(), ..ready() }, [Verdict::Ok, Verdict::Missing]),
        ] {
            assert_eq!(verdicts(&told), [("phones", expected[0]), (emergency, expected[1])]);
        }
        let with_carriers = judge(
            &Told {
                down: ["a-telco-1", "a-telco-1-ping", "b-telco-1"].map(String::from).into(),
                ..ready()
            },
            &config,
        );
        assert_eq!(with_carriers[2].finding.verdict, Verdict::Advice);
        assert!(with_carriers[2].finding.detail.ends_with("fail: a-telco-1, b-telco-1"));
        let third = |told: Told| {
            let found = judge(&told, &config);
            (found.len() == 3).then(|| (found[2].finding.subject, found[2].finding.verdict))
        };
        for missing in [["false", "true"], ["true", "false"]] {
            let silent = Told { sounds: missing.map(str::to_owned), ..ready() };
            assert_eq!(third(silent), Some(("sounds", Verdict::Missing)));
        }
        for (hold_music, music, is_right) in [
            ("local_stream://moh", "moh,/music\n", true),
            ("local_stream://moh", "mohair,/music\n", false),
            ("local_stream://moh", "-ERR no reply\n", false),
            ("tone_stream://%(1000,0,350);loops=-1", "-ERR no reply\n", true),
        ] {
            let told = Told { hold_music: hold_music.into(), music: music.into(), ..ready() };
            let expected = (!is_right).then_some(("music on hold", Verdict::Advice));
            assert_eq!(third(told), expected, "{hold_music} {music}");
        }
        let old = Told { features: Features("+OK callflow digits\n".into()), ..ready() };
        assert_eq!(third(old), Some(("scripts", Verdict::Advice)));
    }
}
