//! Which phones get a message, and how it reaches them.

use std::time::Duration;

use fipple_base::Error;
use fipple_callflow::{message_request, user_of};
use fipple_control::switch::scripts::{Reply, Script};
use fipple_model::{Callflow, Device, Fields, Group, is_enabled};
use fipple_pbx::directory::registered_name;
use fipple_protocol::{Inert, inert};
use fipple_store::documents::database_of;

use super::message::Direction;
use super::{Message, Sms};

/// How long a switch may take to look a phone up, and to send: it waits 20 s for a silent one.
const LOOK_PATIENCE: Duration = Duration::from_secs(3);
const SEND_PATIENCE: Duration = Duration::from_secs(70);

/// A phone that is registered.
pub(super) struct Registered {
    switch: String,
    name: String,
}

impl Sms {
    /// The devices that get an account's messages to a number or a SIP username. None if that is
    /// nothing in the account. A phone number or an application need not lead to any device.
    pub(super) async fn recipients(
        &self,
        account: &str,
        number: &str,
    ) -> Result<Option<Vec<(String, Fields)>>, Error> {
        let (documents, database) = (&self.outbox.documents, database_of(account));
        let callflow = documents.holder(&database, "number", number).await?;
        let callflow = callflow.map(|entry| entry.fields()).unwrap_or_default();
        let step = Callflow(&callflow).first_step().unwrap_or_default();
        let mut wanted: Vec<String> =
            step.sms_recipient_ids().into_iter().map(Into::into).collect();
        for id in wanted.clone() {
            let group = self.fields(account, &id).await?;
            wanted.extend(Group(&group).members().keys().map(str::to_owned));
        }
        if wanted.is_empty() {
            let device = documents.holder(&database, "sip_username", number).await?;
            wanted.extend(device.map(|entry| entry.document.clone()));
        }
        if wanted.is_empty() {
            let is_own = message_request(step).is_some()
                || self.owner_of(number).await?.as_deref() == Some(account);
            return Ok(is_own.then(Vec::new));
        }
        let mut devices = self.all(account, "device").await?;
        devices.retain(|(id, device)| {
            is_enabled(device) && wanted.iter().any(|one| one == id || one == user_of(device))
        });
        Ok(Some(devices))
    }

    /// The devices that a message is for.
    pub(super) async fn devices_for(
        &self,
        message: &Message,
    ) -> Result<Vec<(String, Fields)>, Error> {
        if message.direction != Direction::Report {
            return Ok(self.recipients(&message.account, &message.to).await?.unwrap_or_default());
        }
        Ok(vec![(message.device.clone(), self.fields(&message.account, &message.device).await?)])
    }

    /// Those of these devices that are registered, each where it registered last.
    pub(super) async fn registered(
        &self,
        account: &str,
        devices: &[(String, Fields)],
    ) -> Vec<Registered> {
        let mut found = Vec::new();
        for (id, device) in devices {
            let Some(name) = registered_name(account, id) else { continue };
            let mut switches = self.stewards.switches();
            // An edge's switch must not get the messages of other customers by claiming a phone.
            switches.retain(|switch| self.stewards.may_serve(switch, account));
            if let Some(last) =
                Device::new(id, device).last_switch().filter(|it| switches.contains(*it))
            {
                switches.retain(|switch| switch == last);
            }
            for switch in switches {
                let answer =
                    self.stewards.run(&switch, inert!("sofia_contact */{}", name), LOOK_PATIENCE);
                if answer.await.is_ok_and(|contacts| contacts.starts_with("sofia/")) {
                    found.push(Registered { switch, name });
                    break;
                }
            }
        }
        found
    }

    /// Sends a message to a phone. Returns its SIP status; 0 if none has come.
    pub(super) async fn send_to(&self, phone: &Registered, message: &Message, realm: &str) -> u16 {
        // A carrier can deliver any text as the sender.
        let user = Inert::number(&message.from);
        let from = format!("<sip:{}@{realm}>", if user.is_empty() { "anonymous" } else { &user });
        let send = Script::MESSAGES.verb("send").arg(&phone.name).arg(&message.id);
        let command = send.hex(from).hex(&message.body).line();
        let answer =
            self.stewards.run(&phone.switch, command, SEND_PATIENCE).await.unwrap_or_default();
        let status = Reply(&answer).text().and_then(|status| status.parse().ok());
        if status.is_none() && !answer.is_empty() {
            tracing::warn!(switch = phone.switch, answer, "the switch cannot send a text message");
        }
        status.unwrap_or(0)
    }
}
