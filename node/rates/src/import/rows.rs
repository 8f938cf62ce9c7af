//! Reads the rows of a list.

use std::collections::{BTreeMap, BTreeSet};

use fipple_sheet::Row;

use super::amounts::{DOLLAR, Steps, currency_in, is_in_cents, read_amount};
use super::columns::{Columns, Meaning};
use super::dates::{DateOrder, Readings, read_date};
use super::{Options, prefixes};
use crate::deck::{BLOCKED, CLOSED};
use crate::{DECK_ENTRIES_MAX, Money, Prefix, Price, Rate};

/// How many rows may precede the headings, such as the carrier's address and terms.
const PREAMBLE_MAX_ROWS: usize = 100;

/// The longest name of a destination, in characters. It travels with each call.
const NAME_MAX: usize = 48;

/// How a status begins that takes a prefix off the list.
const CLOSINGS: [&str; 6] = ["clos", "delet", "remov", "gelösch", "entf", "terminated"];

/// How one begins that says that its numbers cannot be called.
const BLOCKINGS: [&str; 2] = ["block", "gesperrt"];

/// One prefix of a row.
#[derive(Clone, Copy, Debug)]
pub(super) struct Line {
    pub(super) row: usize,
    pub(super) prefix: Prefix,
    pub(super) date: Readings,
    /// A place in the prices, [`CLOSED`] or [`BLOCKED`].
    pub(super) price: u32,
}

/// What a file says.
#[derive(Debug)]
pub(super) struct List {
    pub(super) columns: Columns,
    pub(super) lines: Vec<Line>,
    pub(super) prices: Vec<Price>,
    pub(super) order: DateOrder,
    pub(super) currency: String,
    /// Rows below the headings that have only a remark.
    pub(super) remarks: usize,
}

impl List {
    /// When a line begins to apply, in Unix seconds; 0 if it has no date.
    pub(super) fn start_s(&self, line: &Line) -> u32 {
        line.date.in_order(self.order).unwrap_or_default()
    }
}

/// A list of which not all rows are read yet.
struct Reader<'a> {
    options: &'a Options,
    columns: Columns,
    /// For each column, whether its prices are in hundredths.
    is_in_cents: Vec<bool>,
    lines: Vec<Line>,
    places: BTreeMap<Price, u32>,
    /// Each date as it is written, what it can mean, and the first row that has it.
    dates: BTreeMap<String, (Readings, usize)>,
    mark: Option<char>,
    currencies: BTreeSet<String>,
    /// Whether the prefixes repeat the country code from the column next to them.
    repeats_country: Option<bool>,
    remarks: usize,
}

pub(super) fn read(file: &[u8], options: &Options) -> Result<List, String> {
    let no_headings = || match &options.price_column {
        Some(heading) => format!("no row has a heading such as Prefix beside {heading:?}"),
        None => "no row has headings such as Prefix and Rate: add them, or name the column of \
                 prices with --price"
            .to_owned(),
    };
    let mut reader: Option<Reader<'_>> = None;
    fipple_sheet::read(file, |row| {
        let in_row = |problem: String| format!("row {}: {problem}", row.number);
        match &mut reader {
            Some(reader) => reader.take(&row).map_err(in_row),
            None if row.number > PREAMBLE_MAX_ROWS => Err(no_headings()),
            None => {
                let columns = Columns::read(&row, options.price_column.as_deref());
                reader = columns.map_err(in_row)?.map(|columns| Reader::new(options, columns));
                Ok(())
            }
        }
    })?;
    reader.ok_or_else(no_headings)?.finish()
}

impl<'a> Reader<'a> {
    fn new(options: &'a Options, columns: Columns) -> Self {
        let of_money = columns.all(Meaning::Price).chain(columns.all(Meaning::Fee));
        let currencies = of_money.filter_map(|at| currency_in(&columns.headings[at]));
        Self {
            options,
            currencies: currencies.map(str::to_owned).collect(),
            is_in_cents: columns.headings.iter().map(|heading| is_in_cents(heading)).collect(),
            columns,
            lines: Vec::new(),
            places: BTreeMap::new(),
            dates: BTreeMap::new(),
            mark: None,
            repeats_country: None,
            remarks: 0,
        }
    }

