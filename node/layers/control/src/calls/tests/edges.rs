use std::time::Duration;

use fipple_cluster::Handler;
use fipple_protocol::peer::{
    CallEvent, CallEventKind, CallSnapshot, ChannelCommand, ChannelInfo, Refusal, Request, Response,
};
use tokio::time::sleep;

use super::world::{World, applications, id};
use crate::calls::owned::OWNED_WITH_EDGES_MAX_CALLS;

#[tokio::test(start_paused = true)]
async fn an_edge_reaches_the_calls_of_its_own_zone_only() {
    let world = World::new(3).await;
    let attached = world.attached().await;
    let edge = [1, 2, 3].map(id).into_iter().find(|node| *node != attached).unwrap();
    for (zone, reaches) in [("east", false), ("west", true)] {
        world.move_to_edge(edge, zone);
        let uuid = world.call("park").await;
        sleep(Duration::from_secs(2)).await;
        let owner = world.node(attached).find(&uuid).await.unwrap().owner.unwrap();
        let calls = world.node(edge);
        assert_eq!(calls.find(&uuid).await.is_ok(), reaches, "{zone}");
        assert_eq!(calls.switch_api("pbx", "status").await.is_ok(), reaches, "{zone}");
        assert_eq!(calls.command(&uuid, ChannelCommand::Answer).await.is_ok(), reaches, "{zone}");
        // Nor can it send the owner false events about a call.
        let cause = "NORMAL_CLEARING".to_owned();
        let kind = CallEventKind::HungUp { cause };
        let event =
            CallEvent { switch: "pbx".into(), call: uuid.clone(), channel: uuid.clone(), kind };
        let owned = || world.node(owner).running().unwrap().owned.way_to(&uuid).is_some();
        assert!(owned());
        Handler::event(&world.node(owner), edge, event);
        sleep(Duration::from_millis(10)).await;
        assert_eq!(owned(), !reaches, "{zone}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_edge_cannot_take_the_places_of_other_calls() {
    let world = World::new(3).await;
    let attached = world.attached().await;
    let edge = [1, 2, 3].map(id).into_iter().find(|node| *node != attached).unwrap();
    world.move_to_edge(edge, "west");
    let victim = world.node(attached);
    let mut accepted = 0;
    loop {
        let channel = ChannelInfo {
            uuid: format!("invented-{accepted}"),
            switch: "pbx".to_owned(),
            flow: Some("park".to_owned()),
            ..ChannelInfo::default()
        };
        let (running, place, origin) = (None, None, None);
        let snapshot =
            CallSnapshot { channel, running, fenced: true, place, origin, saved_epoch: None };
        match Handler::request(&victim, edge, Request::Appoint { snapshot }).await {
            Response::Done => accepted += 1,
            Response::Refused(Refusal::Overloaded { .. }) => break,
            other => panic!("{other:?}"),
        }
    }
    assert_eq!(accepted, OWNED_WITH_EDGES_MAX_CALLS);
    let uuid = world.call("park").await;
    world.channel_when(&uuid, |info| info.owner.is_some()).await;
}

#[tokio::test(start_paused = true)]
async fn whoever_has_left_reaches_nothing() {
    let world = World::new(3).await;
    let attached = world.attached().await;
    let edge = [1, 2, 3].map(id).into_iter().find(|node| *node != attached).unwrap();
    world.move_to_edge(edge, "east");
    world.exclude(edge);
    let request =
        |command: &str| Request::SwitchApi { switch: "pbx".into(), command: command.into() };
    let answer = Handler::request(&world.node(attached), edge, request("status")).await;
    assert!(matches!(answer, Response::Refused(Refusal::UnknownSwitch { .. })), "{answer:?}");
}

#[tokio::test(start_paused = true)]
async fn a_call_goes_on_though_another_site_has_a_switch_of_that_name() {
    let world = World::new(3).await;
    world.attached().await;
    let uuid = world.call("three").await;
    sleep(Duration::from_millis(500)).await;
    world.add_namesake();
    let record = world.record_at_end(&uuid).await;
    assert_eq!(applications(&record), ["answer", "playback", "hangup"]);
}
