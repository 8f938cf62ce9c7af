//! Restores the `fipple.toml` of the machine that this one replaces.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use fipple_base::own_addresses;
use fipple_cluster::net::Host;
use fipple_services::backup::machines::Files;
use serde_json::json;

use super::restore::Plan;
use crate::Error;
use crate::cli::config_file::{with_setting, without_setting};
use crate::cli::setup;
use crate::config::{CONFIG_FILE, Settings};

/// The file as it was, for the operator to compare.
const ORIGINAL: &str = "fipple.toml.restored";

/// `own` are this machine's addresses.
pub(super) fn is_local(ip: IpAddr, own: &[IpAddr]) -> bool {
    own.contains(&ip) || ip.is_unspecified() || ip.is_loopback()
}

impl Plan {
    /// The replaced machine's files; none without their key.
    pub(super) fn files(&self) -> Files {
        let opened = self.machines.first().and_then(|it| self.all_keys.open(&it.files));
        opened.and_then(|files| serde_json::from_value(files).ok()).unwrap_or_default()
    }

    fn name_other_machines(&self) {
        let names: Vec<_> = self.machines.iter().skip(1).map(|machine| &*machine.name).collect();
        if !names.is_empty() && !self.wanted.settings_only {
            eprintln!(
                "note: the other machines ({}) have to join again under their names. Prepaid \
                 credit on their switches waits for that, or for `fipple credit write-off`",
                names.join(", ")
            );
        }
    }
}

/// Leaves a running node's file alone.
pub(super) fn offer(data_dir: &Path, plan: &Plan) -> Result<(), Error> {
    plan.name_other_machines();
    compare(&setup::open(data_dir)?, plan)
}

/// Writes the file for a new node, unless the operator has.
pub(super) fn install(host: &Host, plan: &Plan) -> Result<(), Error> {
    plan.name_other_machines();
    if let Some(machine) = plan.machines.first()
        && read(host)?.is_none()
    {
        let settings = [
            ("name", json!(machine.switch.as_ref().unwrap_or(&machine.name))),
            ("zone", json!(Some(&machine.zone).filter(|zone| !zone.is_empty()))),
            ("record_days", json!(plan.machines.iter().filter_map(|it| it.record_days).max())),
        ];
        let own = own_addresses::ips()?;
        let text = plan.files().config.and_then(|text| adapted(text, &own)).unwrap_or_default();
        let known = settings.iter().filter(|(_, value)| !value.is_null());
        let text = known.fold(text, |text, (key, value)| with_setting(&text, key, value));
        write(host, CONFIG_FILE, &text)?;
    }
    compare(host, plan)
}

/// Drops what was true only of the old cluster or machine. None if the rest does not work here.
fn adapted(text: String, own: &[IpAddr]) -> Option<String> {
    let Settings { listen, api, https, streams, .. } = Settings::parse(&text, ORIGINAL).ok()?;
    let mut text =
        ["seeds", "advertise", "keep"].iter().fold(text, |text, key| without_setting(&text, key));
    let (any, loopback) = (Ipv4Addr::UNSPECIFIED, Ipv4Addr::LOCALHOST);
    for (key, address, instead) in [
        ("listen", listen, any),
        ("https", https, any),
        // These two must not open up to another network by themselves.
        ("api", api, loopback),
        ("streams", streams, loopback),
    ] {
        if let Some(gone) = address.filter(|address| !is_local(address.ip(), own)) {
            text = with_setting(&text, key, &json!(SocketAddr::from((instead, gone.port()))));
        }
    }
    let checked = Settings::parse(&text, ORIGINAL).and_then(Settings::complete);
    checked.inspect_err(|why| eprintln!("warning: {CONFIG_FILE} is not restored: {why}")).ok()?;
    Some(text)
}

/// Names the settings that have not come back.
fn compare(host: &Host, plan: &Plan) -> Result<(), Error> {
    let Some(original) = plan.files().config else { return Ok(()) };
    let table = |text: &str| text.parse::<toml::Table>().unwrap_or_default();
    let (old, new) = (table(&original), table(&read(host)?.unwrap_or_default()));
    let differing = old.iter().filter(|(key, value)| new.get(*key) != Some(value));
    let keys: Vec<_> = differing.map(|(key, _)| key.as_str()).collect();
    if keys.is_empty() {
        return Ok(());
    }
    let keys = keys.join(", ");
    eprintln!("note: not restored in {CONFIG_FILE}: {keys}. The old file is beside it: {ORIGINAL}");
    write(host, ORIGINAL, &original)
}

fn read(host: &Host) -> Result<Option<String>, Error> {
    let bytes = host.disk.read(CONFIG_FILE).map_err(Error::file("read", &CONFIG_FILE))?;
    Ok(bytes.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
}

fn write(host: &Host, name: &str, text: &str) -> Result<(), Error> {
    host.disk.replace(name, text.as_bytes()).map_err(Error::file("write", &name))
}
