//! Phones and carriers act while a call is under way: they forward, transfer, refuse, vanish, and
//! send sound and ringing in any order. Each case says who hears whom then.
//! `tests/phones/test_habits.py` plays the same cases on a real FreeSWITCH.

use std::time::Duration;

use fipple_emulator::far_end::Act;
use fipple_emulator::hearing::Heard;
use fipple_emulator::registrar::Phone;
use fipple_emulator::{Cause, Config, InboundCall, Uuid};
use fipple_tests::{NodeProcess, TestCluster, TestSwitch, eventually};
use serde_json::json;

use crate::office::{dial, wait_for};

/// A number of the office that customers call: phone 101 rings.
const DESK: &str = "+13125550100";
/// Phones 102 and 103 ring.
const GROUP: &str = "+13125550200";
/// Phone 103 rings for three seconds, and then the mailbox takes the call.
const PATIENT: &str = "+13125550300";
/// Somebody outside.
const MOBILE: &str = "+13125550177";

const CUSTOMER: &str = "+491701111111";

const RINGS: (u64, Act) = (100, Act::Rings);

/// An office with four phones and two carriers.
struct Town {
    switch: TestSwitch,
    /// Its node has to live.
    _cluster: TestCluster,
    account: String,
    phones: Vec<Phone>,
}

impl Town {
    fn found() -> Self {
        let config = Config {
            default_playback: Duration::from_millis(100),
            ..TestSwitch::with_phones("fs1")
        };
        let switch = TestSwitch::start_with(config, 3);
        let cluster = TestCluster::start(1, &[&switch]);
        switch.ask_nodes_of(&cluster);
        let run =
            |arguments: &[&str]| NodeProcess::run(cluster.nodes[0].data_directory(), arguments);
        let created = run(&[
            "account",
            "create",
            "town",
            "--realm",
            "town.example",
            "--timezone",
            "America/Chicago",
        ]);
        let account = created.lines().next().and_then(|line| line.rsplit(' ').next());
        let account = account.expect("the account has an ID").to_owned();
        let database = format!("account.{account}");
        let put = |document: &str, fields: serde_json::Value| {
            run(&["docs", "put", &database, document, &fields.to_string()]);
        };
        let phones = (101..=104).zip(7_101..).map(|(extension, port)| {
            let extension = extension.to_string();
            let added = run(&["phone", "add", "town", &extension]);
            let password = added.lines().find_map(|line| line.strip_prefix("password"));
            let password = password.expect("the phone has a password").trim().to_owned();
            Phone { port, ..Phone::new(extension, "town.example").with_password(password) }
        });
        let phones: Vec<_> = phones.collect();
        let devices = run(&["docs", "list", &database, "--json"]);
        let devices: serde_json::Value = serde_json::from_str(&devices).unwrap();
        let device = |extension: &str| {
            let mut all = devices.as_array().into_iter().flatten();
            let found = all.find(|one| {
                one["fields"]["pvt_type"] == "device" && one["fields"]["name"] == extension
            });
            found.expect("the phone has a document")["id"].clone()
        };
        put("box", json!({ "pvt_type": "vmbox", "name": "Box", "mailbox": "400", "pin": "4711" }));
        let mailbox = json!({ "module": "voicemail", "data": { "id": "box" } });
        let rings = |extension: &str, seconds: u64| {
            let data = json!({ "id": device(extension), "timeout": seconds });
            json!({ "module": "device", "data": data, "children": { "_": mailbox } })
        };
        let end = |extension: &str| {
            let id = device(extension);
            json!({ "endpoint_type": "device", "id": id, "timeout": 6 })
        };
        let group = json!({ "endpoints": [end("102"), end("103")] });
        for (name, numbers, flow) in [
            ("desk", [DESK, "201"], rings("101", 6)),
            ("group", [GROUP, "202"], json!({ "module": "ring_group", "data": group })),
            ("patient", [PATIENT, "203"], rings("103", 3)),
            ("outside", ["no_match", "204"], json!({ "module": "resources", "data": {} })),
        ] {
            put(name, json!({ "pvt_type": "callflow", "numbers": numbers, "flow": flow }));
        }
        for (name, order) in [("telco", 1), ("backup", 50)] {
            let gateways = json!([{ "server": "telco.example" }]);
            let carrier = json!({ "pvt_type": "resource", "name": name, "weight_cost": order });
            put(name, carrier);
            run(&[
                "docs",
                "put",
                &database,
                name,
                &json!({ "gateways": gateways }).to_string(),
                "--merge",
            ]);
        }
        let town = Self { switch, _cluster: cluster, account, phones };
        town.phones.iter().for_each(|phone| town.register(phone));
        town
    }

