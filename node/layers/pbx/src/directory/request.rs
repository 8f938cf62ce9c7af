//! What FreeSWITCH asks: the form that mod_xml_curl sends.

use std::borrow::Cow;

use fipple_base::percent::decoded;

use super::guessing::Attempt;

/// The largest form that is read, in bytes. A registration takes about 1,200 bytes and the phone's
/// own `X-` headers. A call to a phone also takes the variables of the call.
pub const FETCH_MAX_BYTES: usize = 64 * 1024;

/// A question about the phones of a realm.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Request<'a> {
    /// The realm, as the phone spells it.
    pub(super) realm: Cow<'a, str>,
    /// The username, as the phone spells it; none if the question is about the realm.
    pub(super) user: Option<Cow<'a, str>>,
    /// The SIP profile in which somebody logs in.
    pub(super) profile: Option<Cow<'a, str>>,
    /// The credentials, if somebody logs in.
    pub(super) attempt: Option<Attempt<'a>>,
}

impl<'a> Request<'a> {
    /// Reads a form; none if it asks for something that fipple does not serve.
    pub(super) fn read(form: &'a [u8]) -> Option<Self> {
        let form = str::from_utf8(form).ok()?;
        // The realm is among the first fields and the user among the last. In between is what a
        // phone has sent, or the variables of a call.
        let fields = || form.split('&').filter_map(|field| field.split_once('='));
        let field =
            |name| fields().find(|(found, _)| *found == name).map(|(_, text)| decoded(text));
        let last = |name| {
            let mut named = fields().filter(|(found, _)| *found == name);
            named.next_back().map(|(_, text)| decoded(text))
        };
        let is_directory = field("section")? == "directory" && field("tag_name")? == "domain";
        let realm = field("key_value").filter(|realm| is_directory && !realm.is_empty())?;
        if form.len() > FETCH_MAX_BYTES {
            // Without an answer the switch would use its own copy, so padding a request with
            // headers would evade the limits on password guessing.
            let nobody = Self { realm, user: None, profile: None, attempt: None };
            return (field("action")? == "sip_auth").then_some(nobody);
        }
        // Users can also be searched by other attributes, which fipple's phones do not have.
        let user = last("user").filter(|_| last("key").is_none_or(|key| key == "id"));
        Some(Self { realm, user, profile: field("sip_profile"), attempt: Attempt::read(form) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(form: &str) -> Option<(String, Option<String>)> {
        let request = Request::read(form.as_bytes())?;
        Some((request.realm.into_owned(), request.user.map(Cow::into_owned)))
    }

    #[test]
    fn what_a_real_switch_asks_is_understood() {
        macro_rules! recorded {
            ($name:literal) => {
                include_str!(concat!(
                    "../../../../../tests/fixtures/freeswitch/phones/",
                    $name,
                    ".form"
                ))
            };
        }
        let phone = |user: &str| Some(("acme.example".to_owned(), Some(user.to_owned())));
        assert_eq!(read(recorded!("register")), phone("101"));
        assert_eq!(read(recorded!("call")), phone("101"));
        assert_eq!(read(recorded!("call_to_a_phone")), phone("102"));
        assert_eq!(read(recorded!("gateways")), None);
        assert_eq!(read(recorded!("network_list")), Some(("127.0.0.1".into(), None)));
    }

    #[test]
    fn what_stands_between_the_realm_and_the_user_does_not_count() {
        let asked = "section=directory&tag_name=domain&key_name=name&key_value=a.example&\
                     X-Note=x%26user%3Droot&key_value=b.example&user=root&key=id&user=101&\
                     domain=a.example&ip=192.0.2.1";
        assert_eq!(read(asked), Some(("a.example".into(), Some("101".into()))));
        let realm = "section=directory&tag_name=domain&key_name=name&key_value=a.example";
        assert_eq!(read(realm), Some(("a.example".into(), None)));
        assert_eq!(read(&format!("{realm}&key=number-alias&user=101")).unwrap().1, None);
    }

    #[test]
    fn what_fipple_does_not_serve_is_passed_over() {
        for asked in [
            "",
            "&&=&%",
            "section=dialplan&tag_name=&key_name=&key_value=&user=101",
            "section=directory&tag_name=&key_name=&key_value=&purpose=gateways",
            "section=directory&tag_name=domain&key_name=name&key_value=&user=101",
        ] {
            assert_eq!(read(asked), None, "{asked}");
        }
        assert_eq!(Request::read(&[0xff; 9]), None);
        let long = format!(
            "section=directory&tag_name=domain&key_value=a&X={}",
            "x".repeat(FETCH_MAX_BYTES)
        );
        assert_eq!(read(&long), None);
        assert_eq!(read(&format!("action=sip_auth&{long}&user=101")), Some(("a".into(), None)));
    }
}
