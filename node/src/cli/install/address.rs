//! Writes the switch's public address into `vars.xml`.
//!
//! As shipped, FreeSWITCH asks a STUN server at each start, and has no SIP at all without an
//! answer. It also gives that address to phones on its own network, whose ACKs then go to the
//! router. A fixed address with `autonat:` has neither fault.

use std::net::Ipv4Addr;
use std::path::Path;
use std::str::FromStr;

use fipple_base::stun;
use fipple_cluster::net::Host;

use super::disk::{Disk, read};
use super::files::VARS;
use super::marks::{ADDED, DIRECTIVE, removed, undo};
use crate::Error;

const VARIABLES: [&str; 2] = ["external_rtp_ip", "external_sip_ip"];

/// The value of `--public`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Public {
    /// Phones are told to register there, too.
    Address(Ipv4Addr),
    /// What STUN reports now.
    Auto,
    /// The switch only uses its own address.
    None,
}

impl FromStr for Public {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_host =
            |it: Ipv4Addr| !(it.is_unspecified() || it.is_multicast() || it.is_broadcast());
        match (text, text.parse()) {
            ("auto", _) => Ok(Self::Auto),
            ("none", _) => Ok(Self::None),
            (_, Ok(address)) if is_host(address) => Ok(Self::Address(address)),
            _ => Err("expected an IPv4 address such as 203.0.113.7, `auto` or `none`"),
        }
    }
}

/// Without a choice, only FreeSWITCH's own lines are replaced. After an error nothing is written.
pub(super) async fn install(
    host: &Host,
    conf: &Path,
    chosen: Option<Public>,
) -> Result<Vec<String>, Error> {
    let (mut disk, path) = (Disk::default(), conf.join(VARS));
    let vars = read(&path)?.unwrap_or_default();
    let lines: Vec<_> = vars.lines().filter(|line| variable_in(line).is_some()).collect();
    let is_stock = |line: &&str| line.contains("=stun:stun.freeswitch.org\"");
    if chosen.is_none() && (lines.is_empty() || !lines.iter().all(is_stock)) {
        let warning = "vars.xml looks up the public address at each start, so a start without \
                       internet leaves the switch without SIP. To store it, add --public auto.";
        let looks_up = lines.iter().any(|line| line.contains("stun-set"));
        return Ok(looks_up.then(|| warning.to_owned()).into_iter().collect());
    }
    if lines.is_empty() {
        return Err(Error::Usage(format!(
            "--public: {} does not set external_sip_ip. Set ext-sip-ip and ext-rtp-ip to \
             autonat:ADDRESS in your SIP profiles instead",
            path.display()
        )));
    }
    let address = match chosen.unwrap_or(Public::Auto) {
        Public::Address(address) => Some(address),
        Public::None => None,
        Public::Auto => match stun::public_address(host, stun::DEFAULT_SERVER).await {
            Err(error) if chosen.is_some() => {
                return Err(Error::Usage(format!(
                    "cannot discover the public address ({error}): name it with --public ADDRESS"
                )));
            }
            answer => answer.ok(),
        },
    };
    let is_for_phones = matches!(chosen, Some(Public::Address(_)));
    disk.change(&path, |text| Some(with_address(text, address, is_for_phones)))?;
    disk.report.push(match address {
        Some(address) => format!(
            "The switch's public address is {address}. If it changes, run this again with --public."
        ),
        None => "The switch has no public address. Behind NAT, carriers and remote phones need \
                 one: run this again with --public auto or --public ADDRESS."
            .to_owned(),
    });
    Ok(disk.report)
}

/// Which of the variables a line sets.
fn variable_in(line: &str) -> Option<&'static str> {
    let directive = line.trim_start().strip_prefix(DIRECTIVE)?;
    VARIABLES.into_iter().find(|name| directive.contains(&format!("data=\"{name}=")))
}

fn with_address(vars: &str, address: Option<Ipv4Addr>, is_for_phones: bool) -> String {
    let address = address.map_or("$${local_ip_v4}".to_owned(), |address| address.to_string());
    let set = |name: &str, value: &str| {
        format!("  {DIRECTIVE} cmd=\"set\" data=\"{name}={value}\"/>{ADDED}\n")
    };
    let mut for_phones = is_for_phones.then(|| set("fipple_phone_host", &address));
    let change = |line| match variable_in(line) {
        Some(name) => {
            let own = set(name, &format!("autonat:{address}"));
            [removed(line), own, for_phones.take().unwrap_or_default()].concat()
        }
        None => format!("{line}\n"),
    };
    undo(vars).lines().map(change).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lookup_is_disabled_and_comes_back() {
        let line = |name| format!("  {DIRECTIVE} cmd=\"stun-set\" data=\"{name}=stun:a.test\"/>\n");
        let vars = VARIABLES.map(line).concat();
        let first = with_address(&vars, Some(Ipv4Addr::new(203, 0, 113, 7)), true);
        assert_eq!(first.matches("_ip=autonat:203.0.113.7\"").count(), 2, "{first}");
        assert_eq!(first.matches("fipple_phone_host=203.0.113.7\"").count(), 1, "{first}");
        assert!(!first.contains("<X-PRE-PROCESS cmd=\"stun-set\""), "{first}");
        let second = with_address(&first, None, false);
        assert!(!second.contains("203.0.113.7"), "{second}");
        assert_eq!(undo(&second), vars);
    }

    #[test]
    fn only_the_address_of_a_host_is_accepted() {
        for text in ["", "0.0.0.0", "224.0.0.1", "::1", "pbx.example", "192.0.2.1\"/>"] {
            assert!(text.parse::<Public>().is_err(), "{text}");
        }
    }
}
