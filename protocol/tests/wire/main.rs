//! What nodes say to each other, byte for byte as it was recorded for each version: a message that
//! changes without anybody's intent would part nodes in the middle of an upgrade.
//!
//! `version_1.txt` holds a message a line: its type, the number of its kind, and its bytes. Lines
//! are added for new kinds; one that is there is never changed.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on stops")]

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use fipple_protocol::NodeId;
use fipple_protocol::peer::{
    CallEvent, CallEventKind, CallSnapshot, ChannelCommand, ChannelInfo, ControlMessage,
    DigitsWanted, FactsAge, Hello, OriginateCommand, Part, ProbeMessage, Refusal, Relayed, Request,
    Response, StepResult, StreamKind, TraceEntry, write_frame,
};
use minicbor::{Decode, Encode};

const NODE: NodeId = NodeId::from_bytes([0x5a; 16]);

/// Compares messages with their records, and collects the lines that are missing.
struct Records {
    recorded: BTreeMap<String, String>,
    missing: String,
}

impl Records {
    /// Every kind of a message has to be among the examples.
    fn check<M>(&mut self, name: &str, examples: Vec<M>)
    where
        M: for<'b> Decode<'b, ()> + Encode<()> + PartialEq + Debug,
    {
        let is_known = |kind: &u8| {
            let empty = [&[0x82][..], &minicbor::to_vec(kind).unwrap(), &[0x80]].concat();
            !minicbor::decode::<M>(&empty).is_err_and(|error| error.is_unknown_variant())
        };
        let known: BTreeSet<u8> = (0..=255).filter(is_known).collect();
        let mut seen = BTreeSet::new();
        for example in examples {
            let bytes = minicbor::to_vec(&example).unwrap();
            let kind = minicbor::decode::<u8>(&bytes[1..]).unwrap();
            seen.insert(kind);
            let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            match self.recorded.remove(&format!("{name} {kind}")) {
                Some(recorded) => {
                    assert_eq!(
                        digits, recorded,
                        "{name} {kind} is written otherwise than version 1 writes it"
                    );
                    assert_eq!(minicbor::decode::<M>(&bytes).unwrap(), example);
                }
                None => self.missing.push_str(&format!("{name} {kind} {digits}\n")),
            }
        }
        assert_eq!(seen, known, "{name}: an example of every kind is needed");
    }
}

fn channel() -> ChannelInfo {
    ChannelInfo {
        uuid: "leg".into(),
        switch: "fs1".into(),
        call: "call".into(),
        owner: Some(NODE),
        direction: "inbound".into(),
        state: "active".into(),
        caller_id_name: "Ann".into(),
        caller_id_number: "1001".into(),
        destination_number: "5000".into(),
        created_at_ms: 1_800_000_000_000,
        answered_at_ms: Some(1_800_000_001_000),
        bridged_to: Some("other".into()),
        application: Some("park".into()),
        parked: true,
        flow: Some("menu".into()),
        done: 2,
        epoch: 3,
        account: None,
        device: None,
    }
}

fn snapshot() -> CallSnapshot {
    CallSnapshot {
        channel: channel(),
        running: Some(3),
        fenced: true,
        place: None,
        origin: None,
        saved_epoch: None,
    }
}

fn commands() -> Vec<ChannelCommand> {
    let text = || "text".to_owned();
    vec![
        ChannelCommand::Answer,
        ChannelCommand::Hangup { cause: Some(text()) },
        ChannelCommand::Park,
        ChannelCommand::Play { file: text() },
        ChannelCommand::Transfer { extension: text(), dialplan: Some(text()), context: None },
        ChannelCommand::Bridge { to: text() },
        ChannelCommand::Set { name: text(), value: text() },
        ChannelCommand::Execute { application: text(), argument: text() },
        ChannelCommand::Break,
        ChannelCommand::Intercept { of: text() },
        ChannelCommand::Hold,
        ChannelCommand::Unhold,
        ChannelCommand::Mute,
        ChannelCommand::Unmute,
        ChannelCommand::Dtmf { digits: text() },
        ChannelCommand::Record { file: text(), limit_seconds: Some(60) },
        ChannelCommand::StopRecording { file: Some(text()) },
        ChannelCommand::CollectDigits(DigitsWanted {
            prompt: text(),
            min: 1,
            max: 4,
            tries: 3,
            timeout_ms: 5_000,
            terminators: "#".to_owned(),
            invalid_prompt: Some(text()),
            pattern: Some(text()),
        }),
    ]
}

