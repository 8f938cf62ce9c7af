//! The task that adds the people in a spreadsheet.

use std::collections::BTreeSet;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_base::message::{Coded, Message};
use fipple_model::{Document, full_name};
use fipple_pbx::accounts::people::list::{Entry, List, extension_in, wanted};
use fipple_pbx::accounts::people::systems::MEANINGS;
use fipple_pbx::accounts::people::{Roster, is_duplicate};
use fipple_rest::account::{ImportedExtension, PeopleImport, RefusedRow};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::accounts::spreadsheets::{self, choices};
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_sheet::{Choices, FILE_MAX_BYTES, Layout, Omissions};

use super::failures::reason;
use super::run::{Line, Run};
use super::{CREATE, INPUT_MAX_BYTES, Input, PEOPLE, begin, below, create, invalid, lines};
use crate::phones::servers::default_zone;

pub(super) fn route() -> Route {
    account_route(Method::POST, &below("people/raw"), AccountAdmin, import, "Import people")
        .describe("The body is the file, as CSV or XLSX. A task adds the people.")
        .parameters(&["ImportSheets", "ImportColumns", "ImportIfMissing", "ImportPreview"])
        .returns(Data("PeopleImport"))
        .errors(&[409])
}

/// The columns, as the catalogue of tasks names them.
pub(super) fn columns() -> Vec<String> {
    MEANINGS[1..].iter().map(|meaning| meaning.to_lowercase().replace(' ', "_")).collect()
}

async fn import(request: AccountRequest) -> Result<Response, Failure> {
    let (mut shown, entries) = read(&request, request.upload(FILE_MAX_BYTES).await?).await?;
    let is_all_there = shown.people == 0 && shown.existing > 0;
    if request.is_on("preview")? {
        if let Ok(entries) = pinned(entries, &shown) {
            Box::pin(rehearse(&request, &entries, &mut shown)).await?;
        }
    } else if !is_all_there {
        let task = create(&request, (PEOPLE, CREATE), input(&pinned(entries, &shown)?)?).await?;
        let id = Document::of(&task).id();
        begin(&request, id).await?;
        shown.value.task_id = Some(id.to_owned());
    }
    Ok(Success::coded(shown)?.into_response())
}

/// Gives entries the extensions that were shown. Otherwise a row that fails would shift those below
/// it.
fn pinned(
    entries: Result<Vec<Entry>, Failure>,
    shown: &PeopleImport,
) -> Result<Vec<Entry>, Failure> {
    let mut entries = entries?;
    for (entry, own) in entries.iter_mut().zip(&shown.extensions).filter(|it| it.1.is_assigned) {
        entry.insert("extension", own.extension.clone());
    }
    Ok(entries)
}

/// Adds the people as their task would, but in a dry run, and notes the rows that fail.
async fn rehearse(
    request: &AccountRequest,
    entries: &[Entry],
    Coded { value: shown, codes }: &mut Coded<PeopleImport>,
) -> Result<(), Failure> {
    if entries.is_empty() {
        return Ok(());
    }
    let run = Run {
        state: request.state.clone(),
        requester: request.requester()?.rehearsing(),
        account: request.account().to_owned(),
        id: String::new(),
    };
    let mut people = People::of(&run, &input(entries)?.file).await?;
    let mut omissions = Omissions::naming_all();
    for (index, person) in shown.extensions.iter_mut().enumerate().take(people.count()) {
        let Line { row, outcome: Err(why) } = people.add(&run, index).await else { continue };
        omissions.add("Rows with errors are left out", &row);
        person.is_refused = true;
        let error = why.into_part(codes);
        shown.refused.push(RefusedRow { row, name: person.name.clone(), error });
    }
    shown.notes.extend(omissions.notes().map(|note| note.into_part(codes)));
    Ok(())
}

/// How a file is read, and its people.
pub(super) async fn read(
    request: &AccountRequest,
    file: Vec<u8>,
) -> Result<(Coded<PeopleImport>, Result<Vec<Entry>, Failure>), Failure> {
    let choices = choices(request)?;
    let read = move |layout: &mut Layout| {
        let list = List::read(&file, &choices, layout)?;
        written(&list.entries).map(|_| list)
    };
    let (layout, read) = request.state.rates.read_in_turn(request.account(), read).await?;
    let Coded { value: layout, mut codes } =
        spreadsheets::shown(layout, &MEANINGS, read.as_ref().err().cloned());
    let shown = PeopleImport { layout, ..PeopleImport::default() };
    Ok(match read {
        Ok(List { mut entries, mut notes }) => {
            let existing_names = match request.is_on("if_missing")? {
                true => keep_missing(request, &mut entries).await?,
                false => Vec::new(),
            };
            let existing = existing_names.len();
            let extensions = extensions(request, &entries).await?;
            let count = extensions.iter().filter(|it| it.is_assigned).count();
            notes.extend((count > 0).then(|| {
                message!("People who get a new extension, because the file has none: {0}.", count)
            }));
            let notes = notes.into_iter().map(|note| note.into_part(&mut codes)).collect();
            let people = entries.len();
            let value =
                PeopleImport { people, existing, existing_names, extensions, notes, ..shown };
            (Coded { value, codes }, Ok(entries))
        }
        Err(why) => (Coded { value: shown, codes }, Err(invalid("csv", why))),
    })
}

fn name_in(entry: &Entry) -> String {
    let part = |meaning| entry.get(meaning).map_or("", String::as_str);
    full_name(part("first name"), part("last name"))
}

/// Drops the entries of people that the account has, and returns their names.
async fn keep_missing(
    request: &AccountRequest,
    entries: &mut Vec<Entry>,
) -> Result<Vec<String>, Failure> {
    let mut dropped = Vec::new();
    let mut people =
        request.state.accounts.roster(request.account(), BTreeSet::new()).await?.people();
    // Each person stands for one entry, so the second of two namesakes is still added. Entries with
    // an extension choose first.
    for is_exact in [true, false] {
        entries.retain(|entry| {
            let extension = extension_in(entry).map(String::as_str);
            if extension.is_some() != is_exact {
                return true;
            }
            let name = name_in(entry);
            let found = people.iter().position(|person| is_duplicate(person, &name, extension));
            let Some(position) = found else { return true };
            people.swap_remove(position);
            dropped.push(name);
            false
        });
    }
    Ok(dropped)
}

/// What nobody gets without asking for it.
fn reserved(entries: &[Entry]) -> BTreeSet<String> {
    let of = |meaning| entries.iter().filter_map(move |entry| entry.get(meaning).cloned());
    of("extension").chain(of("extension alias")).collect()
}

async fn extensions(
    request: &AccountRequest,
    entries: &[Entry],
) -> Result<Vec<ImportedExtension>, Failure> {
    let (accounts, account) = (&request.state.accounts, request.account());
    let roster = accounts.roster(account, reserved(entries)).await?;
    let country = accounts.country(account).await?;
    let mut free = roster.free_extensions(&country);
    let person = |entry: &Entry| {
        let own = extension_in(entry);
        ImportedExtension {
            name: name_in(entry),
            extension: own.cloned().or_else(|| free.next()).unwrap_or_default(),
            is_assigned: own.is_none(),
            is_refused: false,
        }
    };
    Ok(entries.iter().map(person).collect())
}

/// What a task keeps of a file: only the columns that are used.
pub(super) fn input(entries: &[Entry]) -> Result<Input, Failure> {
    let file = written(entries).map_err(|why| invalid("csv", why))?;
    Ok(Input { file, rows: entries.len(), has_secrets: true })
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
        let roster = run.state.accounts.roster(&run.account, reserved(&entries)).await?;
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
