//! Refuses new values that are well formed, but could have no effect beside the account's other
//! documents.

use fipple_base::hex::mac;
use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_callflow::{is_for_applications, is_for_twilio};
use fipple_cluster::{
    APPLICATIONS_FORMAT, CALLER_ID_FORMAT, PERMANENT_AGENTS_FORMAT, SIP_SETTINGS_FORMAT,
    SPEECH_FORMAT,
};
use fipple_model::{CallForward, Conference, Device, Document, Fields, Principal, Queue, Trunk};

use super::compat::{needs_speech, new_transcription_service, sip_settings, unsupported_step};
use super::types::{API_KEY, CALLFLOW, SPEECH};
use super::{Accounts, Place, Problems, Rejection, Scrutiny};
use crate::followed::{Keys, holders};

/// What is on for a new trunk, once all members have the format.
const NEW_TRUNK_FLAGS: [(&str, u32); 2] =
    [("filter_headers", SIP_SETTINGS_FORMAT), ("pass_caller_id", CALLER_ID_FORMAT)];

/// What a dry run calls its claims of MAC addresses.
pub(super) const MAC_INDEX: &str = "mac_address";

pub(super) fn mac_of(device: &Fields) -> Option<String> {
    mac(Device::new("", device).mac_address()?)
}

/// Users have the same field as devices.
fn forward_of(party: &Fields) -> Option<&str> {
    Device::new("", party).settings().forwarding().map(CallForward::number)
}

impl Accounts {
    /// A default in the schema would change existing trunks too.
    pub(super) fn preset_new_trunk(&self, place: Place<'_>, fields: &mut Fields) {
        if place.kind.name != "resource" {
            return;
        }
        for (name, format) in NEW_TRUNK_FLAGS {
            if self.documents().members_behind(format).is_empty() {
                fields.entry(name).or_insert(true.into());
            }
        }
    }

    pub(super) async fn check_effects(
        &self,
        place: Place<'_>,
        before: &Fields,
        after: &Fields,
    ) -> Result<(), Error> {
        let refuse = |field, rule, why: Message| {
            Err(Rejection::Invalid(Problems::coded(field, rule, why)).into())
        };
        self.check_rule_format(place, before, after)?;
        self.check_transcription_format(place.id, [before, after])?;
        if let Some(number) = forward_of(after).filter(|it| Some(*it) != forward_of(before))
            && !number
                .chars()
                .all(|it| it.is_ascii_digit() || "+*#()-./".contains(it) || it.is_whitespace())
            && !self.has_callflow(place.account, number).await?
        {
            let why = "must be a phone number or an extension".into();
            return refuse("call_forward.number", "invalid", why);
        }
        self.check_queue_settings(place.kind.name, [before, after])?;
        if place.kind.name == "queue"
            && Queue(after).has_permanent_agents()
            && !Queue(before).has_permanent_agents()
            && let Some(node) = self.documents().members_behind(PERMANENT_AGENTS_FORMAT).first()
        {
            let why =
                message!("start or upgrade node {0} first: it could log these agents out", node);
            return refuse("permanent_agents", "invalid", why);
        }
        if let Some(scopes) = Principal(after).scopes().filter(|_| place.kind.name == API_KEY)
            && Principal(before).scopes().as_ref() != Some(&scopes)
        {
            if scopes.is_empty() {
                let why = message!("must be one of {0}", fipple_model::Scope::NAMES.join(", "));
                return refuse("scopes", "enum", why);
            }
            self.check_format(APPLICATIONS_FORMAT, "scopes")?;
        }
        let [had, has] = [before, after].map(|fields| sip_settings(place.kind.name, fields));
        if let Some(field) = has.into_iter().find(|it| !had.contains(it)) {
            self.check_format(SIP_SETTINGS_FORMAT, field)?;
        }
        self.check_caller_id_format(place.kind.name, [before, after])?;
        self.check_front_desk(place.kind.name, [before, after])?;
        let supervised = |user| fipple_model::Supervisor(user).queue_ids().map(Vec::from_iter);
        if supervised(after).is_some() && supervised(before).is_none() {
            self.check_format(fipple_cluster::OFFICES_FORMAT, "supervised_queues")?;
        }
        let waits = |fields| Conference(fields).waits_for_moderator();
        let for_applications = match place.kind.name {
            CALLFLOW => unsupported_step([before, after], is_for_applications),
            "conference" => (waits(after) && !waits(before)).then(|| "wait_for_moderator".into()),
            _ => None,
        };
        if let Some(path) = for_applications {
            self.check_format(APPLICATIONS_FORMAT, &path)?;
        }
        if place.kind.name == CALLFLOW
            && let Some(path) = unsupported_step([before, after], is_for_twilio)
        {
            self.check_format(fipple_cluster::TWILIO_FORMAT, &path)?;
        }
        let for_speech = match place.kind.name {
            CALLFLOW => unsupported_step([before, after], needs_speech),
            SPEECH => before.is_empty().then(|| "url".to_owned()),
            "vmbox" => new_transcription_service(before, after).then(|| "transcription_url".into()),
            _ => None,
        };
        if let Some(path) = for_speech {
            self.check_format(SPEECH_FORMAT, &path)?;
        }
        if place.kind.name == "resource" {
            let [old, new] = [before, after].map(|fields| Trunk::new("", fields));
            if let Some(number) = new.default_destination()
                && old.default_destination() != Some(number)
                && (number == "no_match" || !self.has_callflow(place.account, number).await?)
            {
                let why = message!("{0} is not an extension of this account", number);
                return refuse("default_destination", "invalid", why);
            }
        }
        Ok(())
    }

    /// Refuses a new MAC address that another device has.
    pub(super) async fn check_mac(
        &self,
        scrutiny: &Scrutiny,
        place: Place<'_>,
        [before, after]: [&Fields; 2],
    ) -> Result<(), Error> {
        let new = mac_of(after).filter(|new| mac_of(before).as_ref() != Some(new));
        let Some(new) = new.filter(|_| place.kind.name == "device") else { return Ok(()) };
        let first = |keys: &Keys| holders(keys, &new).next().cloned();
        let stored =
            match self.inner.macs.look(self.documents(), (place.account, ""), first).await? {
                Some(id) => self.entry(Place { id: &id, ..place }).await?,
                None => None,
            };
        let stored = stored.map(|other| Document(&other.fields()).name().to_owned());
        let Some(name) = stored.or_else(|| scrutiny.rehearsed().name_with(&(MAC_INDEX, new)))
        else {
            return Ok(());
        };
        let why = message!(
            "{0} has it, and a phone is provisioned with one line: let the second extension \
             ring that phone",
            name
        );
        Err(Rejection::Invalid(Problems::coded("mac_address", "unique", why)).into())
    }
}