fn requests() -> Vec<Request> {
    let text = || "text".to_owned();
    let originate = OriginateCommand {
        switch: Some(text()),
        endpoint: text(),
        flow: Some(text()),
        caller_id_name: None,
        caller_id_number: Some(text()),
        timeout_seconds: Some(60),
        dials: None,
    };
    let command = ChannelCommand::Answer;
    vec![
        Request::CommandCall { call: text(), channel: text(), command: command.clone(), id: 7 },
        Request::CommandChannel { switch: text(), channel: text(), command, id: 7 },
        Request::RunStep {
            switch: text(),
            call: text(),
            epoch: 2,
            step: 1,
            application: text(),
            argument: text(),
            extras: None,
            following: None,
            planned: None,
        },
        Request::SwitchApi { switch: text(), command: text() },
        Request::Originate { switch: text(), originate, uuid: Some(text()) },
        Request::FindChannel { channel: text() },
        Request::ListChannels { after: text(), limit: 100 },
        Request::Appoint { snapshot: snapshot() },
        Request::Snapshot { switch: text(), call: text() },
        Request::Trace { call: text() },
        Request::CollectedDigits { switch: text(), channel: text(), id: 7 },
    ]
}

fn refusals() -> Vec<Refusal> {
    let text = || "text".to_owned();
    vec![
        Refusal::UnknownChannel { channel: text() },
        Refusal::UnknownSwitch { switch: text() },
        Refusal::SwitchUnavailable { switch: text(), detail: text() },
        Refusal::SwitchRefused { reply: text() },
        Refusal::NotOwner { owner: Some(NODE) },
        Refusal::InvalidArgument { detail: text() },
        Refusal::Overloaded { detail: text() },
        Refusal::TimedOut { detail: text() },
        Refusal::Unreachable { node: NODE, detail: text() },
        Refusal::Fenced { call: text(), epoch: 2, current: 3 },
        Refusal::Repeated { id: 7, started: None },
        Refusal::KeyReused { id: 7 },
        Refusal::NotUnderstood { release: text() },
    ]
}

fn responses() -> Vec<Response> {
    let entry = TraceEntry {
        at_ms: 1,
        node: NODE,
        epoch: Some(2),
        kind: "step".into(),
        text: "text".into(),
    };
    vec![
        Response::Done,
        Response::Text("text".into()),
        Response::Channel(Some(channel())),
        Response::Channels(vec![channel()]),
        Response::Snapshot(Some(snapshot())),
        Response::Refused(Refusal::Repeated { id: 7, started: None }),
        Response::Trace(vec![entry]),
    ]
}

fn event_kinds() -> Vec<CallEventKind> {
    let text = || "text".to_owned();
    vec![
        CallEventKind::Answered,
        CallEventKind::Executing { application: text(), application_uuid: Some(text()) },
        CallEventKind::Executed { application: text(), application_uuid: None, response: text() },
        CallEventKind::Bridged { other: text() },
        CallEventKind::Unbridged,
        CallEventKind::Dtmf { digit: text() },
        CallEventKind::HungUp { cause: text() },
        CallEventKind::Parked,
        CallEventKind::Gap,
        CallEventKind::Step { step: 1, epoch: 2, result: StepResult::Done, done: 1, place: None },
    ]
}

