//! Finds out what the columns of a list mean, by the words in their headings.

use fipple_sheet::Row;

use super::amounts::currency_in;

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
    Name,
    Price,
    Fee,
    Steps,
    Minimum,
    Increment,
    Date,
    Status,
    Currency,
    Unused,
}

/// Headings are compared without case, spaces and signs. The first entry decides of which a heading
/// contains a word; `=` before a word wants the whole heading.
const WORDS: [(Meaning, &str); 17] = [
    (Meaning::Unused, "previous former oldrate oldprice bisher enddate until expir gültigbis iso"),
    (Meaning::Date, "date effective validfrom =from gültig datum"),
    (Meaning::Status, "status change =comment =comments =action änderung"),
    (Meaning::Name, "name description"),
    (Meaning::Fee, "connect setup surcharge flagfall percall verbindung =fee"),
    (Meaning::Minimum, "minimum initial first mindur mintime mindest"),
    (Meaning::Increment, "increment interval subsequent additional"),
    (Meaning::Steps, "=billing billingterm billingstep takt pulse rounding =step =steps"),
    (Meaning::Npa, "npa"),
    (Meaning::Nxx, "=nxx"),
    (Meaning::CountryCode, "countrycode countryprefix =cc landesvorwahl ländervorwahl"),
    (Meaning::AreaCode, "areacode citycode =area breakout ortsvorwahl netzvorwahl =ndc"),
    (Meaning::Price, "rate price cost tarif preis permin"),
    (Meaning::Price, "=inter =intra interstate intrastate indeterm jurisd =ij"),
    (Meaning::Currency, "currency währung"),
    (Meaning::Prefix, "prefix code digits vorwahl präfix numberingplan"),
    (Meaning::Name, "destination country ziel =land zone"),
];

/// North America has prices within a state, between states, and for callers from elsewhere.
const JURISDICTIONS: [&str; 5] = ["inter", "intra", "indeterm", "jurisd", "ij"];

impl Meaning {
    fn of(heading: &str) -> Self {
        let plain = plain(heading);
        let fits = |word: &str| word.strip_prefix('=').map_or(plain.contains(word), |w| w == plain);
        let found = WORDS.iter().find(|(_, words)| words.split(' ').any(fits));
        // A column of prices may have only their currency as its heading.
        let other = if currency_in(heading).is_some() { Self::Price } else { Self::Unused };
        found.map_or(other, |(meaning, _)| *meaning)
    }

    /// What the preview calls it.
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Prefix => "prefix",
            Self::CountryCode => "country code",
            Self::AreaCode | Self::Npa => "area code",
            Self::Nxx => "exchange code",
            Self::Name => "destination",
            Self::Price => "price per minute",
            Self::Fee => "connection fee",
            Self::Steps => "minimum and increment",
            Self::Minimum => "minimum",
            Self::Increment => "increment",
            Self::Date => "valid from",
            Self::Status => "status",
            Self::Currency => "currency",
            Self::Unused => "not used",
        }
    }
}

fn plain(heading: &str) -> String {
    heading.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The columns of a list.
#[derive(Debug)]
pub(super) struct Columns {
    pub(super) headings: Vec<String>,
    pub(super) meanings: Vec<Meaning>,
}

impl Columns {
    /// Reads a row as headings; none if it lacks a prefix or a price.
    pub(super) fn read(row: &Row, price_column: Option<&str>) -> Result<Option<Self>, String> {
        let meaning = |heading: &String| match (Meaning::of(heading), price_column) {
            (_, Some(wanted)) if plain(wanted) == plain(heading) => Meaning::Price,
            (Meaning::Price, Some(_)) => Meaning::Unused,
            (meaning, _) => meaning,
        };
        let meanings = row.cells.iter().map(meaning).collect();
        let mut columns = Self { headings: row.cells.clone(), meanings };
        let prefixes = [Meaning::Prefix, Meaning::CountryCode, Meaning::AreaCode, Meaning::Npa];
        if !prefixes.into_iter().any(|one| columns.has(one)) || !columns.has(Meaning::Price) {
            return Ok(None);
        }
        columns.settle()?;
        Ok(Some(columns))
    }

    /// Decides between columns that seem to have the same.
    fn settle(&mut self) -> Result<(), String> {
        if !self.has(Meaning::Prefix) && !self.has(Meaning::CountryCode) {
            self.rename(Meaning::AreaCode, Meaning::Prefix);
        }
        if self.has(Meaning::Prefix) && self.has(Meaning::AreaCode) {
            match self.has(Meaning::CountryCode) {
                true => self.rename(Meaning::AreaCode, Meaning::Unused),
                false => self.rename(Meaning::Prefix, Meaning::CountryCode),
            }
        }
        let prices: Vec<_> = self.all(Meaning::Price).map(|at| plain(&self.headings[at])).collect();
        let is_regional = |heading: &String| JURISDICTIONS.iter().any(|one| heading.contains(one));
        if prices.len() > 1 && !prices.iter().all(is_regional) {
            let names = self.names(Meaning::Price);
            return Err(format!("the columns {names} all have prices: choose one with --price"));
        }
        if prices.iter().any(|heading| heading.contains("persec") || heading.contains("prosek")) {
            return Err("the prices are per second: ask for prices per minute".to_owned());
        }
        // Of these, a list may have several.
        let many = [Meaning::Price, Meaning::Name, Meaning::Status, Meaning::Unused];
        let mut single = self.meanings.iter().filter(|meaning| !many.contains(meaning));
        match single.find(|meaning| self.all(**meaning).count() > 1) {
            Some(meaning) => Err(format!(
                "the columns {} all mean \"{}\": remove or rename those that do not apply",
                self.names(*meaning),
                meaning.word()
            )),
            None => Ok(()),
        }
    }

    fn rename(&mut self, old: Meaning, new: Meaning) {
        self.meanings.iter_mut().filter(|one| **one == old).for_each(|one| *one = new);
    }

    fn names(&self, meaning: Meaning) -> String {
        let names: Vec<_> =
            self.all(meaning).map(|at| format!("{:?}", self.headings[at])).collect();
        names.join(" and ")
    }

    /// The places of the columns with a meaning.
    pub(super) fn all(&self, meaning: Meaning) -> impl Iterator<Item = usize> {
        (0..self.meanings.len()).filter(move |at| self.meanings[*at] == meaning)
    }

    pub(super) fn has(&self, meaning: Meaning) -> bool {
        self.meanings.contains(&meaning)
    }

    /// The cell of a row with a meaning; empty if the list has no such column.
    pub(super) fn cell<'a>(&self, row: &'a Row, meaning: Meaning) -> &'a str {
        self.all(meaning).next().map_or("", |at| row.cell(at))
    }
}
