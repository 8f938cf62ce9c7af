//! A switch that is short of CPU time.

use std::time::Duration;

use fipple_emulator::config::Config;
use fipple_protocol::NodeId;
use fipple_protocol::peer::ChannelCommand;
use tokio::time::sleep;

use super::world::{World, applications, id};
use crate::switch::Fence;

/// For so many milliseconds, nothing gets through between the three nodes and the switch.
async fn stall(world: &World, milliseconds: u64) {
    (1..=3).for_each(|number| world.cut_from_switch(id(number), true));
    sleep(Duration::from_millis(milliseconds)).await;
    (1..=3).for_each(|number| world.cut_from_switch(id(number), false));
    sleep(Duration::from_millis(200)).await;
}

fn attachments(world: &World, node: NodeId) -> u64 {
    world.node(node).metrics().switch("pbx").attachments.get()
}

#[tokio::test(start_paused = true)]
async fn a_slow_switch_keeps_its_node_and_its_calls_keep_their_epochs() {
    let world = World::new(3).await;
    let attached = world.attached().await;
    let uuid = world.call("park").await;
    let before = world.channel_when(&uuid, |info| info.owner.is_some()).await;
    assert_eq!(world.node(attached).busy_switches(), []);
    for seconds in [4, 9, 15, 15, 15, 15] {
        stall(&world, 1_000 * seconds).await;
    }
    let busy = world.node(attached).busy_switches();
    assert_eq!(busy, [("pbx".to_owned(), fipple_base::message!("replies take up to {0} s", 14))]);
    world.other_than(&[]).command(&uuid, ChannelCommand::Answer).await.unwrap();
    sleep(Duration::from_secs(61)).await;
    let after = world.node(attached).find(&uuid).await.unwrap();
    assert_eq!((after.owner, after.epoch), (before.owner, before.epoch));
    assert_eq!((attachments(&world, attached), world.node(attached).busy_switches()), (1, vec![]));
}

#[tokio::test(start_paused = true)]
async fn while_commands_are_slow_new_calls_wait_and_leases_do_not() {
    let mut config = Config::default();
    let script = config.lua_scripts.get_mut("fipple_fence.lua").unwrap();
    let is_first = "freeswitch.API():execute('hash', 'insert_ifempty/a/b/c'):find('+OK', 1, true)";
    *script =
        format!("if argv[1] == 'run' and {is_first} then freeswitch.msleep(3000) end {script}");
    let world = World::with_switch(config, Fence::Strict, 1);
    let node = world.node(world.attached().await);
    let old = world.call("park").await;
    world.channel_when(&old, |info| info.owner.is_some()).await;
    let owned = || node.running().unwrap().owned.len();
    let slow = node.command(&old, ChannelCommand::Dtmf { digits: "1".to_owned() });
    let meanwhile = async {
        sleep(Duration::from_millis(1_500)).await;
        let new = world.call("park").await;
        sleep(Duration::from_millis(1_400)).await;
        assert_eq!(node.trace(&new).await.map(|trace| trace.entries.len()).unwrap_or(0), 0);
        assert_eq!(
            node.metrics().switch("pbx").traffic.slow_replies.get(),
            0,
            "no renewal is late"
        );
        sleep(Duration::from_millis(1_200)).await;
        assert_eq!(owned(), 2);
    };
    let _ = tokio::join!(slow, meanwhile);
}

#[tokio::test(start_paused = true)]
async fn a_call_goes_on_at_once_when_the_switch_has_a_higher_epoch_than_the_node_knows() {
    let world = World::new(3).await;
    let attached = world.attached().await;
    for uuid in [world.call("twenty").await, world.call_of_account(0).await] {
        world.channel_when(&uuid, |info| info.done >= 2).await;
        // Like a write that the node had given up on.
        let raise = format!("lua fipple_fence.lua raise - {uuid}");
        world.node(attached).switch_api("pbx", &raise).await.unwrap();
        let before = applications(&world.record(&uuid).await).len();
        sleep(Duration::from_secs(1)).await;
        assert!(applications(&world.record(&uuid).await).len() >= before + 2);
    }
}

#[tokio::test(start_paused = true)]
async fn calls_that_the_switch_lists_late_go_on_after_a_takeover() {
    let config = Config { show_lag_ms: 6_000..=6_000, ..Config::default() };
    let world = World::with_switch(config, Fence::Strict, 3);
    let attached = world.attached().await;
    let mut calls = Vec::new();
    for _ in 0..6 {
        calls.extend([world.call("twenty").await, world.call_of_account(0).await]);
    }
    sleep(Duration::from_millis(500)).await;
    world.node(attached).drain().await;
    sleep(Duration::from_secs(10)).await;
    for uuid in &calls {
        let record = world.record(uuid).await;
        assert_eq!((applications(&record).len(), record.cause), (20, "USER_BUSY"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_switch_that_was_silent_is_in_use_within_two_seconds() {
    for silent_ms in (20_000..23_000).step_by(300) {
        let world = World::new(3).await;
        let attached = world.attached().await;
        stall(&world, silent_ms).await;
        sleep(Duration::from_millis(1_800)).await;
        assert_eq!(attachments(&world, attached), 2, "{silent_ms} ms");
    }
}
