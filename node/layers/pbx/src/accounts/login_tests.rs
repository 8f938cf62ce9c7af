//! Tests of logins and sessions.

use serde_json::json;

use super::tests::{by, fields, kind, lab, login, rejection};
use super::*;
use crate::accounts::rate_limits::LOGIN_FAILURES_BURST;

#[tokio::test]
async fn a_session_ends_with_its_password_or_its_user() {
    let lab = lab("sessions");
    let account = lab.account(None, "Office One").await;
    let (id, first) = lab.user(&account, "ada", "admin").await;
    // Case, spaces and punctuation in an account's name do not matter.
    let again = lab.log_in(&login("office-one", "ada", "secret"), "192.0.2.1").await.unwrap();
    for (account, name, password) in
        [("Office One", "ada", "wrong"), ("Office One", "eve", "secret"), ("None", "ada", "secret")]
    {
        let refused = rejection(lab.log_in(&login(account, name, password), "192.0.2.1").await);
        assert_eq!(refused, Rejection::WrongCredentials);
    }
    lab.log_out(&again.session).await.unwrap();
    assert_eq!(rejection(lab.authenticate(&again.token).await), Rejection::NotAuthenticated);
    lab.authenticate(&first).await.unwrap();
    // A token with any change is invalid.
    for forged in [
        first.replacen(&id, "another", 1),
        format!("{}0", &first[..first.len() - 1]),
        String::new(),
        "~~~~".into(),
    ] {
        if forged != first {
            assert_eq!(
                rejection(lab.authenticate(&forged).await),
                Rejection::NotAuthenticated,
                "{forged}"
            );
        }
    }
    let place = Place { account: &account, kind: kind("users"), id: &id };
    let operator = by(Caller::Operator);
    let change = |data| lab.change(&operator, &Rights::All, place, Edit::Patch, fields(data), None);
    let renamed = change(json!({ "username": "eva" })).await;
    assert!(rejection(renamed).to_string().contains("password"), "the digest covers the username");
    change(json!({ "email": "ada@example.com" })).await.unwrap();
    lab.authenticate(&first).await.unwrap();
    change(json!({ "password": "another" })).await.unwrap();
    assert_eq!(rejection(lab.authenticate(&first).await), Rejection::NotAuthenticated);
    let second = lab.log_in(&login("Office One", "ada", "another"), "192.0.2.1").await.unwrap();
    change(json!({ "enabled": false })).await.unwrap();
    assert_eq!(rejection(lab.authenticate(&second.token).await), Rejection::NotAuthenticated);
    // Sessions know only whole seconds.
    tokio::time::sleep(std::time::Duration::from_millis(1_100)).await;
    change(json!({ "enabled": true })).await.unwrap();
    assert_eq!(rejection(lab.authenticate(&second.token).await), Rejection::NotAuthenticated);
    let third = lab.log_in(&login("Office One", "ada", "another"), "192.0.2.1").await.unwrap();
    lab.authenticate(&third.token).await.unwrap();
}

#[tokio::test]
async fn nobody_can_use_an_account_below_a_disabled_one() {
    let lab = lab("disabled-above");
    let parent = lab.account(None, "Reseller").await;
    let child = lab.account(Some(&parent), "Office").await;
    let (_, token) = lab.user(&child, "ada", "admin").await;
    let disable = fields(json!({ "enabled": false }));
    let place = Place::of_account(&parent);
    lab.change(&by(Caller::Operator), &Rights::All, place, Edit::Patch, disable, None)
        .await
        .unwrap();
    assert_eq!(rejection(lab.authenticate(&token).await), Rejection::NotAuthenticated);
    let refused = lab.log_in(&login("Office", "ada", "secret"), "192.0.2.1").await;
    assert_eq!(rejection(refused), Rejection::WrongCredentials);
}

#[tokio::test]
async fn whoever_logs_out_again_and_again_ends_only_his_own_sessions() {
    let lab = lab("logouts");
    let account = lab.account(None, "Office").await;
    let (_, ada) = lab.user(&account, "ada", "admin").await;
    let (_, bob) = lab.user(&account, "bob", "user").await;
    let mut last = bob.clone();
    for _ in 0..super::sessions::USER_ENDED_KEPT + 2 {
        let again = lab.log_in(&login("Office", "bob", "secret"), "192.0.2.1").await.unwrap();
        lab.log_out(&again.session).await.unwrap();
        last = again.token;
    }
    lab.authenticate(&ada).await.unwrap();
    for ended in [bob, last] {
        assert_eq!(rejection(lab.authenticate(&ended).await), Rejection::NotAuthenticated);
    }
}

