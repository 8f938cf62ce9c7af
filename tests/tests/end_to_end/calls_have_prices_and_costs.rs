//! A seller imports price lists, and its customer's calls have prices and costs. The customer can
//! neither see the costs nor choose its own prices, but it can resell.

use fipple_tests::Client;
use serde_json::{Value, json};

use crate::http::{ask, done, id};
use crate::market::Market;

#[test]
fn a_call_has_the_price_of_its_seller_and_the_cost_of_its_carrier() {
    let market = Market::open();
    let Market { seller, customer, branch, .. } = &market;
    market.import("cost", "Germany,49,0.01,60/60\n", &["--carrier", "telco", "--yes"]);
    let rows = "Germany,49,0.03,60/60\nGermany Mobile,4915,0.005,60/60\n";
    market.import("retail", rows, &["--for", "customer", "--yes"]);
    let rate = |prefix: u64, cost: f64| json!({ "prefix": prefix, "rate_cost": cost });
    let munich =
        done(&market.admin_of(seller), "PUT", &format!("{customer}/rates"), &rate(4989, 0.02));
    // The customer may write into its branch, but that changes no price.
    let buyer = market.admin_of(customer);
    done(&buyer, "PUT", &format!("{branch}/rates"), &rate(49, 0.01));
    let munich = format!("{customer}/rates/{}", id(&munich));
    assert_eq!(ask(&buyer, "DELETE", &munich, &Value::Null).status, 403);

    // The mobile number would make a loss, and no list has France.
    for number in ["+4930123456", "+4989123456", "+4915112345678", "+33123456789"] {
        market.call(number);
    }
    let mut charged: Vec<_> = market.records(6);
    charged.retain(|record| record["direction"] == "outbound");
    charged.sort_by_key(|record| record["rated_number"].to_string());
    let fields = ["rated_number", "price", "cost", "currency", "charged_seconds"];
    let charged: Value = charged.iter().map(|one| json!(fields.map(|name| &one[name]))).collect();
    assert_eq!(
        charged,
        json!([
            ["+4930123456", "0.03", "0.01", "EUR", 60],
            ["+4989123456", "0.02", "0.01", "EUR", 60]
        ])
    );

    let sums = |account: &str| {
        let found =
            done(&market.admin_of(account), "GET", &format!("{account}/charges"), &Value::Null);
        json!(["account", "carrier", "calls", "price", "cost"].map(|name| &found[0][name]))
    };
    assert_eq!(sums(seller), json!(["customer", "telco", 2, "0.05", "0.02"]));
    assert_eq!(sums(branch), json!(["branch", null, 2, "0.05", "0.00"]));
    let total = &market.run(&["records", "--since", "2026-01-01", "--by", "carrier"])[0];
    assert_eq!((&total["carrier"], &total["price"]), (&json!("telco"), &json!("0.05")));
    let cdrs = done(&buyer, "GET", &format!("{branch}/cdrs"), &Value::Null);
    assert_eq!(cdrs.as_array().unwrap().iter().filter(|cdr| cdr["cost"] == 0.03).count(), 1);
}

#[test]
fn each_level_pays_its_own_price_and_has_a_statement() {
    let market = Market::open();
    let Market { seller, customer: reseller, branch, .. } = &market;
    let rows = "Germany,49,0.02,60/60\nFrance,33,0.005,60/60\n";
    market.import("cost", "All,4,0.01,60/60\nAll,3,0.01,60/60\n", &["--carrier", "telco", "--yes"]);
    market.import("wholesale", rows, &["--for", "customer", "--yes"]);
    let admin = market.admin_of(reseller);
    let upload = format!("{reseller}/ratedecks/raw?name=retail&currency=CHF&steps=30/6");
    let retail = admin.send("POST", &upload, "Prefix,Rate\n49,0.5\n33,0.5\n43,0.5\n").unwrap();
    let limits = json!({ "ratedeck_id": retail.body["data"]["id"] });
    done(&admin, "PATCH", &format!("{branch}/limits"), &limits);

    // The seller would lose money on France, and the reseller cannot buy Austria.
    for number in ["+4930123456", "+33123456789", "+43123456789"] {
        market.call(number);
    }
    let records = market.records(4);
    assert_eq!(records.iter().filter(|record| record["direction"] == "outbound").count(), 1);
    let charges = |account: &str| -> Value {
        let all =
            done(&market.admin_of(account), "GET", &format!("{account}/charges"), &Value::Null);
        let row =
            |one: &Value| json!(["account", "price", "currency", "cost"].map(|name| &one[name]));
        let mut rows: Vec<_> = all.as_array().unwrap().iter().map(row).collect();
        rows.sort_by_key(Value::to_string);
        rows.into()
    };
    assert_eq!(charges(seller), json!([["customer", "0.02", "EUR", "0.01"]]));
    let both = json!([["branch", "0.25", "CHF", "0.02"], ["customer", "0.02", "EUR", "0.00"]]);
    assert_eq!(charges(reseller), both);
    assert_eq!(charges(branch), json!([["branch", "0.25", "CHF", "0.00"]]));

    let month = &done(&admin, "GET", &format!("{branch}/charges"), &Value::Null)[0]["month"];
    let path = |account: &str| format!("{account}/statements/{}", month.as_str().unwrap());
    let lines = |account: &str| -> Value {
        let lines = &done(&admin, "GET", &path(account), &Value::Null)["lines"];
        let row =
            |one: &Value| json!(["account", "billed_minutes", "price"].map(|name| &one[name]));
        lines.as_array().unwrap().iter().map(row).collect()
    };
    assert_eq!(lines(reseller), json!([["branch", "1.00", "0.02"]]));
    assert_eq!(lines(branch), json!([["branch", "0.50", "0.25"]]));
    let csv = admin.get(&format!("{}?accept=csv", path(branch))).unwrap().body;
    assert!(csv.as_str().unwrap().ends_with("total;;1;0,50;0,25;0,00;CHF\r\n"), "{csv}");
    assert_eq!(admin.get(&format!("{branch}/statements/2026-13")).unwrap().status, 400);
}

