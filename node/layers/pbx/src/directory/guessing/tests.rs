//! The throttle as a switch meets it: through directory lookups.

use super::LoginSettings;
use crate::directory::tests::{Lab, hash};

const PROXY: &str = "192.0.2.9";

#[derive(Clone, Copy)]
struct Sip<'a> {
    user: &'a str,
    realm: &'a str,
    password: &'a str,
    method: &'a str,
    number: &'a str,
    ip: &'a str,
    port: u16,
    headers: &'a str,
}

const ADA: Sip<'_> = Sip {
    user: "101",
    realm: "acme.example",
    password: "secret-101",
    method: "REGISTER",
    number: "102",
    ip: "203.0.113.1",
    port: 5060,
    headers: "",
};
const BEN: Sip<'_> = Sip { user: "102", password: "secret-102", port: 5062, ..ADA };

impl Sip<'_> {
    async fn look_up(self, lab: &Lab) -> String {
        let Self { user, realm, password, method, number, ip, port, headers } = self;
        let a1 = hash(user, realm, password).unwrap();
        let a2 = md5::compute(format!("{method}:sip:{number}@{realm}"));
        let response = md5::compute(format!("{a1}:n:00000001:c:auth:{a2:x}"));
        let form = format!(
            "section=directory&tag_name=domain&key_value={realm}&action=sip_auth&sip_auth_nonce=n&\
             sip_auth_uri=sip%3A{number}%40{realm}&sip_request_user={number}&{headers}&\
             sip_auth_qop=auth&sip_auth_cnonce=c&sip_auth_nc=00000001&\
             sip_auth_response={response:x}&sip_auth_method={method}&client_port={port}&key=id&\
             user={user}&ip={ip}"
        );
        let answer = lab.fetch("fs1", form.as_bytes()).await;
        answer.expect("after \"not found\", the switch would use its own copy")
    }

    async fn is_admitted(self, lab: &Lab) -> bool {
        self.look_up(lab).await.contains("a1-hash")
    }

    async fn guess(self, lab: &Lab) {
        for _ in 0..40 {
            let answer = Sip { password: "wrong", ..self }.look_up(lab).await;
            assert!(!answer.contains("cacheable"));
        }
    }
}

async fn lab(name: &str) -> Lab {
    let lab = Lab::new(name, &["acme.example"]).await;
    let (proxies, emergency_numbers) = (vec![format!("{PROXY}/32")], "911|4444".to_owned());
    lab.guard.configure("fs1", LoginSettings { proxies, emergency_numbers });
    lab
}

#[tokio::test]
async fn a_guesser_is_throttled_with_any_method_and_locks_nobody_else_out() {
    for method in ["REGISTER", "INVITE", "SUBSCRIBE", "MESSAGE"] {
        let lab = lab(&format!("guessing-{method}")).await;
        assert!(ADA.look_up(&lab).await.contains("cacheable"));
        let guesser = Sip { method, port: 6000, ..ADA };
        guesser.guess(&lab).await;
        assert!(!guesser.is_admitted(&lab).await);
        assert!(!Sip { realm: "ACME.example", port: 6001, ..guesser }.is_admitted(&lab).await);
        assert!(ADA.is_admitted(&lab).await && BEN.is_admitted(&lab).await);
        assert!(Sip { ip: "198.51.100.1", ..guesser }.is_admitted(&lab).await);
        assert!(!ADA.look_up(&lab).await.contains("cacheable"));
        assert_eq!(lab.guard.guessers(), [std::net::IpAddr::from([203, 0, 113, 1])]);
    }
}

#[tokio::test]
async fn many_usernames_throttle_the_address_except_for_its_known_phones() {
    let lab = lab("guessing-usernames").await;
    lab.guard.trust("phone101*a0", "203.0.113.1:7000".parse().unwrap());
    for user in 200..240 {
        Sip { user: &user.to_string(), ..ADA }.look_up(&lab).await;
    }
    assert!(ADA.is_admitted(&lab).await);
    assert!(!BEN.is_admitted(&lab).await);
}

#[tokio::test]
async fn emergency_calls_are_never_throttled() {
    let lab = lab("guessing-emergency").await;
    lab.patch("a0", "a0", serde_json::json!({ "country": "DE" })).await;
    ADA.guess(&lab).await;
    let call = |number| Sip { method: "INVITE", number, ..ADA };
    for number in ["911", "9911", "112", "110", "4444", "911;phone-context"] {
        assert!(call(number).is_admitted(&lab).await, "{number}");
    }
    assert!(!call("5555").is_admitted(&lab).await);
    assert!(!Sip { method: "SUBSCRIBE", ..call("911") }.is_admitted(&lab).await);
    let pattern = LoginSettings { emergency_numbers: "5{4}".into(), proxies: Vec::new() };
    lab.guard.configure("fs1", pattern);
    assert!(call("5555").is_admitted(&lab).await);
}

#[tokio::test]
async fn only_a_proxy_can_name_another_address() {
    let lab = lab("guessing-proxy").await;
    let guesser = Sip { ip: PROXY, headers: "X-AUTH-IP=203.0.113.1", ..ADA };
    guesser.guess(&lab).await;
    assert!(!guesser.is_admitted(&lab).await);
    let headers = "X-AUTH-IP=198.51.100.1";
    assert!(Sip { headers, ..guesser }.is_admitted(&lab).await);
    assert!(!Sip { headers, ..ADA }.is_admitted(&lab).await);
}

#[tokio::test]
async fn an_escaped_number_is_not_mistaken_for_a_wrong_password() {
    let lab = lab("guessing-escapes").await;
    for number in ["*97", "*21%23", "%2A21%23", "%2B4930123"] {
        let answer = Sip { method: "INVITE", number, ..ADA }.look_up(&lab).await;
        assert!(answer.contains("cacheable"), "{number}");
    }
}