#[tokio::test]
async fn passwords_are_not_stored_and_keys_are_shown_once() {
    let lab = lab("write-only");
    let account = lab.account(None, "Office").await;
    lab.user(&account, "ada", "admin").await;
    let key = lab.make(&account, "api_keys", json!({ "name": "Provisioning" })).await.unwrap();
    let text = key["api_key"].as_str().unwrap();
    assert_eq!(text.len(), 64);
    let session = lab.log_in_by_key(text, "192.0.2.1").await.unwrap().session;
    assert!(session.is_admin && session.account == account);
    let stored = lab.documents().list(&database_of(&account), None, 99).await.unwrap();
    for entry in &stored {
        let digest = format!("{:x}", md5::compute("ada:secret"));
        assert!(!entry.json.contains(text) && !entry.json.contains(&digest), "{}", entry.json);
    }
    let place =
        Place { account: &account, kind: kind("api_keys"), id: key["id"].as_str().unwrap() };
    assert_eq!(lab.read(&Rights::All, place).await.unwrap().data["api_key"], "(secret)");
    lab.delete(&by(Caller::Operator), &Rights::All, place, None).await.unwrap();
    assert_eq!(rejection(lab.log_in_by_key(text, "192.0.2.1").await), Rejection::WrongCredentials);
}

#[tokio::test]
async fn passwords_that_are_tried_at_the_same_time_count_too() {
    let lab = lab("guesses");
    let account = lab.account(None, "Office").await;
    lab.user(&account, "ada", "admin").await;
    let right = login("Office", "ada", "secret");
    let logins = futures_util::future::join_all((0..30).map(|_| lab.log_in(&right, "192.0.2.1")));
    assert!(logins.await.iter().all(Result::is_ok), "those that succeed do not count");
    let wrong = login("Office", "ada", "guess");
    let guesses = futures_util::future::join_all((0..100).map(|_| lab.log_in(&wrong, "192.0.2.1")));
    let checked = guesses
        .await
        .into_iter()
        .filter(|guess| matches!(guess, Err(Error::Rejected(Rejection::WrongCredentials))));
    assert_eq!(checked.count(), LOGIN_FAILURES_BURST as usize);
}

#[tokio::test]
async fn users_and_keys_from_kazoo_can_log_in() {
    let lab = lab("kazoo");
    let id = "4dbb1c2f5f0d4bb4a0c1a3ca9d8f1f11";
    let documents = vec![
        json!({ "_id": "_design/users", "views": {} }),
        json!({
            "_id": id, "_rev": "9-a", "pvt_type": "account", "pvt_tree": [],
            "name": "Old Office", "realm": "old.example", "pvt_api_key": "0123456789abcdef",
        }),
        json!({
            "_id": "u1", "_rev": "1-a", "pvt_type": "user", "pvt_vsn": "1",
            "first_name": "Ada", "last_name": "L", "username": "ada", "priv_level": "admin",
            "pvt_md5_auth": format!("{:x}", md5::compute("ada:lovelace")),
        }),
        json!({ "_id": "+14155550100", "pvt_type": "number", "pvt_state": "in_service" }),
        json!({ "_id": "v1", "pvt_type": "vmbox", "name": "no number" }),
    ];
    let imported = lab.import(&by(Caller::Operator), id, documents).await.unwrap();
    assert_eq!(imported.len(), 5, "{imported:?}");
    assert!(imported.iter().all(|one| one.outcome == "new"), "{imported:?}");
    assert!(imported[4].note.as_ref().unwrap().contains("mailbox"), "{imported:?}");
    let session =
        lab.log_in(&login("Old Office", "ada", "lovelace"), "192.0.2.1").await.unwrap().session;
    assert!(session.is_admin && session.subject == "u1");
    lab.log_in_by_key("0123456789abcdef", "192.0.2.1").await.unwrap();
    let by_number = UserLogin {
        account_name: None,
        phone_number: Some("+14155550100".into()),
        ..login("", "ada", "lovelace")
    };
    lab.log_in(&by_number, "192.0.2.1").await.unwrap();
}

#[tokio::test]
async fn a_revocation_ends_all_sessions() {
    let lab = lab("revocation");
    let account = lab.account(None, "Top").await;
    let (_, before) = lab.user(&account, "ada", "admin").await;
    assert!(lab.authenticate(&before).await.is_ok());
    let revoked = fipple_protocol::NodeId::from_bytes([7; 16]);
    lab.documents().change_session_salt(revoked).await.unwrap();
    assert_eq!(rejection(lab.authenticate(&before).await), Rejection::NotAuthenticated);
    let after = lab.log_in(&login("Top", "ada", "secret"), "192.0.2.1").await.unwrap();
    assert!(lab.authenticate(&after.token).await.is_ok());
}

