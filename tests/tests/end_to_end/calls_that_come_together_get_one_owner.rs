//! Three nodes, one switch, two calls of different owners. They come together: by `intercept`, by
//! `bridge`, and by an attended transfer that the switch does by itself. Then all that talk to each
//! other have one owner, as every node tells it, and commands reach each of them from every node:
//! also when that owner is killed, and the attached node after it. What the former owner sends late
//! is refused.

use fipple_tests::{NodeProcess, RealSwitch, TestCluster, TestSwitch, eventually};
use serde_json::{Value, json};

/// A cluster and its switch.
struct Bench {
    cluster: TestCluster,
    /// The nodes that live.
    alive: Vec<usize>,
    _emulated: Option<TestSwitch>,
}

/// A parked call and who owns it.
#[derive(Clone, Debug)]
struct Call {
    uuid: String,
    owner: String,
    epoch: u64,
}

fn on_emulated_switch(test: fn(&mut Bench)) {
    let emulated = TestSwitch::start(1);
    let (address, password) = (emulated.address.to_string(), "ClueCon".to_owned());
    test(&mut Bench::new(&address, &password, Some(emulated)));
}

impl Bench {
    fn new(address: &str, password: &str, emulated: Option<TestSwitch>) -> Self {
        let arguments = ["--switch", &format!("fs1={address}"), "--switch-password", password];
        let arguments = arguments.map(str::to_owned).to_vec();
        let cluster = TestCluster::start_each(3, 1, move |_| arguments.clone());
        Self { cluster, alive: vec![0, 1, 2], _emulated: emulated }
    }

    fn any(&self) -> &NodeProcess {
        &self.cluster.nodes[self.alive[0]]
    }

    fn attached(&self) -> String {
        eventually("a node is attached", || {
            let switches = self.any().data("/v2/cluster/switches")?;
            switches[0]["attached_to"]
                .as_str()
                .map(str::to_owned)
                .ok_or_else(|| switches.to_string())
        })
    }

    /// A new call that is claimed and parked.
    fn call(&self) -> Call {
        let originate = json!({"endpoint": "null/caller", "flow": "park"});
        let answer = self.any().client.post("/v2/channels", originate).expect("the node answers");
        let uuid =
            answer.body["data"]["uuid"].as_str().unwrap_or_else(|| panic!("{answer:?}")).to_owned();
        eventually("the call has an owner", || {
            let call = self.any().data(&format!("/v2/channels/{uuid}"))?;
            let owner = call["owner"].as_str().filter(|_| call["parked"] == true);
            let owner = owner.ok_or_else(|| call.to_string())?.to_owned();
            Ok(Call {
                uuid: uuid.clone(),
                owner,
                epoch: call["epoch"].as_u64().unwrap_or_default(),
            })
        })
    }

    /// Two calls of different owners, the first one's not attached to the switch.
    fn two_calls(&self) -> (Call, Call) {
        let attached = self.attached();
        let call_that = |wanted: &dyn Fn(&Call) -> bool| {
            loop {
                let call = self.call();
                if wanted(&call) {
                    return call;
                }
                self.command(self.alive[0], &call.uuid, json!({"action": "hangup"}));
            }
        };
        let first = call_that(&|call| call.owner != attached);
        let second = call_that(&|call| call.owner != first.owner);
        (first, second)
    }

    fn command(&self, node: usize, uuid: &str, data: Value) {
        let answer =
            self.cluster.nodes[node].client.post(&format!("/v2/channels/{uuid}"), data.clone());
        let answer = answer.expect("the node answers");
        assert_eq!(
            (answer.status, &answer.body["status"]),
            (200, &json!("success")),
            "{data}: {answer:?}"
        );
    }

    /// What the switch itself says.
    fn api(&self, command: &str) -> String {
        let answer =
            self.any().client.post("/v2/cluster/switches/fs1/api", json!({"command": command}));
        let answer = answer.expect("the node answers");
        answer.body["data"]["result"]
            .as_str()
            .unwrap_or_else(|| panic!("{command}: {answer:?}"))
            .to_owned()
    }

    /// Lets a call talk to somebody whom it dials; that leg.
    fn dials(&self, call: &Call, number: &str) -> String {
        self.command(
            self.alive[0],
            &call.uuid,
            json!({"action": "bridge", "to": format!("null/{number}")}),
        );
        eventually("they talk", || {
            let call = self.any().data(&format!("/v2/channels/{}", call.uuid))?;
            call["bridged_to"].as_str().map(str::to_owned).ok_or_else(|| call.to_string())
        })
    }

    fn ends(&self, uuid: &str) {
        eventually("the leg ends", || {
            match self.any().client.get(&format!("/v2/channels/{uuid}"))?.status {
                404 => Ok(()),
                status => Err(status.to_string()),
            }
        });
    }

