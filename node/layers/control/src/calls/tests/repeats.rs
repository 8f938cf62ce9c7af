//! The answer to a command gets lost, and its sender repeats it after the call has moved on.

use std::time::Duration;

use fipple_cluster::Handler;
use fipple_protocol::peer::{ChannelCommand, Refusal, Request, Response};
use tokio::time::sleep;

use super::merging::{bridge, two_calls};
use super::world::{FENCES, World, applications};

/// One attempt of the call's owner. All attempts have the same ID, and no key.
async fn attempt(world: &World, channel: &str, command: &ChannelCommand) -> Response {
    let owner = world.channel_when(channel, |info| info.owner.is_some()).await.owner.unwrap();
    let request = Request::CommandChannel {
        switch: "pbx".to_owned(),
        channel: channel.to_owned(),
        command: command.clone(),
        id: 7,
    };
    Handler::request(&world.node(world.attached().await), owner, request).await
}

fn has_run(response: &Response) -> bool {
    matches!(response, Response::Text(_) | Response::Refused(Refusal::Repeated { .. }))
}

/// Sends a call to an extension that starts a flow.
fn transfer() -> ChannelCommand {
    ChannelCommand::Transfer { extension: "back".to_owned(), dialplan: None, context: None }
}

#[tokio::test(start_paused = true)]
async fn a_repeated_transfer_leaves_the_flow_that_it_led_to_alone() {
    for fence in FENCES {
        let world = World::fenced(fence, 2).await;
        world.attached().await;
        let uuid = world.call("park").await;
        assert!(matches!(attempt(&world, &uuid, &transfer()).await, Response::Text(_)));
        world.channel_when(&uuid, |info| info.application.as_deref() == Some("playback")).await;
        let repeated = attempt(&world, &uuid, &transfer()).await;
        assert!(has_run(&repeated), "{fence:?}: {repeated:?}");
        let record = world.record_at_end(&uuid).await;
        assert_eq!(applications(&record), ["answer", "playback", "hangup"], "{fence:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_repeated_bridge_does_not_take_the_other_call_again() {
    let world = World::new(3).await;
    let [(first, _), (second, _)] = two_calls(&world, "park").await;
    assert!(matches!(attempt(&world, &first, &bridge(&second)).await, Response::Text(_)));
    sleep(Duration::from_secs(2)).await;
    let merged = world.channel_when(&second, |info| info.bridged_to.is_some()).await;
    let repeated = attempt(&world, &first, &bridge(&second)).await;
    assert!(matches!(repeated, Response::Refused(Refusal::Repeated { .. })), "{repeated:?}");
    sleep(Duration::from_secs(2)).await;
    assert_eq!(world.channel_when(&second, |_| true).await.epoch, merged.epoch);
}

#[tokio::test(start_paused = true)]
async fn a_repeated_dial_does_not_disconnect_the_party_that_it_has_reached() {
    let dial =
        ChannelCommand::Execute { application: "bridge".to_owned(), argument: "user/1001".into() };
    for fence in FENCES {
        let world = World::fenced(fence, 2).await;
        world.attached().await;
        let uuid = world.call("park").await;
        assert!(matches!(attempt(&world, &uuid, &dial).await, Response::Text(_)));
        let party = world.channel_when(&uuid, |info| info.bridged_to.is_some()).await.bridged_to;
        let repeated = attempt(&world, &uuid, &dial).await;
        assert!(has_run(&repeated), "{fence:?}: {repeated:?}");
        sleep(Duration::from_secs(2)).await;
        assert_eq!(world.channel_when(&uuid, |_| true).await.bridged_to, party, "{fence:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn any_node_can_tell_whether_a_key_has_been_used() {
    let world = World::new(2).await;
    let other = world.other_than(&[world.attached().await]);
    let uuid = world.call("park").await;
    world.channel_when(&uuid, |info| info.owner.is_some()).await;
    let key = "one".parse().unwrap();
    assert_eq!(other.has_run(&uuid, &key).await, Ok(false));
    other.command_once(&uuid, transfer(), Some(&key)).await.unwrap();
    assert_eq!(other.has_run(&uuid, &key).await, Ok(true));
    assert_eq!(other.has_run(&uuid, &"two".parse().unwrap()).await, Ok(false));
}
