//! What a REST request asks of a call before its TwiML.

use fipple_callflow::application::{WARNINGS, Warning};
use fipple_message::Message;
use fipple_model::Fields;
use serde_json::json;

use crate::document::{Context, Step, chain};
use crate::recording;

/// The parameters that become steps.
#[derive(Debug, Default)]
pub struct Opening<'a> {
    /// `Record`.
    pub recorded: Option<Recorded<'a>>,
    /// `SendDigits`.
    pub digits: Option<&'a str>,
    /// For the timeline, as in a [`Translation`](crate::Translation).
    pub warnings: Vec<(String, Message)>,
}

/// A call that is recorded until it ends.
#[derive(Debug)]
pub struct Recorded<'a> {
    /// `RecordingStatusCallback`.
    pub status_url: Option<&'a str>,
    /// Its method.
    pub method: &'a str,
}

impl Opening<'_> {
    /// Its steps, and then `first`. Without any, the call ends.
    pub fn before(self, first: Fields, context: Context<'_>) -> Fields {
        let warnings = self.warnings.into_iter().map(|(path, why)| Warning::new(path, why));
        let warnings = Some(Vec::from_iter(warnings)).filter(|all| !all.is_empty());
        let record = |Recorded { status_url, method }| {
            recording::until_hangup(
                "OutboundAPI",
                status_url.map(|url| context.server(url, method)),
            )
        };
        let steps = [
            warnings.map(|all| Step::new("noop", json!({ WARNINGS: all }))),
            self.recorded.map(record),
            self.digits.map(|digits| Step::new("send_dtmf", json!({ "digits": digits }))),
            first.is_empty().then(|| Step::new("hangup", json!({}))),
        ];
        let rest = Some(first).filter(|first| !first.is_empty());
        chain(steps.into_iter().flatten().collect(), rest).unwrap_or_default()
    }
}
