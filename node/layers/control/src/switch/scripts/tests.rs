//! The client against the real scripts, on an emulated switch.

use std::sync::Mutex;

use fipple_base::hex::to_hex;
use fipple_cluster::net::Locked;
use fipple_emulator::{Config, ConnectionId, Input, Output, Switch};
use fipple_protocol::Inert;

use super::*;

#[test]
fn a_text_cannot_change_the_command() {
    let line = Script::FAX.verb("send").arg(7).hex("a b\n").line();
    assert_eq!(line, "lua fipple_fax.lua send 7 6120620a");
}

#[test]
fn a_list_has_lines_or_a_problem() {
    let all = |answer| Script::RECORDS.lines(answer).map(Vec::from_iter);
    assert_eq!(all("+OK\na\n\nb \n"), Ok(vec!["a", "b "]));
    assert_eq!(all("+OK\n"), Ok(Vec::new()));
    assert_eq!(all("-ERR no folder\nx"), Err("-ERR no folder".into()));
    assert_eq!(all(""), Err(String::new()));
    assert!(all("-ERR Cannot execute script\n").unwrap_err().contains("fipple_records.lua"));
}

const NODE: ConnectionId = ConnectionId(1);

struct Bench(Mutex<Switch>);

impl Bench {
    fn new() -> Self {
        let mut switch = Switch::new(Config::default(), 1);
        switch.handle(switch.now(), Input::Connected(NODE));
        switch.handle(switch.now(), Input::Received(NODE, b"auth ClueCon\n\n"));
        Self(Mutex::new(switch))
    }
}

#[async_trait]
impl Link for Bench {
    async fn api(&self, line: Inert) -> Result<String, Refusal> {
        let mut switch = self.0.locked();
        let (now, mut heard) = (switch.now(), String::new());
        switch.handle(now, Input::Received(NODE, format!("api {line}\n\n").as_bytes()));
        for _ in 0..1_000 {
            while let Some(Output::Send { bytes, .. }) = switch.poll_output() {
                heard += &String::from_utf8_lossy(&bytes);
            }
            if let Some((_, frame)) = heard.split_once("api/response") {
                return Ok(frame.split_once("\n\n").unwrap().1.to_owned());
            }
            let next = switch.next_timeout().unwrap();
            switch.on_timeout(next);
        }
        panic!("no reply to {line}");
    }
}

/// It can store all entries but those of the account `full`.
#[async_trait]
impl Consumer for Bench {
    async fn store(&mut self, entries: &[String]) -> Result<Vec<Fate>, SpoolError> {
        Ok(vec![if entries[0].contains("full") { Fate::Keep } else { Fate::Delete }])
    }
}

async fn lost(_: Inert) -> Result<String, Refusal> {
    Err(Refusal::TimedOut { detail: String::new() })
}

#[tokio::test]
async fn a_file_is_sent_unless_the_switch_is_known_to_have_it() {
    let (bench, long) = (Bench::new(), "Zoë\n".repeat(2_000));
    for (set, name, text) in [
        (FileSet::CARRIERS, "gateways.a-b", "<include/>"),
        (FileSet::EMERGENCY_ROUTES, "routes.a", "gateway b\n"),
        (FileSet::FEATURES, "a", "realm a.example\n"),
        (FileSet::PHONES, "a", &long),
        (FileSet::PLAIN_TIES, "peers", "fs1"),
    ] {
        assert!(set.read(&bench).await.unwrap().put(&bench, name, text).await.unwrap(), "{set:?}");
        let mut next_node = set.read(&bench).await.unwrap();
        assert!(!next_node.put(&lost, name, text).await.unwrap(), "{set:?}");
        assert!(next_node.put(&lost, name, "new").await.is_err());
        assert!(!next_node.is_sending() && !next_node.has(name, text));
        assert!(!next_node.put(&bench, name, text).await.unwrap() && next_node.has(name, text));
    }
    SwitchFiles::new(FileSet::PHONES).put(&bench, "a", "").await.unwrap();
    assert_eq!(bench.0.locked().stored_file("fipple_phones.a.xml"), None);
}

#[tokio::test]
async fn a_refused_file_does_not_cost_the_others() {
    for (set, name) in [(FileSet::CARRIERS, "gateways.a-b"), (FileSet::FEATURES, "a")] {
        let (bench, mut files) = (Bench::new(), SwitchFiles::new(set));
        files.want("../a", "realm a\n");
        files.want(name, "realm a\n");
        let refused = files.flush(&bench).await;
        assert!(matches!(refused, Err(PutError::Refused { name, .. }) if name == "../a"));
        assert_eq!(set.names(&bench.api(set.list()).await.unwrap()).unwrap(), [name]);
        files.delete(&bench, &[name]).await.unwrap();
        assert!(set.names(&bench.api(set.list()).await.unwrap()).unwrap().is_empty());
    }
}

#[tokio::test]
async fn audio_arrives_whole_and_is_not_found_before() {
    let (bench, mut files) = (Bench::new(), SwitchFiles::new(FileSet::SOUNDS));
    let audio: Vec<u8> = (0..=255).cycle().take(13_000).collect();
    files.want_missing("fipple/a.wav", audio.clone());
    files.step(&bench).await.unwrap();
    assert_eq!(FileSet::find_sound(&bench, "fipple/a.wav").await, None);
    let path = files.flush(&bench).await.unwrap().unwrap();
    assert_eq!(FileSet::find_sound(&bench, "fipple/a.wav").await, Some(path));
    let read =
        bench.api(Script::SOUNDS.verb("read").args(["a.wav", "0", "hex"]).line()).await.unwrap();
    assert_eq!(read.trim(), format!("+OK 13000 hex {}", to_hex(&audio)));
}

#[tokio::test]
async fn an_entry_stays_until_it_is_stored_and_holds_up_no_other() {
    for (spool, folder) in [(Spool::ALERTS, "fipple_alerts"), (Spool::MESSAGES, "fipple_messages")]
    {
        let mut bench = Bench::new();
        for (name, account) in [("1-a", "full"), ("2-b", "acme")] {
            let text = format!("5 {name} 911 {account}");
            bench.0.locked().set_stored_file(&format!("{folder}/{name}"), Some(text));
        }
        let round = spool.drain(&mut bench).await;
        assert_eq!(round, Ok(Round { listed: 2, deleted: 1, problem: None }));
        let left = spool.list(&bench).await.unwrap();
        assert!(matches!(&left[..], [entry] if entry.contains("full")), "{left:?}");
    }
}
