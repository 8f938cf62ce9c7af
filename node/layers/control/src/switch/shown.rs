//! Reads the switch's replies to `show ... as json`.

use std::collections::BTreeSet;

use fipple_protocol::peer::Refusal;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Value;

/// How much of an unexpected reply is quoted in the refusal, in characters: a line or two, enough
/// to tell an error from a truncated list.
pub const REPLY_QUOTED_CHARACTERS: usize = 200;

/// The reply to `show ... as json`. Only the needed fields are parsed: all fields of 5,000 channels
/// take 25 MB, which the allocator never returns.
#[derive(Deserialize)]
struct Shown<Row> {
    /// Always present. It distinguishes an empty list, which has no `rows`, from other replies.
    #[serde(rename = "row_count")]
    _row_count: IgnoredAny,
    #[serde(default = "Vec::new")]
    rows: Vec<Row>,
}

/// A row of `show channels`. The field is a JSON value rather than a string, so that one odd row
/// does not fail the whole list.
#[derive(Deserialize)]
struct ShownChannel {
    #[serde(default)]
    uuid: Value,
}

/// A row of `show interfaces`.
#[derive(Deserialize)]
struct ShownInterface {
    #[serde(default, rename = "type")]
    kind: Value,
    #[serde(default)]
    name: Value,
}

/// The rows of what `show ... as json` answers.
fn rows<Row: DeserializeOwned>(text: &str) -> serde_json::Result<Vec<Row>> {
    serde_json::from_str(text).map(|shown: Shown<Row>| shown.rows)
}

/// The uuids in a list of channels. Any other reply is refused: read as an empty list, it would
/// mean that all calls have ended.
pub(super) fn listed_uuids(list: &str) -> Result<BTreeSet<String>, Refusal> {
    let rows: Vec<ShownChannel> = rows(list).map_err(|error| {
        let beginning: String = list.trim().chars().take(REPLY_QUOTED_CHARACTERS).collect();
        Refusal::SwitchRefused { reply: format!("show channels: {error}: {beginning}") }
    })?;
    Ok(rows.into_iter().filter_map(|row| Some(row.uuid.as_str()?.to_owned())).collect())
}

pub(super) fn application_names(interfaces: &str) -> impl Iterator<Item = String> + use<> {
    let rows: Vec<ShownInterface> = rows(interfaces).unwrap_or_default();
    rows.into_iter()
        .filter(|row| row.kind == "application")
        .filter_map(|row| Some(row.name.as_str()?.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_rows_only_what_is_asked_for_is_read() {
        let list = r#"{"row_count":5,"rows":[{"uuid":"a","b_uuid":"x","n":[1,{}]},
            {"uuid":null},{"uuid":7},{},{"uuid":"b"}]}"#;
        assert_eq!(listed_uuids(list).unwrap(), BTreeSet::from(["a".to_owned(), "b".to_owned()]));
        let interfaces = r#"{"row_count":3,"rows":[{"type":"api","name":"x"},
            {"type":"application","name":"play"},{"type":"application"}]}"#;
        assert_eq!(application_names(interfaces).collect::<Vec<_>>(), ["play"]);
    }

    #[test]
    fn only_an_empty_list_says_that_there_are_no_channels() {
        assert!(listed_uuids(r#"{"row_count":0}"#).unwrap().is_empty());
        let cut = r#"{"row_count":2,"rows":[{"uuid":"a"},{"uu"#;
        for no_list in ["", "-ERR row_count", "{}", "[]", r#"{"row_count":1,"rows":7}"#, cut] {
            assert!(
                matches!(listed_uuids(no_list), Err(Refusal::SwitchRefused { .. })),
                "{no_list}"
            );
        }
        let Err(Refusal::SwitchRefused { reply }) = listed_uuids(&"x".repeat(1 << 20)) else {
            panic!("a list")
        };
        assert!(reply.len() < 1_024, "the refusal quotes only the start of the reply");
    }
}
