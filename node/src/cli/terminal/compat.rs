//! Rewords the errors of nodes before 0.3.0, which have no text for the command line.

use super::wording::{advice, with_advice};

/// What marks a part of a message that only helps users of REST.
const REQUESTS: [&str; 5] = ["GET /", "PUT /", "POST /", "PATCH ", "DELETE /"];

/// Headers, and the flags that do the same.
const HEADERS: [(&str, &str); 3] =
    [("Idempotency-Key", "--key"), ("If-Match header", "--revision"), ("If-Match", "--revision")];

/// [`with_advice`] for an older node, which words its errors only for REST.
pub(super) fn of_older_node(code: &str, message: &str) -> String {
    let message = message.trim_end_matches('.');
    // A switch's own words stay as they are.
    let kept = if code == "refused_by_switch" { message.to_owned() } else { without_rest(message) };
    if kept.is_empty() {
        advice(code).unwrap_or(message).to_owned()
    } else {
        with_advice(code, &kept)
    }
}

/// Names flags in place of headers. Leaves out sentences, and parts of sentences after a semicolon,
/// that name a request.
fn without_rest(message: &str) -> String {
    let message =
        HEADERS.iter().fold(message.to_owned(), |text, (header, flag)| text.replace(header, flag));
    let is_plain = |part: &&str| !REQUESTS.iter().any(|request| part.contains(request));
    let sentences = message.split(". ").map(|sentence| {
        let parts: Vec<_> = sentence.split("; ").filter(is_plain).collect();
        parts.join("; ")
    });
    let sentences: Vec<_> = sentences.filter(|sentence| !sentence.is_empty()).collect();
    sentences.join(". ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_replace_the_requests_of_rest() {
        let cases = [
            (
                "unknown_channel",
                "no channel x is known, or it has ended. GET /v2/channels lists them.",
                "no channel x is known, or it has ended. To list the calls, run `fipple calls`",
            ),
            (
                "switch_unavailable",
                "fs1 is not attached; see GET /v2/x. Try again; `GET /v2/x` shows it.",
                "fs1 is not attached. Try again. To see the state of the switches, run \
                 `fipple switches`",
            ),
            (
                "document_exists",
                "desk exists. POST replaces it, PATCH merges into it.",
                "desk exists",
            ),
            ("refused_by_switch", "-ERR no GET /x; sorry.", "-ERR no GET /x; sorry"),
            ("key_reused", "This Idempotency-Key was used.", "This --key was used"),
            ("unknown_path", "GET /v2 lists what there is.", "GET /v2 lists what there is"),
        ];
        for (code, message, expected) in cases {
            assert_eq!(of_older_node(code, message), expected);
        }
    }
}
