//! SIP trunks: the documents of type `resource`, which the command line calls carriers.

use serde_json::Value;

use crate::fields::{Fields, flag, is_enabled, list, nonempty, number, object, text, texts};
use crate::{Entries, List, Read, Registration, view};

/// A SIP trunk to a carrier or another PBX.
#[derive(Clone, Copy, Debug)]
pub struct Trunk<'a> {
    /// The document's ID.
    pub id: &'a str,
    /// The document.
    pub fields: &'a Fields,
}

impl<'a> Trunk<'a> {
    /// The weight of a trunk that has none.
    pub const USUAL_WEIGHT: u64 = 50;

    /// Views a document.
    pub fn new(id: &'a str, fields: &'a Fields) -> Self {
        Self { id, fields }
    }

    /// Whether it is in service.
    pub fn is_enabled(self) -> bool {
        is_enabled(self.fields)
    }

    /// Its display name.
    pub fn name(self) -> &'a str {
        nonempty(self.fields, "name").unwrap_or(self.id)
    }

    /// The ID of the account that it belongs to.
    pub fn owner_id(self) -> Option<&'a str> {
        nonempty(self.fields, "pvt_account_id")
    }

    /// The country whose number formats it expects, if that is not the caller's.
    pub fn country(self) -> Option<&'a str> {
        nonempty(self.fields, "country")
    }

    /// Whether it is not only for SMS. One that is does not make its account the seller of calls.
    pub fn takes_calls(self) -> bool {
        self.smpp().is_none() || self.gateways().next().is_some()
    }

    /// Whether its settings give it to this switch.
    pub fn is_for(self, switch: &str) -> bool {
        self.switches().next().is_none() || self.switches().any(|name| name == switch)
    }

    /// Whether it is marked for emergency calls.
    pub fn takes_emergency_calls(self) -> bool {
        flag(self.fields, "emergency") == Some(true)
    }

    /// Further SIP statuses after which the next gateway is tried.
    pub fn failover_codes(self) -> impl Iterator<Item = u64> + use<'a> {
        list(self.fields, "next_codes").iter().filter_map(Value::as_u64)
    }

    /// Further SIP statuses that end the call.
    pub fn final_codes(self) -> impl Iterator<Item = u64> + use<'a> {
        list(self.fields, "final_codes").iter().filter_map(Value::as_u64)
    }

    /// Its rank: lower weights are tried first.
    pub fn weight(self) -> Option<u64> {
        number(self.fields, "weight_cost")
    }

    /// Patterns for the numbers that it takes. Without any, it takes all.
    pub fn rules(self) -> impl Iterator<Item = &'a str> {
        texts(self.fields, "rules")
    }

    /// The same for caller IDs.
    pub fn caller_id_rules(self) -> impl Iterator<Item = &'a str> {
        texts(self.fields, "cid_rules")
    }

    /// Whether it takes a call that asks for these flags.
    pub fn matches_flags(self, wanted: &[&str]) -> bool {
        if wanted.is_empty() {
            return flag(self.fields, "require_flags") != Some(true);
        }
        wanted.iter().all(|wanted| texts(self.fields, "flags").any(|own| own == *wanted))
    }

    /// Its settings for a number class.
    pub fn classifier(self, class: &str) -> Option<Classifier<'a>> {
        object(object(self.fields, "classifiers")?, class).map(Classifier)
    }

    /// By how many percent the price must exceed its cost; none if calls may make a loss.
    pub fn required_margin(self) -> Option<u64> {
        (flag(self.fields, "allow_loss") != Some(true))
            .then(|| number(self.fields, "margin_percent").unwrap_or(0))
    }

    /// The maximum number of concurrent calls; 0 if unlimited.
    pub fn concurrent_calls(self) -> u64 {
        number(self.fields, "calls").unwrap_or(0)
    }

    /// Its CPS limit; 0 if unlimited.
    pub fn calls_per_second(self) -> u64 {
        number(self.fields, "calls_per_second").unwrap_or(0)
    }

    /// The kind of caller ID that it wants, such as `internal`.
    pub fn caller_id_type(self) -> Option<&'a str> {
        nonempty(object(self.fields, "caller_id_options")?, "type")
    }

    /// The only caller ID that it accepts, if it has one.
    pub fn fixed_caller_id(self) -> Option<&'a str> {
        nonempty(self.fields, "caller_id_number")
    }

    /// Whether forwarded calls get a `Diversion` header.
    pub fn wants_diversion(self) -> bool {
        flag(self.fields, "diversion") != Some(false)
    }

    /// What it wants in `P-Asserted-Identity`.
    pub fn asserted_identity(self) -> AssertedIdentity<'a> {
        match text(self.fields, "asserted_identity") {
            "" => AssertedIdentity::Account,
            "caller" => AssertedIdentity::Caller,
            number => AssertedIdentity::Fixed(number),
        }
    }

    /// Its outbound rewrite rules under one name. Kazoo allows a list, or one rule alone.
    pub fn outbound_formatters(self, name: &str) -> impl Iterator<Item = Formatter<'a>> + use<'a> {
        let all = match self.formatters().get(name) {
            Some(Value::Array(rules)) => &rules[..],
            one => one.map(std::slice::from_ref).unwrap_or_default(),
        };
        all.iter().filter_map(Formatter::read).filter(|rule| rule.direction() != "inbound")
    }

    /// Its gateways in order, including the disabled ones.
    pub fn gateways(self) -> impl Iterator<Item = Gateway<'a>> {
        let all = list(self.fields, "gateways").iter().map(Value::as_object).enumerate();
        all.filter_map(move |(index, fields)| Some(Gateway { trunk: self, index, fields: fields? }))
    }

    /// Whether calls start at a random gateway instead of the first.
    pub fn balances_load(self) -> bool {
        text(self.fields, "gateway_strategy") == "random"
    }
}

