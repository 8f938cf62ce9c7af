//! Phones and other SIP devices.

use serde_json::Value;

use crate::{ComboKey, Entries, Fields, List, Settings, User, view, words};

/// A desk phone, a softphone or a PBX that registers.
#[derive(Clone, Copy, Debug)]
pub struct Device<'a> {
    /// The document's ID.
    pub id: &'a str,
    /// The document.
    pub fields: &'a Fields,
}

impl<'a> Device<'a> {
    /// Views a document.
    pub fn new(id: &'a str, fields: &'a Fields) -> Self {
        Self { id, fields }
    }

    /// The settings that devices, users and accounts have in common.
    pub fn settings(self) -> Settings<'a> {
        Settings { kind: "device", id: self.id, fields: self.fields }
    }

    /// The username that it registers with; none if it does not authenticate by password.
    pub fn login(self) -> Option<&'a str> {
        self.sip_username().filter(|_| self.sip_method() == "password")
    }

    /// Whether its calls need SRTP.
    pub fn requires_encryption(self) -> bool {
        self.encryption_choice() == Some(true)
    }

    /// Its own zone, or else its owner's; none for the main zone. A hot desk's guest does not
    /// count, who may be visiting from another site.
    pub fn zone(self, owner: Option<User<'a>>) -> Option<&'a str> {
        self.settings().zone().or_else(|| owner?.settings().zone())
    }

    /// The switches where it is registered, in the order in which calls try them.
    pub fn switches(self) -> Vec<&'a str> {
        let first = self.last_switch();
        let all = first.into_iter().chain(self.sightings().keys().filter(|it| Some(*it) != first));
        all.filter(|it| self.sightings().get(it) != Some(false)).collect()
    }

    /// The ID of the user who is hot desking there.
    pub fn guest_id(self) -> Option<&'a str> {
        self.guests().keys().next()
    }

    /// The ID of its current user: the guest, or else the owner.
    pub fn user_id(self) -> Option<&'a str> {
        self.guest_id().or_else(|| self.owner_id())
    }
}

view! {
    impl Device {
        /// Its name.
        name: &'a str = "name";
        /// The user that it belongs to.
        owner_id: Option<&'a str> = "owner_id";
        /// Who is hot desking there, by user ID.
        guests: Entries<'a, &'a Value> = "hotdesk.users";
        /// Such as `softphone`.
        device_type: &'a str = "device_type" or "sip_device";
        /// Its MAC address, as it was entered.
        mac_address: Option<&'a str> = "mac_address";
        /// Its SIP username.
        sip_username: Option<&'a str> = "sip.username";
        /// Its SIP password, usually sealed.
        sip_password: Option<&'a Value> = "sip.password";
        /// How it authenticates. With any other word than the default, it cannot register.
        sip_method: &'a str = "sip.method" or "password";
        /// Its address, if it authenticates by IP.
        sip_ip: Option<&'a str> = "sip.ip";
        /// What it expects in the request URI.
        invite_format: InviteFormat = "sip.invite_format" or InviteFormat::Contact;
        /// How long its registrations last.
        expire_seconds: Option<u64> = "sip.expire_seconds";
        /// The switch where it last arrived.
        last_switch: Option<&'a str> = "pvt_switch";
        /// For each switch that has seen it, whether it is still there.
        sightings: Entries<'a, bool> = "pvt_switches";
        /// Its status as an agent, by the ID of the queue.
        queue_logins: Entries<'a, crate::AgentLogin<'a>> = "pvt_queues";
        /// Whether its calls need SRTP, if that was chosen either way.
        encryption_choice: Option<bool> = "media.encryption.enforce_security";
        /// Whether it uses Opus even if the switch has to transcode.
        prefers_opus: bool = "media.prefer_opus";
        /// Whether the switch leaves hold to it, as it does to a trunk.
        has_own_hold_music: bool = "media.own_hold_music";
        /// Whether it gets MWI without a subscription.
        wants_unsolicited_mwi: bool = "mwi_unsolicited_updates" or true;
        /// Its make, for provisioning.
        brand: Option<&'a str> = "provision.endpoint_brand";
        /// Its model, for provisioning.
        model: Option<&'a str> = "provision.endpoint_model";
        /// Its programmable keys, by number.
        combo_keys: Entries<'a, ComboKey<'a>> = "provision.combo_keys";
        /// An admin's own lines for its configuration.
        own_lines: List<'a, &'a str> = "provision.lines";
        /// The password of its web page and its menu, usually sealed.
        admin_password: Option<&'a Value> = "provision.password";
        /// Its own provisioning key, sealed.
        provisioning_secret: Option<&'a Value> = "provision.secret";
        /// When it got that key, in Unix milliseconds.
        provisioned_ms: Option<u64> = "provision.since_ms";
    }
}

words! {
    /// The user part of the request URI in calls to a device.
    pub enum InviteFormat {
        Contact = "contact",
        Username = "username",
        E164 = "e164",
        Npan = "npan",
        OneNpan = "1npan",
        Route = "route",
    }
}
