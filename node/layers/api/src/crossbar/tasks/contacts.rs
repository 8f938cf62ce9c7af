//! Imports contacts, in one request or as a task. Repeating an import changes nothing, so the
//! request needs no task to resume it, and is free of a task's limits.

use std::slice;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_base::message::{Coded, Message};
use fipple_model::{Contact, Fields};
use fipple_pbx::accounts::contacts::{Change, List, MEANINGS, PhoneBook};
use fipple_pbx::accounts::{Rejection, Rights};
use fipple_rest::account::{ContactSample, ContactsImport};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::accounts::spreadsheets::{self, choices};
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{RECEPTION, Route, account_route};
use fipple_sheet::{FILE_MAX_BYTES, Layout};

use super::failures::reason;
use super::run::Run;
use super::{CONTACTS, INPUT_MAX_BYTES, Input, ROWS_MAX, below, invalid, kind, written};

/// How many contacts a preview shows.
const SAMPLES: usize = 10;

pub(super) fn route() -> Route {
    account_route(Method::POST, &below("contacts/raw"), AccountAdmin, import, "Import contacts")
        .also_for(RECEPTION)
        .describe(
            "The body is the file, as CSV, XLSX or vCard. A contact that exists only gets what it \
             lacks, so the request can be repeated.",
        )
        .parameters(&["ImportSheets", "ImportColumns", "ImportPreview"])
        .returns(Data("ContactsImport"))
}

async fn import(request: AccountRequest) -> Result<Response, Failure> {
    let (mut shown, found) = read(&request, request.upload(FILE_MAX_BYTES).await?).await?;
    let accounts = &request.state.accounts;
    let place @ (account, kind) = (request.account(), kind(CONTACTS)?);
    if !request.is_on("preview")? {
        let (_, changes) = found?;
        accounts.save_contacts(&request.requester()?.unchecked(), place, &changes).await?;
    } else if let Err(error) = accounts.check_quantity_for(account, kind, shown.new).await {
        shown.value.layout.problem = Some(reason(error).into_part(&mut shown.codes));
    }
    Ok(Success::coded(shown)?.into_response())
}

/// How a file is read, and what it changes.
async fn read(
    request: &AccountRequest,
    file: Vec<u8>,
) -> Result<(Coded<ContactsImport>, Result<(List, Vec<Change>), Failure>), Failure> {
    let (accounts, account) = (&request.state.accounts, request.account());
    let (choices, country) = (choices(request)?, accounts.country(account).await?);
    let stored = accounts.all_of(&Rights::All, account, kind(CONTACTS)?).await?;
    let read = move |layout: &mut Layout| {
        let mut list = List::read(&file, &choices, &country, layout)?;
        let changes = PhoneBook::new(country, stored).changes_for(&mut list);
        Ok((list, changes))
    };
    let (layout, found) = request.state.rates.read_in_turn(account, read).await?;
    let Coded { value: layout, mut codes } =
        spreadsheets::shown(layout, &MEANINGS, found.as_ref().err().cloned());
    let mut value = ContactsImport { layout, ..ContactsImport::default() };
    if let Ok((List { contacts, notes }, changes)) = &found {
        value.contacts = contacts.len();
        value.new = changes.iter().filter(|change| change.is_new).count();
        value.updated = changes.len() - value.new;
        value.notes = notes.iter().map(|note| note.clone().into_part(&mut codes)).collect();
        value.samples = contacts.iter().take(SAMPLES).map(|it| sample(Contact(&it.1))).collect();
    }
    Ok((Coded { value, codes }, found.map_err(|why| invalid("csv", why))))
}

fn sample(contact: Contact<'_>) -> ContactSample {
    ContactSample {
        name: contact.name().to_owned(),
        company: contact.company().to_owned(),
        numbers: contact.numbers().map(str::to_owned).collect(),
    }
}

/// Turns a file into one with the names of fields as headings, which every release can run.
pub(super) async fn input(
    request: &AccountRequest,
    file: Vec<u8>,
) -> Result<(Coded<ContactsImport>, Input), Failure> {
    let (shown, found) = read(request, file).await?;
    let (rows, contacts): (Vec<_>, Vec<_>) = found?.0.contacts.into_iter().unzip();
    let table = written(&contacts)?;
    // Empty lines keep the rows' numbers in the task's output. No value has a line break.
    let (mut file, mut next) = (Vec::new(), 1);
    for (row, line) in
        [1_usize].iter().chain(&rows).zip(table.split_inclusive(|byte| *byte == b'\n'))
    {
        let gap = row.saturating_sub(next);
        let gap = if next + gap <= 2 * ROWS_MAX { gap } else { 0 };
        file.extend(b"\n".repeat(gap).iter().chain(line));
        next += gap + 1;
    }
    // A task drops a last row that begins with Total, which can also be a company.
    file.extend(b"Total\n");
    if rows.len() > ROWS_MAX || file.len() > INPUT_MAX_BYTES {
        return Err(invalid("csv", message!("is too large for a task: send it to contacts/raw")));
    }
    Ok((shown, Input { file, rows: rows.len(), has_secrets: false }))
}

pub(super) async fn phone_book(run: &Run) -> Result<PhoneBook, Failure> {
    let accounts = &run.state.accounts;
    let stored = accounts.all_of(&Rights::All, &run.account, kind(CONTACTS)?).await?;
    Ok(PhoneBook::new(accounts.country(&run.account).await?, stored))
}

/// Adds the contact in a task's row, unless it exists. Returns its ID.
pub(super) async fn add(
    run: &Run,
    book: &mut PhoneBook,
    mut fields: Fields,
) -> Result<String, Message> {
    if run.rights().await? != Rights::All {
        return Err(reason(Rejection::Forbidden));
    }
    fields.remove("id");
    let (change, kind) = (book.change_for(fields)?, kind(CONTACTS).map_err(reason)?);
    let (accounts, id) = (&run.state.accounts, change.id.clone());
    let saved =
        accounts.save_contacts(&run.requester, (&run.account, kind), slice::from_ref(&change));
    saved.await.map_err(reason)?;
    book.note(change);
    Ok(id)
}
