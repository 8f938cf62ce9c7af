//! Prepares a FreeSWITCH for phones in browsers, and for the call buttons of web pages.

use std::path::{Path, PathBuf};

use clap::Args;
use fipple_api::check_certificate;
use fipple_control::switch::files::{VISITORS_XML, VISITS};

use super::disk::Disk;
use super::files::Present;
use crate::Error;
use crate::config::TlsSettings;

/// The SIP profile, relative to the configuration directory.
const PROFILE: &str = "sip_profiles/fipple_visitors.xml";

/// The name as it is in the template.
const EXAMPLE_NAME: &str = "sip.example.com";

#[derive(Args, Clone, Default)]
pub(in crate::cli) struct Web {
    /// The name at which browsers reach this switch. It turns on the console's phone and call
    /// buttons. `none` turns them off [default: as before]
    #[arg(long, value_name = "NAME", conflicts_with = "remove")]
    web_name: Option<String>,
    /// A PEM file with a certificate for that name, and its intermediate certificates
    #[arg(long, value_name = "FILE", requires = "web_key", conflicts_with = "remove")]
    web_certificate: Option<PathBuf>,
    /// A PEM file with the private key of that certificate
    #[arg(long, value_name = "FILE", requires = "web_certificate")]
    web_key: Option<PathBuf>,
}

/// What the operator has chosen, after it was checked.
pub(super) struct Checked {
    name: Option<String>,
    /// The key and the certificates, as FreeSWITCH wants them in one file.
    pem: Option<String>,
}

impl Web {
    pub(super) fn check(self) -> Result<Checked, Error> {
        let Self { web_name: name, web_certificate: certificate, web_key: key } = self;
        if let Some(name) = name.as_ref().filter(|name| !fipple_base::address::is_web_name(name)) {
            return Err(Error::Usage(format!(
                "--web-name: {name:?} is not a name such as {EXAMPLE_NAME}"
            )));
        }
        let material = TlsSettings { certificate, key }.read()?;
        material.iter().try_for_each(check_certificate)?;
        let pem =
            material.map(|material| [material.certificate_pem, material.key_pem].join(&b'\n'));
        Ok(Checked { name, pem: pem.map(|pem| String::from_utf8_lossy(&pem).into_owned()) })
    }
}

pub(super) fn install(conf: &Path, web: &Checked) -> Result<Vec<String>, Error> {
    let mut disk = Disk::default();
    if let Some(pem) = &web.pem {
        // A source build has them beside its configuration.
        let beside = conf.with_file_name("certs");
        let folder = if beside.join("wss.pem").exists() { beside } else { conf.join("tls") };
        disk.put_key(&folder.join("wss.pem"), pem)?;
    }
    let before = super::disk::read(&conf.join(PROFILE))?.unwrap_or_default();
    let known = before.split_once("fipple_web_name=").and_then(|(_, rest)| rest.split('"').next());
    match web.name.as_deref().or(known) {
        None => {}
        Some("none") => disk.report.extend(remove(conf)?),
        Some(name) => {
            let profile = VISITORS_XML.text().replace(EXAMPLE_NAME, name);
            disk.put(&conf.join(VISITS.0), Present::Replace, &VISITS.1.text(), None)?;
            disk.put(&conf.join(PROFILE), Present::Replace, &profile, None)?;
            disk.report.push(format!("Browsers connect to {name} on TCP ports 7443 and 7444."));
            if web.pem.is_none() && known.is_none() {
                let advice = "They refuse FreeSWITCH's own certificate: name one with \
                              --web-certificate and --web-key.";
                disk.report.push(advice.to_owned());
            }
        }
    }
    Ok(disk.report)
}

/// The certificate stays.
pub(super) fn remove(conf: &Path) -> Result<Vec<String>, Error> {
    let mut disk = Disk::default();
    for name in [PROFILE, VISITS.0] {
        disk.remove(&conf.join(name), Present::Replace, "")?;
    }
    Ok(disk.report)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::install::disk::read;

    #[test]
    fn the_name_stays_until_it_is_taken_away_and_only_the_switch_reads_the_key() {
        let folder = tempfile::tempdir().unwrap();
        let conf = &folder.path().join("conf");
        let run = |name: Option<&str>, pem: Option<&str>| {
            let web = Checked { name: name.map(Into::into), pem: pem.map(Into::into) };
            (install(conf, &web).unwrap().join("\n"), read(&conf.join(PROFILE)).unwrap())
        };
        assert_eq!(run(None, None), (String::new(), None));
        let (report, profile) = run(Some("phone.office.example"), None);
        assert!(report.contains("--web-certificate"), "{report}");
        assert!(profile.as_ref().unwrap().contains("fipple_web_name=phone.office.example\""));
        roxmltree::Document::parse(profile.as_ref().unwrap()).unwrap();
        assert_eq!(run(None, Some("key")).1, profile);
        #[cfg(unix)]
        {
            use std::os::unix::fs::MetadataExt;
            assert_eq!(conf.join("tls/wss.pem").metadata().unwrap().mode() & 0o777, 0o600);
        }
        assert_eq!(run(Some("none"), None).1, None);
        assert!(Web { web_name: Some("a\"b".into()), ..Web::default() }.check().is_err());
    }
}