view! {
    impl Trunk {
        /// The rate deck with its costs.
        ratedeck_id: Option<&'a str> = "ratedeck_id";
        /// The switches that use it; all if there are none.
        switches: List<'a, &'a str> = "switches";
        /// Which of them register it, if that was chosen.
        registration: Option<Registration> = "registration";
        /// The addresses, networks and servers that the operator trusts without a registration.
        trusted_addresses: List<'a, &'a str> = "pvt_addresses";
        /// The host names whose DNS records the operator trusts.
        trusted_names: List<'a, &'a str> = "pvt_trusted_names";
        /// The servers that have accepted a registration. `SERVER ADDRESS` says where a name did.
        verified_servers: List<'a, &'a str> = "pvt_verified_servers";
        /// The host names that their TLS certificates cover only by a wildcard.
        wildcard_names: List<'a, &'a str> = "pvt_wildcard_names";
        /// The only place in an INVITE that has the DID: `Request-URI`, or a header.
        did_source: Option<&'a str> = "did_source";
        /// The extension for inbound calls that match no callflow.
        default_destination: Option<&'a str> = "default_destination";
        /// Whether only allowed SIP headers cross between it and other legs.
        filters_headers: bool = "filter_headers";
        /// Those that an admin has allowed.
        allowed_headers: List<'a, &'a str> = "allowed_headers";
        /// Its rewrite rules, by what they rewrite.
        formatters: Entries<'a, &'a Value> = "formatters";
        /// Its settings by number class.
        classifiers: Entries<'a, &'a Value> = "classifiers";
        /// Its SMSC.
        smpp: Option<Smpp<'a>> = "smpp";
    }
}

view! {
    /// A rule that rewrites a number.
    pub struct Formatter {
        /// The calls that it is for.
        direction: &'a str = "direction";
        /// The numbers that it applies to, and the part to keep.
        regex: Option<&'a str> = "regex";
        /// Replaces the whole number.
        value: Option<&'a str> = "value";
        /// Goes before the part that is kept.
        prefix: &'a str = "prefix";
        /// Goes after it.
        suffix: &'a str = "suffix";
    }
}

view! {
    /// A carrier's SMSC.
    pub struct Smpp {
        /// Its host name or IP address.
        server: &'a str = "server";
        /// Its port.
        port: Option<u64> = "port";
        /// Whether the connection is encrypted.
        uses_tls: bool = "tls";
        /// The login.
        system_id: &'a str = "system_id";
        /// The password, sealed.
        password: Option<&'a Value> = "password";
        /// What the carrier wants in that field of a bind.
        system_type: &'a str = "system_type";
        /// What `data_coding` 0 means there: `gsm` or `latin1`.
        default_alphabet: &'a str = "default_alphabet";
        /// How many parts it takes in a second, if that is known.
        parts_per_second: Option<u64> = "parts_per_second";
    }
}