    fn take(&mut self, row: &Row) -> Result<(), String> {
        let mut filled = row.cells.iter().filter(|cell| !cell.is_empty());
        let is_text = filled.next().is_some_and(|cell| cell.contains(char::is_alphabetic));
        if is_text && filled.next().is_none() || row.cells == self.columns.headings {
            self.remarks += 1;
            return Ok(());
        }
        if row.cells.iter().skip(self.columns.headings.len()).any(|cell| !cell.is_empty()) {
            return Err("it has more cells than there are headings. Prices or names with a comma \
                        need quotation marks"
                .to_owned());
        }
        let (prefixes, date, price) = (self.prefixes(row)?, self.date(row)?, self.price(row)?);
        let line = |prefix| Line { row: row.number, prefix, date, price };
        self.lines.extend(prefixes.into_iter().map(line));
        if self.lines.len() > DECK_ENTRIES_MAX {
            return Err(format!("a list can have {DECK_ENTRIES_MAX} prefixes"));
        }
        Ok(())
    }

    fn prefixes(&mut self, row: &Row) -> Result<Vec<Prefix>, String> {
        let cell = |meaning| self.columns.cell(row, meaning);
        let (country, whole) = (cell(Meaning::CountryCode), cell(Meaning::Prefix));
        if self.columns.has(Meaning::Npa) {
            let digits = format!("{}{}", cell(Meaning::Npa), cell(Meaning::Nxx)).replace('-', "");
            // No area code begins with 1.
            return prefixes::apart("1", digits.strip_prefix('1').unwrap_or(&digits));
        }
        if !self.columns.has(Meaning::Prefix) {
            return prefixes::apart(country, cell(Meaning::AreaCode));
        }
        // Some lists have letters there, such as DE.
        if !country.ends_with(|c: char| c.is_ascii_digit()) {
            return prefixes::whole(whole);
        }
        if whole.is_empty() {
            return prefixes::whole(country);
        }
        let repeats = prefixes::begins_with(whole, country);
        match (*self.repeats_country.get_or_insert(repeats), repeats) {
            (true, true) => prefixes::whole(whole),
            (false, _) => prefixes::apart(country, whole),
            (true, false) => Err(format!(
                "earlier prefixes begin with their country code, and {whole:?} does not. If none \
                 has it, name their column Area code"
            )),
        }
    }

    fn date(&mut self, row: &Row) -> Result<Readings, String> {
        let cell = self.columns.cell(row, Meaning::Date);
        if cell.is_empty() {
            return Ok(Readings::ALWAYS);
        }
        if let Some((readings, _)) = self.dates.get(cell) {
            return Ok(*readings);
        }
        let wrong = || format!("{cell:?} is not a date such as 2027-02-01, or not in UTC");
        let readings = read_date(cell).ok_or_else(wrong)?;
        self.dates.insert(cell.to_owned(), (readings, row.number));
        Ok(readings)
    }

    fn price(&mut self, row: &Row) -> Result<u32, String> {
        for status in self.columns.all(Meaning::Status).map(|at| row.cell(at).to_lowercase()) {
            let begins = |words: &[&str]| words.iter().any(|word| status.starts_with(word));
            if begins(&CLOSINGS) {
                return Ok(CLOSED);
            } else if begins(&BLOCKINGS) {
                return Ok(BLOCKED);
            }
        }
        let currency = self.columns.cell(row, Meaning::Currency);
        if !currency.is_empty() {
            let code = currency_in(currency).map_or_else(|| currency.to_uppercase(), str::to_owned);
            self.currencies.insert(code);
        }
        let per_minute = self.highest(row, Meaning::Price)?.ok_or("it has no price")?;
        let connection_fee = self.highest(row, Meaning::Fee)?.unwrap_or_default();
        let Steps { minimum_s, increment_s } = self.steps(row)?;
        let rate = Rate {
            per_minute,
            connection_fee,
            minimum_seconds: minimum_s,
            increment_seconds: increment_s,
            free_seconds: 0,
        };
        let next = self.places.len() as u32;
        Ok(*self.places.entry(Price { rate, name: self.name(row) }).or_insert(next))
    }

