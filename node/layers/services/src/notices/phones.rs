//! Phones that have become unreachable, or have a wrong password.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::hex::to_hex;
use fipple_base::message;
use fipple_model::Device;
use fipple_pbx::accounts::reviews::Named;
use fipple_pbx::directory::{REFUSED_PHONES, device_of_registration, registered_name};
use fipple_protocol::inert;
use fipple_store::documents::{BROWSER_DEVICE, database_of};

use super::{Notice, Notices};

/// How long a refused phone is reported, in milliseconds. Phones try again within half an hour.
pub(super) const REFUSAL_REPORTED_MS: u64 = 3_600_000;

/// How many refused phones a switch is asked about in one round.
const REFUSED_MAX: usize = 50;

/// Phones that were lost within one registration interval share a cause. In milliseconds.
const TOGETHER_MS: u64 = 120_000;

/// With more registrations than this for each lost phone, others are left, and the list is long.
const REGISTRATIONS_PER_PHONE: usize = 4;

/// An account's phones that do not work.
#[derive(Default)]
struct Lost {
    refused: Named,
    unreachable: Named,
    switches: BTreeSet<String>,
}

impl Notices {
    /// One notice per account, so that a site's outage does not send an email for each phone.
    pub(super) async fn about_phones(&self) -> Vec<Notice> {
        let (mut found, mut accounts) = (Vec::new(), BTreeMap::<String, Lost>::new());
        for (switch, report) in self.health.reports().await {
            let unreachable = self.health.unreachable(&switch, &report).await;
            let (refused, mut times) = (self.refused_phones(&switch).await, Vec::new());
            let names: BTreeSet<_> = unreachable.keys().chain(&refused).collect();
            for name in names {
                if let Some((account, device)) = device_of_registration(name)
                    && let Some(shown) = self.name_of_expected(&switch, account, device).await
                {
                    let lost = accounts.entry(account.to_owned()).or_default();
                    lost.switches.insert(switch.clone());
                    if refused.contains(name) {
                        lost.refused.add(|| shown);
                    } else {
                        lost.unreachable.add(|| shown);
                        times.extend(unreachable.get(name).copied());
                    }
                }
            }
            times.sort_unstable();
            if matches!(times[..], [.., before, last] if last - before <= TOGETHER_MS)
                && self.has_other_phones(&switch, &unreachable).await == Some(false)
            {
                found.push(self.about_all_phones(&switch));
            }
        }
        found.extend(accounts.iter().map(|(account, lost)| notice(account, lost)));
        found
    }

    /// Those that have not given the right password since.
    async fn refused_phones(&self, switch: &str) -> Vec<String> {
        let ask = |command| self.health.run(switch, command);
        let mut refused = self.directory.guard.outdated_phones(switch);
        for (name, at_ms) in self.noted(switch, REFUSED_PHONES).await.into_iter().take(REFUSED_MAX)
        {
            let checked = device_of_registration(&name).and_then(|it| registered_name(it.0, it.1));
            let Some(name) = checked else { continue };
            let contact = ask(inert!("sofia_contact */{}", name)).await;
            let Some(contact) = contact else { break };
            let age_ms = self.log.now_ms().abs_diff(at_ms.parse().unwrap_or_default());
            if contact.starts_with("error/") && age_ms < REFUSAL_REPORTED_MS {
                refused.push(name);
            } else {
                let key = to_hex(name.as_bytes());
                ask(inert!("hash delete/{}/{}", REFUSED_PHONES, key)).await;
            }
        }
        refused
    }

    async fn has_other_phones(&self, switch: &str, lost: &BTreeMap<String, u64>) -> Option<bool> {
        let ask = |command| self.health.run(switch, command);
        let count = ask("show registrations count".into()).await?;
        let count: usize = count.split_whitespace().next()?.parse().ok()?;
        if count > REGISTRATIONS_PER_PHONE * lost.len() {
            return Some(true);
        }
        let rows = ask("show registrations".into()).await?;
        let mut names = rows.lines().filter_map(|row| row.split(',').next());
        Some(names.any(|it| device_of_registration(it).is_some() && !lost.contains_key(it)))
    }

    fn about_all_phones(&self, switch: &str) -> Notice {
        let address = self.catalog.now().get(switch).and_then(|it| it.sip.phones);
        let notice = Notice::new(
            format!("switch_phones/{switch}"),
            message!("All phones of switch {0} have become unreachable", switch),
            "They cannot make or receive calls there, including emergency calls.",
            message!(
                "Check that firewalls pass SIP to and from its port {0}, and its TLS port if \
                 phones use that. Then check the network and the phones' power.",
                address.map_or(5060, |it| it.port())
            ),
        );
        notice.critical()
    }

    /// None for a browser tab, and for a phone that is disabled or has moved to another switch.
    pub(super) async fn name_of_expected(
        &self,
        switch: &str,
        account: &str,
        device: &str,
    ) -> Option<String> {
        let fields = self.document(&database_of(account), device).await;
        let is_expected = !device.starts_with(BROWSER_DEVICE)
            && Device::new(device, &fields).last_switch().is_none_or(|home| home == switch)
            && self.directory.may_register(account, device).await.unwrap_or(true);
        if is_expected { self.name_of(account, device).await } else { None }
    }
}

fn notice(account: &str, Lost { refused, unreachable, switches }: &Lost) -> Notice {
    let silent = message!("Phones are unreachable: {0}", unreachable.message());
    let wrong = message!("Phones have a wrong SIP password: {0}", refused.message());
    let check = "Check their power, network and password. If their router drops idle UDP mappings, \
                 switch them to TCP or TLS. Disable phones that are no longer in use.";
    let (title, remedy) = match (refused.count, unreachable.count) {
        (0, _) => (silent, check),
        (_, 0) => (wrong, "Enter the current password on each phone, or provision it again."),
        _ => (message!("{0}. {1}", wrong, silent), check),
    };
    let effect = "They do not ring, and their callers get voicemail.";
    let notice = Notice::new(format!("phones_unreachable/{account}"), title, effect, remedy);
    notice.of_account(account).on(switches.iter().map(String::as_str))
}