#[test]
fn version_1_is_written_and_read_as_it_was_recorded() {
    let recorded = include_str!("version_1.txt").lines().filter_map(|line| line.rsplit_once(' '));
    let recorded = recorded.map(|(name, digits)| (name.to_owned(), digits.to_owned())).collect();
    let mut records = Records { recorded, missing: String::new() };

    let hello = Hello { version: "0.1.0".into(), observed: Some("192.0.2.2:7400".into()) };
    records.check(
        "ControlMessage",
        vec![
            ControlMessage::Hello(hello),
            ControlMessage::Request {
                id: 7,
                request: Request::Trace { call: "call".into() },
                request_id: None,
            },
            ControlMessage::Response { id: 7, response: Response::Done },
            ControlMessage::Statements {
                digest: u64::MAX,
                statements: vec![vec![1, 2, 3].into()],
                unix_ms: 7,
            },
            ControlMessage::Facts(vec![1].into()),
            ControlMessage::Compare(u64::MAX),
            ControlMessage::Urgent(vec![1].into()),
            ControlMessage::Known(vec![FactsAge {
                node: NODE,
                started_at_ms: 1_800_000_000_000,
                revision: 7,
            }]),
        ],
    );
    records.check("Request", requests());
    records.check("Response", responses());
    records.check("Refusal", refusals());
    records.check("ChannelCommand", commands());
    records.check("CallEventKind", event_kinds());
    let (target, nonce, incarnation) = (NODE, 7, 1_800_000_000_000);
    records.check(
        "ProbeMessage",
        vec![
            ProbeMessage::Ping { nonce },
            ProbeMessage::Ack { nonce, next_ping_ms: None },
            ProbeMessage::PingFor { target, nonce },
            ProbeMessage::AckFor { target, nonce },
            ProbeMessage::Down { target, incarnation },
            ProbeMessage::Alive { target, incarnation },
            ProbeMessage::Noted { target, incarnation },
        ],
    );
    let missing = &records.missing;
    assert!(
        missing.is_empty(),
        "add to protocol/tests/wire/version_1.txt, and change nothing there:\n{missing}"
    );
    assert!(records.recorded.is_empty(), "version 1 also says {:?}", records.recorded.keys());
}

#[test]
fn what_stands_around_messages_is_that_of_version_1() {
    assert_eq!(StreamKind::ALL.map(|kind| kind as u8)[..4], [1, 2, 3, 4]);
    assert_eq!(ProbeMessage::TAG, 2);
    let results = [
        StepResult::Done,
        StepResult::Stale,
        StepResult::Duplicate,
        StepResult::Gap,
        StepResult::Interrupted,
    ];
    assert_eq!(results.map(|result| minicbor::to_vec(result).unwrap()), [[0], [1], [2], [3], [4]]);
    for (part, number) in [(Part::Whole, 0), (Part::Front, 1), (Part::Back, 2)] {
        let relayed = Relayed { from: NODE, to: NODE, number: 7, part, bytes: b"packet" };
        let node = [&[0x50][..], &[0x5a; 16]].concat();
        let expected = [&[0x85][..], &node, &node, &[7, number], b"\x46packet"].concat();
        assert_eq!(minicbor::to_vec(&relayed).unwrap(), expected);
        assert_eq!(minicbor::decode::<Relayed<'_>>(&expected).unwrap(), relayed);
    }
    assert_eq!(Relayed::TAG, 3);
    let event = CallEvent {
        switch: "fs1".into(),
        call: "call".into(),
        channel: "leg".into(),
        kind: CallEventKind::Parked,
    };
    let mut frame = Vec::new();
    write_frame(&event, &mut frame).unwrap();
    assert_eq!(frame, b"\0\0\0\x11\x84\x63fs1\x64call\x63leg\x82\x07\x80");
}

/// Or they would take every node that was upgraded for dead.
#[test]
fn nodes_that_know_nothing_of_turns_read_an_answer_that_names_the_next() {
    #[derive(Debug, PartialEq, Decode)]
    enum Before {
        #[n(1)]
        Ack {
            #[n(0)]
            nonce: u32,
        },
    }
    let answer = minicbor::to_vec(ProbeMessage::Ack { nonce: 7, next_ping_ms: Some(750) }).unwrap();
    assert_eq!(minicbor::decode::<Before>(&answer).unwrap(), Before::Ack { nonce: 7 });
}
