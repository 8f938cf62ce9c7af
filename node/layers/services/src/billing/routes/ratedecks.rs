//! `/v2/accounts/{account_id}/ratedecks`: imports price lists, and says what they charge.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_callflow::number::{account_country, normalized, prefixes_of_country};
use fipple_model::{Document, Summary};
use fipple_pbx::accounts::{Place, Problems, Rejection, Rights, checked};
use fipple_pbx::rates::{Found, Import, Stored};
use fipple_rates::import::{MEANINGS, Options, Preview, Steps, read_iso_time};
use fipple_rest::account::{
    ImportLayout, RateChange, RatedeckColumn, RatedeckImport, RatedeckSample, Tariff,
};
use fipple_sheet::FILE_MAX_BYTES;
use serde_json::Map;

use crate::runtime::accounts::documents::kind;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::accounts::spreadsheets::{self, choices};
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::paging::invalid;
use crate::runtime::http::route::Access::AccountAdmin;
use crate::runtime::http::route::Content::{Data, List};
use crate::runtime::http::route::{Route, account_route};

pub(crate) fn routes() -> Vec<Route> {
    let path = |rest: &str| format!("/v2/accounts/{{account_id}}/ratedecks/{rest}");
    vec![
        account_route(Method::POST, &path("raw"), AccountAdmin, import, "Import a rate deck")
            .with_dry_run()
            .describe("The body is the file, as CSV or XLSX. A list with this name is replaced.")
            .parameters(&[
                "RatedeckName",
                "DryRun",
                "RatedeckCurrency",
                "RatedeckChanges",
                "RatedeckFrom",
                "RatedeckDates",
                "RatedeckSteps",
                "RatedeckPrice",
                "RatedeckIgnoreRemarks",
                "ImportSheets",
                "ImportColumns",
                "ImportPreview",
            ])
            .returns(Data("RatedeckImport")),
        account_route(Method::GET, &path("users"), AccountAdmin, users, "List who has which list")
            .describe("Lists the account's carriers, the account and the accounts below it.")
            .returns(List("RatedeckUser")),
        account_route(
            Method::GET,
            &path("{id}/number/{number}"),
            AccountAdmin,
            price,
            "Get the price of calls to a number",
        )
        .returns(Data("Tariff")),
    ]
}

/// `POST` on `raw`
async fn import(request: AccountRequest) -> Result<Response, Failure> {
    let (state, account, kind) = (&request.state, request.account(), kind("ratedecks")?);
    let name = request.parameter("name").unwrap_or_default().trim();
    let named = checked(kind.fields, Map::from_iter([("name".to_owned(), name.into())]))?;
    let mut options = options(&request)?;
    let is_preview = request.is_on("preview")?;
    let is_dry_run = request.scrutiny.is_dry_run || is_preview;
    let file = request.upload(FILE_MAX_BYTES).await?;

    let mut lists = state.accounts.all_of(request.rights()?, account, kind).await?;
    lists.retain(|_, list| Document(list).name().to_lowercase() == name.to_lowercase());
    if lists.len() > 1 {
        return Err(invalid("name", "several rate decks have this name: rename one"));
    }
    let (mut id, before) = lists.pop_first().map(|(id, list)| (id, Stored::of(&list))).unzip();
    let before = before.flatten();
    options.currency = options.currency.or_else(|| Some(before.as_ref()?.currency.clone()));
    let list = id.as_deref().zip(before.as_ref());
    let (layout, import) = state.rates.read_file(account, list, file, options).await?;
    let layout = spreadsheets::shown(layout, &MEANINGS, import.as_ref().err().cloned());
    let import = match import {
        Ok(import) => import,
        Err(_) if is_preview => {
            let refused =
                layout.map(|layout| RatedeckImport { layout, ..RatedeckImport::default() });
            return Ok(Success::coded(refused)?.into_response());
        }
        Err(why) => return Err(Rejection::Invalid(Problems::coded("file", "invalid", why)).into()),
    };
    if !is_dry_run {
        let (requester, rights) = (request.requester()?, request.rights()?);
        state.accounts.count_list(&requester.caller, import.bytes.len())?;
        if id.is_none() {
            let list =
                state.accounts.create(&requester, rights, account, kind, None, named).await?;
            id = Some(Summary::of(&list.data).id().to_owned());
        }
        let place = Place { account, kind, id: id.as_deref().unwrap_or_default() };
        replace(&request, place, before, &import).await?;
    }
    Ok(Success::coded(import.preview.map(|preview| shown(id, preview, layout.value)))?
        .into_response())
}

