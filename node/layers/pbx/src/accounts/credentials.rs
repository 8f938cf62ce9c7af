//! How passwords and API keys are stored.
//!
//! Like clients of Kazoo, clients send a digest of the username and password, not the password. The
//! digest is stored encrypted. Next to it is its *print*, a keyed hash (HMAC) by which a login
//! finds the user. A print is useless without the keys for the account's secrets. API keys are
//! stored in the same way.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::hex::to_hex;
use fipple_callflow::schema::INHERIT;
use fipple_cluster::net::Locked;
use fipple_model::{Account, Mailbox, Principal, Supervisor, User, Whitelabel, is_enabled};
use fipple_store::documents::{CLUSTER_DATABASE, HIDDEN, database_of};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use ring::hmac;
use serde_json::{Map, Value, json};
use tokio::time::Instant;
use unicode_normalization::UnicodeNormalization;

use super::compat::bar_older_nodes;
use super::types::{ACCOUNT, API_KEY, USER, WHITELABEL};
use super::{Accounts, Problems, Rejection, recurrence, webhook_login};

/// How many accounts' keys are cached, at about 200 bytes each.
pub const ACCOUNT_KEYS_KEPT: usize = 1_024;

/// How long they are cached. A new key of the cluster takes effect after this time.
pub const ACCOUNT_KEYS_KEPT_FOR: Duration = Duration::from_secs(10);

/// The field with the encrypted digests of a user's name and password.
pub(super) const LOGIN: &str = "pvt_login";

/// The field by which a login finds the user.
pub(super) const PRINTS: &str = "pvt_prints";

/// The field by which a login finds an API key, in any account.
pub(super) const KEY_PRINTS: &str = "pvt_key_prints";

/// The field by which a login finds an account by its name.
const ACCOUNT_NAME: &str = "pvt_account_name";

/// The field that says when a user or API key was last enabled, in Unix seconds.
const ENABLED_AT: &str = "pvt_enabled_at";

/// The fields by which realms and usernames are unique, in whatever case people write them.
const PLAIN_REALM: &str = "pvt_realm";
const PLAIN_USERNAME: &str = "pvt_username";

/// Cached HMAC keys, by database, and when they expire.
#[derive(Default)]
pub(super) struct Keys(BTreeMap<String, (Arc<Vec<hmac::Key>>, Instant)>);

/// An account's name as logins compare it: only letters and digits, in lower case. An accent is
/// part of its letter, also where macOS writes it apart.
pub(super) fn plain_name(name: &str) -> String {
    former_plain_name(&name.nfc().collect::<String>())
}

