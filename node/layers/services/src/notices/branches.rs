//! Notices about branches: one that is cut off, or lacks what it would need then.

use std::collections::BTreeSet;

use fipple_base::message;
use fipple_cluster::MemberState;
use fipple_pbx::accounts::reviews::Named;
use fipple_pbx::catalog::Listed;
use fipple_pbx::directory::{read_unknown_logins, unknown_logins_command};
use fipple_rest::operator::ZoneAccount;
use fipple_store::documents::database_of;
use futures_util::future::join_all;

use super::phones::REFUSAL_REPORTED_MS;
use super::sites::WHILE_CUT_OFF;
use super::{Notice, Notices};

/// The cluster's notices that a site raises itself while it is cut off.
const RAISED_LOCALLY: [&str; 3] = ["carriers", "emergency_calls", "resting_carriers"];

/// Whether an edge has raised this because it reaches no full member.
pub(super) fn is_of_cut_off_site(notice: &Notice) -> bool {
    !notice.node.is_empty()
        && (notice.kind() == "cut_off" || RAISED_LOCALLY.contains(&notice.kind()))
}

/// Removes what each account is told about an outage for which the operator has one notice.
pub(super) fn drop_accounts_copies(notices: &mut Vec<Notice>) {
    let mut is_first = true;
    notices.retain(|notice| match notice.kind() {
        // A branch is down only if its nodes are, and they have a notice.
        "branch_down" => false,
        "cut_off" => std::mem::take(&mut is_first),
        _ => true,
    });
}

impl Notices {
    /// What only a branch's own node can know.
    pub(super) async fn about_site(&self) -> Vec<Notice> {
        let mut found = self.about_missing_media().await;
        let members = self.cluster.members().borrow().clone();
        let own = members.all.get(&self.cluster.local());
        let Some(own) = own.filter(|_| !members.has_live_full_member()) else { return found };
        let cut_off = |account: &str, site: &str| {
            Notice::new(
                format!("cut_off/{account}"),
                message!("This site is cut off from the rest of the cluster: {0}", site),
                WHILE_CUT_OFF,
                "Check this site's internet connection, and that a full member is running.",
            )
            .of_account(account)
        };
        let accounts = self.accounts.in_zone(&own.zone).await;
        let site = |account: &ZoneAccount| format!("{} ({})", own.zone, account.name);
        found.extend(accounts.iter().map(|account| cut_off(&account.id, &site(account))));
        found.extend(accounts.is_empty().then(|| cut_off("", &own.zone)));
        let all = self.about_accounts().await.unwrap_or_default();
        found.extend(all.into_iter().filter(|notice| RAISED_LOCALLY.contains(&&*notice.key)));
        found.extend(self.about_sip().await);
        found
    }

    async fn about_missing_media(&self) -> Vec<Notice> {
        let (switches, mut found) = (self.catalog.now(), Vec::new());
        for (switch, account) in self.sounds.missing_media() {
            if switches.get(&switch).is_some_and(|switch| switch.edge.is_some()) {
                let name = self.accounts.name_or_id(&account).await;
                let notice = Notice::new(
                    format!("branch_media/{switch}/{account}"),
                    message!("Switch {0} lacks greetings or hold music of {1}", switch, name),
                    "Callers do not hear them while the branch is cut off.",
                    "Check the branch's link and disk space, or use shorter recordings.",
                );
                found.push(notice.of_account(&account));
            }
        }
        found
    }

    /// What a full member finds wrong with the branches.
    pub(super) async fn about_branches(&self) -> Vec<Notice> {
        let switches = self.catalog.now();
        let branches = switches.iter().filter(|switch| switch.edge.is_some());
        let looks: Vec<_> = branches.map(|switch| self.about_branch(switch)).collect();
        join_all(looks).await.concat()
    }

    async fn about_branch(&self, switch: &Listed) -> Vec<Notice> {
        let (zone, members) = (&switch.zone, self.cluster.members().borrow().clone());
        let accounts = self.accounts.in_zone(zone).await;
        let mut found = Vec::from_iter(self.about_foreign_phones(switch).await);
        // A self-managed switch may run flows that belong to no account.
        if accounts.is_empty() && switch.home().is_some() {
            let notice = Notice::new(
                format!("branch_empty/{zone}"),
                message!("Branch {0} serves no account", zone),
                "No phone can register there.",
                message!("Run `fipple zones add {0} ACCOUNT`.", zone),
            );
            found.push(notice.critical());
        }
        let is_up =
            members.all.values().any(|it| it.zone == *zone && it.state != MemberState::Down);
        for ZoneAccount { id, name } in &accounts {
            if !is_up {
                let notice = Notice::new(
                    format!("branch_down/{zone}/{id}"),
                    message!("Branch {0} of {1} is cut off or down", zone, name),
                    "Its phones may be unreachable from other sites. If only its link is down, \
                     local calls continue there.",
                    "Check the branch's power and internet connection.",
                );
                found.push(notice.of_account(id));
            }
            let replicas = self.documents.replicas(&database_of(id)).unwrap_or_default();
            if is_up && switch.edge.is_some_and(|edge| !replicas.contains(&edge)) {
                found.push(Notice::new(
                    format!("branch_partial/{zone}/{id}"),
                    message!("Branch {0} keeps only a part of {1}", zone, name),
                    "Phones and calls that need the rest fail there.",
                    "Remove the `keep` setting from its node, and restart the node.",
                ));
            }
            let suppliers = self.accounts.suppliers(id).await.unwrap_or_default();
            if suppliers.iter().any(|parent| !self.catalog.may_serve(&switch.name, parent)) {
                let notice = Notice::new(
                    format!("branch_trunks/{zone}/{id}"),
                    message!(
                        "Branch {0} lacks the parent account whose trunks {1} uses",
                        zone,
                        name
                    ),
                    "Its outbound calls fail there.",
                    message!("Give it its own trunk, or run `fipple zones add {0} {1}`.", zone, id),
                );
                found.push(notice.critical());
            }
        }
        found
    }

    async fn about_foreign_phones(&self, Listed { name, zone, .. }: &Listed) -> Option<Notice> {
        let notes = self.health.run(name, unknown_logins_command(None)).await?;
        let (mut devices, mut phones) = (BTreeSet::new(), Named::default());
        for login in read_unknown_logins(None, &notes) {
            if self.log.now_ms().saturating_sub(login.at_ms) < REFUSAL_REPORTED_MS {
                let device = self.directory.device_with(&login.realm, &login.username).await;
                devices.extend(device.ok().flatten());
            }
        }
        for (account, device) in devices {
            if !self.catalog.may_serve(name, &account) {
                let phone = self.name_of(&account, &device).await;
                phones.add(|| phone.unwrap_or(device));
            }
        }
        (phones.count > 0).then(|| {
            Notice::new(
                format!("branch_foreign/{name}"),
                message!(
                    "Branch {0} refuses phones of accounts it does not serve: {1}",
                    zone,
                    phones.message()
                ),
                "They cannot register there, or make emergency calls.",
                message!("If they belong there, run `fipple zones add {0} ACCOUNT`.", zone),
            )
        })
    }
}