    fn register(&self, phone: &Phone) {
        eventually("the phone registers", || match self.switch.log_in(phone) {
            200 => Ok(()),
            status => Err(format!("{} is told {status}", phone.user)),
        });
    }

    /// From now on a phone does this when it is called.
    fn phone(&self, extension: &str, steps: &[(u64, Act)]) {
        let phone = self.phones.iter().find(|phone| phone.user == extension);
        self.switch.set_habits(&phone.expect("the office has the phone").address(), steps);
    }

    /// From now on a carrier does this with calls to the mobile.
    fn carrier(&self, name: &str, steps: &[(u64, Act)]) {
        self.switch.set_habits(&format!("{MOBILE}@{}-{name}-1", self.account), steps);
    }

    fn dials(&self, extension: &str, number: &str) -> Uuid {
        let phone = self.phones.iter().find(|phone| phone.user == extension);
        dial(&self.switch, phone.expect("the office has the phone"), number)
    }

    /// A customer calls a number of the office, as a carrier writes it.
    fn customer_calls(&self, number: &str) -> Uuid {
        let gateway = ("sip_gateway".to_owned(), format!("{}-telco-1", self.account));
        let call = InboundCall::new(CUSTOMER, number);
        self.switch.call(InboundCall { context: "public".into(), variables: vec![gateway], ..call })
    }

    /// Whom or what somebody hears, and his leg if it is a person.
    fn heard_by(&self, uuid: &str) -> (String, Option<Uuid>) {
        match self.switch.hears(uuid) {
            Heard::Silence => ("silence".into(), None),
            Heard::Attention => ("the beep".into(), None),
            Heard::Ringing => ("ringing".into(), None),
            Heard::File(path) => (path, None),
            Heard::Company => ("company".into(), None),
            Heard::Leg(leg) => {
                let ledger = self.switch.ledger();
                let record = ledger.call(&leg).expect("the switch knows the leg");
                let number = if record.outbound { &record.destination } else { &record.caller };
                (number.clone(), Some(leg))
            }
        }
    }

    /// Waits until somebody hears this; gives the leg of whom he hears.
    fn hears(&self, uuid: &str, expected: &str) -> Uuid {
        eventually(&format!("somebody hears {expected}"), || {
            let (heard, leg) = self.heard_by(uuid);
            if heard == expected { Ok(leg.unwrap_or_else(|| Uuid::from(""))) } else { Err(heard) }
        })
    }

    /// Waits until a leg is gone.
    fn ends(&self, uuid: &str) {
        eventually("the call ends", || {
            let ledger = self.switch.ledger();
            let record = ledger.call(uuid).ok_or("the switch does not know it")?;
            record.ended.map(|_| ()).ok_or_else(|| format!("{:?}", record.executions))
        });
    }

    /// How many legs there were to a number since the last case.
    fn legs_to(&self, number: &str, since: usize) -> usize {
        self.legs(number).saturating_sub(since)
    }

    fn legs(&self, number: &str) -> usize {
        let ledger = self.switch.ledger();
        ledger.calls().filter(|call| call.outbound && call.destination == number).count()
    }

    /// Everybody hangs up, and does as usual again.
    fn ends_the_day(&self) {
        let ledger = self.switch.ledger();
        for call in ledger.calls().filter(|call| call.ended.is_none()) {
            let _gone = self.switch.act(&call.uuid, Act::HangsUp);
        }
        eventually("all calls have ended", || match self.switch.counts().channels {
            0 => Ok(()),
            count => Err(format!("{count} legs are left")),
        });
        // Who is asked for a key presses it.
        let answers = [RINGS, (200, Act::Answers), (100, Act::Presses("1".into()))];
        for extension in ["101", "102", "103", "104"] {
            self.phone(extension, &answers);
        }
        for name in ["telco", "backup"] {
            self.carrier(name, &answers);
        }
    }
}

