//! Closes the sample logins and extensions that FreeSWITCH ships with, unless they may be in use.

use std::path::Path;

use fipple_base::hex::to_hex;
use fipple_cluster::net::Random;

use super::disk::{Disk, read, saved};
use super::files::VARS;
use super::marks::{remove_lines, undo, without_comments};
use crate::Error;

/// Files with one sample each, and what shows that it is still the sample.
const PASSWORDLESS_USERS: [(&str, &str); 2] = [
    ("directory/default/default.xml", "<user id=\"default\">"),
    ("directory/default/skinny-example.xml", "<user id=\"SEP001120AABBCC\">"),
];
const PROVIDER: (&str, &str) =
    ("directory/default/example.com.xml", "<gateway name=\"$${default_provider}\">");
const DID: (&str, &str) = ("dialplan/public/00_inbound_did.xml", "expression=\"^(5551212)$\"");

/// The dialplan for unauthenticated callers.
const PUBLIC: &str = "dialplan/public.xml";

/// Its extensions that lead to the sample mailboxes and conferences, and their numbers.
const EXTENSIONS: [(&str, &str); 2] = [
    ("public_extensions", "^(10[01][0-9])$"),
    ("public_conference_extensions", "^(3[5-8][01][0-9])$"),
];

/// Closes each sample only once: what the operator has put back stays.
pub(super) fn close(disk: &mut Disk, conf: &Path, random: &dyn Random) -> Result<(), Error> {
    let vars = read(&conf.join(VARS))?.unwrap_or_default();
    let first_vars = read(&saved(&conf.join(VARS)))?.unwrap_or_default();
    // Whoever uses the sample dialplan changes this password first: it delays every call.
    let is_unused = vars.contains(SAMPLE_PASSWORD) || first_vars.contains(SAMPLE_PASSWORD);
    let mut set_aside = |(name, sign): (&str, &str), edits: &[&str]| {
        let text = without_comments(&read(&conf.join(name))?.unwrap_or_default());
        let is_single = text.matches("<user ").chain(text.matches("<extension ")).count() == 1;
        match is_single && text.contains(sign) && !edits.iter().any(|it| text.contains(it)) {
            true => disk.set_aside(&conf.join(name)),
            false => Ok(()),
        }
    };
    for user in PASSWORDLESS_USERS {
        set_aside(user, &["password", "a1-hash"])?;
    }
    if vars.contains("\"default_provider=example.com\"") {
        set_aside(PROVIDER, &["\"proxy\"", "\"realm\""])?;
    }
    let public = conf.join(PUBLIC);
    if is_unused && public.exists() && !saved(&public).exists() {
        set_aside(DID, &["5050"])?;
        disk.change(&public, |text| Some(EXTENSIONS.iter().fold(text.into(), without_extension)))?;
    }
    let mut secret = [0; 16];
    random.fill(&mut secret).map_err(Error::io("choose a password"))?;
    if disk.change(&conf.join(VARS), |text| lock_sample_users(text, &to_hex(&secret)))? {
        disk.report.push(
            "FreeSWITCH's sample users 1000 to 1019 had the password 1234. They have a random one \
             now: default_password in vars.xml"
                .into(),
        );
    }
    Ok(())
}

/// Undoes [`close`], except for the password.
pub(super) fn restore(disk: &mut Disk, conf: &Path) -> Result<(), Error> {
    for (name, _) in PASSWORDLESS_USERS.into_iter().chain([PROVIDER, DID]) {
        disk.put_back(&conf.join(name))?;
    }
    disk.undo(&conf.join(PUBLIC), undo)
}

/// Comments out an extension, if it is exactly as shipped.
fn without_extension(text: String, (name, numbers): &(&str, &str)) -> String {
    let shipped = [
        &format!("<extension name=\"{name}\">"),
        &format!("<condition field=\"destination_number\" expression=\"{numbers}\">"),
        "<action application=\"transfer\" data=\"$1 XML default\"/>",
        "</condition>",
        "</extension>",
    ];
    let found = text.lines().map(str::trim).skip_while(|line| *line != shipped[0]);
    if !found.take(shipped.len()).eq(shipped) {
        return text;
    }
    let mut left = shipped.into_iter().peekable();
    remove_lines(&text, |tag| left.next_if(|next| *next == tag).is_some())
}

/// The line with which FreeSWITCH sets the password of its sample users, if it is still the one
/// that everybody knows.
const SAMPLE_PASSWORD: &str = "data=\"default_password=1234\"";

/// Gives the sample users another password; none if they have one already.
fn lock_sample_users(vars: &str, password: &str) -> Option<String> {
    let changed = format!("data=\"default_password={password}\"");
    vars.contains(SAMPLE_PASSWORD).then(|| vars.replace(SAMPLE_PASSWORD, &changed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_password_that_everybody_knows_is_changed() {
        let vars = |password: &str| {
            format!("<X-PRE-PROCESS cmd=\"set\" data=\"default_password={password}\"/>\n")
        };
        assert_eq!(lock_sample_users(&vars("1234"), "x"), Some(vars("x")));
        assert_eq!(lock_sample_users(&vars("12345"), "x"), None);
    }
}
