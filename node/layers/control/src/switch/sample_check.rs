//! Names what is still open of FreeSWITCH's sample configuration. `fipple switch install` leaves
//! whatever the operator may be using.

use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;

use super::check::{Checked, Verdict};
use super::connection::Connection;
use super::detection::has_module;

/// The sample logins without a secret password, and their files in `directory/default`.
const USERS: [(&str, &str); 3] = [
    ("default", "default.xml"),
    ("SEP001120AABBCC", "skinny-example.xml"),
    ("example.com", "example.com.xml"),
];

/// The sample extensions of the context `public`: their patterns, numbers and files.
const EXTENSIONS: [(&str, &str, &str); 3] = [
    ("^(10[01][0-9])$", "1000 to 1019", "public.xml"),
    ("^(3[5-8][01][0-9])$", "3500 to 3819", "public.xml"),
    ("^(5551212)$", "5551212", "public/00_inbound_did.xml"),
];

/// `profiles` is the configuration of mod_sofia.
pub(super) async fn samples(
    connection: &Connection,
    profiles: &str,
) -> Result<Vec<Checked>, Refusal> {
    let mut open = Vec::new();
    let domain = connection.api("global_getvar domain").await?;
    for (user, file) in USERS {
        let entry = connection.api(inert!("find_user_xml id {} {}", user, domain.trim())).await?;
        let has_secret =
            ["name=\"password\"", "name=\"a1-hash\""].iter().any(|it| entry.contains(it))
                && !entry.contains("value=\"password\"");
        if entry.contains("<user ") && !has_secret {
            open.push(format!("<!-- directory/default/{file}: remove the user {user} -->"));
        }
    }
    let public = connection.api("xml_locate dialplan context name public").await?;
    for (_, numbers, file) in EXTENSIONS.iter().filter(|(pattern, ..)| public.contains(pattern)) {
        open.push(format!("<!-- dialplan/{file}: remove the extension for {numbers} -->"));
    }

    let mut unused = Vec::new();
    if profiles.contains("name=\"ws-binding\"") {
        unused
            .push("<!-- sip_profiles/internal.xml: remove ws-binding (plain WebSocket) -->".into());
    }
    for module in ["mod_verto", "mod_signalwire"] {
        if has_module(connection, module).await? {
            unused.push(format!("<!-- autoload_configs/modules.conf.xml: remove {module} -->"));
        }
    }
    let socket =
        connection.api("xml_locate configuration configuration name event_socket.conf").await?;
    // Without an ACL, it refuses other machines anyway.
    if socket.contains("value=\"::\"") && !socket.contains("apply-inbound-acl") {
        unused.push(
            "<!-- autoload_configs/event_socket.conf.xml: set listen-ip to 127.0.0.1 -->".into(),
        );
    }

    let all = [
        ("samples", "anyone can use these logins and extensions that FreeSWITCH ships with", open),
        ("open ports", "fipple does not need these. Close them unless you use them", unused),
    ];
    let found = all.into_iter().filter(|(.., lines)| !lines.is_empty());
    Ok(found
        .map(|(subject, detail, lines)| Checked::lacking(subject, Verdict::Advice, detail, lines))
        .collect())
}
