//! Pages and searches in many call records.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant, SystemTime};

use fipple_tests::{Connection, TestCluster};
use serde_json::{Value, json};

use crate::figures::{ms, percentiles, processor_time, report};

const A_DAY: u64 = 100_000;
const DAY_MS: u64 = 86_400_000;

/// Writes the file of a day as releases without an index do.
fn write_day(directory: &Path, day: u64) {
    let date = Command::new("date").args(["-u", "+%F", &format!("-d@{}", day * 86_400)]).output();
    let date = String::from_utf8(date.unwrap().stdout).unwrap();
    let file = File::create(directory.join(format!("records-{}.jsonl", date.trim())));
    let mut file = BufWriter::new(file.unwrap());
    for index in 0..A_DAY {
        let (number, ended_ms) = (day * A_DAY + index, day * DAY_MS + index * DAY_MS / A_DAY);
        let mixed = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let (uuid, caller) = (format!("{mixed:036x}"), format!("+1312{:07}", mixed % 5_000_000));
        let (extension, is_missed) = (format!("{}", 100 + mixed % 10), mixed % 7 == 0);
        let record = json!({
            "uuid": uuid, "call": uuid, "other_leg": format!("{number:036x}"),
            "account": format!("{:032x}", index % 1_000), "device": "", "switch": "fs1",
            "direction": "inbound", "caller_id_name": format!("Caller N{}", mixed % 20_000),
            "caller_id_number": caller, "callee_id_name": "", "callee_id_number": extension,
            "destination_number": extension, "from": format!("{caller}@carrier.example"),
            "to": format!("{extension}@office.example"), "request": "office.example",
            "created_at_ms": ended_ms - 60_000, "ended_at_ms": ended_ms, "stored_at_ms": ended_ms,
            "answered_at_ms": (!is_missed).then_some(ended_ms - 55_000), "duration_seconds": 60,
            "ringing_seconds": 5, "billing_seconds": 55, "hangup_cause": "NORMAL_CLEARING",
            "disposition": "answered", "source": "switch", "node": format!("{:032x}", 1),
        });
        writeln!(file, "{record}").unwrap();
    }
}

/// Fills so many days before today.
pub(crate) fn search(days: u64) {
    let arguments = ["--record-days".to_owned(), (days + 2).to_string()];
    let mut cluster = TestCluster::start_with(1, &[], &arguments);
    cluster.nodes[0].stop();
    let today = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64 / DAY_MS;
    let (directory, days) = (cluster.nodes[0].data_directory(), today - days..today);
    days.clone().for_each(|day| write_day(directory, day));
    let listing = json!({ "days": days.clone().collect::<Vec<_>>() });
    std::fs::write(directory.join("records.json"), listing.to_string()).unwrap();
    cluster.restart_node(0);
    let (node, count) = (&cluster.nodes[0], days.count() as u64 * A_DAY);

    // The node makes the indexes in the background, and is idle afterwards.
    let (spent, mut before) = (|| processor_time(node.process_id()), Duration::ZERO);
    loop {
        sleep(Duration::from_secs(3));
        if spent() - std::mem::replace(&mut before, spent()) < Duration::from_millis(50) {
            break;
        }
    }
    report("indexing old records", json!({ "records": count, "processor_ms": ms(before) }));

    let mut connection = Connection::open(&node.client).unwrap();
    let mut measure = |figure: &str, times: u32, query: &dyn Fn(u32) -> String| {
        let (before, mut found) = (spent(), 0);
        let ask = |number| {
            let request = node.client.request("GET", &format!("/v2/records?{}", query(number)), "");
            let begun = Instant::now();
            let (status, body) = connection.ask(&request).unwrap();
            let took = begun.elapsed();
            let page: Value = serde_json::from_slice(&body).unwrap();
            assert_eq!(status, 200, "{page}");
            found += page["data"].as_array().unwrap().len();
            took
        };
        let mut values = percentiles((0..times).map(ask).collect());
        values["processor_ms_each"] = ms((spent() - before) / times).into();
        values["found_each"] = (found / times as usize).into();
        values["records"] = count.into();
        report(figure, values);
    };
    let account = |number: u32| format!("account={number:032x}");
    measure("a page of 50 records of an account", 500, &account);
    measure("a page of 50 records of all accounts", 500, &|_| String::new());
    measure("missed calls of an account", 100, &|number| account(number) + "&missed=true");
    measure("the calls of a number", 20, &|number| format!("number=1312{:07}", number * 977));
    measure("the calls of a name", 20, &|number| format!("text=N{}", 10_000 + number));
}
