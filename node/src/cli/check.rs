//! `fipple switch check`: what a FreeSWITCH still needs before a node can attach to it.

use std::path::Path;

use fipple_cluster::net::Host;
use fipple_control::switch::{Finding, SwitchConfig, Verdict, check};
use serde_json::json;

use super::arguments::Check;
use super::client::Client;
use super::listings::all_switches;
use super::output::{print, print_json};
use crate::Error;
use crate::config::{CONFIG_FILE, Config, Settings, SwitchSettings};

/// Checks the switch, prints the findings, and fails if something is missing.
pub(super) async fn run(
    data_dir: &Path,
    client: Option<Client>,
    arguments: Check,
    json: bool,
) -> Result<(), Error> {
    let config = match wanted(data_dir, &arguments) {
        Err(unknown @ Error::Usage(_)) => {
            let switch = address_at_node(client, &arguments.switch).await.ok_or(unknown)?;
            wanted(data_dir, &Check { switch, password: arguments.password })?
        }
        other => other?,
    };
    let host = Host::without_data().map_err(Error::io("start the check"))?;
    let findings = check(&host, &config).await;
    if json {
        print_json(&json!({ "switch": config.address, "findings": findings }))?;
    } else {
        print(&findings.iter().map(described).collect::<Vec<_>>().join("\n"))?;
    }
    match findings.iter().any(|finding| finding.verdict == Verdict::Missing) {
        true => Err(Error::SwitchNotReady { switch: arguments.switch }),
        false => Ok(()),
    }
}

/// The address of a switch that the running node knows, such as from `--switch`.
async fn address_at_node(client: Option<Client>, name: &str) -> Option<String> {
    let switches = all_switches(&client?).await.ok()?;
    let switch = switches.into_iter().find(|switch| switch.name == name)?;
    // A managed switch's address is on the loopback interface of its own machine.
    switch.home.is_none().then_some(switch.address)
}

/// The switch from the node's configuration, or from the command line if it is not in there.
fn wanted(data_dir: &Path, arguments: &Check) -> Result<SwitchConfig, Error> {
    let Check { switch, password } = arguments;
    let said = Settings { switch_password: password.clone(), ..Settings::default() };
    let known = Config::load(said.clone(), None, data_dir)?.switches;
    let known = known.into_iter().find(|known| [&known.name, &known.address].contains(&switch));
    if let Some(known) = known {
        return Ok(known);
    }
    if !switch.contains(':') {
        let file = data_dir.join(CONFIG_FILE);
        return Err(Error::Usage(format!(
            "there is no switch {switch:?} in {}: give the address of its Event Socket instead, \
             as HOST:PORT. A managed switch is checked on its own machine",
            file.display()
        )));
    }
    let named = SwitchSettings {
        name: "checked".into(),
        address: switch.clone(),
        ..SwitchSettings::default()
    };
    let mut config = Settings { switch: Some(vec![named]), ..said }.complete()?;
    // `complete` keeps every switch.
    config.switches.pop().ok_or_else(|| Error::Usage(format!("{switch:?} is not a switch")))
}

/// A line with the finding, and a line for each step of the fix.
fn described(finding: &Finding) -> String {
    let word = match finding.verdict {
        Verdict::Ok => "ok     ",
        Verdict::Advice => "advice ",
        Verdict::Missing => "MISSING",
    };
    let mend = finding.mend.iter().map(|line| format!("\n           {line}"));
    format!("{word}  {}: {}{}", finding.subject, finding.detail, mend.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switch_can_be_given_by_its_address() {
        let check = |switch: &str| Check { switch: switch.into(), password: Some("secret".into()) };
        let nowhere = Path::new("/nonexistent/fipple");
        let config = wanted(nowhere, &check("pbx.example:8021")).unwrap();
        assert_eq!(
            (config.address.as_str(), config.password.as_str()),
            ("pbx.example:8021", "secret")
        );
        let said = wanted(nowhere, &check("fs1")).unwrap_err().to_string();
        assert!(said.contains("HOST:PORT"), "{said}");
    }
}