/// The carrier's sound reaches the caller, whether it rings before or afterwards.
fn sound_and_ringing(town: &Town) {
    let sound = Act::SendsEarlyMedia;
    for steps in [
        [(100, sound.clone()), (500, Act::Rings), (1_500, Act::Answers)],
        [(100, Act::Rings), (500, sound), (1_500, Act::Answers)],
    ] {
        town.carrier("telco", &steps);
        let call = town.dials("101", MOBILE);
        let leg = town.hears(&call, MOBILE);
        assert!(town.switch.ledger().call(&leg).unwrap().answered.is_none(), "it is early sound");
        eventually("the mobile answers", || {
            let answered = town.switch.ledger().call(&leg).unwrap().answered;
            answered.map(|_| ()).ok_or_else(|| "it rings".to_owned())
        });
        assert_eq!(town.heard_by(&call).0, MOBILE);
        town.ends_the_day();
    }
}

/// Sound without an answer: the announcement is heard, and then the second carrier gets the call.
fn sound_without_answer(town: &Town) {
    let fails = (1_000, Act::Rejects(503, None));
    town.carrier("telco", &[(100, Act::SendsEarlyMedia), fails]);
    let call = town.dials("101", MOBILE);
    let first = town.hears(&call, MOBILE);
    town.ends(&first);
    assert_ne!(town.hears(&call, MOBILE), first);
}

/// Both phones of one login ring, in a group too.
fn two_registrations(town: &Town) {
    let second = Phone { port: 7_202, ..town.phones[1].clone() };
    town.register(&second);
    town.phone("102", &[RINGS]);
    town.phone("103", &[RINGS]);
    town.switch.set_habits(&second.address(), &[RINGS, (300, Act::Answers)]);
    let before = town.legs("102");
    let customer = town.customer_calls(GROUP);
    town.hears(&customer, "102");
    assert_eq!(town.legs_to("102", before), 2);
    town.switch.set_habits(&second.address(), &[(0, Act::Rejects(480, None))]);
}

/// What a carrier writes behind a ported number does not matter.
fn ported_number(town: &Town) {
    let customer = town.customer_calls(&format!("{DESK};npdi=yes;rn=+13125550001"));
    town.hears(&customer, "101");
}

/// A customer is transferred to a phone that rings, and that answers.
fn transfer_to_a_ringing_phone(town: &Town) {
    town.phone("103", &[RINGS, (2_000, Act::Answers)]);
    let customer = town.customer_calls(DESK);
    let desk = town.hears(&customer, "101");
    let second = town.dials("101", "103");
    town.hears(&second, "ringing");
    town.switch.act(&desk, Act::Connects(second.to_string())).unwrap();
    town.hears(&customer, "103");
}

/// The same, and nobody answers: the callflow that rang the phone goes on with the customer.
fn transfer_to_a_phone_that_nobody_answers(town: &Town) {
    town.phone("103", &[RINGS]);
    let customer = town.customer_calls(DESK);
    let desk = town.hears(&customer, "101");
    let second = town.dials("101", "203");
    town.hears(&second, "ringing");
    town.switch.act(&desk, Act::Connects(second.to_string())).unwrap();
    let file = wait_for(&town.switch, &customer, "record");
    assert!(file.contains("/box/"), "{file}");
}

/// A phone connects two calls that both were answered.
fn transfer_after_asking(town: &Town) {
    let customer = town.customer_calls(DESK);
    let desk = town.hears(&customer, "101");
    let second = town.dials("101", "103");
    town.hears(&second, "103");
    town.switch.act(&desk, Act::Connects(second.to_string())).unwrap();
    town.hears(&customer, "103");
    town.ends(&desk);
}

/// A party that is called through a carrier can neither transfer nor forward.
fn carriers_send_nobody_elsewhere(town: &Town) {
    let call = town.dials("101", MOBILE);
    let leg = town.hears(&call, MOBILE);
    town.switch.act(&leg, Act::Transfers("+5355501234".into())).unwrap();
    assert_eq!(town.heard_by(&call).0, MOBILE);
    town.ends_the_day();
    town.carrier("telco", &[(100, Act::Redirects("sip:+5355501234@telco.example".into()))]);
    // A trunk's first redirected call is dialed twice, to read the Contact.
    for legs in [3, 2] {
        let before = town.legs(MOBILE);
        let call = town.dials("101", MOBILE);
        town.hears(&call, MOBILE);
        assert_eq!(town.legs_to(MOBILE, before), legs, "the second carrier took it");
    }
    assert_eq!(town.legs("+5355501234"), 0);
}

/// A phone that vanishes during a call does not keep the next caller.
fn a_phone_vanishes(town: &Town) {
    let customer = town.customer_calls(PATIENT);
    let leg = town.hears(&customer, "103");
    town.switch.act(&leg, Act::Vanishes).unwrap();
    town.switch.act(&customer, Act::HangsUp).unwrap();
    let next = town.customer_calls(PATIENT);
    wait_for(&town.switch, &next, "record");
    town.register(&town.phones[2]);
}