    /// Waits until every node tells that these two talk to each other and have one owner, none of
    /// `dead`; that owner.
    fn one_owner(&self, legs: [&str; 2], dead: &[String]) -> String {
        eventually("both have one owner, as every node tells it", || {
            let mut owners = Vec::new();
            for node in &self.alive {
                let listing = self.cluster.nodes[*node].data("/v2/channels")?;
                for (leg, other) in [(legs[0], legs[1]), (legs[1], legs[0])] {
                    let found = self.cluster.nodes[*node].data(&format!("/v2/channels/{leg}"))?;
                    let listed =
                        listing.as_array().into_iter().flatten().find(|one| one["uuid"] == leg);
                    let owner =
                        found["owner"].as_str().ok_or_else(|| found.to_string())?.to_owned();
                    if found["bridged_to"] != other
                        || listed.is_none_or(|one| one["owner"] != *owner)
                    {
                        return Err(format!("{found}, listed as {listed:?}"));
                    }
                    owners.push(owner);
                }
            }
            let owner = owners[0].clone();
            let is_one = owners.iter().all(|other| *other == owner) && !dead.contains(&owner);
            if is_one { Ok(owner) } else { Err(format!("{owners:?}")) }
        })
    }

    /// Commands each leg through each node that lives.
    fn commands_arrive(&self, legs: [&str; 2], when: &str) {
        for leg in legs {
            for node in &self.alive {
                let value = format!("{when} through node {node}");
                self.command(*node, leg, json!({"action": "set", "name": "test", "value": value}));
                assert_eq!(self.api(&format!("uuid_getvar {leg} test")), value);
            }
        }
    }

    fn kill(&mut self, id: &str) {
        let index = self.cluster.index_of(id);
        self.cluster.nodes[index].kill();
        self.alive.retain(|alive| *alive != index);
    }

    /// A command as the former owner of a call would have it sent now, for a leg that was in its
    /// epoch.
    fn is_refused(&self, leg: &str, former: &Call) {
        let Call { uuid, epoch, .. } = former;
        let named = if leg == uuid {
            format!("{leg}:{epoch}")
        } else {
            format!("{leg}:{epoch},{uuid}:{epoch}")
        };
        let argument: String =
            format!("{leg} test late").bytes().map(|byte| format!("{byte:02x}")).collect();
        let reply = self.api(&format!("lua fipple_fence.lua run {named} - uuid_setvar {argument}"));
        assert!(reply.starts_with("-ERR"), "{reply}");
        assert_ne!(self.api(&format!("uuid_getvar {leg} test")), "late");
    }

    /// Two joined legs, the second from another call, are controlled as one call, whichever node
    /// dies.
    fn are_controlled(&mut self, first: &Call, second: &str, former: &Call) {
        let legs = [first.uuid.as_str(), second];
        assert_eq!(
            self.one_owner(legs, &[]),
            first.owner,
            "the call survives that took the other one"
        );
        self.commands_arrive(legs, "at first");
        self.is_refused(second, former);
        let attached = self.attached();
        let mut dead = vec![first.owner.clone()];
        self.kill(&first.owner);
        self.one_owner(legs, &dead);
        self.commands_arrive(legs, "without the owner");
        self.kill(&attached);
        dead.push(attached);
        self.one_owner(legs, &dead);
        self.commands_arrive(legs, "without the attached node");
        self.is_refused(second, former);
        self.command(self.alive[0], second, json!({"action": "hangup"}));
        self.ends(second);
        self.ends(&first.uuid);
    }
}

fn intercept(bench: &mut Bench) {
    let (first, second) = bench.two_calls();
    let partner = bench.dials(&second, "partner");
    bench.command(2, &first.uuid, json!({"action": "intercept", "of": second.uuid}));
    bench.ends(&partner);
    bench.are_controlled(&first, &second.uuid, &second);
}

#[test]
fn a_call_that_is_intercepted_gets_the_owner_of_the_one_that_took_it() {
    on_emulated_switch(intercept);
}

fn bridge(bench: &mut Bench) {
    let (first, second) = bench.two_calls();
    bench.command(2, &first.uuid, json!({"action": "bridge", "to": second.uuid}));
    bench.are_controlled(&first, &second.uuid, &second);
}

#[test]
fn calls_that_are_bridged_get_the_owner_of_the_one_that_was_commanded() {
    on_emulated_switch(bridge);
}

fn attended_transfer(bench: &mut Bench) {
    // Somebody with two lines talks to the caller on one and has dialled a colleague on the
    // other.
    let (caller, consultation) = bench.two_calls();
    let line = bench.dials(&caller, "line");
    let colleague = bench.dials(&consultation, "colleague");
    // What a switch does when the phone connects the two by REFER, and then hangs up both
    // lines.
    let reply = bench.api(&format!("uuid_bridge {} {colleague}", caller.uuid));
    assert!(reply.starts_with("+OK"), "{reply}");
    bench.ends(&line);
    bench.api(&format!("uuid_kill {}", consultation.uuid));
    bench.ends(&consultation.uuid);
    eventually("the switch itself says whose leg it is", || {
        let call = bench.api(&format!("uuid_getvar {colleague} fipple_call"));
        if call == caller.uuid { Ok(()) } else { Err(call) }
    });
    bench.are_controlled(&caller, &colleague, &consultation);
}

#[test]
fn a_leg_that_an_attended_transfer_connects_with_another_call_belongs_to_that() {
    on_emulated_switch(attended_transfer);
}

#[test]
#[ignore = "needs FreeSWITCH: use tests/rig/with-switch"]
fn real_freeswitch_gives_joined_calls_one_owner() {
    let real = RealSwitch::from_environment();
    for test in [intercept, bridge, attended_transfer] {
        test(&mut Bench::new(&real.address, &real.password, None));
    }
}
