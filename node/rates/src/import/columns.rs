//! Finds out what the columns of a list mean, by the words in their headings.

use fipple_message::{Message, message};
use fipple_sheet::{Questions, Row, letter, plain};

use super::amounts::{currency_in, is_in_cents, words};

/// What a column has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Meaning {
    Prefix,
    CountryCode,
    /// What follows the country code.
    AreaCode,
    /// The first three or six digits of a number in North America, and the second three.
    Npa,
    Nxx,
    /// Such as `DE`. It stands for the prefixes of an SMS list that has none.
    Country,
    Name,
    Price,
    Fee,
    Steps,
    Minimum,
    Increment,
    /// Shorter calls cost nothing.
    FreeSeconds,
    Date,
    EndDate,
    Status,
    /// Free text, which may begin with a status.
    Comment,
    Active,
    Inactive,
    /// The row is only for callers with these prefixes.
    Callers,
    Direction,
    Currency,
    Unused,
    /// Not used either, as long as it has no numbers.
    Unknown,
}

use Meaning::{
    Active, AreaCode, Callers, Comment, Country, CountryCode, Currency, Date, Direction, EndDate,
    Fee, FreeSeconds, Inactive, Increment, Minimum, Name, Npa, Nxx, Prefix, Price, Status, Steps,
    Unknown, Unused,
};

/// What users call the meanings, and whether the amounts are in hundredths.
const NAMES: [(&str, Meaning, bool); 25] = [
    ("not used", Unused, false),
    ("prefix", Prefix, false),
    ("country code", CountryCode, false),
    ("area code", AreaCode, false),
    ("NPA", Npa, false),
    ("exchange code", Nxx, false),
    ("ISO country", Country, false),
    ("destination", Name, false),
    ("price per minute", Price, false),
    ("price per minute in hundredths", Price, true),
    ("connection fee", Fee, false),
    ("connection fee in hundredths", Fee, true),
    ("minimum and increment", Steps, false),
    ("minimum", Minimum, false),
    ("increment", Increment, false),
    ("free seconds", FreeSeconds, false),
    ("valid from", Date, false),
    ("valid until", EndDate, false),
    ("status", Status, false),
    ("comment", Comment, false),
    ("active", Active, false),
    ("inactive", Inactive, false),
    ("caller prefixes", Callers, false),
    ("direction", Direction, false),
    ("currency", Currency, false),
];

/// What a user can choose for a column.
pub const MEANINGS: [&str; NAMES.len()] = {
    let (mut all, mut at) = ([""; NAMES.len()], 0);
    while at < all.len() {
        all[at] = NAMES[at].0;
        at += 1;
    }
    all
};

/// Headings are compared without case, spaces and signs. The first entry decides of which a heading
/// contains a word; `=` before a word wants the whole heading.
const WORDS: [(Meaning, &str); 28] = [
    (Unused, "previous former oldrate oldprice bisher updated modified created ratecent"),
    (Unused, "ratedeck rategroup ratecard version suffix weight internalrate =routes"),
    (Unused, "=mcc =mnc =mccmnc =ocn =lata =asr =acd =no =nr =row =line"),
    (Callers, "originat callerid callerprefix anumber"),
    (Direction, "=direction"),
    (EndDate, "enddate stopdate until expir validto dateto gültigbis"),
    (Date, "date effective validfrom =from gültig datum"),
    (Status, "status"),
    (Active, "=active =enabled =aktiv"),
    (Inactive, "=inactive =disabled"),
    (Comment, "change =comment =comments =action änderung"),
    (Name, "name description"),
    (FreeSeconds, "grace nocharge freesec freetime includedsec freisek"),
    (Fee, "connect setup surcharge flagfall percall verbindung =fee"),
    (Minimum, "minimum initial initblock first mindur mintime mindest =interval1"),
    (Increment, "increment interval subsequent additional billingblock"),
    (Steps, "=billing billingterm billingstep takt pulse rounding =step =steps"),
    (Npa, "npa"),
    (Nxx, "=nxx"),
    (Country, "=iso =iso2 =isocode isocountry countryiso"),
    (CountryCode, "countrycode countryprefix =cc landesvorwahl ländervorwahl"),
    (AreaCode, "areacode citycode =area breakout ortsvorwahl netzvorwahl =ndc"),
    (Price, "rate price cost tarif preis permin"),
    (Price, "=inter =intra interstate intrastate indeterm jurisd =ij =default"),
    (Price, "=peak =offpeak =daytime =evening =weekend"),
    (Currency, "currency währung"),
    (Prefix, "prefix code digits vorwahl präfix numberingplan"),
    (Name, "destination country ziel =land zone"),
];

