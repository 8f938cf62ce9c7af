//! Prepares a FreeSWITCH for the phones of accounts, and undoes it.

use std::net::IpAddr;
use std::path::Path;

use fipple_cluster::net::Random;
use fipple_control::switch::Folders;
use fipple_control::switch::files::{SCRIPTS, SITE};

use super::disk::{Disk, read};
use super::files::{DIALPLAN, FLOWS, NODES, PROXIES, Present, VARS, for_phones};
use super::marks::{undo, without_comments};
use super::samples;
use super::stock::{CHANGES, MODULES, OPTIONAL_MODULES, without_tuned};
use crate::Error;
use crate::cli::compat::dialplan::choosable_flow;

/// The node on the switch's machine, as it is in the template.
const LOCAL_NODE: &str = "http://127.0.0.1:8000";

const FIREWALL: &str = "Close port 5060 to everybody but the proxies. With a proxy, FreeSWITCH \
                        does not apply access lists to phones that come directly.";

/// What the operator has chosen.
pub(super) struct Choices<'a> {
    /// The switch's name in the configuration of the nodes.
    pub(super) name: &'a str,
    /// The REST addresses of the nodes that the switch asks, such as `http://10.0.0.5:8000`. If
    /// there are none, it goes on asking those that it knows, or else the one on this machine.
    pub(super) nodes: &'a [String],
    /// The gateway for emergency calls.
    pub(super) emergency_gateway: Option<&'a str>,
    /// The number that tests them; empty to remove it.
    pub(super) test_number: Option<&'a str>,
    /// The SIP proxies in front of the switch; none if they stay as they are.
    pub(super) proxies: Option<&'a [IpAddr]>,
}

/// Writes everything that phones need.
pub(super) fn install(
    folders: &Folders,
    choices: &Choices<'_>,
    random: &dyn Random,
) -> Result<Vec<String>, Error> {
    let (mut disk, conf) = (Disk::default(), &folders.conf);
    for (name, file) in SCRIPTS {
        disk.put(&folders.scripts.join(name), Present::Replace, &file.text(), None)?;
    }
    for (name, present, file) in DIALPLAN {
        disk.put(&conf.join("dialplan").join(name), present, &file.text(), None)?;
    }
    let flows = conf.join("dialplan").join(FLOWS);
    disk.change(&flows, |text| Some(choosable_flow(text)))?;
    let event_socket = conf.join("autoload_configs/event_socket.conf.xml");
    for (name, present, file) in for_phones() {
        let (path, text) = (conf.join(name), &file.text());
        let before = read(&path)?.filter(|_| present == Present::Save).unwrap_or_default();
        if name == NODES && choices.nodes.is_empty() && before.contains("fipple") {
            disk.put(&path, Present::Keep, text, None)?;
        } else if is_in_use(&before) {
            disk.report.push(format!(
                "kept     {}, which serves something else: add what fipple needs from \
                 deploy/freeswitch",
                path.display()
            ));
        } else if name == NODES {
            let password = read(&event_socket)?.and_then(|text| password(&text).map(str::to_owned));
            let password = password.as_deref().unwrap_or(crate::config::SHIPPED_PASSWORD);
            // It contains the password, so the same people may read it.
            disk.put(&path, present, &nodes(text, choices, password), Some(&event_socket))?;
        } else if let Some(profile) = name.strip_prefix("sip_profiles/fipple/") {
            let profile = read(&conf.join("sip_profiles").join(profile))?.unwrap_or_default();
            disk.put(&path, present, &without_tuned(text, &profile), None)?;
        } else {
            disk.put(&path, present, text, None)?;
        }
    }
    for (name, value) in [
        ("fipple_emergency_gateway", choices.emergency_gateway),
        ("fipple_emergency_test_number", choices.test_number),
    ] {
        if let Some(value) = value {
            disk.change(&conf.join(SITE), |text| Some(with_variable(text, name, value)))?;
        }
    }
    if let Some(proxies) = choices.proxies {
        disk.put(&conf.join(PROXIES), Present::Replace, &trusting(proxies), None)?;
        disk.report.extend((!proxies.is_empty()).then(|| FIREWALL.to_owned()));
    }
    for (name, change) in CHANGES {
        // Many operators delete the profiles for IPv6, and FreeSWITCH runs without core settings
        // or queues.
        let is_optional = ["-ipv6.xml", "/switch.conf.xml", "/fifo.conf.xml"]
            .iter()
            .any(|end| name.ends_with(end));
        if !is_optional || conf.join(name).exists() {
            disk.change(&conf.join(name), |text| Some(change(text)))?;
        }
    }
    samples::close(&mut disk, conf, random)?;
    let needed: Vec<_> = MODULES.into_iter().chain(["mod_lua"]).collect();
    disk.report.extend(missing_modules(&folders.modules, "MISSING  ", &needed));
    let optional = "optional: text messages and faxes need ";
    disk.report.extend(missing_modules(&folders.modules, optional, &OPTIONAL_MODULES));
    Ok(disk.report)
}

