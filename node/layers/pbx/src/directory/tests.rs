//! Tests of the directory on a single node's documents.

use fipple_base::testing::TestDirectory;
use fipple_cluster::found;
use fipple_crdt::{Edit, Write};
use serde_json::{Value, json};

use super::*;
use crate::catalog::stored::Announced;

/// A directory, and the data directory that its documents are in.
pub(super) struct Lab {
    pub(super) directory: Directory,
    _data: TestDirectory,
}

impl std::ops::Deref for Lab {
    type Target = Directory;

    fn deref(&self) -> &Directory {
        &self.directory
    }
}

impl Lab {
    /// Accounts with these realms, named a0, a1 and so on. Each has the phones 101 and 102.
    pub(super) async fn new(name: &str, realms: &[&str]) -> Self {
        let data = TestDirectory::new(name);
        let host = data.host();
        let identity = found(&host, "lab", "one").unwrap();
        let documents = Documents::open(&host, &identity).unwrap();
        let own = Announced { name: "fs1".to_owned(), ..Announced::default() };
        let catalog = crate::catalog::Catalog::new(documents.clone(), vec![own]);
        let lab = Self { directory: Directory::new(documents, Routes::new(catalog)), _data: data };
        for (number, realm) in realms.iter().enumerate() {
            let account = format!("a{number}");
            lab.create(&account, &account, json!({ "pvt_type": "account", "realm": realm })).await;
            for user in ["101", "102"] {
                let sip = json!({ "username": user, "password": format!("secret-{user}") });
                let device = json!({ "pvt_type": "device", "sip": sip, "owner_id": "ada" });
                lab.create(&account, &format!("phone{user}"), device).await;
            }
            lab.create(&account, "ada", json!({ "pvt_type": "user", "first_name": "Ada" })).await;
        }
        lab
    }

    async fn edit(&self, account: &str, document: &str, edit: Edit) {
        let write = Write::new(format!("account.{account}"), document, edit);
        self.directory.documents.write(write).await.unwrap();
    }

    pub(super) async fn create(&self, account: &str, document: &str, fields: Value) {
        self.edit(account, document, Edit::Create(fields.as_object().unwrap().clone())).await;
    }

    pub(super) async fn patch(&self, account: &str, document: &str, fields: Value) {
        self.edit(account, document, Edit::Patch(fields.as_object().unwrap().clone())).await;
    }

    async fn ask(&self, user: &str, realm: &str) -> Option<String> {
        let realm = realm.replace('@', "%40");
        let form = format!(
            "hostname=fs1&section=directory&tag_name=domain&key_name=name&key_value={realm}&\
             action=sip_auth&key=id&user={user}&domain={realm}&ip=192.0.2.1"
        );
        self.fetch("fs1", form.as_bytes()).await
    }

    /// The account whose phone may log in with these names, and whether the switch may keep that.
    async fn who(&self, user: &str, realm: &str) -> Option<(String, bool)> {
        let answer = self.ask(user, realm).await?;
        let account = value(&answer, "fipple_account")?;
        Some((account, answer.contains("cacheable=\"true\"")))
    }
}

pub(super) fn value(answer: &str, name: &str) -> Option<String> {
    let (_, rest) = answer.split_once(&format!("name=\"{name}\" value=\""))?;
    rest.split('"').next().map(str::to_owned)
}

pub(super) fn hash(user: &str, realm: &str, password: &str) -> Option<String> {
    Some(format!("{:x}", md5::compute(format!("{user}:{realm}:{password}"))))
}

#[tokio::test]
async fn names_compare_as_people_type_them_and_only_the_exact_spelling_is_cached() {
    let lab = Lab::new("directory", &["Acme.example", "other.example"]).await;
    lab.create(
        "a1",
        "desk",
        json!({ "pvt_type": "device", "sip": { "username": "Desk", "password": "x" } }),
    )
    .await;
    assert_eq!(lab.who("101", "Acme.example").await, Some(("a0".into(), true)));
    assert_eq!(lab.who("101", "acme.example").await, Some(("a0".into(), false)));
    assert_eq!(lab.who("Desk", "other.example").await, Some(("a1".into(), true)));
    assert_eq!(lab.who("desk", "OTHER.example").await, Some(("a1".into(), false)));
    let answer = lab.ask("desk", "OTHER.example").await.unwrap();
    assert_eq!(value(&answer, "a1-hash"), hash("desk", "OTHER.example", "x"));
    assert_eq!(value(&answer, "allow-empty-password").unwrap(), "false");
    assert!(!answer.contains("\"x\""), "{answer}");
}

