//! The results of steps. Channel variables keep them until a pivot has reported them.

use fipple_protocol::inert::plain_value;
use serde_json::Value;

use super::Status;
use crate::engine::{Facts, Fields};

/// `CAUSE SECONDS LEG`.
pub(crate) const DIAL: &str = "fipple_result_dial";

/// `ID SECONDS DIGIT`.
pub(crate) const RECORDING: &str = "fipple_result_recording";

/// What the caller has said in reply to a question.
pub(crate) const SPEECH: &str = "fipple_result_speech";

/// The cause of a dial that was answered.
pub(crate) const ANSWERED: &str = "SUCCESS";

/// What has ended a recording if no digit has.
pub(super) const HANGUP: &str = "hangup";

pub(crate) fn dial(cause: &str, seconds: u64, leg: &str) -> String {
    format!("{cause} {seconds} {leg}").trim_end().to_owned()
}

pub(crate) fn recording(id: &str, seconds: u64, digit: &str) -> String {
    format!("{id} {seconds} {digit}").trim_end().to_owned()
}

/// What a request says about the results in these variables.
pub(super) fn fields(facts: &Facts) -> Fields {
    let result = |name| Some(facts.variable(name)).filter(|it| !it.is_empty());
    let of_speech = |text| Fields::from_iter([("Speech-Result".into(), plain_value(text).into())]);
    [result(DIAL).map(of_dial), result(RECORDING).map(of_recording), result(SPEECH).map(of_speech)]
        .into_iter()
        .flatten()
        .flatten()
        .collect()
}

pub(super) fn of_dial(result: &str) -> Fields {
    let (cause, seconds, leg) = parts(result);
    let is_answered = cause == ANSWERED;
    // Somebody has hung up while they were screened, or asked for a key.
    let has_declined = cause == "NORMAL_CLEARING";
    let status = if has_declined { Status::NoAnswer } else { Status::at_end(is_answered, cause) };
    let status = status.word();
    let mut all = Fields::from_iter([("Dial-Status".to_owned(), status.into())]);
    all.extend(match is_answered {
        true => [("Dial-Duration".to_owned(), Value::from(seconds))],
        false => [("Dial-Cause".to_owned(), cause.into())],
    });
    all.extend((!leg.is_empty()).then(|| ("Dial-Call-ID".to_owned(), leg.into())));
    all
}

pub(super) fn of_recording(result: &str) -> Fields {
    let (id, seconds, digit) = parts(result);
    let mut all = Fields::new();
    all.insert("Recording-ID".to_owned(), id.into());
    all.insert("Recording-Duration".to_owned(), seconds.into());
    all.extend((!digit.is_empty()).then(|| ("Recording-Ended-By".to_owned(), digit.into())));
    all
}

fn parts(result: &str) -> (&str, u64, &str) {
    let mut words = result.splitn(3, ' ');
    let [first, seconds, last] = std::array::from_fn(|_| words.next().unwrap_or_default());
    (first, seconds.parse().unwrap_or_default(), last)
}
