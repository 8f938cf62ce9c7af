//! A phone transfers a caller. From then on the flow has nothing to do with that caller.

use std::time::Duration;

use fipple_protocol::peer::ChannelCommand;
use tokio::time::{sleep, timeout};

use super::world::{FENCES, World, applications, id};
use crate::switch::Fence;

/// What a switch does when a phone transfers the caller: to an extension, or to somebody whom it
/// has called before.
const TRANSFERS: [&str; 2] = ["uuid_transfer CALLER foreign", "uuid_bridge CALLER OTHER"];

#[tokio::test(start_paused = true)]
async fn no_step_follows_a_caller_whom_a_phone_has_transferred() {
    for fence in FENCES {
        for transfer in TRANSFERS {
            let world = World::fenced(fence, 3).await;
            world.attached().await;
            let other = world.call("park").await;
            let uuid = world.call("three").await;
            world.channel_when(&uuid, |info| info.application.as_deref() == Some("playback")).await;
            let transfer = transfer.replace("CALLER", &uuid).replace("OTHER", &other);
            world.other_than(&[]).switch_api("pbx", &transfer).await.unwrap();
            sleep(Duration::from_secs(60)).await;
            // A node that takes over the call reads its flow from the channel. There the flow has
            // ended if the scripts ran its steps.
            for number in (1..=3).filter(|_| fence == Fence::Strict) {
                world.kill(id(number));
                sleep(Duration::from_secs(10)).await;
                world.start(number);
                sleep(Duration::from_secs(10)).await;
            }
            let record = world.record(&uuid).await;
            assert_eq!(applications(&record), ["answer", "playback"], "{fence:?}: {transfer}");
            assert!(record.ended.is_none(), "{fence:?}: {transfer}: {}", record.cause);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_transfer_that_is_given_up_leaves_a_call_its_flow_or_moves_it() {
    let mut moved = Vec::new();
    for given_up_ms in (200..10_000).step_by(400) {
        let world = World::slow(100, 1);
        let node = world.node(world.attached().await);
        let uuid = world.call("phone").await;
        world.channel_when(&uuid, |info| info.bridged_to.is_some()).await;
        let transfer = ChannelCommand::Transfer {
            extension: "foreign".to_owned(),
            dialplan: None,
            context: None,
        };
        let given_up = Duration::from_millis(given_up_ms);
        let _ = timeout(given_up, node.command(&uuid, transfer)).await;
        sleep(Duration::from_secs(5)).await;
        let question = format!("uuid_getvar {uuid} fipple_flow");
        let flow = node.switch_api("pbx", &question).await.unwrap();
        let is_moved = applications(&world.record(&uuid).await) != ["answer", "bridge"]
            || node.find(&uuid).await.unwrap().bridged_to.is_none();
        assert_eq!(flow.trim(), if is_moved { "park" } else { "phone" }, "{given_up:?}");
        moved.push(is_moved);
    }
    assert!(moved.contains(&true) && moved.contains(&false), "{moved:?}");
}
