//! The memory of `fipple import`.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use fipple_tests::{NodeProcess, TestCluster};
use serde_json::json;

use crate::figures::{ms, peak_mb, report};

const DOCUMENTS: u64 = 1_000_000;

pub(crate) fn a_million_lines() {
    let cluster = TestCluster::start(1, &[]);
    let (path, id) = (cluster.directory().join("account.jsonl"), format!("{:032x}", 1));
    let mut file = BufWriter::new(File::create(&path).unwrap());
    writeln!(file, "{}", json!({ "fipple_export": 1, "account_id": id })).unwrap();
    for number in 1..DOCUMENTS {
        let fields = json!({ "pvt_type": "menu", "name": format!("Menu {number}") });
        writeln!(file, "{}", json!({ "id": format!("m{number:031}"), "fields": fields })).unwrap();
    }
    let account = json!({ "pvt_type": "account", "name": "Large", "realm": "large.example" });
    writeln!(file, "{}", json!({ "id": id, "fields": account })).unwrap();
    writeln!(file, "{}", json!({ "documents": DOCUMENTS })).unwrap();
    drop(file);

    let mut import = Command::new(NodeProcess::program());
    import.arg("import").arg(path).arg("--data-dir").arg(cluster.nodes[0].data_directory());
    let mut import = import.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let (begun, mut peak) = (Instant::now(), 0);
    while let Some(so_far) = peak_mb(import.id()).filter(|_| import.try_wait().unwrap().is_none()) {
        peak = so_far;
        std::thread::sleep(Duration::from_millis(100));
    }
    let said = String::from_utf8(import.wait_with_output().unwrap().stdout).unwrap();
    assert!(said.contains(&format!("created: {DOCUMENTS},")), "{said}");
    let values = json!({ "peak_mb": peak, "took_ms": ms(begun.elapsed()) });
    report("fipple import of a million lines", values);
}
