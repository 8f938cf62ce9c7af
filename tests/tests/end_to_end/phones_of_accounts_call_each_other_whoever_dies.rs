//! Phones of two accounts register at a switch. In each account they call each other, hold and
//! transfer, leave a message and play it back, with the same extensions in both. Meanwhile the
//! owner of a call is killed, or the node that is attached to the switch, or both.

use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::Duration;

use fipple_emulator::far_end::Act;
use fipple_emulator::registrar::Phone;
use fipple_emulator::{Config, Uuid};
use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};

use crate::office::{MESSAGE, Office, channel, dial, steps, wait_for};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Victim {
    Owner,
    Attached,
}

/// Kills these nodes. Returns their numbers.
fn kill(cluster: &mut TestCluster, owner: &str, victims: &[Victim]) -> BTreeSet<usize> {
    let switches = cluster.nodes[0].data("/v2/cluster/switches").expect("a node lists switches");
    let attached = switches[0]["attached_to"].as_str().expect("a node is attached").to_owned();
    let id = |victim: &Victim| match victim {
        Victim::Owner => owner,
        Victim::Attached => &attached,
    };
    let killed: BTreeSet<_> = victims.iter().map(|victim| cluster.index_of(id(victim))).collect();
    killed.iter().for_each(|index| cluster.nodes[*index].kill());
    killed
}

/// In each office, phone 101 calls 102, which transfers it to the mailbox. Nodes are killed while
/// they talk. Then 102 plays the message that 101 has left.
fn day_at_the_office(
    switch: &TestSwitch,
    cluster: &mut TestCluster,
    offices: &[Office],
    victims: &[Victim],
) {
    let calls: Vec<(Uuid, String)> = (offices.iter())
        .map(|Office { phones, .. }| {
            let call = dial(switch, &phones[0], "102");
            let answered = channel(cluster, &call);
            let leg = answered["bridged_to"].as_str().expect("two talk").to_owned();
            switch.act(&call, Act::Holds).expect("a phone can hold");
            switch.act(&call, Act::Resumes).expect("a phone can go on");
            (call, leg)
        })
        .collect();
    let owner = channel(cluster, &calls[0].0)["owner"].as_str().expect("an owner").to_owned();
    let killed = kill(cluster, &owner, victims);
    for (call, leg) in &calls {
        let steps = steps(switch, call);
        assert!(steps.len() == 1 && steps[0].1.contains("/sip:102@"), "{steps:?}");
        switch.act(leg, Act::Transfers("199".into())).expect("they still talk");
    }
    for ((call, _), Office { account, .. }) in calls.iter().zip(offices) {
        let file = wait_for(switch, call, "record");
        assert!(file.contains(&format!("/fipple/{account}/box/{call}-")), "{file}");
        sleep(MESSAGE);
        switch.act(call, Act::HangsUp).expect("the caller is still there");
        let steps = steps(switch, call);
        let applications: Vec<_> = steps.iter().map(|(application, _)| &**application).collect();
        assert_eq!(applications, ["read", "mkdir", "record"]);
    }
    for index in killed {
        cluster.restart_node(index);
    }
    cluster.wait_until_whole();
    switch.ask_nodes_of(cluster);
    for ((call, _), Office { phones, .. }) in calls.iter().zip(offices) {
        eventually("the message is in the mailbox", || {
            let heard = first_message(switch, &phones[1])?;
            // A node may not have fetched it yet.
            let is_played = heard.contains(&format!("/box/{call}-")) || heard.contains("/fipple-");
            if is_played { Ok(()) } else { Err(heard) }
        });
    }
}

/// What a phone hears that calls the mailbox and asks for the first new message.
fn first_message(switch: &TestSwitch, phone: &Phone) -> Result<String, String> {
    let check = dial(switch, phone, "*97");
    let heard = |number: usize| {
        eventually("the mailbox answers", || {
            let steps = steps(switch, &check);
            let found = steps.get(number).filter(|(application, _)| application != "hangup");
            found.map(|(_, argument)| argument.clone()).ok_or_else(|| format!("{steps:?}"))
        })
    };
    let press = |keys: &str| {
        switch.act(&check, Act::Presses(keys.into())).map_err(|error| error.to_string())
    };
    heard(1);
    // It is not the owner's own phone, so it needs the PIN.
    press("4711#")?;
    heard(2);
    press("1")?;
    let message = heard(3);
    let _may_have_ended = switch.act(&check, Act::HangsUp);
    Ok(message)
}

