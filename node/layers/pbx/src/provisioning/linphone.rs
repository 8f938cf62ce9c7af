//! The configuration of Linphone, which it fetches from the link in a QR code.
//!
//! The link is signed with the phone's password, so nothing has to be stored for it, and a new
//! password ends it.

use fipple_base::hex::{from_hex, to_hex};
use ring::hmac;

use super::brands::escaped;
use super::transport::Transport;
use crate::accounts::people::PhoneLogin;

/// How long a link works, in seconds: long enough to install the app.
const LINK_SECONDS: u64 = 15 * 60;

fn signed(login: &PhoneLogin, expires_s: u64) -> (hmac::Key, String) {
    let key = hmac::Key::new(hmac::HMAC_SHA256, login.password.as_bytes());
    (key, format!("fipple link {} {expires_s}", login.id))
}

/// The key in a link that is made at this time.
pub fn key(login: &PhoneLogin, now_s: u64) -> String {
    let expires_s = now_s + LINK_SECONDS;
    let (key, text) = signed(login, expires_s);
    format!("{}.{expires_s}.{}", login.id, to_hex(hmac::sign(&key, text.as_bytes()).as_ref()))
}

/// The device that a key names.
pub fn device_in(key: &str) -> Option<&str> {
    key.rsplitn(3, '.').nth(2)
}

pub fn is_valid(key: &str, login: &PhoneLogin, now_s: u64) -> bool {
    let mut parts = key.rsplitn(3, '.');
    let code = parts.next().and_then(from_hex).unwrap_or_default();
    let expires_s = parts.next().and_then(|text| text.parse().ok()).unwrap_or(0);
    let (key, text) = signed(login, expires_s);
    now_s < expires_s && hmac::verify(&key, text.as_bytes(), &code).is_ok()
}

/// The file. It replaces the first account in the app, which finds a backup only by SRV.
pub fn configuration(login: &PhoneLogin, transport: &Transport) -> String {
    let PhoneLogin { name, username, password, realm, .. } = login;
    let (name, Transport { servers, security }) = (name.replace(['"', '\\'], ""), transport);
    let identity = format!("\"{name}\" <sip:{username}@{realm}>");
    let server = match (&servers.srv_domain, &servers.primary) {
        (Some(domain), _) => domain.clone(),
        (None, Some(_)) if transport.has_tls() => transport.proxies().0.to_string(),
        (None, Some(primary)) => primary.address.clone(),
        (None, None) => realm.clone(),
    };
    let protocol = if transport.has_tls() { "tls" } else { "udp" };
    let proxy = format!("<sip:{server};transport={protocol}>");
    let mut sip = vec![("default_proxy", "0")];
    if let Some(security) = security {
        let (kind, is_mandatory) = if security.has_srtp() { ("srtp", "1") } else { ("none", "0") };
        sip.extend([("media_encryption", kind), ("media_encryption_mandatory", is_mandatory)]);
    }
    let sections: [(&str, &[(&str, &str)]); 4] = [
        // Otherwise the app asks again at each start, when the link has long ended.
        ("misc", &[("transient_provisioning", "1")]),
        ("sip", &sip),
        (
            "auth_info_0",
            &[("username", username), ("passwd", password), ("realm", realm), ("domain", realm)],
        ),
        (
            "proxy_0",
            &[
                ("reg_identity", &identity),
                ("reg_proxy", &proxy),
                ("reg_route", &proxy),
                ("reg_expires", &servers.expiry_seconds().to_string()),
                ("reg_sendregister", "1"),
            ],
        ),
    ];
    let entry = |(name, value): &(&str, &str)| {
        format!("<entry name=\"{name}\" overwrite=\"true\">{}</entry>\n", escaped(value))
    };
    let sections = sections.map(|(name, entries)| {
        let entries: String = entries.iter().map(entry).collect();
        format!("<section name=\"{name}\">\n{entries}</section>\n")
    });
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <config xmlns=\"http://www.linphone.org/xsds/lpconfig.xsd\">\n{}</config>\n",
        sections.concat()
    )
}

#[cfg(test)]
mod tests {
    use super::super::Security;
    use super::super::servers::Servers;
    use super::*;

    fn login(password: &str) -> PhoneLogin {
        let [id, name, username, password, realm] =
            ["desk.1", "Ada \"A\" <L> & Co", "101", password, "acme.example"].map(str::to_owned);
        PhoneLogin { id, name, username, password, realm }
    }

    fn file(srv_domain: Option<&str>, security: Option<Security>) -> String {
        let servers = Servers::at("192.0.2.1:5060", Some("192.0.2.2"), srv_domain);
        configuration(&login("secret"), &Transport { servers, security })
    }

    #[test]
    fn published_srv_records_replace_the_address() {
        assert!(file(None, None).contains("sip:192.0.2.1:5060;transport=udp"));
        assert!(file(Some("pbx.test"), None).contains("sip:pbx.test;transport=udp"));
    }

    #[test]
    fn a_link_ends_after_its_time_or_with_the_password() {
        let key = key(&login("secret"), 1_000);
        assert_eq!(device_in(&key), Some("desk.1"));
        assert!(is_valid(&key, &login("secret"), 1_899));
        assert!(!is_valid(&key, &login("secret"), 1_900));
        assert!(!is_valid(&key, &login("changed"), 1_000));
        assert!(!is_valid(&key.replace(".1900.", ".9900."), &login("secret"), 1_000));
        assert!(!is_valid("", &login("secret"), 0));
    }

    #[test]
    fn an_encrypting_phone_uses_the_tls_port() {
        let text = file(None, Some(Security::Tls(5061)));
        assert!(text.contains("sip:192.0.2.1:5061;transport=tls") && text.contains(">srtp<"));
    }

    #[test]
    fn a_name_cannot_break_the_file() {
        let text = file(None, None);
        let file = roxmltree::Document::parse(&text).unwrap();
        let identity = file.descendants().find(|one| one.attribute("name") == Some("reg_identity"));
        assert_eq!(identity.unwrap().text(), Some("\"Ada A <L> & Co\" <sip:101@acme.example>"));
    }
}
