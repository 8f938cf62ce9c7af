//! A seller gives its customers credit, and hears of calls that look like fraud.

use fipple_emulator::far_end::Act;
use fipple_tests::{NodeProcess, eventually};
use serde_json::{Value, json};

use crate::http::{ask, done};
use crate::market::Market;
use crate::office::dial;

const BERLIN: &str = "+4930123456";
const CUBA: &str = "+5372345678";

/// A minute to Germany costs 0.10, and the branch is prepaid.
fn market() -> Market {
    let market = Market::open();
    market.import("retail", "Germany,49,0.10,60/60\n", &["--for", "customer", "--yes"]);
    market.run(&["credit", "enable", "branch"]);
    market
}

impl Market {
    fn get(&self, path: &str) -> Value {
        done(&self.node().client, "GET", &format!("{}/{path}", self.branch), &Value::Null)
    }

    fn has(&self, account: &str, amount: &str) {
        eventually("the balance is right", || {
            let credit = self.run(&["credit", "show", account]);
            let is_right = credit["balance"] == amount && credit["reserved"] == "0.00";
            if is_right { Ok(()) } else { Err(credit.to_string()) }
        });
    }

    /// Whether a call to a number reaches the carrier. Nobody answers in Cuba.
    fn reaches(&self, number: &str) -> bool {
        let count = || self.switch.ledger().calls().filter(|call| call.outbound).count();
        let before = count();
        let first = if number == CUBA { Act::Rings } else { Act::Answers };
        self.switch.set_habits(number, &[(50, first), (300, Act::HangsUp)]);
        let caller = dial(&self.switch, &self.phone, number);
        eventually("the call ends", || {
            self.switch.ledger().call(&caller).and_then(|call| call.ended).ok_or(String::new())
        });
        count() > before
    }
}

#[test]
fn payments_count_once_and_calls_end_with_the_credit() {
    let market = market();
    let (seller, own) = (market.admin_of(&market.seller), market.admin_of(&market.branch));
    let book = |client, kind: &str, amount: f64, id: &str| {
        let entry = json!({ "amount": amount, "source": { "service": "bank", "id": id } });
        ask(client, "PUT", &format!("{}/ledgers/{kind}", market.branch), &entry)
    };
    assert_eq!(book(&own, "credit", 100.0, "a gift").status, 403);
    let free = json!({ "prepaid": false });
    assert_eq!(ask(&own, "PATCH", &format!("{}/limits", market.branch), &free).status, 403);
    let statuses = [0.25, 0.25, 9.0, -1.0].map(|it| book(&seller, "credit", it, "1017").status);
    assert_eq!(statuses, [201, 201, 409, 400]);

    assert_eq!([BERLIN; 3].map(|number| market.reaches(number)), [true, true, false]);
    market.has("branch", "0.05");
    assert!(market.reaches("+498001234567"), "a toll-free number needs no credit");
    assert_eq!(book(&seller, "debit", 1.0, "refund").body["data"]["amount"], -0.05);
    assert_eq!(book(&seller, "debit", 1.0, "more").status, 402);
    let ledger = market.get("ledgers");
    let mut amounts: Vec<_> = ledger.as_array().unwrap().iter().map(|it| &it["amount"]).collect();
    amounts.sort_by_key(|amount| amount.to_string());
    assert_eq!(json!(amounts), json!([-0.05, -0.1, -0.1, 0.25]));
    assert_eq!(market.get("ledgers/total")["amount"], 0.0);
}

#[test]
fn a_call_needs_the_credit_of_a_prepaid_reseller_too() {
    let market = market();
    market.run(&["credit", "enable", "customer"]);
    market.run(&["credit", "pay", "branch", "1", "--id", "1"]);
    assert!(!market.reaches(BERLIN));
    market.has("branch", "1.00");
    market.run(&["credit", "pay", "customer", "0.50", "--id", "1"]);
    assert!(market.reaches(BERLIN));
    market.has("branch", "0.90");
    market.has("customer", "0.40");
}

#[test]
fn an_account_that_moves_takes_its_balance_along_and_not_its_payments() {
    let market = market();
    market.run(&["credit", "pay", "branch", "1", "--id", "1"]);
    assert!(market.reaches(BERLIN));
    market.has("branch", "0.90");
    let file = market.cluster.directory().join("branch.jsonl");
    let (id, file) = (market.branch.rsplit('/').next().unwrap(), file.to_str().unwrap());
    NodeProcess::run(market.node().data_directory(), &["export", id, file]);
    // Into the same cluster, it brings no money.
    NodeProcess::run(market.node().data_directory(), &["import", file]);
    market.has("branch", "0.90");

    let elsewhere = fipple_tests::TestCluster::start(1, &[]);
    let folder = elsewhere.nodes[0].data_directory();
    NodeProcess::run(folder, &["import", file]);
    let credit = elsewhere.nodes[0].data(&format!("{}/credit", market.branch)).unwrap();
    assert_eq!([&credit["paid"], &credit["balance"]], ["0.90"; 2]);
}

#[test]
fn calls_to_a_new_country_raise_an_alarm_that_only_the_seller_clears() {
    let market = Market::open();
    let (seller, own) = (market.admin_of(&market.seller), market.admin_of(&market.branch));
    let fraud =
        json!({ "calls_to_new_destinations": 2, "usual_destinations": ["+33"], "stop": true });
    done(&seller, "PATCH", &format!("{}/limits", market.branch), &json!({ "fraud": fraud }));
    for number in ["+33123456789", "+33123456789", CUBA, CUBA, CUBA] {
        assert!(market.reaches(number));
    }
    eventually("a notice names the country", || {
        let notices = market.get("notices").to_string();
        if notices.contains("3 calls within 15 minutes to +53,") { Ok(()) } else { Err(notices) }
    });
    assert_eq!([CUBA, BERLIN].map(|number| market.reaches(number)), [false, true]);
    let path = format!("{}/fraud", market.branch);
    assert_eq!(ask(&own, "DELETE", &path, &Value::Null).status, 403);
    done(&seller, "DELETE", &path, &Value::Null);
    assert!(market.reaches(CUBA));
}
