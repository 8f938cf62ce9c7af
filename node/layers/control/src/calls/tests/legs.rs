use std::time::Duration;

use fipple_protocol::call::Flow;
use fipple_protocol::peer::{ChannelCommand, ChannelInfo};
use tokio::time::sleep;

use super::merging::{bridge, two_calls};
use super::world::{FENCES, World, applications, id};
use crate::switch::Fence;

/// Lets a call talk to somebody whom it dials; that leg.
async fn dials(world: &World, call: &str, number: &str) -> String {
    world.other_than(&[]).command(call, bridge(&format!("user/{number}"))).await.unwrap();
    world.channel_when(call, |info| info.bridged_to.is_some()).await.bridged_to.unwrap()
}

async fn api(world: &World, line: &str) -> String {
    world.other_than(&[]).switch_api("pbx", line).await.unwrap().trim().to_owned()
}

/// Waits until the leg's variable on the switch names this call.
async fn says(world: &World, leg: &str, call: &str) {
    for _ in 0..100 {
        if api(world, &format!("uuid_getvar {leg} fipple_call")).await == call {
            return;
        }
        sleep(Duration::from_millis(50)).await;
    }
    panic!("{leg} never says that it belongs to {call}");
}

fn set(value: &str) -> ChannelCommand {
    ChannelCommand::Set { name: "test".to_owned(), value: value.to_owned() }
}

async fn is_commanded(world: &World, leg: &str, value: &str) {
    world.other_than(&[]).command(leg, set(value)).await.unwrap();
    assert_eq!(api(world, &format!("uuid_getvar {leg} test")).await, value);
}

/// As an attended transfer ends: the second call's partner talks to the first call, and the second
/// call is over. That leg.
async fn transfer(world: &World, [first, second]: [&str; 2]) -> String {
    let leg = dials(world, second, "1002").await;
    assert!(api(world, &format!("uuid_bridge {first} {leg}")).await.starts_with("+OK"));
    api(world, &format!("uuid_kill {second}")).await;
    leg
}

#[tokio::test(start_paused = true)]
async fn a_leg_that_is_connected_with_another_call_belongs_to_that_and_outlives_its_own() {
    for fence in FENCES {
        let world = World::fenced(fence, 3).await;
        let [(first, owner), (second, _)] = two_calls(&world, "park").await;
        let leg = transfer(&world, [&first, &second]).await;
        world.record_at_end(&second).await;
        let belongs = |info: &ChannelInfo| info.call == first && info.owner == Some(owner);
        world.channel_when(&leg, belongs).await;
        says(&world, &leg, &first).await;
        is_commanded(&world, &leg, "a").await;
        let play = ChannelCommand::Play { file: "a.wav".to_owned() };
        world.other_than(&[]).command(&leg, play).await.unwrap();
        // The next node to attach reads it from the leg.
        world.kill(world.attached().await);
        sleep(Duration::from_secs(10)).await;
        let of_call = world.channel_when(&first, |info| info.owner.is_some()).await.owner;
        world.channel_when(&leg, |info| info.call == first && info.owner == of_call).await;
        is_commanded(&world, &leg, "b").await;
        assert!(world.violations(&leg).await.is_empty(), "{fence:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_leg_is_found_by_whom_it_talks_to_where_the_node_died_that_was_to_name_its_call() {
    let world = World::new(3).await;
    let [(first, _), (second, _)] = two_calls(&world, "park").await;
    let leg = dials(&world, &second, "1002").await;
    says(&world, &leg, &second).await;
    // Another client holds the call's lock, so no leg can join it.
    api(&world, &format!("hash insert/fipplelock/{first}/somebody")).await;
    api(&world, &format!("uuid_bridge {first} {leg}")).await;
    world.channel_when(&leg, |info| info.call == first).await;
    assert_eq!(api(&world, &format!("uuid_getvar {leg} fipple_call")).await, second);
    world.kill(world.attached().await);
    sleep(Duration::from_secs(10)).await;
    api(&world, &format!("hash delete/fipplelock/{first}")).await;
    says(&world, &leg, &first).await;
    world.channel_when(&leg, |info| info.call == first && info.owner.is_some()).await;
    is_commanded(&world, &leg, "a").await;
}

#[tokio::test(start_paused = true)]
async fn the_flow_of_a_call_ends_that_a_transfer_connects_with_the_leg_of_another() {
    let world = World::new(3).await;
    // The emulated switch plays for two seconds in the second step.
    let [(consultation, _), (caller, _)] = two_calls(&world, "three").await;
    world.channel_when(&caller, |info| info.application.as_deref() == Some("playback")).await;
    let leg = transfer(&world, [&caller, &consultation]).await;
    world.channel_when(&caller, |info| info.flow.as_deref() == Some(Flow::PARK)).await;
    says(&world, &leg, &caller).await;
    for _ in 0..2 {
        world.kill(world.attached().await);
        sleep(Duration::from_secs(20)).await;
        let record = world.record(&caller).await;
        assert!(record.ended.is_none() && !applications(&record).contains(&"hangup"), "{record:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn legs_that_go_on_without_their_call_become_one_themselves() {
    let world = World::new(3).await;
    let [(call, _), _] = two_calls(&world, "park").await;
    let first = dials(&world, &call, "1001").await;
    says(&world, &first, &call).await;
    let consult =
        ChannelCommand::Execute { application: "att_xfer".into(), argument: "user/1002".into() };
    world.other_than(&[]).command(&call, consult).await.unwrap();
    let second = world.channel_when(&call, |info| info.bridged_to.as_ref() != Some(&first)).await;
    let second = second.bridged_to.unwrap();
    says(&world, &second, &call).await;
    world.other_than(&[]).command(&call, ChannelCommand::Hangup { cause: None }).await.unwrap();
    world.record_at_end(&call).await;
    let is_owned =
        |info: &ChannelInfo| info.owner.is_some() && info.bridged_to.as_ref() == Some(&second);
    let info = world.channel_when(&first, is_owned).await;
    assert!([&first, &second].contains(&&info.call), "{info:?}");
    let other = if info.call == first { &second } else { &first };
    says(&world, other, &info.call).await;
    // It runs no flow, whichever node takes it over.
    for number in 1..=2 {
        world.kill(id(number));
        sleep(Duration::from_secs(20)).await;
        for leg in [&first, &second] {
            let now =
                world.channel_when(leg, |info| info.owner.is_some_and(|owner| owner != id(number)));
            assert_eq!(now.await.call, info.call);
            is_commanded(&world, leg, &number.to_string()).await;
            assert!(world.record(leg).await.ended.is_none());
        }
    }
    assert_eq!(world.fact(id(3)).fence, Some(Fence::Strict));
}
