//! The logins of browsers: the console's phone, and visitors who press a call button.
//!
//! No node stores them. A login says what it is for and when it ends, and its password follows from
//! that and a key of the account. So no device's password leaves the node.

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_model::{Account, CallButton, Document, Principal, is_enabled};
use fipple_protocol::Inert;
use fipple_rest::console::BrowserLogin;
use fipple_store::documents::{BROWSER_DEVICE, database_of};
use ring::hmac;
use serde_json::Value;

use super::answer::{document, domain};
use super::emergency::NUMBER_INDEX;
use super::phone::a1_hash;
use super::{Directory, Entry, Found};
use crate::emergency_numbers::{country, is_emergency};

/// A user's login is `web.PERIOD.DEVICE`, and is valid in that period and the next. With so few
/// names, the switch can cache them for times when no node answers, and a node can flush them.
const PERIOD_S: u64 = 6 * 3_600;

/// A visitor's login is `visit.END.RANDOM.BUTTON`, and valid for this time.
const VISIT_S: u64 = 600;

/// The only SIP profile in which visitors can log in: see `deploy/freeswitch/visitors.xml`.
const VISITORS_PROFILE: &str = "fipple_visitors";

/// The logins of a device that the switch may know at this time.
pub(super) fn logins_of(device: &str, now_s: u64) -> impl Iterator<Item = String> {
    let period = now_s / PERIOD_S;
    let periods = if device.starts_with(BROWSER_DEVICE) { 0..3 } else { 0..0 };
    periods.map(move |age| format!("web.{}.{device}", period.saturating_sub(age)))
}

impl Directory {
    async fn password(&self, account: &str, login: &str) -> Result<String, Error> {
        let database = database_of(account);
        let keys = self.documents.derived_keys(&database, "browser login").await?;
        let key = hmac::Key::new(hmac::HMAC_SHA256, keys.first().ok_or(Error::SecretsLocked)?);
        Ok(to_hex(&hmac::sign(&key, login.as_bytes()).as_ref()[..16]))
    }

    /// It changes with the passwords of the device and of its user.
    async fn password_of(&self, found: &Found, username: &str) -> Result<String, Error> {
        let own = found.device().sip_password();
        let users = found.owner.as_ref().and_then(|user| Principal(user).login());
        let secrets = [own, users].map(|secret| secret.map(Value::to_string).unwrap_or_default());
        self.password(&found.account, &format!("{username} {}", secrets.join(" "))).await
    }

    /// The login for a user's phone in the browser; none if the device may not register.
    ///
    /// # Errors
    /// If the documents cannot be read, or this node has no key of the account.
    pub async fn browser_login(
        &self,
        account: &str,
        device: &str,
    ) -> Result<Option<BrowserLogin>, Error> {
        let found = self.find(account, device).await?.filter(|found| found.phone().is_enabled());
        let now_s = self.now_s();
        let Some((found, username)) = found.zip(logins_of(device, now_s).next()) else {
            return Ok(None);
        };
        Ok(Some(BrowserLogin {
            realm: found.account().realm().to_owned(),
            password: self.password_of(&found, &username).await?,
            username,
            expires_in_s: 2 * PERIOD_S - now_s % PERIOD_S,
            numbers: Vec::new(),
        }))
    }

    /// The login for one visit; none if the button can call nothing. `random` is a word.
    ///
    /// # Errors
    /// As for [`Directory::browser_login`].
    pub async fn visit_login(
        &self,
        account: &str,
        button: &str,
        random: &str,
    ) -> Result<Option<BrowserLogin>, Error> {
        let Some(Button { realm, numbers, .. }) = self.button(account, button).await? else {
            return Ok(None);
        };
        let username = format!("visit.{}.{random}.{button}", self.now_s() + VISIT_S);
        let password = self.password(account, &username).await?;
        Ok(Some(BrowserLogin { realm, username, password, expires_in_s: VISIT_S, numbers }))
    }

    /// The answer about a username that no device has; none if it is no valid login of a browser.
    pub(super) async fn browser_answer(
        &self,
        account: &str,
        login: (&str, &str),
        profile: Option<&str>,
    ) -> Result<Option<String>, Error> {
        let (user, realm) = login;
        let entry = match user.splitn(4, '.').collect::<Vec<_>>()[..] {
            ["web", _, device] if logins_of(device, self.now_s()).take(2).any(|it| it == user) => {
                self.phone_entry(account, device, login).await?
            }
            ["visit", end_s, _, button]
                if profile == Some(VISITORS_PROFILE) && self.is_before(end_s) =>
            {
                self.visit_entry(account, button, login).await?
            }
            _ => None,
        };
        let Some((entry, is_cacheable)) = entry else { return Ok(None) };
        Ok(Some(document(&domain(realm, std::iter::once(entry.user(user, is_cacheable))))))
    }

    /// Never on a node whose clock is wrong.
    fn is_before(&self, end_s: &str) -> bool {
        let times = self.documents.now_ms().zip(end_s.parse::<u64>().ok());
        times.is_some_and(|(now_ms, end_s)| now_ms / 1_000 < end_s)
    }

    /// Also says whether the switch can keep it.
    async fn phone_entry(
        &self,
        account: &str,
        device: &str,
        login: (&str, &str),
    ) -> Result<Option<(Entry, bool)>, Error> {
        let Some(found) = self.find(account, device).await? else { return Ok(None) };
        let Some(mut entry) = self.entry(&found, login, None).await? else { return Ok(None) };
        let hash = a1_hash(login, &self.password_of(&found, login.0).await?);
        entry.parameters.retain(|(name, _)| *name != "a1-hash");
        entry.parameters.push(("a1-hash", hash));
        let is_ambiguous = self.book.lock().await.realms.is_ambiguous(login.1);
        Ok(Some((entry, found.account().realm() == login.1 && !is_ambiguous)))
    }

