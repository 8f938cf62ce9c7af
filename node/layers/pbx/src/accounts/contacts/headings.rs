//! The headings in the exports of Outlook and Google, and those that people write.

use fipple_sheet::plain;

pub(super) const UNUSED: &str = "not used";

/// What a column can be. A `number type` describes the column after it, as in Google's exports.
pub const MEANINGS: [&str; 10] = [
    UNUSED,
    "name",
    "first name",
    "middle name",
    "last name",
    "company",
    "phone number",
    "mobile number",
    "fax number",
    "number type",
];

/// Without capitals, spaces, signs and digits. Outlook's columns for an assistant's phone, a pager
/// and telex are not among them.
const HEADINGS: [(&str, &str); 9] = [
    (
        "name",
        "fullname displayname contact contactname anzeigename kontakt ansprechpartner \
         customer customername client clientname patient patientname kunde kundenname",
    ),
    ("first name", "givenname vorname"),
    ("middle name", "additionalname weiterevornamen"),
    ("last name", "surname familyname nachname"),
    ("company", "companyname organization organizationname organisation firma unternehmen"),
    (
        "phone number",
        "number numbers othernumbers phone telephone telephonenumber tel phonevalue businessphone \
         workphone officephone homephone otherphone primaryphone companymainphone carphone \
         radiophone callback isdn nummer rufnummer telefon telefonnummer telnr festnetz \
         telefongeschäftlich telefonprivat telefonfirma weiterestelefon haupttelefon autotelefon \
         rückmeldung",
    ),
    ("mobile number", "mobile mobilephone cell cellphone mobil mobiltelefon mobilnummer handy"),
    (
        "fax number",
        "fax businessfax homefax otherfax telefax faxnummer faxgeschäftlich faxprivat weiteresfax",
    ),
    ("number type", "phonelabel phonetype"),
];

pub(super) fn meaning(heading: &str) -> &'static str {
    let heading = plain(heading).replace(|c: char| c.is_ascii_digit(), "");
    let fits = |(meaning, others): &(&str, &str)| {
        plain(meaning) == heading || others.split(' ').any(|it| it == heading)
    };
    HEADINGS.into_iter().find(fits).map_or(UNUSED, |(meaning, _)| meaning)
}