/// Whose number a trunk wants in `P-Asserted-Identity`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AssertedIdentity<'a> {
    /// The account's own, also on forwarded calls.
    Account,
    /// The original caller's.
    Caller,
    /// Always this one.
    Fixed(&'a str),
}

/// A trunk's settings for one number class.
#[derive(Clone, Copy, Debug)]
pub struct Classifier<'a>(&'a Fields);

impl Classifier<'_> {
    /// Whether the trunk takes this class.
    pub fn is_enabled(self) -> bool {
        is_enabled(self.0)
    }

    /// The trunk's weight for this class.
    pub fn weight(self) -> Option<u64> {
        number(self.0, "weight_cost")
    }

    /// Adds the class's prefix and suffix to a number.
    pub fn affix(self, number: &str) -> String {
        affix(self.0, number)
    }
}

/// One SIP server of a trunk.
#[derive(Clone, Copy, Debug)]
pub struct Gateway<'a> {
    /// Its trunk.
    pub trunk: Trunk<'a>,
    /// Its position in the trunk's list, from 0.
    pub index: usize,
    /// Its entry in that list.
    pub fields: &'a Fields,
}

view! {
    impl Gateway {
        /// Its host name or IP address.
        server: &'a str = "server";
        /// Its port.
        port: Option<u64> = "port";
        /// The login.
        username: Option<&'a str> = "username";
        /// The password, sealed.
        password: Option<&'a Value> = "password";
        /// Its SIP domain, if that is not the server.
        realm: Option<&'a str> = "realm";
        /// Whether `Contact` has the username instead of the gateway's name.
        has_login_in_contact: bool = "login_in_contact";
    }
}

impl<'a> Gateway<'a> {
    /// Whether both it and its trunk are in service.
    pub fn is_enabled(self) -> bool {
        self.trunk.is_enabled() && is_enabled(self.fields)
    }

    /// Its name on the switch, if the operator has configured it there by hand.
    pub fn custom_name(self) -> Option<&'a str> {
        texts(self.trunk.fields, "pvt_gateways").nth(self.index)
    }

    /// The format of the called number, such as `strip_plus`.
    pub fn number_format(self) -> &'a str {
        nonempty(self.fields, "invite_format").unwrap_or("e164")
    }

    /// Adds its tech prefix and suffix to a number.
    pub fn affix(self, number: &str) -> String {
        affix(self.fields, number)
    }

    /// The format of the caller ID; none to send it as it is.
    pub fn caller_id_format(self) -> Option<&'a str> {
        nonempty(self.fields, "caller_id_format")
    }

    /// The kind of caller ID that it wants, or else its trunk.
    pub fn caller_id_type(self) -> Option<&'a str> {
        nonempty(self.fields, "caller_id_type").or_else(|| self.trunk.caller_id_type())
    }

    /// The longest post-dial delay, in seconds.
    pub fn progress_timeout(self) -> Option<u64> {
        number(self.fields, "progress_timeout")
            .or_else(|| number(self.trunk.fields, "grace_period"))
    }

    /// The codecs to offer; none for the switch's default.
    pub fn codecs(self) -> impl Iterator<Item = &'a str> {
        texts(self.fields, "codecs")
    }

    /// The headers that it adds to outbound calls. Kazoo has them in `out`, or directly.
    pub fn headers(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let all = object(self.fields, "custom_sip_headers");
        let lists = all.into_iter().chain(all.and_then(|all| object(all, "out")));
        let headers = lists.flatten().filter(|(_, value)| !value.is_object());
        headers.map(|(name, value)| (name.as_str(), value.as_str().unwrap_or_default()))
    }

    /// The domains for SIP URIs in headers, best first.
    pub fn domains(self) -> impl Iterator<Item = &'a str> {
        ["from_uri_realm", "realm", "server"]
            .into_iter()
            .filter_map(move |name| nonempty(self.fields, name))
    }
}

fn affix(fields: &Fields, number: &str) -> String {
    format!("{}{number}{}", text(fields, "prefix"), text(fields, "suffix"))
}