#[tokio::test]
async fn wrong_api_keys_shut_out_only_keys_that_could_be_guessed() {
    let lab = lab("wrong-keys");
    let (id, short) = ("4dbb1c2f5f0d4bb4a0c1a3ca9d8f1f11", "0123456789abcdef");
    let old = json!({ "_id": id, "pvt_type": "account", "name": "Old", "pvt_api_key": short });
    lab.import(&by(Caller::Operator), id, vec![old]).await.unwrap();
    let made = lab.make(id, "api_keys", json!({ "name": "Billing" })).await.unwrap();
    let (wrong, log_in) = ("0".repeat(64), |key| lab.log_in_by_key(key, "192.0.2.1"));
    log_in(short).await.unwrap();
    for _ in 0..LOGIN_FAILURES_BURST as usize {
        assert_eq!(rejection(log_in(&wrong).await), Rejection::WrongCredentials);
    }
    assert_eq!(rejection(log_in(&wrong).await), Rejection::TooManyRequests);
    assert_eq!(rejection(log_in(short).await), Rejection::TooManyRequests);
    let login = log_in(made["api_key"].as_str().unwrap()).await.unwrap();
    assert_eq!(login.session.account, id);
}

#[tokio::test]
async fn enabling_an_account_again_revives_no_session_in_it_or_below() {
    let lab = lab("enabled-again");
    let top = lab.account(None, "Reseller").await;
    let below = lab.account(Some(&top), "Office").await;
    let tokens = [lab.user(&top, "ada", "admin").await.1, lab.user(&below, "bob", "user").await.1];
    // Sessions know only whole seconds.
    tokio::time::sleep(std::time::Duration::from_millis(1_100)).await;
    for enabled in [false, true] {
        let (place, data) = (Place::of_account(&top), fields(json!({ "enabled": enabled })));
        lab.change(&by(Caller::Operator), &Rights::All, place, Edit::Patch, data, None)
            .await
            .unwrap();
        for token in &tokens {
            assert_eq!(rejection(lab.authenticate(token).await), Rejection::NotAuthenticated);
        }
    }
    let again = lab.log_in(&login("Office", "bob", "secret"), "192.0.2.1").await.unwrap();
    lab.authenticate(&again.token).await.unwrap();
}

#[tokio::test]
async fn only_the_user_who_keeps_logging_out_has_to_wait() {
    let lab = lab("logouts");
    let account = lab.account(None, "Office").await;
    lab.user(&account, "ada", "user").await;
    lab.documents().upgrade_format().await.unwrap();
    let log_in = async || lab.log_in(&login("Office", "ada", "secret"), "192.0.2.1").await;
    for number in 0..3 {
        let long =
            fipple_crdt::Edit::Patch(fields(json!({ "x": number.to_string().repeat(99_000) })));
        let write = fipple_crdt::Write::new(format!("account.{account}"), "sessions", long);
        lab.documents().write(write).await.unwrap();
    }
    for _ in 0..10 {
        lab.log_out(&log_in().await.unwrap().session).await.unwrap();
    }
    assert_eq!(rejection(log_in().await), Rejection::TooManyRequests);
    lab.user(&account, "bob", "user").await;
}

#[tokio::test]
async fn an_account_that_has_filled_its_share_can_only_shrink_and_others_go_on() {
    let lab = lab("growth");
    let mut results = Vec::new();
    for (name, used_bytes) in [("Greedy", 110_000_000), ("Quiet", 0)] {
        let account = lab.account(None, name).await;
        let admin =
            by(lab.authenticate(&lab.user(&account, "ada", "admin").await.1).await.unwrap());
        let desk = lab.make(&account, "devices", json!({ "name": "Desk" })).await.unwrap();
        lab.count_growth(&admin.caller, used_bytes).unwrap();
        let named = |name: &str| fields(json!({ "name": name }));
        let place =
            Place { account: &account, kind: kind("devices"), id: desk["id"].as_str().unwrap() };
        results.push([
            lab.create(&admin, &Rights::All, &account, place.kind, None, named("New"))
                .await
                .is_ok(),
            lab.change(&admin, &Rights::All, place, Edit::Patch, named("Longer"), None)
                .await
                .is_ok(),
            lab.change(&admin, &Rights::All, place, Edit::Patch, named("D"), None).await.is_ok(),
        ]);
    }
    assert_eq!(results, [[false, false, true], [true, true, true]]);
}