/// North America has prices within a state, between states, and for callers from elsewhere.
const JURISDICTIONS: [&str; 6] = ["inter", "intra", "indeterm", "jurisd", "ij", "default"];

/// How the headings begin that Kazoo does not charge by: its own costs, and what selects a carrier.
const UNUSED_BY_KAZOO: [&str; 5] = ["pvt", "internal", "carrier", "options", "flags"];

impl Meaning {
    fn of(heading: &str) -> Self {
        if words(&heading.to_lowercase()).next_back() == Some("id")
            && !plain(heading).contains("caller")
        {
            return Unused;
        }
        let plain = plain(heading);
        let fits = |word: &str| word.strip_prefix('=').map_or(plain.contains(word), |w| w == plain);
        let found = WORDS.iter().find(|(_, words)| words.split(' ').any(fits));
        // A column of prices may have only their currency as its heading.
        let other = if currency_in(heading).is_some() { Price } else { Unknown };
        found.map_or(other, |(meaning, _)| *meaning)
    }
}

/// A column of a list.
#[derive(Debug)]
pub(super) struct Column {
    pub(super) heading: String,
    pub(super) meaning: Meaning,
    pub(super) is_in_cents: bool,
    /// Whether the user has said what it means.
    pub(super) is_chosen: bool,
}

impl Column {
    fn new(heading: &str, chosen: Option<&str>, is_price: Option<bool>) -> Self {
        let chosen = NAMES.iter().find(|(name, ..)| Some(*name) == chosen);
        let guessed = || match (Meaning::of(heading), is_price) {
            (_, Some(true)) => Price,
            (Price, Some(false)) => Unused,
            (meaning, _) => meaning,
        };
        let meaning = chosen.map_or_else(guessed, |(_, meaning, _)| *meaning);
        let in_cents = || matches!(meaning, Price | Fee) && is_in_cents(heading);
        let is_in_cents = chosen.map_or_else(in_cents, |(.., is_in_cents)| *is_in_cents);
        Self { heading: heading.to_owned(), meaning, is_in_cents, is_chosen: chosen.is_some() }
    }

    /// What the preview calls its meaning.
    pub(super) fn word(&self) -> &'static str {
        let is_it = |it: &&(_, _, _)| (it.1, it.2) == (self.meaning, self.is_in_cents);
        NAMES.iter().find(is_it).unwrap_or(&NAMES[0]).0
    }
}

/// The columns of a list.
#[derive(Debug, Default)]
pub(super) struct Columns(pub(super) Vec<Column>);

impl Columns {
    pub(super) fn new(headings: &[String], chosen: &[Option<&str>], price: Option<&str>) -> Self {
        // A heading goes before a letter.
        let is_heading = headings.iter().any(|it| Some(plain(it)) == price.map(plain));
        let is_price = |at: usize, wanted: &str| match is_heading {
            true => plain(&headings[at]) == plain(wanted),
            false => letter(at) == wanted,
        };
        let is_price = |at| price.map(|wanted| is_price(at, wanted));
        let column = |at: usize| Column::new(&headings[at], chosen[at], is_price(at));
        let mut columns = Self((0..headings.len()).map(column).collect());
        let is_kazoos = columns.are_kazoos();
        for (at, column) in columns.0.iter_mut().enumerate().filter(|_| is_kazoos) {
            let is_unused = UNUSED_BY_KAZOO.iter().any(|it| plain(&column.heading).starts_with(it));
            if is_unused && !column.is_chosen && is_price(at) != Some(true) {
                column.meaning = Unused;
            }
        }
        // The user's choice replaces the guess.
        let chosen = columns.0.iter().filter(|it| it.is_chosen && it.meaning != Name);
        for meaning in Vec::from_iter(chosen.map(|it| it.meaning)) {
            columns.rename(meaning, Unused);
        }
        if !columns.has(Prefix) && !columns.has(CountryCode) {
            columns.rename(AreaCode, Prefix);
        }
        if columns.has(Prefix) && columns.has(AreaCode) {
            match columns.has(CountryCode) {
                true => columns.rename(AreaCode, Unused),
                false => columns.rename(Prefix, CountryCode),
            }
        }
        // A list for calls needs prefixes, because mobile networks cost more.
        if columns.has_prefixes() || !columns.is_for_sms() {
            columns.rename(Country, Unused);
        }
        columns
    }

