//! Several steps in one run of the switch's script.

use std::time::Duration;

use fipple_emulator::config::Config;
use fipple_emulator::ledger::CallRecord;
use fipple_protocol::peer::ChannelCommand;
use tokio::time::sleep;

use super::world::{World, applications, twenty};
use crate::switch::Fence;

fn all_steps() -> Vec<&'static str> {
    (0..20).map(|done| twenty(done).0).collect()
}

fn runs(record: &CallRecord) -> usize {
    record.executions.iter().filter(|execution| execution.application == "lua").count()
}

/// The longest time from the end of a step to the start of the next, in milliseconds.
fn longest_silence_ms(record: &CallRecord) -> u64 {
    let steps = record.executions.iter().filter(|one| all_steps().contains(&&*one.application));
    let steps: Vec<_> = steps.collect();
    steps
        .windows(2)
        .map(|pair| (pair[1].started.0 - pair[0].ended.unwrap().0) / 1_000)
        .max()
        .unwrap()
}

/// A call with a listed flow, and two with callflows.
async fn all_kinds(world: &World) -> [String; 3] {
    [world.call("twenty").await, world.call_of_account(0).await, world.planned_call().await]
}

#[tokio::test(start_paused = true)]
async fn steps_share_a_run_if_the_scripts_can_do_that() {
    let worlds = [World::new(3).await, World::step_by_step(Fence::Strict, 3)];
    // Sixteen steps travel together.
    for (world, expected) in worlds.iter().zip([[2, 1, 1], [20, 20, 20]]) {
        world.attached().await;
        for (uuid, expected) in all_kinds(world).await.iter().zip(expected) {
            let record = world.record_at_end(uuid).await;
            assert_eq!((applications(&record), runs(&record)), (all_steps(), expected));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_that_comes_while_the_script_leaves_is_sent_again_at_once() {
    let world = World::new(3).await;
    world.attached().await;
    // The script waits for a second, and the node hears of its end 17 to 54 ms later.
    let mut calls = Vec::new();
    for thinking_ms in (900..1_060).step_by(4) {
        calls.push((thinking_ms, world.call_of_account(thinking_ms).await));
    }
    sleep(Duration::from_secs(20)).await;
    for (thinking_ms, uuid) in calls {
        let record = world.record_at_end(&uuid).await;
        assert_eq!(applications(&record), all_steps(), "{thinking_ms} ms");
        assert!(longest_silence_ms(&record) < thinking_ms + 200, "{thinking_ms} ms: {record:?}");
        assert_eq!(world.violations(&uuid).await, [""; 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_that_the_waiting_script_never_reads_is_sent_again() {
    let mut config = Config::default();
    let script = config.lua_scripts.get_mut("fipple_step.lua").unwrap();
    *script = script.replace("sender == secret", "sender == secret and number ~= 5");
    let world = World::with_switch(config, Fence::Strict, 2);
    world.attached().await;
    let record = world.record_at_end(&world.call_of_account(0).await).await;
    assert_eq!((applications(&record), runs(&record)), (all_steps(), 2));
    assert!(longest_silence_ms(&record) < 1_200, "{record:?}");
}

#[tokio::test(start_paused = true)]
async fn a_command_waits_for_one_step_and_not_for_the_whole_run() {
    let world = World::new(3).await;
    world.attached().await;
    for after_ms in (500..800).step_by(20) {
        let calls = [
            world.call("twenty").await,
            world.call_of_account(100).await,
            world.planned_call().await,
        ];
        sleep(Duration::from_millis(after_ms)).await;
        for uuid in &calls {
            let before = applications(&world.record(uuid).await).len();
            let (application, argument) = ("log".to_owned(), "INFO between".to_owned());
            let log = ChannelCommand::Execute { application, argument };
            world.other_than(&[]).command(uuid, log).await.unwrap();
            // The running step and the one that may follow it, each with its round trips.
            sleep(Duration::from_millis(800)).await;
            let record = world.record(uuid).await;
            let position = applications(&record).iter().position(|name| *name == "log");
            assert!(position.is_some_and(|at| at <= before + 1), "{after_ms} ms: {record:?}");
        }
        for uuid in &calls {
            let record = world.record_at_end(uuid).await;
            let mut steps = applications(&record);
            steps.retain(|name| *name != "log");
            assert_eq!(steps, all_steps());
            assert!(longest_silence_ms(&record) < 400, "{after_ms} ms: {record:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn no_step_follows_a_caller_who_is_transferred_while_the_script_waits() {
    let world = World::new(2).await;
    let attached = world.attached().await;
    let uuid = world.call_of_account(600).await;
    world.channel_when(&uuid, |info| info.done == 2).await;
    let transfer = format!("uuid_transfer {uuid} foreign");
    world.node(attached).switch_api("pbx", &transfer).await.unwrap();
    sleep(Duration::from_secs(15)).await;
    let record = world.record(&uuid).await;
    assert_eq!((applications(&record), record.ended), (vec!["answer", "sleep"], None));
}

#[tokio::test(start_paused = true)]
async fn each_step_of_a_run_happens_once_whenever_the_attached_node_dies() {
    for after_ms in (300..1_000).step_by(35) {
        let world = World::new(3).await;
        let attached = world.attached().await;
        let calls = all_kinds(&world).await;
        sleep(Duration::from_millis(after_ms)).await;
        world.kill(attached);
        for uuid in &calls {
            let record = world.record_at_end(uuid).await;
            assert_eq!(applications(&record), all_steps(), "{after_ms} ms");
            assert_eq!(world.violations(uuid).await, [""; 0]);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn steps_that_have_travelled_need_no_node_and_the_others_follow_when_one_returns() {
    let world = World::new(1).await;
    let attached = world.attached().await;
    let uuid = world.call("twenty").await;
    world.channel_when(&uuid, |info| info.done >= 1).await;
    world.kill(attached);
    sleep(Duration::from_secs(10)).await;
    assert_eq!(applications(&world.record(&uuid).await), all_steps()[..16]);
    world.start(1);
    assert_eq!(applications(&world.record_at_end(&uuid).await), all_steps());
}

#[tokio::test(start_paused = true)]
async fn a_step_from_a_node_that_was_cut_off_does_not_run_again() {
    for step in 2..=4 {
        let world = World::new(3).await;
        let attached = world.attached().await;
        *world.cut_off_at_step.lock().unwrap() = Some(step);
        let mut calls = Vec::new();
        for _ in 0..12 {
            calls.push(world.call_of_account(0).await);
        }
        sleep(Duration::from_secs(3)).await;
        assert!(world.is_cut_off(attached));
        world.reconnect(attached);
        for uuid in &calls {
            assert_eq!(applications(&world.record_at_end(uuid).await), all_steps());
            assert_eq!(world.violations(uuid).await, [""; 0]);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn planned_steps_travel_together_only_to_scripts_that_take_them() {
    // The node dies during step 8, the second of a plan that came as an event.
    for (features, done_without_node) in [("stream plan", 12), ("stream", 8)] {
        let mut config = Config::default();
        let script = config.lua_scripts.get_mut("fipple_step.lua").unwrap();
        *script = script.replace("stream plan", features);
        let world = World::with_switch(config, Fence::Strict, 1);
        let attached = world.attached().await;
        let uuid = world.planned_call().await;
        while applications(&world.record(&uuid).await).len() < 8 {
            sleep(Duration::from_millis(10)).await;
        }
        world.kill(attached);
        sleep(Duration::from_secs(10)).await;
        assert_eq!(applications(&world.record(&uuid).await), all_steps()[..done_without_node]);
        world.start(1);
        assert_eq!(applications(&world.record_at_end(&uuid).await), all_steps());
        assert_eq!(world.violations(&uuid).await, [""; 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_call_shows_its_application_whether_or_not_the_script_reports_the_start() {
    for features in ["plan quiet", "plan"] {
        let mut config = Config::default();
        let script = config.lua_scripts.get_mut("fipple_step.lua").unwrap();
        *script = script.replace("plan quiet", features);
        let world = World::with_switch(config, Fence::Strict, 2);
        world.attached().await;
        let uuid = world.call_of_account(300).await;
        for (done, application) in [(3, "park"), (3, "sleep"), (4, "park")] {
            let expected = (done, Some(application));
            world
                .channel_when(&uuid, |info| (info.done, info.application.as_deref()) == expected)
                .await;
        }
    }
}
