//! Notices about SIP on the switches: profiles, version, public address and logins.

use fipple_base::message;
use fipple_control::switch::version::SECURE_VERSION;
use fipple_pbx::accounts::reviews::Named;
use fipple_pbx::sip_health::{Report, StaleAddress};

use super::{Notice, Notices};

impl Notices {
    pub(super) async fn about_sip(&self) -> Vec<Notice> {
        let reports = self.health.reports().await;
        let each = reports.iter().flat_map(|(switch, report)| findings(switch, report));
        each.chain(super::ties::findings(&self.catalog.now(), &reports)).collect()
    }

    pub(super) fn about_guessing(&self) -> Option<Notice> {
        let mut addresses = Named::default();
        for address in self.directory.guard.guessers() {
            addresses.add(|| address.to_string());
        }
        (addresses.count > 0).then(|| {
            Notice::new(
                "password_guessing",
                message!("SIP passwords are being guessed from {0}", addresses.message()),
                "The attempts are throttled. Registered phones and emergency calls keep working.",
                "If the address is one of your sites, `fipple phones` shows which phone has a \
                 wrong password. Otherwise block it in the firewall: see \
                 docs/operator/security.md.",
            )
        })
    }
}

fn findings(switch: &str, report: &Report) -> Vec<Notice> {
    let version = report.insecure_version.as_ref().map(|version| {
        Notice::new(
            format!("switch_version/{switch}"),
            message!(
                "Switch {0} runs FreeSWITCH {1}, which has known security faults",
                switch,
                version
            ),
            "Nothing, until an attacker exploits one, for example to change who pays for a call.",
            message!("Install FreeSWITCH {0} or later, and restart it when idle.", SECURE_VERSION),
        )
    });
    let address = report.stale_address.map(|StaleAddress { advertised, actual }| {
        Notice::new(
            format!("switch_address/{switch}"),
            message!(
                "Switch {0} advertises {1}, but its public address is {2}",
                switch,
                advertised,
                actual
            ),
            "Inbound calls can fail, drop or have no audio, although the trunks are registered.",
            message!(
                "Run `fipple switch install --public {0}` on its machine, and restart FreeSWITCH. \
                 With `fipple up`, the switch follows its address automatically.",
                actual
            ),
        )
        .critical()
    });
    [sip_down(switch, report), version, address].into_iter().flatten().collect()
}

fn sip_down(switch: &str, report: &Report) -> Option<Notice> {
    let profiles = Some(report.profiles_down.join(", ")).filter(|names| !names.is_empty())?;
    let title = match report.is_sofia_missing {
        true => message!("Switch {0} has no SIP: mod_sofia is not loaded", switch),
        false => message!("SIP profiles are down on switch {0}: {1}", switch, profiles),
    };
    let effect = match report.serves_calls() {
        true => "Phones and browsers that use these profiles cannot make or receive calls.",
        false => "Calls fail there, including emergency calls.",
    };
    let remedy = match report.is_managed {
        true => {
            "Check that no other process uses the SIP ports, and that the machine has the address \
             in `fipple switch show`. FreeSWITCH's log names the cause."
        }
        false => {
            "fipple keeps trying to start SIP. FreeSWITCH's log names the cause: usually a port in \
             use, a changed IP address, or a failed STUN lookup, which `fipple switch install` \
             fixes."
        }
    };
    Some(Notice::new(format!("sip_down/{switch}"), title, effect, remedy).critical())
}

#[cfg(test)]
mod tests {
    use fipple_rest::operator::Severity::{Critical, Warning};

    use super::*;

    #[test]
    fn each_fault_of_a_switch_has_its_own_notice() {
        assert_eq!(findings("fs1", &Report::default()), []);
        let [advertised, actual] = [1, 2].map(|host| [203, 0, 113, host].into());
        let mut report = Report::default();
        report.profiles_down = vec!["external".to_owned()];
        report.insecure_version = Some("1.10.12".to_owned());
        report.stale_address = Some(StaleAddress { advertised, actual });
        let [down, version, address] = &findings("fs1", &report)[..] else { panic!("three") };
        assert_eq!([down, version, address].map(|it| it.severity), [Critical, Warning, Critical]);
        assert!(down.title.ends_with("external") && down.effect.contains("emergency"));
        assert!(version.title.contains("1.10.12") && version.remedy.contains(SECURE_VERSION));
        assert!(address.remedy.contains("--public 203.0.113.2"));
    }
}
