//! `fipple switch install`: prepares the FreeSWITCH on this machine, and undoes it.

pub(super) mod address;
pub(super) mod disk;
mod files;
mod marks;
mod phones;
mod samples;
mod stock;
#[cfg(feature = "server")]
mod trunk_tls;
#[cfg(feature = "server")]
pub(super) mod web;

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use disk::{Disk, read};
use files::{DIALPLAN, FLOWS, Present};
use fipple_base::error::OPENWRT_RELEASE;
use fipple_cluster::net::Host;
use fipple_control::switch::files::{SCRIPTS, site_number};
use fipple_control::switch::{Folders, SwitchConfig};
use phones::Choices;

use super::arguments::Install;
use super::compat::account_files;
use super::compat::dialplan::choosable_flow;
use super::output::print;
use crate::Error;
use crate::config::{Config, Settings, SwitchSettings};

/// With this line, the dialplan that FreeSWITCH ships with includes the files in `default`.
const INCLUDE: &str = "<X-PRE-PROCESS cmd=\"include\" data=\"default/*.xml\"/>";

/// The name of the switch if the configuration does not say it.
const NAME: &str = "fs1";

pub(super) async fn install(data_dir: &Path, arguments: Install) -> Result<(), Error> {
    #[cfg(feature = "server")]
    let (web, tls) = (arguments.web.clone().check()?, arguments.trunk_tls.clone());
    let Install {
        name,
        conf,
        scripts,
        dialplan,
        node,
        emergency_gateway,
        emergency_test_number,
        proxy,
        public,
        remove,
        ..
    } = arguments;
    // With these directories alone, only the files for them are written.
    if conf.is_none() && !remove && (scripts.is_some() || dialplan.is_some()) {
        if emergency_test_number.is_some() {
            return Err(Error::Usage("--emergency-test-number needs --conf too".into()));
        }
        if public.is_some() {
            return Err(Error::Usage("--public needs --conf as well as --scripts".into()));
        }
        return print(&copy(scripts.as_deref(), dialplan.as_deref())?.join("\n"));
    }
    let is_url = |text: &&String| {
        (text.starts_with("http://") || text.starts_with("https://"))
            && !text.contains(|c: char| c.is_whitespace() || "\"<>&$".contains(c))
    };
    if let Some(node) = node.iter().find(|node| !is_url(node)) {
        return Err(Error::Usage(format!("{node:?} is not a URL such as http://10.0.0.5:8000")));
    }
    let is_name = |name: &&String| {
        name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
    };
    if let Some(gateway) = emergency_gateway.as_ref().filter(|gateway| !is_name(gateway)) {
        return Err(Error::Usage(format!("{gateway:?} cannot be the name of a gateway")));
    }
    let test_number = match emergency_test_number.as_deref() {
        Some("none") => Some(String::new()),
        number => number.map(site_number).transpose().map_err(Error::Usage)?,
    };
    let proxies = proxies(&proxy)?;
    let host = Host::without_data().map_err(Error::io("prepare the switch"))?;
    let config = switch(data_dir, name.as_deref())?;
    let folders = match (conf, scripts) {
        (Some(conf), Some(scripts)) => {
            check(&conf)?;
            check(&scripts)?;
            Folders { conf, scripts, modules: PathBuf::new() }
        }
        (None, None) => {
            // The search would find the package's configuration, which that switch does not read.
            if name.is_none() {
                refuse_managed(&data_dir.join("switch"))?;
            }
            let found = Folders::find(&host, &config).await.ok_or_else(not_here)?;
            refuse_managed(&found.conf)?;
            found
        }
        _ => return Err(not_here()),
    };
    if !remove && !folders.conf.join("freeswitch.xml").exists() {
        return Err(Error::Usage(format!(
            "{} has no freeswitch.xml, so FreeSWITCH cannot start from it. Copy its example \
             configuration there first, or let `fipple up` generate one",
            folders.conf.display()
        )));
    }
    let mut lines = match remove {
        true => phones::remove(&folders)?,
        false => {
            let gateway = emergency_gateway.as_deref();
            let choices = Choices {
                name: &config.name,
                nodes: &node,
                emergency_gateway: gateway,
                test_number: test_number.as_deref(),
                proxies: proxies.as_deref(),
            };
            let address = address::install(&host, &folders.conf, public).await?;
            let installed = phones::install(&folders, &choices, &*host.random)?;
            [installed, address, account_files::repair(&folders.conf)?].concat()
        }
    };
    #[cfg(feature = "server")]
    lines.extend(if remove {
        [web::remove(&folders.conf)?, trunk_tls::remove(&folders.conf)?].concat()
    } else {
        let conf = &folders.conf;
        [web::install(conf, &web)?, trunk_tls::install(conf, tls.as_deref())?].concat()
    });
    let restart = match Path::new(OPENWRT_RELEASE).exists() {
        true => "service freeswitch restart",
        false => "systemctl restart freeswitch",
    };
    lines.push(format!("Restart FreeSWITCH while no call is up:  {restart}"));
    if !remove {
        lines.push(format!("Then see what is missing:  fipple switch check {}", config.address));
    }
    print(&lines.join("\n"))
}

