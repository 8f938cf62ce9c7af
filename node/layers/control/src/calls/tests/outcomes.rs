//! A client learns whether its command has worked.

use std::time::Duration;

use fipple_cluster::Handler;
use fipple_protocol::peer::{ChannelCommand, OriginateCommand, Refusal, Request, Response};
use tokio::time::{Instant, sleep};

use super::world::{FENCES, World, applications};
use crate::attached::outcomes::{BRIDGE_OBSERVED_MS, COMMAND_OBSERVED_MS};
use crate::switch::Fence;

fn command(json: &str) -> ChannelCommand {
    serde_json::from_str(json).unwrap()
}

fn bridge(to: &str) -> ChannelCommand {
    ChannelCommand::Bridge { to: to.to_owned() }
}

async fn parked_call(world: &World) -> String {
    world.attached().await;
    let uuid = world.call("park").await;
    world.channel_when(&uuid, |info| info.owner.is_some()).await;
    uuid
}

/// What the trace of a call says.
async fn trace(world: &World, uuid: &str) -> String {
    let entries = world.other_than(&[]).trace(uuid).await.unwrap().entries;
    entries.into_iter().map(|entry| entry.text + "\n").collect()
}

fn refused(reply: &str) -> Refusal {
    Refusal::SwitchRefused { reply: reply.to_owned() }
}

