//! Which phones of an account are registered, as the switches say.

use std::collections::BTreeSet;

use fipple_control::switch::scripts::Script;
use fipple_pbx::directory::device_of_registration;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::broadcast::{Answers, ask_all};
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::state::ApiState;
use serde::Deserialize;

/// A row of the answer.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Row {
    pub(crate) reg_user: String,
    pub(crate) token: String,
    pub(crate) url: String,
    pub(crate) expires: String,
    pub(crate) network_ip: String,
    pub(crate) network_port: String,
}

/// The registrations in the answer of a switch, each with its account and device.
pub(crate) fn all_rows(answer: &str) -> impl Iterator<Item = ((String, String), Row)> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Answer {
        rows: Vec<Row>,
    }
    let Answer { rows } = serde_json::from_str(answer).unwrap_or_default();
    rows.into_iter().filter_map(|row| {
        let (account, device) = device_of_registration(&row.reg_user)?;
        Some(((account.to_owned(), device.to_owned()), row))
    })
}

/// Those of one account, by device.
fn rows(account: &str, answer: &str) -> Vec<(String, Row)> {
    let own = all_rows(answer).filter(|((owner, _), _)| owner == account);
    own.map(|((_, device), row)| (device, row)).collect()
}

/// The registrations of the account at all switches, by device.
pub(crate) async fn registered(request: &AccountRequest) -> Result<Vec<(String, Row)>, Failure> {
    let answers = ask_about(&request.state, Some(request.account())).await.into_values().flatten();
    let answers: Vec<String> = answers.collect::<Result<_, _>>()?;
    Ok(answers.iter().flat_map(|answer| rows(request.account(), answer)).collect())
}

/// Asks all switches for the registrations of an account, or for the addresses of all phones. A
/// switch with older scripts answers with all registrations.
pub(crate) async fn ask_about(state: &ApiState, account: Option<&str>) -> Answers {
    let command = match account {
        Some(account) => Script::PHONES.verb("registered").arg(account),
        None => Script::PHONES.verb("addresses"),
    };
    let answers = ask_all(state, &command.line()).await;
    if answers.values().flatten().flatten().all(|answer| answer.starts_with('{')) {
        return answers;
    }
    ask_all(state, "show registrations as json").await
}

/// The IDs of the devices that are registered.
pub(crate) async fn registered_devices(
    request: &AccountRequest,
) -> Result<BTreeSet<String>, Failure> {
    Ok(registered(request).await?.into_iter().map(|(device, _)| device).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_phones_of_the_account_are_found() {
        let answer = r#"{"row_count":3,"rows":[{"reg_user":"d1*a","network_ip":"192.0.2.7"},
            {"reg_user":"d2*b"},{"reg_user":"1000"}]}"#;
        let found = rows("a", answer);
        assert_eq!(found.len(), 1);
        assert_eq!((found[0].0.as_str(), found[0].1.network_ip.as_str()), ("d1", "192.0.2.7"));
        assert!(rows("a", r#"{"row_count":0}"#).is_empty() && rows("a", "-ERR").is_empty());
    }
}