/// None if the operator has not named any.
fn proxies(given: &[String]) -> Result<Option<Vec<IpAddr>>, Error> {
    let read = |text: &String| {
        text.parse().map_err(|_| Error::Usage(format!("--proxy: {text:?} is not an IP address")))
    };
    let addresses = given.iter().filter(|text| *text != "none").map(read);
    (!given.is_empty()).then(|| addresses.collect()).transpose()
}

/// The switch with this name, or else the first one in the node's configuration, or else one on
/// this machine.
fn switch(data_dir: &Path, name: Option<&str>) -> Result<SwitchConfig, Error> {
    let known = Config::load(Settings::default(), None, data_dir)?.switches;
    let is_wanted = |known: &SwitchConfig| name.is_none_or(|name| known.name == name);
    if let Some(known) = known.into_iter().find(is_wanted) {
        return Ok(known);
    }
    let local = SwitchSettings {
        name: name.unwrap_or(NAME).into(),
        address: "127.0.0.1:8021".into(),
        ..SwitchSettings::default()
    };
    let config = Settings { switch: Some(vec![local]), ..Settings::default() }.complete()?;
    config.switches.into_iter().next().ok_or_else(not_here)
}

fn not_here() -> Error {
    Error::Usage(
        "there is no FreeSWITCH on this machine, or it is in an unusual place. Name its \
         directories:\n  fipple switch install --conf DIR --scripts DIR\nThe switch knows them:  \
         fs_cli -x 'global_getvar conf_dir'  and  fs_cli -x 'global_getvar script_dir'"
            .into(),
    )
}

/// Writes the scripts and the extension that sends calls to fipple.
fn copy(scripts: Option<&Path>, dialplan: Option<&Path>) -> Result<Vec<String>, Error> {
    scripts.into_iter().chain(dialplan).try_for_each(check)?;
    let mut disk = Disk::default();
    if let Some(directory) = scripts {
        for (name, file) in SCRIPTS {
            disk.put(&directory.join(name), Present::Replace, &file.text(), None)?;
        }
        disk.report.push(
            "Running calls use the new scripts from their next step on, without a reload.".into(),
        );
    }
    if let Some(directory) = dialplan {
        for (name, present, file) in DIALPLAN {
            disk.put(&directory.join(name), present, &file.text(), None)?;
        }
        disk.change(&directory.join(FLOWS), |text| Some(choosable_flow(text)))?;
        let stock = directory.join("default.xml");
        if !read(&stock)?.is_some_and(|text| text.contains("default/*.xml")) {
            disk.report.push(format!(
                "The dialplan does not include default/*.xml yet. Add this line to the context \
                 \"default\" in {}:\n  {INCLUDE}",
                stock.display()
            ));
        }
        disk.report.push("To load the dialplan, run:  fs_cli -x reloadxml".into());
    }
    Ok(disk.report)
}

/// Refuses a mistyped directory, and one that `fipple up` writes.
fn check(directory: &Path) -> Result<(), Error> {
    match directory.is_dir() {
        true => refuse_managed(directory),
        false => Err(Error::Usage(format!("there is no directory {}", directory.display()))),
    }
}

/// Fails if the directory is in or beside a configuration that `fipple up` has generated.
fn refuse_managed(directory: &Path) -> Result<(), Error> {
    let places =
        ["freeswitch.xml", "conf/freeswitch.xml", "../freeswitch.xml", "../conf/freeswitch.xml"];
    let mut texts = places.iter().filter_map(|place| read(&directory.join(place)).ok().flatten());
    if texts.any(|text| text.contains("fipple_managed=true")) {
        return Err(Error::Usage(format!(
            "{} belongs to the switch that `fipple up` runs, which needs no installation. Change \
             its settings with `fipple switch set`. For another FreeSWITCH, give its --conf and \
             --scripts",
            directory.display()
        )));
    }
    Ok(())
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "the test checks the written files")]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn the_scripts_are_replaced_and_the_operators_extension_is_not() {
        let directory = tempfile::tempdir().unwrap();
        let directory = directory.path();
        let (step, theirs) =
            (directory.join("fipple_step.lua"), directory.join("default/00_fipple.xml"));
        fs::create_dir_all(directory.join("default")).unwrap();
        fs::write(&step, "old").unwrap();
        fs::write(&theirs, "theirs").unwrap();
        let both = || copy(Some(directory), Some(directory)).unwrap().join("\n");
        assert!(both().contains(INCLUDE));
        fs::write(directory.join("default.xml"), INCLUDE).unwrap();
        assert!(!both().contains(INCLUDE));
        for (name, file) in SCRIPTS {
            assert_eq!(fs::read_to_string(directory.join(name)).unwrap(), file.text());
        }
        assert_eq!(fs::read_to_string(&theirs).unwrap(), "theirs");
        let refused = copy(Some(&directory.join("scirpts")), None).unwrap_err().to_string();
        assert!(refused.contains("scirpts"), "{refused}");
    }
}
