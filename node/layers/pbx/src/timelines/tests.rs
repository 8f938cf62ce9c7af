//! Stories of calls, from their records and steps.

use super::*;
use crate::history::assemble;
use crate::records::Record;

fn tell(first: &Record, others: Vec<Record>, steps: Steps, names: &Names) -> Coded<Story> {
    let calls = assemble([first.clone()].into_iter().chain(others).collect());
    telling::tell(&calls[0], &[(first.uuid.clone(), steps)].into(), names)
}

fn caller(ended_at_ms: u64, cause: &str, hung_up_by: &str) -> Record {
    Record {
        uuid: "a".into(),
        call: "a".into(),
        direction: "inbound".into(),
        caller_id_name: "Ben".into(),
        caller_id_number: "+13125550100".into(),
        destination_number: "100".into(),
        answered_at_ms: Some(100),
        ended_at_ms,
        hangup_cause: cause.into(),
        hung_up_by: hung_up_by.into(),
        ..Record::default()
    }
}

fn phone(device: &str, answered_at_ms: Option<u64>, end: (u64, &str, &str)) -> Record {
    Record {
        uuid: device.into(),
        device: device.into(),
        direction: "outbound".into(),
        callee_id_number: format!("{device}*account"),
        // The switch notes the start of a leg too early.
        created_at_ms: 3_988,
        answered_at_ms,
        ..caller(end.0, end.1, end.2)
    }
}

fn names() -> Names {
    let names = [("main", "Main"), ("d1", "Ann"), ("d2", "Bob"), ("d3", "Cy"), ("n2", "west-2")];
    names.into_iter().map(|(id, name)| (id.to_owned(), name.to_owned())).collect()
}

#[cfg(feature = "server")]
#[test]
fn names_are_literals_even_if_they_read_like_our_own_words() {
    for name in ["Bank of America", "Support calls Berlin", "Somebody", "The program"] {
        let mut unknown = caller(9_000, "NORMAL_CLEARING", "caller");
        (unknown.caller_id_name, unknown.caller_id_number) = Default::default();
        let busy = phone("d1", None, (4_200, "USER_BUSY", "callee"));
        let names = [("d1".to_owned(), name.to_owned())].into();
        let codes = tell(&unknown, vec![busy], Vec::new(), &names).codes;
        let busy = codes.get(&format!("{name} is busy")).unwrap();
        assert_eq!((busy.template.as_deref(), &busy.literals[..]), (Some("{0} is busy"), &[0][..]));
        assert_eq!(codes.get("Somebody calls 100").unwrap().literals, [1]);
    }
}

#[test]
fn a_call_that_was_cut_off_says_why_after_everything_that_led_there() {
    let module = |module: &str, document: &str| Step::Module {
        module: module.into(),
        document: document.into(),
    };
    let steps = vec![
        (50, module("menu", "main")),
        (2_000, Step::Takeover { node: "n2".into(), former: "n1".into() }),
        (4_000, Step::Keys { keys: "2".into() }),
        (4_000, module("ring_group", "")),
        (4_210, Step::Unreached { cause: "USER_BUSY".into() }),
    ];
    let silent = Record {
        mos: Some(3.1),
        lost_percent: Some(21.0),
        jitter_ms: Some(40),
        // As baresip registers.
        callee_id_number: "101-0x55f13b268410".into(),
        ..phone("d1", Some(9_000), (74_000, "MEDIA_TIMEOUT", "system"))
    };
    let others = vec![
        silent,
        phone("d2", None, (4_200, "USER_BUSY", "callee")),
        phone("d3", None, (9_000, "LOSE_RACE", "system")),
    ];
    let story = tell(&caller(74_020, "MEDIA_TIMEOUT", "system"), others, steps, &names());
    let cut_off = "The switch ends the call because no audio comes from Ann: the network or the \
                   power has failed there";
    let expected = [
        "Ben (+13125550100) calls 100",
        "The call goes to the menu Main",
        "Node west-2 takes the call over from n1",
        "Ben (+13125550100) presses 2",
        "The call goes to a ring group",
        "The switch rings Ann",
        "The switch rings Bob",
        "The switch rings Cy",
        "Bob is busy",
        "Ann answers after 5 s",
        cut_off,
    ];
    assert_eq!(story.moments.iter().map(|moment| &*moment.text).collect::<Vec<_>>(), expected);
    assert_eq!(story.summary, format!("{cut_off}. The call lasted 1 min 14 s."));
    let sound = "Ann is hard to understand: 21.0 % lost, jitter 40 ms, MOS 3.1";
    assert_eq!(story.sound.iter().map(|sound| &*sound.text).collect::<Vec<_>>(), [sound]);
}

#[test]
fn the_summary_names_whoever_ended_the_call() {
    let summary = |first: Record, other: Option<(u64, &str, &str)>| {
        let others = other.map(|end| phone("d1", Some(5_000), end)).into_iter().collect();
        let summary = tell(&first, others, Vec::new(), &names()).value.summary;
        summary.split(". ").next().unwrap().to_owned()
    };
    let ended = |by| caller(9_000, "NORMAL_CLEARING", by);
    let ben = "Ben (+13125550100) hangs up";
    assert_eq!(summary(ended("caller"), Some((9_020, "NORMAL_CLEARING", "caller"))), ben);
    assert_eq!(
        summary(ended("callee"), Some((8_980, "NORMAL_CLEARING", "callee"))),
        "Ann hangs up"
    );
    let transferred = Some((6_000, "NORMAL_CLEARING", "callee"));
    assert_eq!(summary(ended("caller"), transferred), ben);
    assert_eq!(summary(ended("system"), None), "The callflow or an application ends the call");
    let crashed = summary(caller(9_000, "SYSTEM_SHUTDOWN", "system"), None);
    assert_eq!(crashed, "The switch stops or crashes, and the call is lost");
}
