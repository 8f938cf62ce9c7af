//! TLS for trunks: how a switch checks the certificates of carriers.

use std::fmt::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// The fragment's place in the configuration directory. `external.xml` includes it.
pub const FRAGMENT: &str = "sip_profiles/fipple/trunk_tls.xml";

/// The authorities that the switch trusts, and its own certificate and key. Phones have another
/// directory, because FreeSWITCH takes their chain from its list of authorities.
pub const AUTHORITIES: &str = "fipple_trunk_tls/cafile.pem";
pub const OWN_CERTIFICATE: &str = "fipple_trunk_tls/tls.pem";

/// Asks a switch for its [`Check`].
pub const QUESTION: &str = "global_getvar fipple_trunk_tls";

/// What a certificate must have, besides valid dates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// A trusted issuer, and exactly the server's name: Sofia-SIP matches no wildcards (RFC 5922).
    Name,
    /// A trusted issuer.
    Issuer,
}

impl Check {
    pub const WORDS: [&str; 2] = ["name", "issuer"];

    pub fn of(word: &str) -> Option<Self> {
        [Self::Name, Self::Issuer].into_iter().find(|check| check.word() == word)
    }

    fn word(self) -> &'static str {
        Self::WORDS[self as usize]
    }
}

/// The settings of the profile `external`. Without a check, it has no TLS.
pub fn fragment(check: Option<Check>) -> String {
    let word = check.map_or("", Check::word);
    let mut lines = format!("  <X-PRE-PROCESS cmd=\"set\" data=\"fipple_trunk_tls={word}\"/>\n");
    let params = check.map(|check| {
        [
            ("tls", "true"),
            ("tls-sip-port", "$${external_tls_port}"),
            ("tls-version", "tlsv1.2"),
            ("tls-cert-dir", "$${conf_dir}/fipple_trunk_tls"),
            ("tls-verify-policy", if check == Check::Name { "out|subjects_out" } else { "out" }),
            ("tls-verify-date", "true"),
            // The default refuses a cross-signed root.
            ("tls-verify-depth", "5"),
        ]
    });
    for (name, value) in params.into_iter().flatten() {
        let _ = writeln!(lines, "  <param name=\"{name}\" value=\"{value}\"/>");
    }
    format!(
        "<!-- Written by fipple: see docs/office/carriers.md. -->\n<include>\n{lines}</include>\n"
    )
}

/// The authorities that this machine trusts, as PEM.
pub fn authorities() -> String {
    let mut pem = String::new();
    for certificate in rustls_native_certs::load_native_certs().certs {
        pem += "-----BEGIN CERTIFICATE-----\n";
        pem.extend(certificate.chunks(48).map(|line| STANDARD.encode(line) + "\n"));
        pem += "-----END CERTIFICATE-----\n";
    }
    pem
}
