//! What this crate has only for older releases.
//!
//! | piece | needed by | can go |
//! |---|---|---|
//! | [`is_for_applications`], with each `is_recent` | members before 0.3.0 | when none can join |
//! | [`is_for_twilio`] | members before 0.4.0 | when none can join |
//!
//! In place: `tightest_limit` in `policy/permit.rs` for the scripts of 0.1.0, and the missing
//! fields in `engine/outcome.rs`. The spelling of cursors and states is no such case: it never
//! changes, because any release may take over a call.

use fipple_model::Step;

use super::{collect_dtmf, conference, pivot, record_for_twiml, screening};

/// Whether a member that knows only Kazoo's pivots would mishandle a step.
pub fn is_for_applications(step: Step<'_>) -> bool {
    let data = step.data().0;
    match step.module() {
        "dial" | "record_caller" => true,
        "pivot" => pivot::is_recent(data),
        "conference" => conference::is_named(data),
        "collect_dtmf" => collect_dtmf::is_recent(step),
        _ => false,
    }
}

/// Whether a member would mishandle a step if it has only the TwiML of 0.3.0.
pub fn is_for_twilio(step: Step<'_>) -> bool {
    let has = |name: &str| step.data().0.get(name).is_some_and(|value| !value.is_null());
    match step.module() {
        "send_dtmf" => true,
        "collect_dtmf" => has("speech"),
        "conference" => has("time_limit") || has("end_on_star"),
        "dial" => step.children().any(|(key, _)| screening::is_branch(key)),
        "pivot" => has("sms_url"),
        "record_call" => has(record_for_twiml::SETTING),
        "record_caller" => has("transcribe") || has("transcription_url"),
        _ => false,
    }
}