#[tokio::test]
async fn an_unknown_user_has_an_empty_realm_and_an_unknown_realm_no_answer() {
    let lab = Lab::new("directory-unknown", &["acme.example"]).await;
    let empty = lab.ask("999", "acme.example").await.unwrap();
    assert!(empty.contains("<domain name=\"acme.example\">\n</domain>"), "{empty}");
    for user in ["", "1%2001", "%3Cuser%3E", "101%00"] {
        assert_eq!(lab.ask(user, "acme.example").await, Some(empty.clone()), "{user}");
    }
    assert_eq!(lab.ask("101", "unknown.example").await, None);
    assert_eq!(lab.fetch("fs1", b"section=dialplan&key_value=acme.example").await, None);
}

#[tokio::test]
async fn whoever_is_disabled_or_changed_is_so_at_once() {
    let lab = Lab::new("directory-disabled", &["acme.example"]).await;
    let is_known = async || lab.who("101", "acme.example").await.is_some();
    assert!(is_known().await);
    for document in ["a0", "ada", "phone101"] {
        // `fipple docs put` stores text as it is given.
        for disabled in [json!(false), json!("false")] {
            lab.patch("a0", document, json!({ "enabled": disabled })).await;
            assert!(!is_known().await, "{document}: {disabled}");
            lab.patch("a0", document, json!({ "enabled": true })).await;
            assert!(is_known().await, "{document}");
        }
    }
    lab.patch("a0", "phone101", json!({ "sip": { "username": "201" } })).await;
    assert!(!is_known().await);
    assert!(lab.who("201", "acme.example").await.is_some());
    lab.patch("a0", "a0", json!({ "realm": "new.example" })).await;
    assert!(lab.who("201", "new.example").await.is_some());
    assert_eq!(lab.ask("201", "acme.example").await, None);
    lab.edit("a0", "phone101", Edit::Delete).await;
    assert_eq!(lab.who("201", "new.example").await, None);
}

#[tokio::test]
async fn the_switch_keeps_no_login_that_it_could_confuse_with_another() {
    let lab = Lab::new("directory-ambiguous", &["acme.example"]).await;
    assert_eq!(lab.who("101", "acme.example").await, Some(("a0".into(), true)));
    // To the switch's cache, 10@1acme.example and 101@acme.example are the same.
    lab.create("a1", "a1", json!({ "pvt_type": "account", "realm": "1acme.example" })).await;
    let device = json!({ "pvt_type": "device", "sip": { "username": "10", "password": "x" } });
    lab.create("a1", "phone", device).await;
    assert_eq!(lab.who("10", "1acme.example").await, Some(("a1".into(), false)));
    assert_eq!(lab.who("101", "acme.example").await, Some(("a0".into(), false)));
}