/// The first gateway for emergency calls refuses: the next one gets the call.
fn emergency_gateway_refuses(town: &Town) {
    let pattern = "911@emergency";
    town.switch.set_habits(pattern, &[(100, Act::Rejects(503, None))]);
    let before = town.legs("911");
    let call = town.dials("101", "911");
    eventually("each gateway gets the call", || match town.legs_to("911", before) {
        0 | 1 => Err("only one has".to_owned()),
        _ => Ok(()),
    });
    town.switch.set_habits(pattern, &[RINGS, (100, Act::Answers)]);
    let _may_have_ended = town.switch.act(&call, Act::HangsUp);
    let call = town.dials("101", "911");
    town.hears(&call, "911");
}

/// A handset forwards its call to a mobile, whose owner presses 1.
fn forward_to_a_mobile(town: &Town) {
    town.phone("101", &[(100, Act::Redirects(format!("sip:{MOBILE}@town.example")))]);
    let customer = town.customer_calls(DESK);
    town.hears(&customer, MOBILE);
}

/// One phone of a group forwards: the other rings on, and gets the call.
fn forward_in_a_group(town: &Town) {
    town.phone("103", &[(100, Act::Redirects("sip:104@town.example".into()))]);
    town.phone("102", &[RINGS, (1_500, Act::Answers)]);
    let customer = town.customer_calls(GROUP);
    town.hears(&customer, "102");
}

/// Two phones forward to each other: the customer reaches the mailbox.
fn forwards_in_a_circle(town: &Town) {
    town.phone("101", &[(100, Act::Redirects("sip:102@town.example".into()))]);
    town.phone("102", &[(100, Act::Redirects("sip:101@town.example".into()))]);
    let before = town.legs("101");
    let customer = town.customer_calls(DESK);
    wait_for(&town.switch, &customer, "record");
    assert!(town.legs_to("101", before) <= 3);
}

/// A phone transfers a customer to a mobile. He gets its rights for this one number.
fn transfer_to_a_mobile(town: &Town) {
    let customer = town.customer_calls(DESK);
    let desk = town.hears(&customer, "101");
    town.switch.act(&desk, Act::Transfers(MOBILE.into())).unwrap();
    town.hears(&customer, MOBILE);
}

/// Somebody who declines is not called again through the second carrier. A carrier that is out of
/// order is no reason to give up, whatever cause it names.
fn refusals(town: &Town) {
    let busy = Some(Cause::named("USER_BUSY"));
    for (status, reason, legs) in [(603, None, 1), (486, None, 1), (503, None, 2), (503, busy, 2)] {
        town.carrier("telco", &[RINGS, (200, Act::Rejects(status, reason))]);
        let before = town.legs(MOBILE);
        let call = town.dials("101", MOBILE);
        if legs == 1 {
            town.ends(&call)
        } else {
            drop(town.hears(&call, MOBILE))
        }
        assert_eq!(town.legs_to(MOBILE, before), legs, "{status} {reason:?}");
        town.ends_the_day();
    }
}

/// What a case is called, and what happens in it.
type Case = (&'static str, fn(&Town));

#[test]
fn everybody_hears_whom_he_should_whatever_phones_and_carriers_do() {
    let town = Town::found();
    let cases: [Case; 15] = [
        ("sound and ringing in both orders", sound_and_ringing),
        ("sound without an answer", sound_without_answer),
        ("two registrations", two_registrations),
        ("a ported number", ported_number),
        ("a transfer to a ringing phone", transfer_to_a_ringing_phone),
        ("a transfer to a phone that nobody answers", transfer_to_a_phone_that_nobody_answers),
        ("a transfer after asking", transfer_after_asking),
        ("a carrier that transfers and forwards", carriers_send_nobody_elsewhere),
        ("a phone that vanishes", a_phone_vanishes),
        ("an emergency gateway that refuses", emergency_gateway_refuses),
        ("a forward to a mobile", forward_to_a_mobile),
        ("a forward in a group", forward_in_a_group),
        ("forwards in a circle", forwards_in_a_circle),
        ("a transfer to a mobile", transfer_to_a_mobile),
        ("refusals", refusals),
    ];
    for (name, case) in cases {
        println!("case: {name}");
        town.ends_the_day();
        case(&town);
    }
}
