use std::net::SocketAddr;

use fipple_emulator::config::Config;
use fipple_emulator::serve;
use fipple_emulator::xml_dialplan::XmlDialplan;

use super::*;

/// The findings that a node would get for this switch.
async fn told_by(switch: Config, password: &str) -> Vec<Finding> {
    let (handle, serving) = serve(switch, 1);
    tokio::spawn(serving);
    let host = Host::without_data().unwrap();
    let mut listener =
        host.network.listen_tcp(SocketAddr::from(([127, 0, 0, 1], 0))).await.unwrap();
    let address = listener.local_address().unwrap().to_string();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            handle.connect(stream).await.unwrap();
        }
    });
    check(&host, &SwitchConfig::example(&address, password)).await
}

/// A switch on which everything is installed.
fn complete() -> Config {
    let mut xml_dialplan = XmlDialplan::deployed();
    xml_dialplan
        .add(include_str!("../../../../../deploy/freeswitch/fipple.xml"), "default")
        .unwrap();
    Config { xml_dialplan, ..Config::default() }
}

/// The problems, each with its first line.
fn lacks(findings: &[Finding]) -> Vec<(&str, Verdict, &str)> {
    // The emulated switch has no phones.
    let lacks = findings
        .iter()
        .filter(|finding| finding.verdict != Verdict::Ok && finding.subject != "phones");
    lacks.map(|finding| (finding.subject, finding.verdict, finding.mend[0].as_str())).collect()
}

#[tokio::test]
async fn each_thing_that_a_switch_lacks_is_told_and_nothing_else() {
    use Verdict::{Advice, Missing};
    let told = told_by(complete(), "ClueCon").await;
    assert_eq!(lacks(&told), [], "{told:?}");
    let subjects: Vec<_> = told.iter().map(|finding| finding.subject).collect();
    assert_eq!(
        subjects,
        [
            "login",
            "events",
            "mod_hash",
            "fence",
            "fallback",
            "sessions-per-second",
            "max-sessions",
            "phones",
        ]
    );

    let bare = Config {
        mod_hash: false,
        mod_lua: false,
        xml_dialplan: XmlDialplan::default(),
        ..complete()
    };
    let told = told_by(bare, "ClueCon").await;
    let lacking = lacks(&told);
    let (subjects, lines): (Vec<_>, Vec<_>) =
        lacking.iter().map(|(subject, verdict, line)| ((*subject, *verdict), *line)).unzip();
    assert_eq!(subjects, [("mod_hash", Missing), ("fence", Missing), ("fallback", Advice)]);
    for (line, part) in
        lines.iter().zip(["'load mod_hash'", "'load mod_lua'", "install --dialplan"])
    {
        assert!(line.contains(part), "{line}");
    }

    let mut old = complete();
    let script = old.lua_scripts.get_mut("fipple_fence.lua").unwrap();
    *script = script.replace("fipple_fence 3", "fipple_fence 2");
    let told = told_by(old, "ClueCon").await;
    assert_eq!(lacks(&told).len(), 1, "{told:?}");
    assert!(told[3].detail.contains("\"+OK fipple_fence 2\""), "{}", told[3].detail);
    assert!(told[3].mend[0].contains("install --scripts"));

    let told = told_by(complete(), "wrong").await;
    assert_eq!((told.len(), told[0].verdict), (1, Missing));
    assert!(told[0].mend[0].contains("FIPPLE_SWITCH_PASSWORD"));
}

#[tokio::test]
async fn a_dialplan_that_holds_up_every_call_is_told() {
    let mut switch = complete();
    let text = "<extension name='global' continue='true'><condition field='${default_password}' \
                expression='^1234$' break='never'><action application='sleep' \
                data='10000'/></condition></extension>";
    switch.xml_dialplan.add(text, "default").unwrap();
    let changed = switch.clone();
    switch.globals.push(("default_password".into(), "1234".into()));
    let told = told_by(switch, "ClueCon").await;
    assert_eq!(lacks(&told).len(), 1, "{told:?}");
    assert!(lacks(&told)[0].2.starts_with("sed -i \"s/default_password=1234/"), "{told:?}");
    assert_eq!(lacks(&told_by(changed, "ClueCon").await), []);
}

const STATUS: &str = "UP 0 years, 0 days, 0 hours, 1 minute, 2 seconds, 0 milliseconds, 0 \
                      microseconds\nFreeSWITCH (Version 1.10.12  64bit) is ready\n7 session(s) \
                      since startup\n2 session(s) - peak 4, last 5min 4 \n0 session(s) per Sec \
                      out of max 30, peak 1, last 5min 1 \n1000 session(s) max\nmin idle cpu \
                      0.00/99.00\n";

#[test]
fn the_shipped_call_rate_should_be_raised_and_the_shipped_channel_limit_not() {
    let config = SwitchConfig::example("127.0.0.1:8021", "ClueCon");
    let caps =
        |status: &str| caps(&config, status, Sessions::read(status, "")).map(|it| it.finding);
    assert_eq!(caps(&STATUS.replace("5min 4", "5min 1000"))[1].verdict, Verdict::Advice);
    let [a_second, at_once] = caps(STATUS);
    assert_eq!((a_second.verdict, at_once.verdict), (Verdict::Advice, Verdict::Ok));
    assert!(
        a_second.detail.starts_with("30:") && at_once.detail.starts_with("1000 "),
        "{a_second:?} {at_once:?}"
    );
    assert_eq!(a_second.mend[0], "fs_cli -x 'fsctl sps 1000'");
    let raised = STATUS
        .replace("max 30,", "max 500,")
        .replace("1000 session(s) max", "20000 session(s) max");
    assert!(caps(&raised).iter().all(|finding| finding.verdict == Verdict::Ok));
    assert!(caps("-ERR no reply\n").iter().all(|finding| finding.verdict == Verdict::Ok));
}

/// With the replies of FreeSWITCH 1.10.12.
#[test]
fn settings_of_the_switch_that_stop_nodes_or_callers_are_reported() {
    let config = SwitchConfig::example("127.0.0.1:8021", "ClueCon");
    let subjects = |calls: &str, expansion: &str| {
        let findings = core(&config, calls, expansion);
        findings.iter().map(|it| it.finding.subject).collect::<Vec<_>>()
    };
    assert_eq!(subjects("\n0 total.\n", "+OK api_expansion is on \n"), [""; 0]);
    assert_eq!(
        subjects("-ERR SQL disabled, no data available!\n", "+OK api_expansion is off \n"),
        ["core database", "api-expansion"]
    );
}

#[test]
fn a_switch_with_known_security_faults_is_named() {
    let told = |number: &str| version(&STATUS.replace("1.10.12", number)).map(|it| it.finding);
    for old in ["1.10.12", "1.10.12-release", "1.11.1", "1.9.99"] {
        let finding = told(old).unwrap();
        assert_eq!((finding.subject, finding.verdict), ("version", Verdict::Advice), "{old}");
    }
    for new in ["1.11.2", "1.11.3-dev", "1.12.0", "2.0.0", "unknown"] {
        assert_eq!(told(new), None, "{new}");
    }
    assert!(version("-ERR no reply\n").is_none());
}
