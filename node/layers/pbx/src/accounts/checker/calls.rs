//! Checks where a document sends calls: transfers and ring groups.

use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_callflow::schema::Finding;
use fipple_callflow::silent_exits;
use fipple_model::{Callflow, Fields, Group, Trunk};

use crate::accounts::types::{CALLFLOW, RESOURCE, Type};
use crate::accounts::{Accounts, Place};

pub(super) fn looping(path: &str) -> Finding {
    Finding::new(path, "loop", message!("leads back here: choose another destination"))
}

impl Accounts {
    /// Needs the whole account.
    pub(super) async fn call_finding(
        &self,
        place: Place<'_>,
        fields: &Fields,
    ) -> Result<Option<Finding>, Error> {
        match place.kind.name {
            CALLFLOW => self.transfer_finding(place, fields).await,
            "group" if Group(fields).members().next().is_none() => {
                let users = self.used_by(place).await?;
                Ok(users.iter().find(|it| it.collection == "callflows").map(|it| {
                    let why = message!("{0} uses this group, so it needs a member", it.name);
                    Finding::new("endpoints", "in_use", why)
                }))
            }
            _ => Ok(None),
        }
    }

    /// The calls that need these documents, although no document names them.
    pub(super) async fn lost_calls(
        &self,
        account: &str,
        kind: &Type,
        ids: &[String],
    ) -> Result<Vec<Message>, Error> {
        let (mut lost, mut trunks) = (Vec::new(), Vec::new());
        if ![CALLFLOW, RESOURCE].contains(&kind.name) {
            return Ok(lost);
        }
        self.each(account, kind.name, |id, fields| {
            let is_deleted = ids.iter().any(|it| it == id);
            if kind.name == RESOURCE {
                trunks.extend(Trunk::new(id, fields).takes_calls().then_some(is_deleted));
            } else if is_deleted {
                lost.extend(Callflow(fields).numbers().filter_map(|number| match number {
                    "no_match" => Some(message!("is the default route, which outbound calls take")),
                    _ => {
                        number.starts_with('+').then(|| message!("takes the calls to {0}", number))
                    }
                }));
            }
        })
        .await?;
        if trunks.contains(&true) && !trunks.contains(&false) {
            lost.push(message!("is the account's last SIP trunk"));
        }
        Ok(lost)
    }

    async fn transfer_finding(
        &self,
        place: Place<'_>,
        fields: &Fields,
    ) -> Result<Option<Finding>, Error> {
        let exits = silent_exits(Callflow(fields));
        if exits.is_empty() {
            return Ok(None);
        }
        let numbering = self.numbering(place.account).await?.with_callflow(place.id, fields);
        let found = exits.iter().find(|(_, step)| numbering.leads_to(*step, place.id));
        Ok(found.map(|(path, _)| looping(path)))
    }
}