#[test]
fn a_message_outlives_any_node_and_is_heard_on_other_switches() {
    let start = |name: &str, seed| {
        let config = Config {
            default_playback: Duration::from_millis(100),
            ..TestSwitch::with_phones(name)
        };
        TestSwitch::start_with(config, seed)
    };
    let (near, far) = (start("fs1", 1), start("fs2", 2));
    let mut cluster = TestCluster::start(3, &[&near, &far]);
    [&near, &far].iter().for_each(|switch| switch.ask_nodes_of(&cluster));
    let Office { account, phones: [caller, owner] } =
        Office::found(&cluster.nodes[0], "east", 7_021);
    for (switch, phone) in [(&near, &caller), (&far, &owner)] {
        eventually("the phone registers", || match switch.log_in(phone) {
            200 => Ok(()),
            status => Err(format!("{} is told {status}", phone.user)),
        });
    }

    let call = dial(&near, &caller, "199");
    wait_for(&near, &call, "record");
    sleep(MESSAGE);
    near.act(&call, Act::HangsUp).expect("the caller is still there");
    let messages = format!("/v2/accounts/{account}/vmboxes/box/messages");
    let message = eventually("the message is in the mailbox", || {
        let listed = cluster.nodes[0].data(&messages)?;
        let found = listed[0]["media_id"].as_str().map(str::to_owned);
        found.ok_or_else(|| listed.to_string())
    });
    let sound = format!("{messages}/{message}/raw");
    let download = |node: &NodeProcess, headers: &str| {
        let answer = node.client.exchange("GET", &sound, headers, "");
        answer.map_err(|error| error.to_string())
    };
    let is_whole = |answer: String| {
        let is_whole = answer.starts_with("HTTP/1.1 200") && answer.contains("RIFF@");
        if is_whole { Ok(()) } else { Err(answer) }
    };
    eventually("the recording has left the switch", || {
        download(&cluster.nodes[0], "").and_then(is_whole)
    });
    eventually("another node sends a part of it", || {
        let part = download(&cluster.nodes[1], "Range: bytes=0-3\r\n")?;
        let is_right = part.starts_with("HTTP/1.1 206") && part.ends_with("\r\n\r\nRIFF");
        if is_right { Ok(()) } else { Err(part) }
    });

    for dead in 0..3 {
        cluster.nodes[dead].kill();
        eventually("another node has the recording", || {
            download(&cluster.nodes[(dead + 1) % 3], "").and_then(is_whole)
        });
        cluster.restart_node(dead);
        cluster.wait_until_whole();
    }
    far.ask_nodes_of(&cluster);
    eventually("the owner hears a copy on her switch", || {
        let heard = first_message(&far, &owner)?;
        if heard.contains("/fipple-") { Ok(()) } else { Err(heard) }
    });
}

#[test]
fn phones_of_two_accounts_call_each_other_whoever_dies() {
    let config =
        Config { default_playback: Duration::from_millis(100), ..TestSwitch::with_phones("fs1") };
    let switch = TestSwitch::start_with(config, 1);
    let address = format!("fs1={}", switch.address);
    let arguments = move |_| vec!["--switch".to_owned(), address.clone()];
    let mut cluster = TestCluster::start_each(3, 1, arguments);
    switch.ask_nodes_of(&cluster);
    let offices = [("north", 7_001), ("south", 7_011)]
        .map(|(name, port)| Office::found(&cluster.nodes[0], name, port));
    for phone in offices.iter().flat_map(|office| &office.phones) {
        eventually("the phone registers", || match switch.log_in(phone) {
            200 => Ok(()),
            status => Err(format!("{} is told {status}", phone.user)),
        });
    }
    // The extensions are the same, the passwords are not.
    let [north, south] = &offices;
    let password = north.phones[0].password.as_str();
    assert_eq!(switch.log_in(&south.phones[0].clone().with_password(password)), 403);
    for victims in
        [&[][..], &[Victim::Owner], &[Victim::Attached], &[Victim::Owner, Victim::Attached]]
    {
        day_at_the_office(&switch, &mut cluster, &offices, victims);
    }
}