    async fn visit_entry(
        &self,
        account: &str,
        id: &str,
        login: (&str, &str),
    ) -> Result<Option<(Entry, bool)>, Error> {
        let Some(button) = self.button(account, id).await? else { return Ok(None) };
        let hash = a1_hash(login, &self.password(account, login.0).await?);
        let parameters = vec![("a1-hash", hash), ("allow-empty-password", "false".to_owned())];
        let variables = vec![
            ("fipple_account", account.to_owned()),
            ("fipple_visit", login.0.to_owned()),
            ("fipple_visit_numbers", button.numbers.join("|")),
            ("fipple_button", format!("{account}-{id}")),
            ("fipple_button_calls", button.calls.to_string()),
            ("effective_caller_id_name", button.name),
        ];
        Ok(Some((Entry { parameters, variables }, false)))
    }

    /// None unless it is enabled, and names a callflow.
    async fn button(&self, account: &str, id: &str) -> Result<Option<Button>, Error> {
        let database = database_of(account);
        let read = async |id: &str, kind: &str| {
            let fields = self.documents.get(&database, id).await?.map(|entry| entry.fields());
            Ok::<_, Error>(fields.filter(|it| Document(it).kind() == kind && is_enabled(it)))
        };
        let found = read(account, "account").await?.zip(read(id, "call_button").await?);
        let Some((account, button)) = found else { return Ok(None) };
        let (account, button) = (Account::new("", &account), CallButton(&button));
        let (country, mut numbers) = (country(account.fields), Vec::new());
        for number in button.numbers() {
            let digits = number.strip_prefix('+').unwrap_or(number);
            let found = self.documents.find_all(&database, NUMBER_INDEX, number).await?;
            if digits.bytes().all(|byte| byte.is_ascii_digit())
                && !is_emergency(number, &country)
                && found.iter().any(|entry| Document(&entry.fields()).kind() == "callflow")
            {
                numbers.push(number.to_owned());
            }
        }
        Ok((!numbers.is_empty()).then(|| Button {
            realm: account.realm().to_owned(),
            name: Inert::name(button.name()).into(),
            calls: button.concurrent_calls(),
            numbers,
        }))
    }
}

struct Button {
    realm: String,
    name: String,
    /// Those of its numbers that are callflows.
    numbers: Vec<String>,
    calls: u64,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::tests::{Lab, hash, value};
    use super::*;

    const REALM: &str = "acme.example";

    /// Whether the switch would let this login in.
    async fn is_accepted(lab: &Lab, (user, password): (&str, &str), profile: &str) -> bool {
        let answer = lab.browser_answer("a0", (user, REALM), Some(profile)).await.unwrap();
        answer.and_then(|answer| value(&answer, "a1-hash")) == hash(user, REALM, password)
    }

    #[tokio::test]
    async fn a_phones_login_ends_with_its_time_and_with_the_devices_password() {
        let lab = Lab::new("browser-phone", &[REALM]).await;
        let sip = json!({ "username": "b", "password": "first-secret" });
        lab.create("a0", "browser-ada", json!({ "pvt_type": "device", "sip": sip })).await;
        assert!(lab.browser_login("a0", "phone101").await.unwrap().is_none());
        let login = lab.browser_login("a0", "browser-ada").await.unwrap().unwrap();
        assert!(!json!(login).to_string().contains("first-secret"));
        assert!(is_accepted(&lab, (&login.username, &login.password), "internal").await);

        let old = logins_of("browser-ada", lab.now_s()).last().unwrap();
        assert_eq!(lab.browser_answer("a0", (&old, REALM), None).await.unwrap(), None);
        lab.patch("a0", "browser-ada", json!({ "sip": { "password": "second-secret" } })).await;
        assert!(!is_accepted(&lab, (&login.username, &login.password), "internal").await);
    }

    #[tokio::test]
    async fn a_visit_reaches_only_the_buttons_callflows_in_its_profile_and_time() {
        let lab = Lab::new("browser-visit", &[REALM]).await;
        let flow = json!({ "pvt_type": "callflow", "numbers": ["300", "301", "112"] });
        lab.create("a0", "flow", flow).await;
        let numbers = ["300", "112", "+13125550100"];
        lab.create("a0", "shop", json!({ "pvt_type": "call_button", "numbers": numbers })).await;
        let visit = lab.visit_login("a0", "shop", "x").await.unwrap().unwrap();
        assert_eq!((&visit.numbers[..], visit.expires_in_s), (&["300".to_owned()][..], 600));
        let login = (&*visit.username, &*visit.password);
        assert!(is_accepted(&lab, login, VISITORS_PROFILE).await);
        assert!(!is_accepted(&lab, login, "internal").await);

        let longer = format!("visit.{}.x.shop", lab.now_s() + 6_000);
        assert!(!is_accepted(&lab, (&longer, login.1), VISITORS_PROFILE).await);
        let ended = format!("visit.{}.x.shop", lab.now_s());
        let password = lab.password("a0", &ended).await.unwrap();
        assert!(!is_accepted(&lab, (&ended, &password), VISITORS_PROFILE).await);
        lab.patch("a0", "shop", json!({ "enabled": false })).await;
        assert!(!is_accepted(&lab, login, VISITORS_PROFILE).await);
    }
}
