//! A phone transfers a caller. From then on the flow has nothing to do with that caller.

use std::time::Duration;

use fipple_cluster::Handler;
use fipple_protocol::peer::{ChannelCommand, Refusal, Request, Response};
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
async fn a_repeated_transfer_leaves_the_flow_that_it_led_to_alone() {
    let world = World::new(2).await;
    let attached = world.attached().await;
    let uuid = world.call("park").await;
    let owner = world.channel_when(&uuid, |info| info.owner.is_some()).await.owner.unwrap();
    // As when the answer to the first attempt gets lost.
    let transfer = || async {
        let command = ChannelCommand::Transfer {
            extension: "back".to_owned(),
            dialplan: None,
            context: None,
        };
        let (switch, channel) = ("pbx".to_owned(), uuid.clone());
        let request = Request::CommandChannel { switch, channel, command, id: 7 };
        Handler::request(&world.node(attached), owner, request).await
    };
    assert!(matches!(transfer().await, Response::Text(_)));
    world.channel_when(&uuid, |info| info.application.as_deref() == Some("playback")).await;
    let repeated = transfer().await;
    assert!(matches!(repeated, Response::Refused(Refusal::Repeated { .. })), "{repeated:?}");
    let record = world.record_at_end(&uuid).await;
    assert_eq!(applications(&record), ["answer", "playback", "hangup"]);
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
