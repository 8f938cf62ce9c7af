//! A malformed field reads as unset, and affects no other field.

use fipple_model::{
    Account, Callflow, Cycle, Document, Group, Limits, Mailbox, Queue, Step, TimeRule,
};
use serde_json::json;

#[test]
fn malformed_fields_have_their_defaults() {
    for bad in [json!(null), json!(""), json!("soon"), json!(-1), json!(1.5), json!([]), json!({})]
    {
        let queue = json!({ "agent_ring_timeout": bad, "announcements": bad, "moh": "waltz" });
        let queue = Queue::of(&queue);
        assert_eq!((queue.ring_seconds(), queue.announcement_seconds()), (15, 30), "{bad}");
        assert_eq!(queue.music_id(), "waltz");
        assert_eq!(Queue::of(&bad).ring_seconds(), 15);
        assert_eq!(TimeRule::of(&json!({ "cycle": bad })).cycle(), None);
    }
}

#[test]
fn numbers_and_flags_may_be_strings() {
    let limits = json!({ "prepaid": "True", "sms_per_day": " -1" });
    assert_eq!(Queue::of(&json!({ "agent_ring_timeout": 30.0 })).ring_seconds(), 30);
    assert!(Limits::of(&limits).is_prepaid());
    assert_eq!(Limits::of(&limits).sms_per_day(), Some(-1));
}

#[test]
fn malformed_items_are_skipped() {
    let rule = json!({ "cycle": "monthly", "days": [1, null, "15"], "wdays": [1] });
    let rule = TimeRule::of(&rule);
    assert_eq!((rule.cycle(), rule.days().collect()), (Some(Cycle::Monthly), vec![1, 15]));
    assert_eq!((rule.weekdays().count(), rule.weekdays().is_blank()), (0, false));
    assert_eq!(Callflow::of(&json!({ "patterns": ["", 1] })).patterns().count(), 1);
    let group = json!({ "endpoints": { "ann": 1, "bob.2": {} } });
    assert_eq!(Group::of(&group).members().map(|(id, _)| id).collect::<String>(), "bob.2");
    assert!(Group::of(&group).members().get("bob.2").is_some());
}

#[test]
fn blank_fields_fall_back() {
    let account = json!({ "country": "", "timezone": "Europe/Vienna" });
    let account = Account::new("", account.as_object().unwrap());
    assert_eq!(account.country(), None);
    let mailbox = json!({ "timezone": "inherit" });
    let mailbox = Mailbox::new("", mailbox.as_object().unwrap());
    assert_eq!(mailbox.timezone(account.timezone()), "Europe/Vienna");
    assert_eq!(Document::of(&json!({ "name": "", "last_name": "Lee" })).display_name(), "Lee");
}

#[test]
fn a_step_with_a_malformed_branch_is_not_the_last() {
    assert!(Step::of(&json!({ "children": {} })).is_last());
    assert!(!Step::of(&json!({ "children": { "_": "voicemail" } })).is_last());
}
