//! What a parent account imposes reaches every way of dialing, and each says why it is refused.

use fipple_emulator::far_end::Act;
use fipple_tests::{Client, eventually};
use serde_json::{Value, json};

use crate::http::{ask, done, id};
use crate::market::Market;
use crate::office::{channel, dial, wait_for};

const MOBILE: &str = "+4915112345678";
const BERLIN: &str = "+4930123456";

fn route(market: &Market, client: &Client, number: &str) -> Value {
    let path = format!("{}/route?from=101&number={number}", market.branch);
    done(client, "GET", &path, &Value::Null)
}

#[test]
fn a_parents_restriction_refuses_every_way_of_dialing_with_its_reason() {
    let market = Market::open();
    let Market { switch, phone, customer, branch, .. } = &market;
    let (operator, admin) = (&market.node().client, market.admin_of(branch));
    assert_eq!(route(&market, &admin, MOBILE)["legs"][0]["call_limit"], 10);
    let barred = json!({ "call_restriction": { "mobile": { "action": "deny" } } });
    done(operator, "PATCH", customer, &barred);
    let refused = route(&market, &admin, MOBILE);
    assert_eq!(refused["refusal"]["setting"], "call_restriction.mobile");
    assert!(customer.ends_with(refused["refusal"]["set_by"].as_str().unwrap()));
    let reason = refused["refusal"]["message"].as_str().unwrap();

    let call = dial(switch, phone, MOBILE);
    assert_eq!(wait_for(switch, &call, "hangup"), "OUTGOING_CALL_BARRED");
    eventually("the timeline has the reason", || {
        let story = market.node().data(&format!("/v2/calls/{call}/story"))?.to_string();
        if story.contains(reason) { Ok(()) } else { Err(story) }
    });

    switch.set_habits(BERLIN, &[(50, Act::Answers)]);
    let talking = dial(switch, phone, BERLIN);
    let partner = channel(&market.cluster, &talking)["bridged_to"].clone();
    let button = json!({ "name": "Sales", "extension": BERLIN });
    let button = id(&done(&admin, "PUT", &format!("{branch}/clicktocall"), &button));
    let device = refused["device_id"].as_str().unwrap();
    let transfer = json!({ "action": "transfer", "target": MOBILE });
    for (method, path, data, status) in [
        ("POST", format!("channels/{talking}"), transfer, 403),
        ("POST", format!("devices/{device}/quickcall/{MOBILE}"), json!({}), 403),
        ("POST", format!("clicktocall/{button}/connect"), json!({ "contact": MOBILE }), 403),
        ("PUT", "probes".to_owned(), json!({ "to": MOBILE }), 400),
        ("PUT", "sms".to_owned(), json!({ "to": MOBILE, "body": "Hello" }), 400),
    ] {
        let answer = ask(&admin, method, &format!("{branch}/{path}"), &data);
        let has_reason = answer.body.to_string().to_lowercase().contains(reason);
        assert!(answer.status == status && has_reason, "{path}: {answer:?}");
    }
    assert_eq!(channel(&market.cluster, &talking)["bridged_to"], partner);
}

#[test]
fn only_the_seller_sees_its_trunks_and_costs() {
    let market = Market::open();
    market.import("cost", "Germany,49,0.01,60/60\n", &["--carrier", "telco", "--yes"]);
    let rows = "Germany,49,0.03,60/60\nGermany Mobile,4915,0.005,60/60\n";
    market.import("retail", rows, &["--for", "customer", "--yes"]);
    let [seller, buyer] = [&market.seller, &market.customer].map(|it| market.admin_of(it));

    let sold = route(&market, &seller, BERLIN);
    assert_eq!(sold, market.run(&["route", "branch", "101", "030 123456"]));
    let trunk = &sold["legs"][0]["trunks"][0];
    assert_eq!([&trunk["name"], &trunk["cost"]["per_minute"]], ["telco", "0.01"]);
    assert_eq!(route(&market, &seller, MOBILE)["refusal"]["code"], "no_margin");

    assert_eq!(route(&market, &buyer, BERLIN)["legs"][0]["price"]["per_minute"], "0.03");
    for number in [BERLIN, MOBILE] {
        let shown = route(&market, &buyer, number).to_string();
        assert!(!shown.contains("telco") && !shown.contains("0.01"), "{shown}");
    }
}