    /// Kazoo requires these two.
    pub(super) fn are_kazoos(&self) -> bool {
        let has = |name| self.0.iter().any(|it| it.heading.eq_ignore_ascii_case(name));
        has("prefix") && has("rate_cost")
    }

    fn has_prefixes(&self) -> bool {
        [Prefix, CountryCode, AreaCode, Npa].into_iter().any(|one| self.has(one))
    }

    pub(super) fn is_for_sms(&self) -> bool {
        let is_per_message =
            |it: &Column| ["msg", "sms", "message"].iter().any(|w| plain(&it.heading).contains(w));
        self.all(Price).any(|(_, column)| is_per_message(column))
    }

    /// Whether they say which numbers cost how much.
    pub(super) fn are_complete(&self) -> bool {
        (self.has_prefixes() || self.has(Country)) && self.has(Price)
    }

    /// Asks about columns that seem to have the same.
    pub(super) fn check(&self, questions: &mut Questions) -> Result<(), Message> {
        let prices: Vec<_> = self.all(Price).map(|(_, it)| (plain(&it.heading), it)).collect();
        let is_regional = |heading: &str| JURISDICTIONS.iter().any(|one| heading.contains(one));
        if prices.len() > 1 && !prices.iter().all(|(name, it)| it.is_chosen || is_regional(name)) {
            let names = self.names(Price);
            questions.raise(&names, || {
                message!("the columns {0} all have prices: choose one with {1}", names, "--price")
            });
        }
        if prices
            .iter()
            .any(|(heading, _)| heading.contains("persec") || heading.contains("prosek"))
        {
            return Err("the prices are per second: ask for prices per minute".into());
        }
        // Of these, a list may have several.
        let many = [Price, Name, Status, Comment, Callers, Unused, Unknown];
        let single = self.0.iter().filter(|column| !many.contains(&column.meaning));
        for column in single.filter(|column| self.all(column.meaning).count() > 1) {
            questions.raise(column.word(), || {
                message!(
                    "the columns {0} all mean \"{1}\": choose one with --column",
                    self.names(column.meaning),
                    Message::from(column.word())
                )
            });
        }
        Ok(())
    }

    /// Changes a guess.
    fn rename(&mut self, old: Meaning, new: Meaning) {
        for column in self.0.iter_mut().filter(|it| it.meaning == old && !it.is_chosen) {
            (column.meaning, column.is_in_cents) = (new, false);
        }
    }

    fn names(&self, meaning: Meaning) -> String {
        let names: Vec<_> = self.all(meaning).map(|(_, it)| format!("{:?}", it.heading)).collect();
        names.join(" and ")
    }

    /// The columns with a meaning, and their places.
    pub(super) fn all(&self, meaning: Meaning) -> impl Iterator<Item = (usize, &Column)> {
        self.0.iter().enumerate().filter(move |(_, column)| column.meaning == meaning)
    }

    pub(super) fn has(&self, meaning: Meaning) -> bool {
        self.all(meaning).next().is_some()
    }

    /// The cell of a row with a meaning; empty if the list has no such column.
    pub(super) fn cell<'a>(&self, row: &'a Row, meaning: Meaning) -> &'a str {
        self.all(meaning).next().map_or("", |(at, _)| row.cell(at))
    }
}
