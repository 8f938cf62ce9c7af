//! A phone's directory entry for FreeSWITCH.

use fipple_callflow::{lamp, queue_recording};
use fipple_model::{Account, Device, Fields, InviteFormat, Party, User};
use fipple_protocol::{Inert, inert};

use super::admission::leg_variables;
use super::routes::Route;
use super::tickets::{self, ticket};

/// The dialplan context in which the calls of phones begin: see `deploy/freeswitch/phones.xml`.
const CONTEXT: &str = "fipple_phones";

/// The parameter that says how to call a phone.
pub(super) const DIAL_STRING: &str = "dial-string";

/// The variable with which the switch insists on SRTP.
const SECURE_MEDIA: &str = "rtp_secure_media";

/// A device and the documents that it inherits settings from.
pub(super) struct Phone<'a> {
    pub(super) account: Account<'a>,
    /// Its current user.
    pub(super) user: Option<User<'a>>,
    pub(super) device: Device<'a>,
}

/// The name under which the switch keeps the registrations of a device. No other device has it. So
/// nobody can register as someone else, whatever the phone writes into its `To` header. None if the
/// switch could misread one of the IDs.
pub fn registered_name(account: &str, device: &str) -> Option<String> {
    let fits = |id: &str| is_name(id) && !id.contains('@');
    (fits(account) && fits(device)).then(|| format!("{device}*{account}"))
}

/// The account and the device of a registration.
pub fn device_of_registration(name: &str) -> Option<(&str, &str)> {
    name.split_once('*').map(|(device, account)| (account, device))
}

/// The username that a device registers with; none if it cannot register.
pub(super) fn name_of_device(device: &Fields) -> Option<&str> {
    Device::new("", device).login().filter(|name| is_name(name) && !name.ends_with('.'))
}

/// Whether a username or realm has only characters that the switch leaves as they are.
pub(super) fn is_name(text: &str) -> bool {
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"+@.-_".contains(&byte);
    !text.is_empty() && text.len() <= 253 && text.bytes().all(fits)
}

/// What the switch expands to the dial strings of a phone's registrations. `phones.xml` sets the
/// prefix, with which `fipple_contacts.lua` checks them.
fn contacts(name: &str) -> Inert {
    inert!("${{expand(${{fipple_contacts_prefix}}sofia_contact */{})}}", name)
}

/// What the switch gets in place of a password.
pub(super) fn a1_hash((user, realm): (&str, &str), password: &str) -> String {
    format!("{:x}", md5::compute(format!("{user}:{realm}:{password}")))
}

