//! Sends a fax that has arrived by email, as a PDF.

use fipple_base::email_address::addresses;
use fipple_base::external::Problem;
use fipple_callflow::language::Language;
use fipple_callflow::number::{account_country, formatted};
use fipple_model::{Account, Audio, Fax, FaxStatus, User};
use fipple_pbx::media::{SoundId, Sounds};
use fipple_store::documents::ACCOUNT_DATABASE;

use super::letter::{File, Letter, caller_in, language_of};
use super::mailer::Letters;
use crate::runtime::outbox::Outbox;

/// The subject and the text.
fn words(fax: Fax<'_>, language: &Language, account: Account<'_>) -> [String; 2] {
    let pages = language.counted("pages", fax.pages());
    let time = language.written_time(fax.timestamp(), account.timezone());
    let country = account_country(account.fields);
    let from = caller_in(language, &country, fax.from_name(), fax.from_number());
    let to = formatted(fax.to_number(), &country);
    let values = [
        ("from", from.as_str()),
        ("to", &to),
        ("pages", &pages),
        ("time", &time),
        ("error", fax.error()),
    ];
    let name = if fax.status() == Some(FaxStatus::Completed) { "fax" } else { "broken_fax" };
    ["subject", "text"].map(|part| language.filled(&format!("{name}.{part}"), &values))
}

/// The emails about a fax, one for each receiver. None if nobody wants them.
pub(super) async fn letters(
    outbox: &Outbox,
    sounds: &Sounds,
    (database, document): (&str, &str),
) -> Result<Option<Letters>, Problem> {
    let Some(fax) = outbox.fields(database, document).await? else { return Ok(None) };
    let (file, fax) = (Audio(&fax), Fax(&fax));
    let account = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
    let account = outbox.fields(database, account).await?.unwrap_or_default();
    let owner = outbox.fields(database, fax.owner_id()).await?.unwrap_or_default();
    let all = fax.emails().chain(User::new(fax.owner_id(), &owner).email()).flat_map(addresses);
    let all: std::collections::BTreeSet<_> = all.collect();
    if all.is_empty() {
        return Ok(None);
    }
    let lost = || Problem::Final("the fax's pages are missing".into());
    let pages = sounds
        .read(&file.hash().and_then(|it| SoundId::new(database, it)).ok_or_else(lost)?)
        .await?;
    let pages =
        pages.known()?.ok_or_else(|| Problem::Later("no reachable node has the fax".into()))?;
    let pdf = fipple_fax::to_pdf(&pages).ok_or_else(lost)?;
    let [subject, text] = words(fax, language_of(&account, &owner), Account::new("", &account));
    let file = Some(File { name: "fax.pdf", content_type: "application/pdf", bytes: pdf });
    let mut letters = Letters { shown_in: Some(document.to_owned()), ..Letters::default() };
    for address in all {
        let (subject, text, file) = (subject.clone(), text.clone(), file.clone());
        match address.parse() {
            Ok(receiver) => letters.letters.push(Letter { receiver, subject, text, file }),
            Err(_) => letters.unreadable.push(address.to_owned()),
        }
    }
    Ok(Some(letters))
}
