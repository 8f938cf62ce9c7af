//! REFER: a phone transfers the other party to a number, or connects it to another of its calls.

use crate::cause::Cause;
use crate::channel::{Next, State, Uuid};
use crate::custom::Contents;
use crate::ledger::HungUpBy;
use crate::switch::Switch;

impl Switch {
    fn partner_of(&self, uuid: &str) -> Option<Uuid> {
        let partner = self.channels.get(uuid)?.bridge_partner().map(Uuid::from)?;
        let is_there = self.channels.get(&partner).is_some_and(|one| one.hangup.is_none());
        is_there.then_some(partner)
    }

    /// The phone transfers its partner: a blind REFER (transcript
    /// m_transfer/sip_refer_blind_bridged). Without a partner sofia reports an error and does
    /// nothing (m_transfer/sip_refer_blind).
    pub(crate) fn far_end_transfers(&mut self, uuid: &Uuid, number: &str) {
        if self.profile_of(uuid).is_set("disable-transfer") {
            return;
        }
        let partner = self.partner_of(uuid);
        let told_to = partner.as_deref().unwrap_or(number).to_owned();
        self.modify(uuid, |channel| {
            let variables = &mut channel.variables;
            variables.set("transfer_disposition", "recv_replace");
            variables.set("transfer_to", format!("blind:{told_to}"));
            variables.set("transfer_destination", format!("blind:{number}"));
        });
        let Some(partner) = partner else {
            let refer_to = format!("<sip:{number}@127.0.0.1:5080>");
            let before = [
                ("Error-Type", "blind_transfer"),
                ("Transfer-Exten", number),
                ("Full-Refer-To", refer_to.as_str()),
            ];
            let contents = Contents {
                before: &before,
                channel: Some(uuid),
                variables: true,
                ..Contents::default()
            };
            let origin = ("sofia.c", "sofia_handle_sip_i_refer", "9698");
            self.fire_custom("sofia::error", origin, contents);
            return self.set_variable(uuid, "endpoint_disposition", "ATTENDED_TRANSFER_ERROR");
        };
        let caller = self.channels.get(uuid).and_then(|channel| channel.profile.as_ref());
        let caller = caller.map(|profile| profile.caller_id_number.clone()).unwrap_or_default();
        self.modify(uuid, |channel| {
            let variables = &mut channel.variables;
            variables.set("transfer_fallback_extension", caller);
            variables.set("endpoint_disposition", "BLIND_TRANSFER");
        });
        let (from, to) = (self.address_of(uuid), format!("<sip:{number}@127.0.0.1:5080>"));
        self.modify(&partner, |channel| {
            channel.variables.set("sip_h_Referred-By", from);
            channel.variables.set("sip_refer_to", to);
        });
        self.transfer(&partner, number, "XML", "");
    }

    /// A leg's phone, as SIP writes it.
    fn address_of(&self, uuid: &str) -> String {
        let name = self.channels.get(uuid).map_or("", |channel| channel.name.as_str());
        format!("<sip:{}>", name.rsplit('/').next().unwrap_or_default())
    }

    /// The phone connects its partner to the other party of its call `other`: a REFER with
    /// `Replaces`.
    pub(crate) fn far_end_connects(&mut self, uuid: &Uuid, other: &Uuid) {
        if self.profile_of(uuid).is_set("disable-transfer") {
            return;
        }
        self.set_variable(uuid, "transfer_disposition", "recv_replace");
        let is_known = self.channels.get(other).is_some_and(|channel| channel.hangup.is_none());
        let (Some(partner), true) = (self.partner_of(uuid), is_known) else {
            // The other call is at a server that the switch does not know. What is deployed refuses
            // to call there.
            return self.set_variable(uuid, "endpoint_disposition", "ATTENDED_TRANSFER_ERROR");
        };
        self.set_variable(uuid, "refer_uuid", &**other);
        self.set_variable(other, "transfer_disposition", "replaced");
        if let Some(attempt) = self.attempt_of(other) {
            self.set_variable(other, "transfer_to", format!("satt:{partner}"));
            self.set_variable(other, "endpoint_disposition", "ATTENDED_TRANSFER");
            self.dial_for(other, attempt, &partner);
            self.hold_for(&partner, other);
            return self.hang_up(other, Cause::NORMAL_CLEARING, HungUpBy::Switch);
        }
        match self.partner_of(other) {
            Some(third) => {
                self.set_variable(&third, "transfer_disposition", "bridge");
                self.set_variable(uuid, "transfer_to", format!("att:{third}"));
                self.bridge_channels(&partner, &third);
                self.set_variable(other, "endpoint_disposition", "ATTENDED_TRANSFER");
                self.set_variable(other, "park_timeout", "2:attended_transfer");
                self.modify(other, |channel| {
                    // Otherwise it ends with its bridge.
                    let hangs_up = channel.variables.is_true("hangup_after_bridge");
                    if channel.outbound || !channel.is_answered() || !hangs_up {
                        channel.next = Some(Next::Park);
                        channel.next_state = State::Park;
                    }
                });
                self.make_runnable(other);
            }
            None => {
                // The other call is with an application: the partner starts it from the beginning,
                // unless the application has left other instructions.
                let number =
                    self.channels.get(other).map(|channel| channel.destination().to_owned());
                match self.variable(other, "inline_destination") {
                    Some(actions) => self.transfer(&partner, &actions, "inline", ""),
                    None => self.transfer(&partner, &number.unwrap_or_default(), "XML", ""),
                };
                self.hang_up(other, Cause::named("ATTENDED_TRANSFER"), HungUpBy::Switch);
            }
        }
    }

    /// Lets somebody wait, with music if there is any, until the attempt of `originator` ends.
    fn hold_for(&mut self, held: &Uuid, originator: &Uuid) {
        let profile = self.channels.get(originator).and_then(|channel| channel.profile.as_ref());
        let callee = profile.map(|profile| {
            [&profile.destination_number, &profile.callee_id_name, &profile.callee_id_number]
                .map(Clone::clone)
        });
        let [number, callee_name, callee_number] = callee.unwrap_or_default();
        self.modify(held, |channel| {
            for (name, value) in [
                ("att_xfer_kill_uuid", &**originator),
                ("att_xfer_destination_number", &number),
                ("att_xfer_callee_id_name", &callee_name),
                ("att_xfer_callee_id_number", &callee_number),
            ] {
                channel.variables.set(name, value);
            }
        });
        let music = self.variable(held, "hold_music").filter(|music| music != "silence");
        let waits = match music {
            Some(music) => format!("m:\":endless_playback:{music}\"park"),
            None => "park".to_owned(),
        };
        self.transfer(held, &waits, "inline", "");
    }
}
