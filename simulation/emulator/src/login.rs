//! Authentication of phones, as in sofia: a phone repeats its request with a digest of its
//! password, the switch looks it up in the directory, and the phone gets the result.

use std::collections::BTreeMap;

use crate::channel::Uuid;
use crate::config::{DirectoryUser, InboundCall};
use crate::journal::Entry;
use crate::registrar::Phone;
use crate::switch::{Output, Switch};
use crate::time::Time;
use crate::xml_curl::{Asker, Found};

/// A phone's request, numbered by the switch and never used twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestId(pub u64);

/// The final reply to a phone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reply {
    /// The request.
    pub request: RequestId,
    /// The SIP status: 200 for a registration, 100 for a call that goes on, 403 for who may not log
    /// in, 503 for a call that the switch cannot take.
    pub status: u16,
    /// The call's channel.
    pub call: Option<Uuid>,
}

/// Requests whose phones are being looked up.
#[derive(Debug, Default)]
pub(crate) struct Logins {
    waiting: BTreeMap<RequestId, Login>,
    last: u64,
}

#[derive(Debug)]
struct Login {
    phone: Phone,
    digest: Digest,
    /// The call that the phone makes; none if it registers.
    call: Option<Box<InboundCall>>,
}

/// `Proxy-Authorization` or `Authorization` of a request.
#[derive(Debug)]
struct Digest {
    method: &'static str,
    uri: String,
    nonce: String,
    cnonce: String,
    response: String,
}

/// How often a nonce was used: phones ask for a new one each time.
const NONCE_COUNT: &str = "00000001";

fn md5(text: String) -> String {
    format!("{:x}", md5::compute(text))
}

impl Digest {
    fn new(
        phone: &Phone,
        method: &'static str,
        uri: String,
        nonce: String,
        cnonce: String,
    ) -> Self {
        let Phone { user, domain, password, .. } = phone;
        let mut digest = Self { method, uri, nonce, cnonce, response: String::new() };
        digest.response = digest.expected(&md5(format!("{user}:{domain}:{password}")));
        digest
    }

    /// The response of a phone whose user, realm and password have this hash (RFC 7616).
    fn expected(&self, hash: &str) -> String {
        let Self { method, uri, nonce, cnonce, .. } = self;
        let request = md5(format!("{method}:{uri}"));
        md5(format!("{hash}:{nonce}:{NONCE_COUNT}:{cnonce}:auth:{request}"))
    }

    fn is_right(&self, user: &DirectoryUser) -> bool {
        let own = || Some(md5(format!("{}:{}:{}", user.id, user.domain, user.param("password")?)));
        let hash = user.param("a1-hash").map(str::to_owned).or_else(own);
        hash.is_some_and(|hash| self.expected(&hash) == self.response)
    }
}

impl Switch {
    /// A phone registers with its password. What becomes of it, [`Output::Reply`] tells.
    pub fn log_in(&mut self, now: Time, phone: &Phone) -> RequestId {
        self.request(now, phone, None)
    }

    /// A phone calls, and logs in for it. What becomes of it, [`Output::Reply`] tells. The
    /// directory says who calls, and in which context the call begins.
    pub fn call_from(&mut self, now: Time, phone: &Phone, call: InboundCall) -> RequestId {
        self.request(now, phone, Some(Box::new(call)))
    }

