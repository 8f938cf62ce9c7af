//! Call recordings, and where and for how long audio is stored.

use serde_json::Value;

use crate::fields::at;
use crate::{Account, List, view};

/// An account's default quota, in MB: nine hours at the best quality.
const MEDIA_QUOTA_MB: u64 = 1_024;

view! {
    /// A call recording. [`crate::Audio`] finds its file.
    pub struct Recording {
        /// The caller ID number.
        caller_number: &'a str = "caller_number";
        /// The caller's name.
        caller_name: &'a str = "caller_name";
        /// The number that the caller dialed.
        dialed_number: &'a str = "dialled_number";
        /// The name of the party that the caller talks to.
        callee_name: &'a str = "callee_name";
        /// That party's number.
        callee_number: &'a str = "callee_number";
        /// The users who talk in it; none in recordings of earlier releases.
        users: Option<List<'a, &'a str>> = "users";
        /// Its text, if an application has asked for that.
        transcript: Option<&'a str> = "transcript";
    }

    /// The cluster's S3 store for audio.
    pub struct MediaStore {
        /// The secret access key, usually sealed.
        secret: Option<&'a Value> = "secret";
    }
}

impl Account<'_> {
    /// How many MB of audio and faxes it may store. Only the operator can change that.
    pub fn media_quota_mb(self) -> u64 {
        at(self.fields, "pvt_sounds_max_mb").unwrap_or(MEDIA_QUOTA_MB)
    }

    /// How many days its call recordings are kept; none is forever. `recording_days` overrides the
    /// retention `period`. Deletion is final, so only a positive JSON number there causes one.
    pub fn recording_retention_days(self, period: Option<u64>) -> Option<u64> {
        let own = self.fields.get("recording_days");
        own.map_or(period, |days| days.as_u64().filter(|days| *days > 0))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_doubtful_period_deletes_no_recording() {
        let days = |account: Value| {
            Account::new("", account.as_object().unwrap()).recording_retention_days(Some(90))
        };
        assert_eq!(days(json!({})), Some(90));
        let own = [json!(7), json!(0), json!(-1), json!("7")];
        assert_eq!(
            own.map(|it| days(json!({ "recording_days": it }))),
            [Some(7), None, None, None]
        );
    }
}