#[tokio::test(start_paused = true)]
async fn a_command_that_fails_tells_the_switchs_cause_and_so_does_the_trace() {
    for fence in FENCES {
        let world = World::fenced(fence, 3).await;
        let uuid = parked_call(&world).await;
        let calls = world.other_than(&[]);
        for (failing, cause) in [
            (bridge("user/busy1"), "USER_BUSY"),
            (command(r#"{"action":"play","file":"/nonexistent/a.wav"}"#), "FILE NOT FOUND"),
            (
                command(
                    r#"{"action":"execute","application":"playback",
                        "argument":"/nonexistent/b.wav"}"#,
                ),
                "FILE NOT FOUND",
            ),
            (command(r#"{"action":"transfer","extension":"nowhere"}"#), "NO_ROUTE_DESTINATION"),
        ] {
            let refusal = calls.command(&uuid, failing).await.unwrap_err();
            assert_eq!(refusal, refused(cause), "{fence:?}");
            let trace = trace(&world, &uuid).await;
            assert!(trace.contains(&format!("failed: {refusal}")), "{fence:?}: {trace}");
        }
        assert_eq!(world.record_at_end(&uuid).await.cause, "NO_ROUTE_DESTINATION");
    }
}

#[tokio::test(start_paused = true)]
async fn a_phone_that_declined_does_not_ring_again_when_a_node_repeats_the_command() {
    let world = World::new(2).await;
    let uuid = parked_call(&world).await;
    let owner = world.channel_when(&uuid, |_| true).await.owner.unwrap();
    for attempt in 1..=2 {
        let (call, channel) = (uuid.clone(), uuid.clone());
        let request = Request::CommandCall { call, channel, command: bridge("user/busy1"), id: 7 };
        let answer = Handler::request(&world.node(owner), owner, request).await;
        assert_eq!(answer, Response::Refused(refused("USER_BUSY")), "attempt {attempt}");
    }
    assert_eq!(applications(&world.record(&uuid).await), ["bridge"]);
}

#[tokio::test(start_paused = true)]
async fn a_client_can_try_a_failed_command_again_with_its_key() {
    let world = World::new(2).await;
    let uuid = parked_call(&world).await;
    let (calls, key) = (world.other_than(&[]), "once".parse().unwrap());
    for _ in 0..2 {
        let answer = calls.command_once(&uuid, bridge("user/busy1"), Some(&key)).await;
        assert_eq!(answer, Err(refused("USER_BUSY")));
    }
    assert_eq!(applications(&world.record(&uuid).await), ["bridge", "bridge"]);
}

#[tokio::test(start_paused = true)]
async fn a_command_that_works_is_confirmed_at_once() {
    for fence in FENCES {
        let world = World::fenced(fence, 3).await;
        let uuid = parked_call(&world).await;
        let calls = world.other_than(&[]);
        let begun = Instant::now();
        calls.command(&uuid, bridge("user/1001")).await.unwrap();
        let info = world.channel_when(&uuid, |_| true).await;
        assert!(info.bridged_to.is_some(), "{fence:?}: somebody has answered");
        assert!(begun.elapsed() < Duration::from_millis(BRIDGE_OBSERVED_MS));
        calls.command(&uuid, ChannelCommand::Park).await.unwrap();
        for play in [r#"{"action":"play","file":"a.wav"}"#, r#"{"action":"play","file":"b.wav"}"#] {
            let begun = Instant::now();
            calls.command(&uuid, command(play)).await.unwrap();
            assert!(begun.elapsed() < Duration::from_millis(2 * COMMAND_OBSERVED_MS), "{play}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_phone_that_nobody_answers_is_told_in_the_trace() {
    for fence in FENCES {
        let world = World::fenced(fence, 2).await;
        let uuid = parked_call(&world).await;
        let calls = world.other_than(&[]);
        calls.command(&uuid, bridge("sofia/external/noanswer1@host")).await.unwrap();
        sleep(Duration::from_secs(70)).await;
        let trace = trace(&world, &uuid).await;
        let failed = format!("bridge failed: {}", refused("NO_ANSWER"));
        assert!(trace.contains(&failed), "{trace}");
        assert!(world.record(&uuid).await.ended.is_none(), "the caller waits");
    }
}

#[tokio::test(start_paused = true)]
async fn a_second_bridge_leaves_no_phone_on_a_dead_line() {
    for fence in FENCES {
        let world = World::fenced(fence, 3).await;
        let uuid = parked_call(&world).await;
        let calls = world.other_than(&[]);
        let again =
            command(r#"{"action":"execute","application":"bridge","argument":"user/1003"}"#);
        let mut former = None;
        for next in [bridge("user/1001"), bridge("user/1002"), again] {
            calls.command(&uuid, next).await.unwrap();
            let info = world.channel_when(&uuid, |info| info.bridged_to.is_some()).await;
            if let Some(former) = former.replace(info.bridged_to.unwrap()) {
                assert_ne!(Some(&former), former_of(&world, &uuid).await.as_ref());
                let ended = world.record(&former).await.ended;
                assert!(ended.is_some(), "{fence:?}: {former} still waits for somebody");
            }
        }
        let last = former.unwrap();
        calls.command(&last, ChannelCommand::Hangup { cause: None }).await.unwrap();
        world.channel_when(&uuid, |info| info.parked && info.bridged_to.is_none()).await;
    }
}

async fn former_of(world: &World, uuid: &str) -> Option<String> {
    world.channel_when(uuid, |_| true).await.bridged_to
}

#[tokio::test(start_paused = true)]
async fn a_command_for_an_epoch_that_is_over_is_sent_again() {
    let world = World::new(3).await;
    let uuid = parked_call(&world).await;
    let calls = world.other_than(&[]);
    // Another client raises the epoch, which no node has seen yet.
    let epoch = world.channel_when(&uuid, |_| true).await.epoch;
    let raise = format!("uuid_setvar {uuid} fipple_epoch {}", epoch + 1);
    world.other_than(&[]).switch_api("pbx", &raise).await.unwrap();
    calls.command(&uuid, command(r#"{"action":"play","file":"a.wav"}"#)).await.unwrap();
    sleep(Duration::from_secs(20)).await;
    let record = world.record(&uuid).await;
    let played = record.executions.iter().filter(|run| run.application == "playback").count();
    assert_eq!(played, 1, "{:?}", record.executions);
    assert_eq!(world.violations(&uuid).await, Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn a_new_call_is_answered_by_a_person_and_every_phone_rings() {
    for fence in [Fence::Strict, Fence::None] {
        let world = World::fenced(fence, 2).await;
        world.attached().await;
        let dial = |endpoint: &str| OriginateCommand {
            switch: None,
            endpoint: endpoint.to_owned(),
            flow: None,
            caller_id_name: None,
            caller_id_number: None,
            timeout_seconds: Some(20),
            dials: None,
        };
        let calls = world.other_than(&[]);
        let uuid = calls.originate(dial("sofia/external/early1@host")).await.unwrap();
        let info = world.channel_when(&uuid, |info| info.owner.is_some()).await;
        assert!(info.answered_at_ms.is_some(), "a carrier's ringing tone is no answer");
        let uuid = calls
            .originate(dial("sofia/external/noanswer1@host,sofia/external/1002@host"))
            .await
            .unwrap();
        let info = world.channel_when(&uuid, |info| info.owner.is_some()).await;
        assert_eq!((info.parked, info.answered_at_ms.is_some()), (true, true));
        let ledger = world.switch.ledger().await.unwrap();
        assert_eq!(ledger.calls().filter(|call| call.outbound).count(), 3, "both have rung");
        let refusal = calls.originate(dial("user/busy1,user/busy2")).await.unwrap_err();
        assert_eq!(refusal, refused("-ERR USER_BUSY"));
    }
}
