//! What the imports of rate decks and people share: the user's choices, and the layout.

use std::collections::BTreeMap;

use fipple_base::message::{Coded, Codes, Message};
use fipple_rest::account::{ImportColumn, ImportLayout, ImportSheet};
use fipple_sheet::{Choices, Layout};
use serde::de::DeserializeOwned;

use super::request::AccountRequest;
use crate::runtime::http::outcome::Failure;
use crate::runtime::http::paging::invalid;

pub fn choices(request: &AccountRequest) -> Result<Choices, Failure> {
    let columns: BTreeMap<String, String> = json(request, "columns", "must be a JSON object")?;
    let sheets = json(request, "sheets", "must be a JSON list")?;
    Ok(Choices { sheets, columns: columns.into_iter().collect() })
}

fn json<T: DeserializeOwned + Default>(
    request: &AccountRequest,
    name: &str,
    rule: &str,
) -> Result<T, Failure> {
    let read = request.parameter(name).map(serde_json::from_str).transpose();
    Ok(read.map_err(|_| invalid(name, rule))?.unwrap_or_default())
}

pub fn shown(layout: Layout, meanings: &[&str], problem: Option<Message>) -> Coded<ImportLayout> {
    let sheets = layout.sheets.into_iter().map(|sheet| {
        let columns = sheet.columns.into_iter().map(|it| ImportColumn {
            letter: it.letter,
            heading: it.heading,
            meaning: it.meaning.to_owned(),
            example: it.example,
        });
        let state = sheet.state.word().to_owned();
        ImportSheet { name: sheet.name, state, rows: sheet.rows, columns: columns.collect() }
    });
    let meanings = meanings.iter().map(|meaning| (*meaning).to_owned()).collect();
    let mut codes = Codes::default();
    let problem = problem.map(|it| it.into_part(&mut codes));
    Coded { value: ImportLayout { sheets: sheets.collect(), meanings, problem }, codes }
}
