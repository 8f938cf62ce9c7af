//! Tests of an attachment, with a scripted switch.

use fipple_protocol::NodeId;
use fipple_protocol::gate::{GateKey, Tenure};

use super::super::connection::tests::{Script, connected};
use super::*;

const TENURE: Tenure = Tenure { node: NodeId::from_bytes([1; 16]), number: 7 };

struct Facts;

impl SwitchFacts for Facts {
    fn has_channel(&self, _: &str) -> bool {
        true
    }
    fn is_parked(&self, _: &str) -> bool {
        true
    }
    fn is_bridged(&self, _: &str) -> bool {
        true
    }
    fn has_application(&self, _: &str) -> bool {
        true
    }

    fn fence(&self) -> Fence {
        Fence::None
    }

    fn in_epochs(&self, _: &[&str]) -> Vec<InEpoch> {
        Vec::new()
    }

    fn epoch_in(&self, _: &str) -> Option<InEpoch> {
        None
    }

    fn enqueue(&self, _: &str, _: &str) -> Result<(), Refusal> {
        Ok(())
    }

    fn dequeue(&self, _: &str, _: &str) {}
}

/// Answers the question for the applications.
async fn list_application(script: &mut Script, name: &str) {
    assert_eq!(script.heard().await, "bgapi show interfaces as json");
    let job_uuid = script.heard().await;
    script.reply("+OK").await;
    let rows = serde_json::json!([{ "type": "application", "name": name }]);
    let list = serde_json::json!({ "row_count": 1, "rows": rows }).to_string();
    let length = list.len();
    let body =
        format!("Event-Name: BACKGROUND_JOB\n{job_uuid}\nContent-Length: {length}\n\n{list}");
    let length = body.len();
    let head = format!("Content-Length: {length}\nContent-Type: text/event-plain\n\n");
    script.say(&(head + &body)).await;
}

/// An attachment, over a connection of its own.
async fn attached(answers: &Arc<Mutex<Answers>>) -> (Attachment, Script) {
    let (connection, mut script) = connected();
    let switch = async {
        while !script.heard().await.starts_with("event") {}
        script.reply("+OK").await;
        assert_eq!(script.heard().await, "api global_getvar core_uuid");
        script.say("Content-Type: api/response\nContent-Length: 3\n\n1-1").await;
        list_application(&mut script, "playback").await;
    };
    let config: SwitchConfig =
        toml::from_str("name = \"pbx\"\naddress = \"a:1\"\npassword = \"\"\nfence = \"none\"\n")
            .unwrap();
    let gate = Arc::new(HeldGate::new("pbx", GateKey::new("1-1").unwrap(), TENURE, Arc::default()));
    let attaching = Attachment::begin(Arc::new(connection), gate, answers.clone(), &config);
    let (attachment, ()) = tokio::join!(attaching, switch);
    (attachment.unwrap(), script)
}

#[tokio::test(start_paused = true)]
async fn a_command_of_which_nobody_knows_whether_it_ran_is_not_run_over_the_next_connection() {
    let answers = Arc::default();
    let play = ChannelCommand::Play { file: "a.wav".to_owned() };
    let (first, mut script) = attached(&answers).await;
    let (lost, ()) = tokio::join!(first.command(7, "a", &play, &Facts), async {
        assert_eq!(script.heard().await, "sendmsg a");
        drop(script);
    });
    assert!(matches!(lost, Err(Refusal::TimedOut { .. })), "{lost:?}");
    let (second, mut script) = attached(&answers).await;
    assert_eq!(second.command(7, "a", &play, &Facts).await, lost);
    let (other, ()) =
        tokio::join!(second.command(8, "a", &ChannelCommand::Answer, &Facts), async {
            assert_eq!(script.heard().await, "api uuid_answer a", "nothing came before it");
            script.say("Content-Type: api/response\nContent-Length: 3\n\n+OK").await;
        });
    assert_eq!(other, Ok("+OK".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn the_switch_is_asked_again_for_an_application_that_it_did_not_list() {
    let intercept = ChannelCommand::Intercept { of: "b".to_owned() };
    let bridge = ChannelCommand::Bridge { to: "user/1001".to_owned() };
    for (id, command, application) in [(7, intercept, "intercept"), (8, bridge, "bridge")] {
        let (attachment, mut script) = attached(&Arc::default()).await;
        let (taken, ()) = tokio::join!(attachment.command(id, "a", &command, &Facts), async {
            list_application(&mut script, application).await;
            // A bridge to a known channel is a job of its own.
            let heard = script.heard().await;
            assert!(heard == "sendmsg a" || heard.starts_with("bgapi uuid_bridge a"), "{heard}");
            script.reply("-ERR no").await;
        });
        assert!(taken.is_err());
    }
}

#[tokio::test(start_paused = true)]
async fn a_channel_that_nobody_controls_is_commanded_only_by_who_holds_the_gate() {
    let (mut attachment, mut script) = attached(&Arc::default()).await;
    attachment.fence = Fence::Strict;
    let (refused, ()) =
        tokio::join!(attachment.command(7, "a", &ChannelCommand::Answer, &Facts), async {
            assert_eq!(script.heard().await, format!("api {}", attachment.gate().read()));
            let another = Tenure { node: NodeId::from_bytes([9; 16]), ..TENURE }.to_string();
            script
                .say(&format!(
                    "Content-Type: api/response\nContent-Length: {}\n\n{another}",
                    another.len()
                ))
                .await;
        });
    assert!(matches!(refused, Err(Refusal::SwitchUnavailable { .. })), "{refused:?}");
    assert!(attachment.gate().is_refused());
}