#[tokio::test]
async fn of_two_devices_with_a_name_the_one_that_spells_it_so_is_meant() {
    let lab = Lab::new("directory-twice", &["acme.example"]).await;
    for (device, username) in [("upper", "DESK"), ("lower", "desk")] {
        let sip = json!({ "username": username, "password": "x" });
        lab.create("a0", device, json!({ "pvt_type": "device", "sip": sip })).await;
    }
    for (username, device) in [("DESK", "upper"), ("desk", "lower"), ("Desk", "lower")] {
        let answer = lab.ask(username, "acme.example").await.unwrap();
        assert_eq!(value(&answer, "fipple_device").unwrap(), device, "{username}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_switch_is_told_what_to_forget_and_whom_to_log_out() {
    let lab = Lab::new("directory-follow", &["acme.example", "other.example"]).await;
    let mut follower = lab.follow("fs1");
    let mut next = async || lab.next(&mut follower).await.unwrap();
    let first = next().await;
    assert_eq!((first.commands, first.check_registrations), (vec!["xml_flush_cache".into()], true));
    assert_eq!(next().await.commands, ["xml_flush_cache"], "again, for answers on their way");

    lab.patch("a0", "phone101", json!({ "sip": { "username": "201" } })).await;
    let flushes = ["xml_flush_cache id 101 acme.example", "xml_flush_cache id 201 acme.example"];
    let stale = next().await;
    assert_eq!(stale.commands, flushes);
    assert_eq!(stale.accounts, ["a0".to_owned()].into());
    assert_eq!(next().await.commands, flushes);

    lab.patch("a0", "ada", json!({ "enabled": false })).await;
    let log_out = |device: &str, account: &str| {
        let flush = format!("flush_inbound_reg {device}*{account}@${{domain}}");
        crate::phone_profiles::ALL.map(|name| format!("expand sofia profile {name} {flush}"))
    };
    let commands = next().await.commands;
    assert_eq!(commands.len(), 15, "{commands:?}");
    assert_eq!(commands[3..], [log_out("phone101", "a0"), log_out("phone102", "a0")].concat());
    assert_eq!(next().await.commands, commands[..3]);

    lab.create("a0", "flow", json!({ "pvt_type": "callflow" })).await;
    lab.edit("a1", "phone102", Edit::Delete).await;
    // Without a login it never had a registration.
    lab.create("a1", "lobby", json!({ "pvt_type": "device", "enabled": false })).await;
    let commands = next().await.commands;
    assert_eq!(commands[0], "xml_flush_cache id 102 other.example");
    assert_eq!(commands[1..], log_out("phone102", "a1"));
    assert_eq!(next().await.commands.len(), 1);

    let registered = ["phone101*a0", "phone101*a1", "gone*a1", "1000", "x y*a1", "new*unknown"];
    let logouts = lab.logouts("fs1", registered.into_iter()).await.unwrap();
    assert_eq!(logouts, [log_out("phone101", "a0"), log_out("gone", "a1")].concat());
}

#[tokio::test]
async fn the_switchs_own_copy_has_every_phone_that_may_register() {
    let lab = Lab::new("directory-offline", &["acme.example"]).await;
    lab.patch("a0", "phone102", json!({ "enabled": false })).await;
    let text = lab.offline_copy("fs1", "a0").await.unwrap().unwrap();
    assert!(
        text.starts_with("<include>\n<domain name=\"acme.example\">\n<user id=\"101\">"),
        "{text}"
    );
    assert!(!text.contains("102") && !text.contains("$${"), "{text}");
    assert_eq!(value(&text, "a1-hash"), hash("101", "acme.example", "secret-101"));
}

#[tokio::test]
async fn only_a_deleted_account_loses_its_copy() {
    let lab = Lab::new("directory-deleted", &["acme.example"]).await;
    assert_eq!(lab.offline_copy("fs1", "unknown").await.unwrap(), None);
    lab.edit("a0", "a0", Edit::Delete).await;
    assert_eq!(lab.offline_copy("fs1", "a0").await.unwrap().unwrap(), "");
    let logouts = lab.logouts("fs1", ["phone101*a0"].into_iter()).await.unwrap();
    assert_eq!(logouts.len(), crate::phone_profiles::ALL.len());
}

#[tokio::test(start_paused = true)]
async fn each_phone_has_the_emergency_numbers_of_its_country_that_are_no_extensions() {
    let lab = Lab::new("directory-emergency", &["acme.example", "other.example"]).await;
    let numbers = async |realm: &str| {
        let answer = lab.ask("101", realm).await.unwrap();
        value(&answer, "fipple_emergency_numbers").map(|list| list.replace("&#124;", "|"))
    };
    assert_eq!(numbers("acme.example").await.as_deref(), Some("112|911"));
    lab.patch("a0", "a0", json!({ "timezone": "Asia/Kolkata" })).await;
    assert_eq!(numbers("acme.example").await.as_deref(), Some("100|101|102|108|1298|2611|112|911"));
    assert_eq!(numbers("other.example").await.as_deref(), Some("112|911"));

    let mut follower = lab.follow("fs1");
    let mut next = async || lab.next(&mut follower).await.unwrap();
    next().await;
    next().await;
    let flushes = ["xml_flush_cache id 101 acme.example", "xml_flush_cache id 102 acme.example"];
    let callers = json!({ "pvt_type": "blacklist", "numbers": { "100": {} } });
    lab.create("a0", "blocked", callers).await;
    lab.create("a0", "sales", json!({ "pvt_type": "callflow", "numbers": ["200", "1011"] })).await;
    let ring = json!({ "pvt_type": "callflow", "numbers": ["101", "+911234567890"] });
    lab.create("a0", "desk", ring).await;
    let stale = next().await;
    assert_eq!(
        (&stale.commands[..], stale.accounts),
        (&flushes.map(Into::into)[..], ["a0".to_owned()].into())
    );
    assert_eq!(numbers("acme.example").await.as_deref(), Some("100|102|108|1298|2611|112|911"));
    assert_eq!(next().await.commands, flushes, "again, for answers on their way");
    let copy = lab.offline_copy("fs1", "a0").await.unwrap().unwrap();
    let copy = copy.replace("&#124;", "|");
    assert!(copy.contains("value=\"100|102|108|1298|2611|112|911\""), "{copy}");

    lab.edit("a0", "desk", Edit::Delete).await;
    assert_eq!(next().await.commands, flushes);
    assert_eq!(numbers("acme.example").await.as_deref(), Some("100|101|102|108|1298|2611|112|911"));
}

#[tokio::test]
async fn a_switch_learns_nothing_about_accounts_that_it_may_not_serve() {
    let lab = Lab::new("directory-foreign", &["acme.example"]).await;
    let form = b"section=directory&tag_name=domain&key_value=acme.example&user=101";
    assert!(lab.fetch("fs1", form).await.unwrap().contains("a1-hash"));
    assert_eq!(lab.fetch("other", form).await, None);
    assert_eq!(lab.offline_copy("other", "a0").await.unwrap(), None);
}
