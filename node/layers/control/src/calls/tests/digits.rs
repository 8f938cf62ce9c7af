//! A caller's digits reach the client that asked for them, whichever nodes die.

use std::sync::Arc;
use std::time::Duration;

use fipple_protocol::peer::{ChannelCommand, IdempotencyKey, Refusal};
use tokio::time::{Instant, sleep};

use super::world::{World, applications, id};
use crate::calls::route::Commanded;

fn collect() -> ChannelCommand {
    let json = r#"{"action":"collect_digits","prompt":"pin.wav","max":4}"#;
    serde_json::from_str(json).unwrap()
}

async fn parked_call(world: &World) -> String {
    world.attached().await;
    let uuid = world.call("park").await;
    world.channel_when(&uuid, |info| info.owner.is_some()).await;
    uuid
}

/// Asks for digits at a node, and lets the caller press keys meanwhile.
async fn ask(
    world: &Arc<World>,
    number: u8,
    uuid: &str,
    key: Option<&IdempotencyKey>,
    keys: impl Future<Output = ()>,
) -> Result<Commanded, Refusal> {
    let calls = world.node(id(number));
    tokio::join!(calls.command_once(uuid, collect(), key), keys).0
}

#[tokio::test(start_paused = true)]
async fn the_digits_that_a_caller_presses_are_the_result() {
    let world = World::new(3).await;
    let uuid = parked_call(&world).await;
    for (pressed, result) in [("4711", "4711"), ("12#", "12"), ("", "")] {
        let press = async {
            sleep(Duration::from_secs(1)).await;
            if !pressed.is_empty() {
                world.switch.caller_dtmf(&uuid, pressed).await.unwrap();
            }
        };
        let collected = ask(&world, 1, &uuid, None, press).await.unwrap();
        assert_eq!(collected, Commanded { result: result.to_owned(), repeated: false });
    }
    let hang_up = async {
        sleep(Duration::from_secs(1)).await;
        world.switch.caller_hangup(&uuid).await.unwrap();
    };
    let gone = ask(&world, 1, &uuid, None, hang_up).await.unwrap_err();
    assert!(matches!(gone, Refusal::UnknownChannel { .. }), "{gone}");
}

#[tokio::test(start_paused = true)]
async fn digits_are_collected_once_though_owner_and_attached_node_die() {
    let world = World::new(4).await;
    let attached = world.attached().await;
    let uuid = parked_call(&world).await;
    let owner = world.channel_when(&uuid, |_| true).await.owner.unwrap();
    let rest: Vec<u8> =
        (1..=4).filter(|number| ![attached, owner].contains(&id(*number))).collect();
    let key: IdempotencyKey = "pin".parse().unwrap();
    let press = async {
        sleep(Duration::from_secs(1)).await;
        world.kill(attached);
        if owner != attached {
            world.kill(owner);
        }
        // No node is attached.
        world.switch.caller_dtmf(&uuid, "4711").await.unwrap();
    };
    let collected = ask(&world, rest[0], &uuid, Some(&key), press).await.unwrap();
    assert_eq!(collected, Commanded { result: "4711".to_owned(), repeated: false });
    let again = ask(&world, rest[1], &uuid, Some(&key), async {}).await.unwrap();
    assert_eq!(again, Commanded { result: "4711".to_owned(), repeated: true });
    assert_eq!(applications(&world.record(&uuid).await), ["play_and_get_digits"]);
}

#[tokio::test(start_paused = true)]
async fn nobody_waits_for_the_digits_of_a_caller_who_has_been_transferred() {
    let world = World::new(2).await;
    let uuid = parked_call(&world).await;
    let transfer = async {
        sleep(Duration::from_secs(1)).await;
        let transfer = format!("uuid_transfer {uuid} foreign");
        world.other_than(&[]).switch_api("pbx", &transfer).await.unwrap();
    };
    let begun = Instant::now();
    let collected = ask(&world, 1, &uuid, None, transfer).await.unwrap();
    assert_eq!(collected.result, "");
    assert!(begun.elapsed() < Duration::from_secs(4));
}