fn shown(id: Option<String>, preview: Preview, layout: ImportLayout) -> RatedeckImport {
    let Preview { currency, notes, prefixes, new, dearer, cheaper, gone, announced, .. } = preview;
    let columns = preview.columns.into_iter().map(|column| RatedeckColumn {
        heading: column.heading,
        meaning: column.meaning.to_owned(),
    });
    let samples = preview.samples.into_iter().map(|sample| RatedeckSample {
        row: sample.row,
        prefix: sample.prefix,
        name: sample.name,
        rate: sample.rate.into(),
        from_ms: sample.from_ms,
    });
    let increases = preview.increases.into_iter().map(|change| RateChange {
        prefix: change.prefix,
        name: change.name,
        before: change.before.into(),
        after: change.after.into(),
    });
    RatedeckImport {
        id,
        currency,
        columns: columns.collect(),
        layout,
        notes,
        samples: samples.collect(),
        prefixes,
        new,
        dearer,
        cheaper,
        gone,
        announced,
        increases: increases.collect(),
    }
}

/// Stores new prices, makes them apply, and deletes the old ones.
async fn replace(
    request: &AccountRequest,
    place: Place<'_>,
    before: Option<Stored>,
    import: &Import,
) -> Result<(), Failure> {
    let (accounts, rates) = (&request.state.accounts, &request.state.rates);
    let mut version = accounts.new_id()?;
    // The ID of a part has the list's ID too, and room for 64 letters.
    version.truncate(16);
    let fields = rates.store((place.account, place.id), version, import).await?;
    let new = Stored::of(&fields);
    let changed = accounts.change_private(&request.requester()?, place, fields).await;
    if let Some(unused) = if changed.is_ok() { before } else { new } {
        rates.discard(place.account, place.id, &unused).await;
    }
    Ok(changed?)
}

fn options(request: &AccountRequest) -> Result<Options, Failure> {
    let given = |name: &str| request.parameter(name).map(str::trim).filter(|text| !text.is_empty());
    let time = |text: &str| {
        read_iso_time(text)
            .ok_or_else(|| invalid("from", "must be a time such as 2027-02-01 12:00"))
    };
    let currency = |text: &str| {
        let is_code = text.len() == 3 && text.bytes().all(|byte| byte.is_ascii_alphabetic());
        let code = is_code.then(|| text.to_ascii_uppercase());
        code.ok_or_else(|| invalid("currency", "must be a code such as EUR"))
    };
    let dates = given("dates").map(str::parse).transpose();
    let steps = given("steps").map(Steps::read).transpose();
    Ok(Options {
        now_s: u32::try_from(request.state.host.clock.unix_ms() / 1_000).unwrap_or(u32::MAX),
        from_s: given("from").map(time).transpose()?,
        has_only_changes: request.is_on("changes")?,
        dates: dates.map_err(|why| invalid("dates", why))?,
        steps: steps.map_err(|why| Rejection::Invalid(Problems::coded("steps", "type", why)))?,
        price_column: given("price").map(str::to_owned),
        currency: given("currency").map(currency).transpose()?,
        choices: choices(request)?,
        ignores_remarks: request.is_on("ignore_remarks")?,
        prefixes_of_country: Some(prefixes_of_country),
    })
}

/// `GET` on `users`
async fn users(request: AccountRequest) -> Result<Response, Failure> {
    let users = request.state.accounts.users_of_ratedecks(request.account()).await?;
    Ok(Success::ok(&users)?.into_response())
}

/// `GET` on a number
async fn price(request: AccountRequest) -> Result<Response, Failure> {
    let (state, place) = (&request.state, request.place(kind("ratedecks")?));
    state.accounts.read(request.rights()?, place).await?;
    let account = state.accounts.stored(&Rights::All, Place::of_account(place.account)).await?;
    let country = account_country(&account);
    let number = normalized(request.param("number")?, &country);
    let Found::Tariff(tariff) = state.rates.listed(place.account, place.id, &number).await? else {
        return Err(Rejection::Unknown(format!("price for {number} in this list")).into());
    };
    let (name, currency) = (tariff.name, tariff.currency);
    Ok(Success::ok(&Tariff { number, name, currency, rate: tariff.rate.into() })?.into_response())
}