#[test]
fn lists_are_replaced_whole_and_apply_only_where_their_owner_says() {
    let market = Market::open();
    let Market { seller, customer, branch, .. } = &market;
    let operator = &market.node().client;
    let parts = || {
        let database = format!("account.{}", seller.rsplit('/').next().unwrap());
        let all = market.run(&["docs", "list", &database]);
        all.as_array()
            .unwrap()
            .iter()
            .filter(|one| one["fields"]["pvt_type"] == "attachment")
            .count()
    };
    let price = |number: &str| {
        market.run(&["rates", "show", "retail", number])["rate"]["per_minute"].clone()
    };

    assert_eq!(market.import("retail", "A,49,0.03,1/1\n", &["--dry-run"])["new"], 1);
    assert_eq!((market.run(&["rates"]), parts()), (json!([]), 0));
    // Prices that do not compress take several parts.
    let row = |number: u64| {
        let chance = number.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_pow(3);
        format!("{chance:x},49{number},0.{:05},1/1\n", chance % 99_991)
    };
    let rows: String = (10_000..22_000).map(row).collect::<String>() + "B,33,0.07,1/1\n";
    let deck = market.import("retail", &rows, &["--yes", "--for", "customer"])["id"].clone();
    assert!(parts() > 1 && price("+33123456789") == "0.07");
    let changed = market.import("Retail", "A,49,0.03,1/1\nB,33,0.08,1/1\n", &["--yes"]);
    let counts = ["id", "new", "dearer", "gone"].map(|name| &changed[name]);
    assert_eq!(json!(counts), json!([deck, 1, 1, 12_000]));
    assert_eq!((price("030123456"), parts()), (json!("0.03"), 1));
    let upload = format!("{seller}/ratedecks/raw?name=retail");
    let refused =
        operator.send("POST", &upload, "Prefix,Rate,Increment\n4.93E+11,0.1,1/1\n").unwrap();
    assert_eq!((refused.status, price("030123456")), (400, json!("0.03")));

    let buyer = market.admin_of(customer);
    let own = format!("{customer}/ratedecks/raw?name=free&currency=EUR&steps=1/1");
    let own = buyer.send("POST", &own, "Prefix,Rate\n49,0\n").unwrap().body["data"]["id"].clone();
    let assign = |client: &Client, account: &str, deck: &Value| {
        ask(client, "PATCH", &format!("{account}/limits"), &json!({ "ratedeck_id": deck })).status
    };
    assert!(own.is_string());
    assert_eq!([&own, &deck].map(|deck| assign(&buyer, branch, deck)), [200, 400]);
    assert_eq!(assign(operator, customer, &own), 400);
    assert_eq!(assign(&buyer, customer, &Value::Null), 403);
    let new = json!({ "name": "new", "limits": { "ratedeck_id": deck } });
    assert_eq!(ask(&buyer, "PUT", customer, &new).status, 400);
    // The refusal has left no account with this name behind.
    let new = format!("/v2/accounts/{}", id(&done(operator, "PUT", customer, &new)));
    assert_eq!(assign(operator, &new, &Value::Null), 200);
    assert_eq!(buyer.get(&format!("{seller}/ratedecks")).unwrap().status, 403);

    let list = format!("{seller}/ratedecks/{}", deck.as_str().unwrap());
    assert_eq!(ask(operator, "DELETE", &list, &Value::Null).status, 400);
    market.run(&["rates", "unset", "--for", "customer"]);
    market.run(&["rates", "remove", "retail"]);
    assert_eq!(parts(), 0);
}
