//! Lets this machine's managed switch take the place of one in a backup, whatever its own name and
//! addresses are.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;

use fipple_base::own_addresses;
use fipple_cluster::Remedy;
use fipple_cluster::net::Host;
use fipple_services::backup::retrying;
use fipple_services::managed::folder::{Desired, Folder};
use fipple_services::managed::operator_files;
use fipple_services::managed::settings::{ADDRESSES, Settings, addresses_in};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::restore::Plan;
use super::settings::is_local;
use crate::Error;
use crate::cli::client::Client;
use crate::cli::listings::all_switches;
use crate::cli::server::credit;
use crate::cli::{files, setup, switch_settings};

/// Where `fipple restore` leaves the inheritance for `fipple up`.
const PENDING: &str = "restored-switch.json";

#[derive(Serialize, Deserialize)]
pub(in crate::cli) struct Inheritance {
    /// The old switch's name.
    from: String,
    pub(in crate::cli) settings: Map<String, Value>,
    files: BTreeMap<String, String>,
}

impl Inheritance {
    fn of(plan: &Plan, own: &[IpAddr]) -> Option<Self> {
        let machine = plan.machines.first()?;
        let mut settings = Settings::salvage(machine.switch_settings.clone()).customized();
        relocate(&mut settings, machine.address.is_some_and(|ip| is_local(ip, own)), own);
        Some(Self { from: machine.switch.clone()?, settings, files: plan.files().switch })
    }

    /// With the name of the switch on this machine.
    pub(super) fn for_running(
        plan: &Plan,
        data_dir: &Path,
    ) -> Result<Option<(Self, String)>, Error> {
        let heir = Folder::of_node(data_dir).machine()?.map(|machine| machine.name);
        let own = own_addresses::ips()?;
        Ok(heir.and_then(|heir| Some((Self::of(plan, &own)?, heir))))
    }

    /// Returns the documents that it replaces.
    pub(super) fn leave_for_up(plan: &Plan, host: &Host) -> Result<Vec<String>, Error> {
        let Some(inheritance) = Self::of(plan, &own_addresses::ips()?) else {
            return Ok(Vec::new());
        };
        let written = host.disk.replace(PENDING, json!(inheritance).to_string().as_bytes());
        written.map_err(Error::file("write", &PENDING))?;
        Ok(vec![format!("switch.{}", inheritance.from)])
    }

    /// Once the switch has started with the settings, only the balances are left.
    pub(in crate::cli) fn pending(data_dir: &Path) -> Result<Option<Self>, Error> {
        let path = data_dir.join(PENDING);
        if !path.exists() {
            return Ok(None);
        }
        let mut pending: Self = serde_json::from_str(&files::read(&path)?).map_err(|error| {
            let remedy = Remedy::Discard("run `fipple up` with the old switch's settings as flags");
            Error::damaged(&path.display().to_string(), &error, remedy)
        })?;
        if Folder::of_node(data_dir).read::<Desired>().is_ok_and(|desired| desired.is_some()) {
            (pending.settings, pending.files) = Default::default();
        }
        Ok(Some(pending))
    }

    pub(in crate::cli) fn write_files(&self, folder: &Folder) -> Result<(), Error> {
        self.files.iter().try_for_each(|(path, text)| operator_files::restore(folder, path, text))
    }

    /// Changes a running switch. What the operator has already chosen for it stays.
    pub(super) async fn apply(
        &self,
        client: &Client,
        data_dir: &Path,
        heir: &str,
    ) -> Result<(), Error> {
        let folder = Folder::of_node(data_dir);
        self.write_files(&folder)?;
        if !self.files.is_empty() {
            let path = format!("/v2/cluster/switches/{heir}/api");
            for command in ["sofia profile internal rescan", "sofia profile external rescan"] {
                client.post(&path, json!({ "command": command })).await?;
            }
        }
        self.take_balances(client, data_dir, heir).await?;
        let chosen = folder.read::<Desired>()?.unwrap_or_default().settings.customized();
        let mut settings = self.settings.clone();
        settings.retain(|name, _| !chosen.contains_key(name));
        client.patch(&switch_settings::path(heir), settings.into()).await?;
        switch_settings::verdict(&switch_settings::wait_until_applied(client, heir).await?.0)
    }

    /// Moves the prepaid credit, if no switch has the old name any more.
    pub(in crate::cli) async fn take_balances(
        &self,
        client: &Client,
        data_dir: &Path,
        heir: &str,
    ) -> Result<(), Error> {
        let switches = all_switches(client).await?;
        if heir != self.from && switches.iter().all(|switch| switch.name != self.from) {
            retrying(|| credit::write_off_all(client, &self.from)).await?;
        }
        setup::open(data_dir)?.disk.remove(PENDING).map_err(Error::file("remove", &PENDING))
    }
}

/// Has the addresses detected that belonged to the old machine. A machine with the same local
/// address is taken to be behind the same NAT.
fn relocate(settings: &mut Map<String, Value>, is_same_place: bool, own: &[IpAddr]) {
    for name in ADDRESSES {
        let named = settings.get(name).map(addresses_in).unwrap_or_default();
        let Some(ip) = named.into_iter().find(|ip| !is_local(*ip, own)) else { continue };
        let is_advertised = name == "phone_address" || name.ends_with("public_address");
        if is_advertised && is_same_place {
            eprintln!("note: the switch's {name} is still {ip}. `fipple switch set` changes it");
            continue;
        }
        let now = if name == "extra_addresses" { "empty" } else { "detected" };
        eprintln!("note: the switch's {name} was {ip}, and is now {now} unless you set it");
        settings.remove(name);
        if name == "public_address" {
            // A fixed one implied that phones use it.
            settings.entry("phone_address").or_insert("public".into());
        }
    }
}
