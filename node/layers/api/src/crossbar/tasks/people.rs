//! The task that adds the people in a spreadsheet.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_base::message::{Coded, Message};
use fipple_model::Document;
use fipple_pbx::accounts::people::Roster;
use fipple_pbx::accounts::people::list::{Entry, List, wanted};
use fipple_pbx::accounts::people::systems::MEANINGS;
use fipple_rest::account::PeopleImport;
use fipple_sheet::{Choices, FILE_MAX_BYTES, Layout};

use super::failures::reason;
use super::run::{Line, Run};
use super::{CREATE, INPUT_MAX_BYTES, Input, PEOPLE, begin, below, create, invalid, lines};
use crate::accounts::request::AccountRequest;
use crate::accounts::spreadsheets::{self, choices};
use crate::http::outcome::{Failure, Success};
use crate::http::route::Access::AccountAdmin;
use crate::http::route::Content::Data;
use crate::http::route::{Route, account_route};
use crate::phones::servers::default_zone;

pub(super) fn route() -> Route {
    account_route(Method::POST, &below("people/raw"), AccountAdmin, import, "Import people")
        .describe("The body is the file, as CSV or XLSX. A task adds the people.")
        .parameters(&["ImportSheets", "ImportColumns", "ImportPreview"])
        .returns(Data("PeopleImport"))
        .errors(&[409])
}

/// The columns, as the catalogue of tasks names them.
pub(super) fn columns() -> Vec<String> {
    MEANINGS[1..].iter().map(|meaning| meaning.to_lowercase().replace(' ', "_")).collect()
}

async fn import(request: AccountRequest) -> Result<Response, Failure> {
    let (mut shown, input) = read(&request, request.upload(FILE_MAX_BYTES).await?).await?;
    if !request.is_on("preview")? {
        let task = create(&request, (PEOPLE, CREATE), input?).await?;
        let id = Document::of(&task).id();
        begin(&request, id).await?;
        shown.value.task_id = Some(id.to_owned());
    }
    Ok(Success::coded(shown)?.into_response())
}

/// How a file is read, and what a task keeps of it: only the columns that are used.
pub(super) async fn read(
    request: &AccountRequest,
    file: Vec<u8>,
) -> Result<(Coded<PeopleImport>, Result<Input, Failure>), Failure> {
    let choices = choices(request)?;
    let read = move |layout: &mut Layout| {
        let list = List::read(&file, &choices, layout)?;
        Ok((written(&list.entries)?, list))
    };
    let (layout, read) = request.state.rates.read_in_turn(request.account(), read).await?;
    let Coded { value: layout, mut codes } =
        spreadsheets::shown(layout, &MEANINGS, read.as_ref().err().cloned());
    let shown = PeopleImport { layout, ..PeopleImport::default() };
    Ok(match read {
        Ok((file, List { entries, notes })) => {
            let input = Input { file, rows: entries.len(), has_secrets: true };
            let notes = notes.into_iter().map(|note| note.into_part(&mut codes)).collect();
            let value = PeopleImport { people: entries.len(), notes, ..shown };
            (Coded { value, codes }, Ok(input))
        }
        Err(why) => (Coded { value: shown, codes }, Err(invalid("csv", why))),
    })
}

fn written(entries: &[Entry]) -> Result<Vec<u8>, Message> {
    let is_used = |meaning: &&str| entries.iter().any(|entry| entry.contains_key(meaning));
    // The row comes first, so that nobody named Total is taken for a sum.
    let mut meanings: Vec<_> = MEANINGS.into_iter().filter(is_used).collect();
    meanings.rotate_right(1);
    let cells = |entry: &Entry| {
        meanings.iter().map(|it| entry.get(it).cloned().unwrap_or_default()).collect()
    };
    let headings = meanings.iter().map(|meaning| (*meaning).to_owned()).collect();
    let file = lines([headings].into_iter().chain(entries.iter().map(cells)).collect());
    let too_large =
        || message!("its used columns have over {0} KB: split it", INPUT_MAX_BYTES >> 10);
    file.ok().filter(|file| file.len() <= INPUT_MAX_BYTES).ok_or_else(too_large)
}

/// The people that a task has yet to add.
pub(super) struct People {
    entries: Vec<Entry>,
    roster: Roster,
}

impl People {
    pub(super) async fn of(run: &Run, input: &[u8]) -> Result<Self, Failure> {
        // The task's file has its meanings as headings, and nothing is left to guess.
        let first = input.split(|byte| *byte == b'\n').next().unwrap_or_default();
        let own = String::from_utf8_lossy(first);
        let own =
            own.split(',').filter(|it| own.starts_with("source row") && MEANINGS.contains(it));
        let choices =
            Choices { columns: own.map(|it| (it.into(), it.into())).collect(), sheets: Vec::new() };
        let list = List::read(input, &choices, &mut Layout::default());
        let entries = list.map_err(|why| invalid("csv", why))?.entries;
        let of = |meaning| entries.iter().filter_map(move |entry| entry.get(meaning).cloned());
        let reserved = of("extension").chain(of("extension alias")).collect();
        let roster = run.state.accounts.roster(&run.account, reserved).await?;
        Ok(Self { entries, roster })
    }

    pub(super) fn count(&self) -> usize {
        self.entries.len()
    }

    pub(super) async fn add(&mut self, run: &Run, index: usize) -> Line {
        let (entry, roster) = (&self.entries[index], &mut self.roster);
        let outcome = async {
            run.rights().await?;
            let mut wanted = wanted(entry)?;
            wanted.zone = default_zone(&run.state, &run.account);
            let who = (&*run.account, None);
            let saved = run.state.accounts.save_in(roster, &run.requester, who, wanted).await;
            Ok(saved.map_err(reason)?.id)
        };
        Line { outcome: outcome.await, row: entry.get("source row").cloned().unwrap_or_default() }
    }
}
