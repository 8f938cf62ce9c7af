//! What calls and phones need from an account's contacts. `accounts/contacts` imports them.

mod numbers;

use fipple_base::Error;
use fipple_callflow::Privacy;
use fipple_callflow::engine::Facts;
use fipple_callflow::number::{account_country, calling_code, is_possible, normalized};
use fipple_model::{CdrVariables, Contact};
use fipple_protocol::Inert;
use fipple_store::documents::{ACCOUNT_DATABASE, Documents, TYPE_INDEX};
pub(crate) use numbers::ContactNumbers;

use crate::followed::{BATCH_ROWS, KEYS_MAX};

/// The kind of document.
pub(crate) const CONTACT: &str = "contact";

/// How many entries the directory of every desk phone holds.
pub(crate) const SMALLEST_DIRECTORY: usize = 500;

/// The channel variable with `NUMBER NAME`, if the leg's party is a contact. A transfer can copy it
/// to another leg, so it counts only for that number. `fipple_link.lua` reads it too.
const VARIABLE: &str = "fipple_party_contact";

pub(crate) fn variable(facts: &Facts) -> Option<(String, String)> {
    let name = Inert::name(facts.contact_name.as_ref()?);
    Some((VARIABLE.to_owned(), format!("{} {name}", facts.caller_as_received())))
}

/// The name that a leg's party has had during the call, unless it has withheld its caller ID.
pub(crate) fn name_in<'a>(variables: CdrVariables<'a>, number: &str) -> Option<&'a str> {
    let name = variables.named(VARIABLE).strip_prefix(number)?.strip_prefix(' ')?;
    (Privacy::of_channel(|it| Some(variables.named(it))) == Privacy::default()).then_some(name)
}

/// The form in which numbers are compared and dialed: E.164, unless the area code is missing.
pub(crate) fn canonical(number: &str, country: &str) -> String {
    let (number, code) = (normalized(number, country), calling_code(country));
    // Spreadsheets and some carriers drop the plus or the zero. No local number is this long.
    let lacks_plus = number.len() > 10 && number.starts_with(code);
    let lacks_zero = number.len() >= 10 && !number.starts_with(['+', '0']);
    let with_plus = lacks_plus.then(|| format!("+{number}"));
    let with_zero = lacks_zero.then(|| normalized(&format!("0{number}"), country));
    [with_plus, with_zero].into_iter().flatten().find(|it| is_possible(it)).unwrap_or(number)
}

/// Whether a canonical number has only what a keypad has.
pub(crate) fn is_dialable(number: &str) -> bool {
    let keys = number.strip_prefix('+').unwrap_or(number);
    keys.contains(|c: char| c.is_ascii_digit())
        && keys.chars().all(|c| c.is_ascii_digit() || "*#".contains(c))
}

/// The names and numbers for a phone's directory, sorted.
pub(crate) async fn directory(
    documents: &Documents,
    database: &str,
) -> Result<Vec<(String, String)>, Error> {
    let account = documents.get(database, database.trim_start_matches(ACCOUNT_DATABASE)).await?;
    let country = &account_country(&account.map(|entry| entry.fields()).unwrap_or_default());
    let (mut entries, mut after) = (Vec::new(), None);
    while entries.len() < KEYS_MAX {
        let page = documents.find_entries(database, TYPE_INDEX, CONTACT, after, BATCH_ROWS);
        let page = page.await?;
        let Some(last) = page.last() else { break };
        after = Some(last.document.clone());
        for fields in page.iter().map(|entry| entry.fields()) {
            let contact = Contact(&fields);
            let name = match (contact.name(), contact.company()) {
                (name, "") => name.to_owned(),
                (name, company) => format!("{name} ({company})"),
            };
            let numbers = contact.voice_numbers().map(|it| canonical(it, country));
            let numbers = numbers.filter(|it| is_dialable(it));
            entries.extend(numbers.map(|number| (name.clone(), number)));
        }
    }
    entries.sort_unstable();
    entries.dedup();
    Ok(entries)
}

#[cfg(test)]
mod tests {
    #[test]
    fn what_a_spreadsheet_has_dropped_is_restored_unless_the_number_may_be_local() {
        for (written, country, meant) in [
            ("7400123456", "GB", "+447400123456"),
            ("447400123456", "GB", "+447400123456"),
            ("1715550123", "DE", "+491715550123"),
            ("55501234", "DE", "55501234"),
        ] {
            assert_eq!(super::canonical(written, country), meant);
        }
    }
}