/// The same as earlier releases stored it, without an accent that is written apart.
pub(super) fn former_plain_name(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// How the index of realms names the domain of a Monster UI. No realm has a space.
pub(super) fn whitelabel_realm(domain: &str) -> String {
    format!("{WHITELABEL} {}", domain.to_lowercase())
}

/// Copies a user's login name, in lower case, to the field that logins search.
pub(super) fn set_plain_username(user: &mut Map<String, Value>) {
    let username = User::new("", user).username().unwrap_or_default().to_lowercase();
    set_unless_empty(user, PLAIN_USERNAME, username);
}

fn set_unless_empty(fields: &mut Map<String, Value>, plain: &str, text: String) {
    match text {
        text if text.is_empty() => drop(fields.remove(plain)),
        text => drop(fields.insert(plain.into(), text.into())),
    }
}

/// The digests that clients can log in with: MD5 and SHA-1, also of the username in lower case, as
/// Kazoo's web pages send it.
pub(super) fn digests(username: &str, password: &str) -> Vec<String> {
    let mut names = vec![username.to_owned(), username.to_lowercase()];
    names.dedup();
    let digests = names.iter().flat_map(|name| {
        let text = format!("{name}:{password}");
        let sha1 = digest(&SHA1_FOR_LEGACY_USE_ONLY, text.as_bytes());
        [format!("{:x}", md5::compute(&text)), to_hex(sha1.as_ref())]
    });
    digests.collect()
}

impl Accounts {
    /// The HMAC keys for logins and sessions in a database. All nodes that keep the database derive
    /// the same keys.
    pub(super) async fn keys(&self, database: &str) -> Result<Arc<Vec<hmac::Key>>, Error> {
        let now = Instant::now();
        let kept = self.inner.keys.locked().0.get(database).cloned();
        if let Some((keys, _)) = kept.filter(|(_, until)| *until > now) {
            return Ok(keys);
        }
        let derived = self.documents().derived_keys(database, "fipple logins").await?;
        if derived.is_empty() {
            return Err(Error::SecretsLocked);
        }
        let keys = Arc::new(
            derived.iter().map(|key| hmac::Key::new(hmac::HMAC_SHA256, key)).collect::<Vec<_>>(),
        );
        let mut all = self.inner.keys.locked();
        if all.0.len() >= ACCOUNT_KEYS_KEPT {
            all.0.clear();
        }
        all.0.insert(database.to_owned(), (keys.clone(), now + ACCOUNT_KEYS_KEPT_FOR));
        Ok(keys)
    }

    /// The prints of secrets, one for each secret and key.
    pub(super) async fn prints(
        &self,
        database: &str,
        secrets: &[&str],
    ) -> Result<Vec<String>, Error> {
        let keys = self.keys(database).await?;
        let print =
            |key: &hmac::Key, secret: &&str| to_hex(hmac::sign(key, secret.as_bytes()).as_ref());
        Ok(keys
            .iter()
            .flat_map(|key| secrets.iter().map(move |secret| print(key, secret)))
            .collect())
    }

    /// Adds the private fields that follow from what the client wrote. `before` is the document as
    /// it was.
    #[boxed]
    pub(super) async fn complete(
        &self,
        account: &str,
        kind: &str,
        before: Option<&Map<String, Value>>,
        after: &mut Map<String, Value>,
    ) -> Result<(), Error> {
        if [ACCOUNT, USER, API_KEY].contains(&kind)
            && before.is_some_and(|before| !is_enabled(before))
            && is_enabled(after)
        {
            after.insert(ENABLED_AT.into(), (self.now_ms()? / 1_000).into());
        }
        after.retain(|name, value| name != "timezone" || *value != INHERIT);
        match kind {
            // A stored PIN is encrypted, so a text is a new one. It opens a locked mailbox.
            "vmbox" if Mailbox::new("", after).pin().is_some_and(|pin| pin != HIDDEN) => {
                after.retain(|name, _| name != "locked_until" && name != "wrong_pins");
            }
            "temporal_rule" => {
                recurrence::expand(before, after, self.now_ms()?)?;
                self.end_override(account, before, after).await?;
            }
            "webhook" => webhook_login::store(before, after)?,
            ACCOUNT => {
                let account = Account::new(account, after);
                let (name, realm) = (plain_name(account.name()), account.realm().to_lowercase());
                after.insert(ACCOUNT_NAME.into(), name.into());
                set_unless_empty(after, PLAIN_REALM, realm);
            }
            USER => {
                let queues = |user| Supervisor(user).queue_ids().map(Vec::from_iter);
                if queues(after) != before.and_then(queues) {
                    after.insert("pvt_supervises".into(), true.into());
                }
                let password = after.remove("password");
                let password = password
                    .as_ref()
                    .and_then(Value::as_str)
                    .filter(|password| *password != HIDDEN);
                set_plain_username(after);
                let username = User::new("", after).username().unwrap_or_default().to_owned();
                let was = before.and_then(|it| User::new("", it).username()).unwrap_or_default();
                match password {
                    Some(_) if username.is_empty() => {
                        return Err(needed("username", "a password needs a username"));
                    }
                    Some(password) => {
                        let digests = digests(&username, password);
                        let digests: Vec<_> = digests.iter().map(String::as_str).collect();
                        self.set_login(account, after, &digests).await?;
                    }
                    None if username == was => {}
                    None if username.is_empty() => {
                        [LOGIN, PRINTS].iter().for_each(|name| drop(after.remove(*name)));
                    }
                    None if Principal(after).login().is_some() => {
                        return Err(needed(
                            "password",
                            "send the password again to change the username",
                        ));
                    }
                    None => {}
                }
            }
            WHITELABEL => {
                let domain = whitelabel_realm(Whitelabel(after).domain());
                after.insert(PLAIN_REALM.into(), domain.into());
            }
            API_KEY if before.is_none() => {
                if after.get(API_KEY).is_some_and(|given| given != HIDDEN) {
                    return Err(needed(API_KEY, "leave it out: fipple generates the key"));
                }
                let mut secret = self.new_id()?;
                if !Principal(after).has_twilios_length() {
                    secret += &self.new_id()?;
                }
                self.set_key(after, &secret).await?;
            }
            API_KEY => bar_older_nodes(after),
            _ => {}
        }
        Ok(())
    }

    /// Lets a user log in with these digests.
    pub(super) async fn set_login(
        &self,
        account: &str,
        user: &mut Map<String, Value>,
        digests: &[&str],
    ) -> Result<(), Error> {
        let mut prints = self.prints(&database_of(account), digests).await?;
        // Those of the present key: a revoked node could guess the password from the others.
        prints.truncate(digests.len());
        // Fields called `secret` are encrypted before they are written.
        user.insert(LOGIN.into(), json!({ "secret": digests.join(" ") }));
        user.insert(PRINTS.into(), json!(prints));
        Ok(())
    }

    /// Lets a program log in with this key.
    pub(super) async fn set_key(
        &self,
        document: &mut Map<String, Value>,
        key: &str,
    ) -> Result<(), Error> {
        let prints = self.prints(CLUSTER_DATABASE, &[key]).await?;
        document.insert(API_KEY.into(), key.into());
        document.insert(KEY_PRINTS.into(), json!(prints));
        bar_older_nodes(document);
        Ok(())
    }
}

fn needed(path: &str, why: &str) -> Error {
    Rejection::Invalid(Problems::one(path, "required", why)).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_are_the_ones_that_clients_of_kazoo_send() {
        // printf 'admin:secret' | md5sum, and the same with sha1sum.
        let expected =
            ["2d1e4f91dae49cd08eaba2293e422273", "7efaf6701fdf8c6780897f20d5a1a1526dd92029"];
        assert_eq!(digests("admin", "secret"), expected);
        let capital = digests("Admin", "secret");
        assert_eq!((capital.len(), &capital[2..]), (4, &expected.map(str::to_owned)[..]));
        assert_eq!(plain_name("Office, North-1"), "officenorth1");
        assert_eq!([plain_name("Ba\u{308}r"), plain_name("BÄR")], ["bär"; 2]);
    }
}