    fn request(&mut self, now: Time, phone: &Phone, call: Option<Box<InboundCall>>) -> RequestId {
        self.advance(now);
        self.logins.last += 1;
        let id = RequestId(self.logins.last);
        let mut phone = phone.clone();
        phone.call_id = self.call_id(&phone);
        let (nonce, cnonce) = (self.random.uuid(), self.random.uuid());
        let called = call.as_ref().map(|call| call.destination_number.as_str());
        self.ledger.journal.add(|| Entry::Requested {
            request: id,
            user: phone.user.clone(),
            realm: phone.domain.clone(),
            number: called.map(str::to_owned),
        });
        let (method, uri) = match called {
            Some(number) => ("INVITE", format!("sip:{number}@{}", phone.domain)),
            None => ("REGISTER", format!("sip:{}", phone.domain)),
        };
        let digest = Digest::new(&phone, method, uri, nonce, cnonce);
        let port = phone.port.to_string();
        let to = called.unwrap_or(&phone.user);
        let question: Vec<(&str, &str)> = [
            ("action", Some("sip_auth")),
            ("sip_profile", Some("internal")),
            ("sip_user_agent", Some(&*phone.user_agent)),
            ("sip_auth_username", Some(&*phone.user)),
            ("sip_auth_realm", Some(&*phone.domain)),
            ("sip_auth_nonce", Some(&*digest.nonce)),
            ("sip_auth_uri", Some(&*digest.uri)),
            ("sip_contact_user", Some(&*phone.user)),
            ("sip_contact_host", Some(&*phone.ip)),
            ("sip_to_user", Some(to)),
            ("sip_to_host", Some(&*phone.domain)),
            ("sip_via_protocol", Some("udp")),
            ("sip_from_user", Some(&*phone.user)),
            ("sip_from_host", Some(&*phone.domain)),
            ("sip_call_id", Some(&*phone.call_id)),
            ("sip_request_user", called),
            ("sip_request_host", Some(&*phone.domain)),
            ("sip_auth_qop", Some("auth")),
            ("sip_auth_cnonce", Some(&*digest.cnonce)),
            ("sip_auth_nc", Some(NONCE_COUNT)),
            ("sip_auth_response", Some(&*digest.response)),
            ("sip_auth_method", Some(method)),
            ("client_port", Some(&*port)),
        ]
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?)))
        .collect();
        let origin = ("sofia_reg.c", "sofia_reg_parse_auth", "3124");
        let whom = (phone.user.as_str(), phone.domain.as_str());
        let found = self.look_up(whom, origin, &question, Asker::Phone(id));
        self.logins.waiting.insert(id, Login { phone, digest, call });
        if let Ok(found) = found {
            self.phone_looked_up(id, found);
        }
        self.run();
        id
    }

    /// The directory has said who a phone is.
    pub(crate) fn phone_looked_up(&mut self, request: RequestId, found: Found) {
        let Some(Login { phone, digest, call }) = self.logins.waiting.remove(&request) else {
            return;
        };
        let user = found.filter(|user| digest.is_right(user));
        let (status, call) = match (call, user) {
            (None, user) => (self.registration_of(&phone, user.as_deref()), None),
            (Some(_), None) => (403, None),
            (Some(call), Some(user)) => match self.begin_call(&call.made_from(&phone, &user)) {
                Ok(uuid) => (100, Some(uuid)),
                Err(_) => (503, None),
            },
        };
        let reply = Reply { request, status, call };
        self.ledger.journal.add(|| Entry::Replied(reply.clone()));
        self.bus.want(Output::Reply(reply));
    }

    /// Forgets the requests that are under way, as the end of the process does. They time out.
    pub(crate) fn forget_logins(&mut self) {
        for request in std::mem::take(&mut self.logins.waiting).into_keys() {
            self.ledger.journal.add(|| Entry::Replied(Reply { request, status: 408, call: None }));
        }
    }
}

impl InboundCall {
    /// The call as the switch takes it from a phone that has logged in: with the variables that a
    /// real one sets, in their order.
    fn made_from(&self, phone: &Phone, user: &DirectoryUser) -> Self {
        let Phone { user: name, domain: realm, .. } = phone;
        let number = &self.destination_number;
        let own = |variables: &[(&str, &str)]| -> Vec<(String, String)> {
            let pairs = variables.iter();
            pairs.map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
        };
        let (from, to) = (format!("{name}@{realm}"), format!("{number}@{realm}"));
        let before = own(&[
            ("sip_from_uri", &from),
            ("sip_from_host", realm),
            ("sip_authorized", "true"),
            ("sip_number_alias", name),
            ("sip_auth_username", name),
            ("sip_auth_realm", realm),
            ("number_alias", name),
            ("requested_user_name", name),
            ("requested_domain_name", realm),
        ]);
        let after = own(&[
            ("user_name", name),
            ("domain_name", realm),
            ("sofia_profile_name", "internal"),
            ("recovery_profile_name", "internal"),
            ("sip_req_uri", &to),
            ("sip_req_host", realm),
            ("sip_to_uri", &to),
            ("sip_to_host", realm),
            ("presence_id", &from),
        ]);
        let variables = before.into_iter().chain(user.variables.clone()).chain(after);
        Self {
            caller_id_number: name.clone(),
            caller_id_name: name.clone(),
            context: user.variable("user_context").unwrap_or(&self.context).to_owned(),
            variables: variables.chain(self.variables.clone()).collect(),
            user_agent: phone.user_agent.clone(),
            realm: realm.clone(),
            ..self.clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_digest_is_that_of_a_real_phone() {
        let digest = |password: &str| {
            let phone = Phone::new("101", "acme.example").with_password(password);
            let uri = "sip:acme.example".to_owned();
            let nonce = "f96d4578-8929-4554-a9cf-b3552d19de77".to_owned();
            Digest::new(&phone, "REGISTER", uri, nonce, "cca6f9a78d6c3a75".to_owned())
        };
        // What a baresip with this password sent to a FreeSWITCH.
        let sent = "d2eec84ad8793bb806bda5cbe4011a5f";
        assert_eq!(digest("2x9sskneb957gdmc").response, sent);
        let user = |name: &str, value: String| DirectoryUser {
            id: "101".into(),
            domain: "acme.example".into(),
            group: String::new(),
            params: vec![(name.into(), value)],
            variables: Vec::new(),
        };
        // printf '101:acme.example:secret' | md5sum
        let hashed = user("a1-hash", "0359e11c19ec37536cf1b00883c9d1ec".into());
        for known in [hashed, user("password", "secret".into())] {
            assert!(digest("secret").is_right(&known) && !digest("other").is_right(&known));
        }
        assert!(!digest("").is_right(&user("allow-empty-password", "false".into())));
    }
}