/// Removes everything that [`install`] has written, and restores what was there before.
pub(super) fn remove(folders: &Folders) -> Result<Vec<String>, Error> {
    let (mut disk, conf) = (Disk::default(), &folders.conf);
    for (name, file) in SCRIPTS {
        disk.remove(&folders.scripts.join(name), Present::Replace, &file.text())?;
    }
    for (name, present, file) in DIALPLAN {
        disk.remove(&conf.join("dialplan").join(name), present, &file.text())?;
    }
    for (name, present, file) in for_phones() {
        disk.remove(&conf.join(name), present, &file.text())?;
    }
    disk.remove(&conf.join(PROXIES), Present::Replace, "")?;
    for (name, _) in CHANGES {
        disk.undo(&conf.join(name), undo)?;
    }
    disk.undo(&conf.join(VARS), undo)?;
    samples::restore(&mut disk, conf)?;
    Ok(disk.report)
}

/// Whether the operator uses the module for something else: there is a URL outside of the comments.
fn is_in_use(text: &str) -> bool {
    let urls = ["<param name=\"gateway-url\"", "<param name=\"url\""];
    !text.contains("fipple") && urls.iter().any(|url| without_comments(text).contains(url))
}

/// The value of a parameter in a configuration file.
fn password(event_socket: &str) -> Option<&str> {
    let (_, rest) = event_socket.split_once("name=\"password\" value=\"")?;
    rest.split('"').next()
}

/// The bindings for these nodes, in their order.
fn nodes(template: &str, choices: &Choices<'_>, password: &str) -> String {
    const START: &str = "    <binding name=\"fipple\">";
    const END: &str = "</binding>\n";
    let place = template.find(START).and_then(|start| {
        let length = template[start..].find(END)? + END.len();
        Some((start, start + length))
    });
    let Some((start, end)) = place else { return template.to_owned() };
    // The file has the password as XML already.
    let credentials = format!("{}:{password}", choices.name);
    let local = [LOCAL_NODE.to_owned()];
    let nodes = if choices.nodes.is_empty() { &local[..] } else { choices.nodes };
    let bindings = nodes.iter().map(|node| {
        template[start..end]
            .replace(LOCAL_NODE, node.trim_end_matches('/'))
            .replace("fs1:a-long-secret", &credentials)
    });
    format!("{}{}{}", &template[..start], bindings.collect::<String>(), &template[end..])
}

/// The settings with which the switch believes what proxies say about the address of a phone.
fn trusting(proxies: &[IpAddr]) -> String {
    let lines = proxies.iter().map(|address| {
        let length = if address.is_ipv4() { 32 } else { 128 };
        format!("  <param name=\"apply-proxy-acl\" value=\"{address}/{length}\"/>\n")
    });
    let head = "<!-- Written by `fipple switch install` for its option `proxy`. -->";
    format!("{head}\n<include>\n{}</include>\n", lines.collect::<String>())
}

/// The settings of the site with another value for a variable, which older files may lack.
fn with_variable(site: &str, name: &str, value: &str) -> String {
    let setting = format!("data=\"{name}=");
    if !site.contains(&setting) {
        let end = format!("  <X-PRE-PROCESS cmd=\"set\" {setting}{value}\"/>\n</include>");
        return site.replace("</include>", &end);
    }
    let lines = site.lines().map(|line| match line.split_once(&setting) {
        Some((start, rest)) => {
            let end = rest.find('"').map_or("", |quote| &rest[quote..]);
            format!("{start}{setting}{value}{end}\n")
        }
        None => format!("{line}\n"),
    });
    lines.collect()
}

/// What to install if a module is not there: its package, or the module in a source build.
fn missing_modules(folder: &Path, heading: &str, modules: &[&str]) -> Option<String> {
    if !folder.is_dir() {
        return None;
    }
    let is_missing = |module: &&str| !folder.join(format!("{module}.so")).exists();
    let missing: Vec<_> = modules.iter().copied().filter(is_missing).collect();
    let packages = missing.iter().map(|module| format!(" freeswitch-{}", module.replace('_', "-")));
    (!missing.is_empty()).then(|| {
        format!(
            "{heading}{}. Install the packages:\n  apt install{}\nIf you have built FreeSWITCH \
             yourself, enable the modules in modules.conf and build again.",
            missing.join(", "),
            packages.collect::<String>()
        )
    })
}

#[cfg(test)]
#[path = "phones_tests.rs"]
mod tests;