    /// The highest amount in the columns with a meaning; none if all are empty.
    fn highest(&mut self, row: &Row, meaning: Meaning) -> Result<Option<Money>, String> {
        let mut highest = None;
        for at in self.columns.all(meaning).filter(|at| !row.cell(*at).is_empty()) {
            let amount = read_amount(row.cell(at), self.is_in_cents[at])?;
            if amount.mark.is_some_and(|mark| *self.mark.get_or_insert(mark) != mark) {
                return Err("some prices have a decimal point, and others a comma".to_owned());
            }
            self.currencies.extend(amount.currency.map(str::to_owned));
            highest = highest.max(Some(amount.money));
        }
        Ok(highest)
    }

    fn steps(&self, row: &Row) -> Result<Steps, String> {
        let cell = |meaning| self.columns.cell(row, meaning);
        match [Meaning::Steps, Meaning::Minimum, Meaning::Increment].map(cell) {
            ["", "", ""] => self.options.steps.ok_or_else(|| {
                "it does not say how seconds are charged: give --steps, such as 60/60 or 1/1".into()
            }),
            ["", "", both] | ["", both, ""] => both.parse(),
            ["", minimum, increment] => format!("{minimum}/{increment}").parse(),
            [both, ..] => both.parse(),
        }
    }

    /// A country and a destination may have a column each.
    fn name(&self, row: &Row) -> String {
        let mut name = String::new();
        for part in self.columns.all(Meaning::Name).map(|at| row.cell(at)) {
            if part.contains(&name) {
                part.clone_into(&mut name);
            } else if !name.contains(part) {
                name = format!("{name} {part}");
            }
        }
        name.chars().map(|c| if c.is_control() { ' ' } else { c }).take(NAME_MAX).collect()
    }

    fn finish(self) -> Result<List, String> {
        if self.lines.is_empty() {
            return Err("the list has no prices below its headings".to_owned());
        }
        let (order, currency) = (self.order()?, self.currency()?);
        let mut prices: Vec<_> = self.places.into_iter().collect();
        prices.sort_unstable_by_key(|(_, place)| *place);
        let prices = prices.into_iter().map(|(price, _)| price).collect();
        let (columns, lines, remarks) = (self.columns, self.lines, self.remarks);
        Ok(List { columns, lines, prices, order, currency, remarks })
    }

    /// One date such as 13/1/2027 tells how all are written.
    fn order(&self) -> Result<DateOrder, String> {
        let first = |fits: &dyn Fn(&Readings) -> bool| {
            let fitting = self.dates.iter().filter(|(_, (readings, _))| fits(readings));
            fitting.map(|(cell, (_, row))| (*row, cell)).min()
        };
        let against = |order: DateOrder| first(&|readings| readings.in_order(order).is_none());
        let shown = match (against(DateOrder::DayFirst), against(DateOrder::MonthFirst)) {
            (Some(_), None) => Some(DateOrder::MonthFirst),
            (_, Some(_)) => Some(DateOrder::DayFirst),
            (None, None) => None,
        };
        let Some(order) = self.options.dates.or(shown) else {
            return match first(&|readings| readings.day_first != readings.month_first) {
                Some((row, cell)) => Err(format!(
                    "row {row}: {cell:?} can be read in two ways: give --dates dmy if the day \
                     comes first, or --dates mdy if the month does"
                )),
                None => Ok(DateOrder::DayFirst),
            };
        };
        match against(order) {
            Some((row, cell)) => Err(format!("row {row}: {cell:?} has day and month swapped")),
            None => Ok(order),
        }
    }

    fn currency(&self) -> Result<String, String> {
        let mut named = self.currencies.clone();
        named.extend(self.options.currency.iter().map(|code| code.to_uppercase()));
        // The codes of dollars end with a D.
        if named.iter().any(|code| code.ends_with('D')) {
            named.remove(DOLLAR);
        }
        let is_code = |code: &str| code.len() == 3 && code.bytes().all(|b| b.is_ascii_uppercase());
        match &Vec::from_iter(named)[..] {
            [code] if is_code(code) => Ok(code.clone()),
            [] | [_] => Err("give the currency with --currency, such as USD or EUR".to_owned()),
            several => Err(format!("a list has one currency, not {}", several.join(" and "))),
        }
    }
}