impl Phone<'_> {
    /// Whether the account, the user and the device are all enabled.
    pub(super) fn is_enabled(&self) -> bool {
        self.party().is_enabled()
    }

    fn party(&self) -> Party<'_> {
        Party { device: Some(self.device), user: self.user, account: self.account }
    }

    /// The networks from which the phone may register, if they are limited. The switch takes what
    /// has no `/` for the name of a list.
    fn networks(&self) -> Option<String> {
        let networks = self.party().networks()?.map(|network| {
            let length = if network.contains(':') { "/128" } else { "/32" };
            format!("{network}{}", if network.contains('/') { "" } else { length })
        });
        Some(networks.collect::<Vec<_>>().join(","))
    }

    /// The address that lamps watch, if somebody has chosen one. Otherwise, the switch takes the
    /// phone's own.
    fn lamp(&self) -> Option<String> {
        self.party().presence_id()?;
        let lamp =
            lamp(self.device.fields, self.user.map(|user| user.fields), self.account.realm());
        lamp.map(|address| Inert::token(&address).into())
    }

    /// The variables that the phone's calls carry.
    pub(super) fn variables(&self) -> Vec<(&'static str, String)> {
        let (party, user) = (self.party(), self.user.map(|user| user.fields));
        let set = |text: Inert| Some(String::from(text)).filter(|text| !text.is_empty());
        let name = set(Inert::name(&party.internal_name()));
        // A phone could write any number into its From header.
        let username = || set(Inert::number(name_of_device(self.device.fields)?));
        let number = set(Inert::number(party.caller_id("internal").number)).or_else(username);
        let optional = [
            ("effective_caller_id_name", name.clone()),
            ("effective_caller_id_number", number.clone()),
            // Each step that dials overwrites the two above.
            ("fipple_party_name", name),
            ("fipple_party_number", number),
            ("fipple_user", self.user.and_then(|user| set(Inert::token(user.id)))),
            ("emergency_caller_id_name", set(Inert::name(party.emergency_caller_name()))),
            (
                "emergency_caller_id_number",
                party.callback_number().map(Inert::number).and_then(set),
            ),
            (
                "fipple_emergency_gateway",
                party.emergency_gateway().filter(|name| is_name(name)).map(str::to_owned),
            ),
            ("timezone", party.timezone().map(Inert::token).and_then(set)),
            ("presence_id", self.lamp()),
            ("fipple_own_hold", self.device.has_own_hold_music().then(|| "true".to_owned())),
            ("fipple_prefers_opus", self.device.prefers_opus().then(|| "true".to_owned())),
            (SECURE_MEDIA, self.device.requires_encryption().then(|| "mandatory".to_owned())),
            (
                "fipple_call_recording",
                queue_recording(self.device.fields, user, self.account.fields),
            ),
        ];
        let fixed = [
            ("fipple_account", self.account.id.to_owned()),
            ("fipple_device", self.device.id.to_owned()),
            ("user_context", CONTEXT.to_owned()),
            ("force_transfer_context", CONTEXT.to_owned()),
            // If the bridge of a phone on hold ends late, FreeSWITCH hangs up the held party, even
            // after a transfer (`switch_ivr_bridge.c`). This way, only one that is left alone ends.
            ("hold_hangup_xfer_exten", "hangup:inline".to_owned()),
            // mod_sofia would send display updates only to the brands that it knows.
            ("update_ignore_ua", "true".to_owned()),
            // mod_voicemail would look for a mailbox of its own each time that the phone registers.
            ("send-message-query-on-register", "false".to_owned()),
        ];
        let optional = optional.into_iter().filter_map(|(name, value)| Some((name, value?)));
        fixed.into_iter().chain(optional).collect()
    }

    /// How a switch calls the phone: here, or at another switch.
    fn dial_string(&self, elsewhere: Option<Route>, ticket: &str) -> Option<String> {
        let name = registered_name(self.account.id, self.device.id)?;
        let lamp = self.lamp().map(|lamp| format!("presence_id={lamp}"));
        let srtp = self.device.requires_encryption().then(|| format!("{SECURE_MEDIA}=mandatory"));
        let variables = lamp.iter().cloned().chain(srtp).collect::<Vec<_>>().join(",");
        let here = if variables.is_empty() { variables } else { format!("{{{variables}}}") };
        let Some(route) = elsewhere else {
            return Some(here + &self.addressed(contacts(&name).into()));
        };
        let realm = Some(self.account.realm()).filter(|realm| is_name(realm));
        let mut variables = Vec::from_iter(lamp);
        variables.extend(leg_variables(name_of_device(self.device.fields).zip(realm), ticket));
        variables.extend(self.called_number().map(|it| format!("sip_h_X-fipple-number={it}")));
        Some(route.dial_string(&name, &variables.join(","), &here))
    }

    /// What the switch turns into the number that was called, if the device needs it: a telephone
    /// system has many.
    fn called_number(&self) -> Option<String> {
        let digits = match self.device.invite_format() {
            InviteFormat::E164 => r"^(\+?[0-9*#]{1,36})$",
            InviteFormat::OneNpan => r"^\+?([0-9*#]{1,36})$",
            InviteFormat::Npan => r"^(?:\+?1(?=[0-9]{10}$))?\+?([0-9*#]{1,36})$",
            _ => return None,
        };
        Some(format!("${{regex(${{destination_number}}|{digits}|%1|n)}}"))
    }

    /// The contact of a device, with that number in place of its user.
    fn addressed(&self, contact: String) -> String {
        let Some(number) = self.called_number() else { return contact };
        // The colon keeps the digits apart from `%1`.
        format!("${{regex({contact}|^(.*):[^:@]+(@.*)$|%1:{number}%2)}}")
    }

    /// The parameters for the switch itself; none if it cannot keep such a device. `login` is the
    /// username and the realm, as the phone spells them. `elsewhere` is the way to other
    /// switches, if the phone may be there.
    pub(super) fn parameters(
        &self,
        login: (&str, &str),
        password: &str,
        elsewhere: Option<Route>,
    ) -> Option<Vec<(&'static str, String)>> {
        let name = registered_name(self.account.id, self.device.id)?;
        let ticket = ticket(&name, password);
        let seconds = self.device.expire_seconds();
        let mut parameters = vec![
            // An MD5 hash: it works only while the profile leaves the RFC 8760 algorithms unset.
            ("a1-hash", a1_hash(login, password)),
            // Without this, an entry that has lost its hash would let anyone in.
            ("allow-empty-password", "false".to_owned()),
            (DIAL_STRING, self.dial_string(elsewhere, &ticket)?),
            (tickets::PARAMETER, format!("{name}:{ticket}")),
            ("sip-force-extension", name),
        ];
        parameters.extend(seconds.map(|seconds| ("sip-force-expires", seconds.to_string())));
        parameters.extend(self.networks().map(|networks| ("auth-acl", networks)));
        Some(parameters)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn fields(value: Value) -> Fields {
        value.as_object().unwrap().clone()
    }

    #[test]
    fn a_phone_that_must_encrypt_does_so_in_both_directions() {
        let device = fields(json!({ "media": { "encryption": { "enforce_security": true } } }));
        let phone = Phone {
            account: Account::new("a", fipple_model::no_fields()),
            user: None,
            device: Device::new("d", &device),
        };
        assert!(phone.variables().contains(&(SECURE_MEDIA, "mandatory".to_owned())));
        assert!(phone.dial_string(None, "").unwrap().starts_with("{rtp_secure_media=mandatory}"));
    }

    #[test]
    fn flags_and_numbers_may_be_text_and_inherit_is_no_time_zone() {
        let account = fields(json!({ "timezone": "America/Chicago" }));
        let device = fields(json!({
            "timezone": "inherit", "sip": { "expire_seconds": "90" },
            "media": { "encryption": { "enforce_security": "true" } },
        }));
        let phone = Phone {
            account: Account::new("a", &account),
            user: None,
            device: Device::new("d", &device),
        };
        assert!(phone.variables().contains(&(SECURE_MEDIA, "mandatory".to_owned())));
        assert!(phone.variables().contains(&("timezone", "America/Chicago".to_owned())));
        let parameters = phone.parameters(("101", "acme.example"), "secret", None).unwrap();
        assert!(parameters.contains(&("sip-force-expires", "90".to_owned())));
    }

    #[test]
    fn settings_come_from_the_device_then_its_user_then_the_account() {
        let account = fields(json!({
            "timezone": "America/Chicago", "pvt_emergency_gateway": "boston",
            "caller_id": { "external": { "name": "Acme", "number": "+13125550100" } },
        }));
        let owner = fields(json!({ "first_name": "Ada", "last_name": "O'Brien ${x}\r\n" }));
        let device = fields(json!({
            "timezone": "Europe/Berlin", "sip": { "username": "101" },
            "caller_id": { "external": { "name": "" } },
        }));
        let phone = Phone {
            account: Account::new("a", &account),
            user: Some(User::new("u", &owner)),
            device: Device::new("d", &device),
        };
        let variables = phone.variables();
        let value = |name: &str| {
            variables.iter().find(|(known, _)| *known == name).map(|(_, value)| value.as_str())
        };
        assert_eq!(value("timezone"), Some("Europe/Berlin"));
        assert_eq!(value("effective_caller_id_name"), Some("Ada O%27Brien %24(x)"));
        assert_eq!(value("effective_caller_id_number"), Some("101"));
        assert_eq!(value("emergency_caller_id_name"), Some("Acme"));
        assert_eq!(value("emergency_caller_id_number"), Some("+13125550100"));
        assert_eq!(value("fipple_emergency_gateway"), Some("boston"));
        assert_eq!((value("fipple_account"), value("fipple_device")), (Some("a"), Some("d")));
    }

    #[test]
    fn only_devices_with_an_ordinary_username_and_a_password_register() {
        let name = |sip: Value| name_of_device(&fields(json!({ "sip": sip }))).map(str::to_owned);
        assert_eq!(name(json!({ "username": "Desk-1" })).as_deref(), Some("Desk-1"));
        for sip in [
            json!({}),
            json!({ "username": "" }),
            json!({ "username": "10." }),
            json!({ "username": "a b" }),
            json!({ "username": "a\"/><param" }),
            json!({ "username": "101", "method": "ip" }),
        ] {
            assert_eq!(name(sip.clone()), None, "{sip}");
        }
    }

    #[test]
    fn the_hash_is_the_one_that_phones_compute() {
        let empty = Fields::new();
        let phone = Phone {
            account: Account::new("a", &empty),
            user: None,
            device: Device::new("d", &empty),
        };
        // printf '101:acme.example:secret' | md5sum
        let expected = ("a1-hash", "0359e11c19ec37536cf1b00883c9d1ec".to_owned());
        let parameters = phone.parameters(("101", "acme.example"), "secret", None).unwrap();
        assert_eq!(parameters[0], expected);
        assert!(!parameters.iter().any(|(name, _)| *name == "auth-acl"));
        let lists = json!({ "access_lists": { "cidrs": ["192.0.2.0/24", "198.51.100.7"] } });
        let limited = fields(lists);
        let phone = Phone { account: Account::new("a", &limited), ..phone };
        let parameters = phone.parameters(("101", "acme.example"), "secret", None).unwrap();
        assert!(parameters.contains(&("auth-acl", "192.0.2.0/24,198.51.100.7/32".to_owned())));
        assert!(!parameters.iter().any(|(_, value)| value.contains("secret")));
        let system = fields(json!({ "sip": { "invite_format": "e164" } }));
        let phone = Phone { device: Device::new("d", &system), ..phone };
        let expected = r"${regex(${expand(${fipple_contacts_prefix}sofia_contact */d*a)}|^(.*):[^:@]+(@.*)$|%1:${regex(${destination_number}|^(\+?[0-9*#]{1,36})$|%1|n)}%2)}";
        assert_eq!(phone.dial_string(None, "").as_deref(), Some(expected));
        let far = phone.dial_string("192.0.2.2:5080".parse().ok().map(Route::Direct), "").unwrap();
        assert!(far.contains(",sip_h_X-fipple-number=${regex(${destination_number}|"), "{far}");
        assert_eq!(device_of_registration("d*a"), Some(("a", "d")));
        assert_eq!(registered_name("a", "d").as_deref(), Some("d*a"));
        assert_eq!(registered_name("a b", "d"), None);
    }
}
