//! Reads the rows of a list.

use std::collections::{BTreeMap, BTreeSet};

use fipple_message::{Message, message};
use fipple_sheet::{Importer, Omissions, Questions, Row, quoted};

use super::amounts::{DOLLAR, Steps, currency_in, read_amount};
use super::columns::{Columns, MEANINGS, Meaning};
use super::dates::Dates;
use super::list::{Line, List};
use super::remarks::Remarks;
use super::status::Statuses;
use super::{Options, prefixes};
use crate::deck::BLOCKED;
use crate::{DECK_ENTRIES_MAX, Money, Prefix, Price, Rate};

/// The longest name of a destination, in characters. It travels with each call.
const NAME_MAX: usize = 48;

/// The most different pairs of a rate and a name, which keeps an import below 200 MB. Lists for
/// North America have 200,000 prefixes.
const PRICES_MAX: usize = 250_000;

/// What Kazoo charges by if a rate does not say.
const KAZOO_STEPS: Steps = Steps { minimum_s: 60, increment_s: 60 };

/// The rows that are left out, by the reason.
#[derive(Default)]
struct LeftOut {
    remarks: usize,
    for_some_callers: usize,
    inbound: usize,
}

/// A list of which not all rows are read yet.
pub(super) struct Reader<'a> {
    options: &'a Options,
    sheets: Vec<String>,
    /// Those of the present sheet.
    columns: Columns,
    /// Whether its prefixes repeat the country code from the column next to them.
    repeats_country: Option<bool>,
    /// Until `end`, their times are places in `dates`.
    lines: Vec<Line>,
    places: BTreeMap<Price, u32>,
    dates: Dates,
    mark: Option<char>,
    currencies: BTreeSet<String>,
    remarks: Remarks,
    statuses: Statuses,
    left_out: LeftOut,
    omissions: Omissions,
    questions: Questions,
    notes: Vec<Message>,
    takes_highest: bool,
}

impl Importer<Message> for Reader<'_> {
    const MEANINGS: &'static [&'static str] = &MEANINGS;

    fn no_headings(&self) -> Message {
        match &self.options.price_column {
            Some(heading) => {
                message!("no row has a heading such as Prefix beside {0}", quoted(heading))
            }
            None => "no row has headings such as Prefix and Rate: say what the columns are with \
                     --column"
                .into(),
        }
    }

    fn begin(
        &mut self,
        sheet: &str,
        headings: &[String],
        chosen: &[Option<&'static str>],
    ) -> Result<bool, Message> {
        self.columns = Columns::new(headings, chosen, self.options.price_column.as_deref());
        if !self.columns.are_complete() {
            return Ok(false);
        }
        self.columns.check(&mut self.questions)?;
        self.sheets.push(sheet.to_owned());
        (self.repeats_country, self.mark) = (None, None);
        self.takes_highest |= self.columns.has(Meaning::Country);
        let mut notes = Vec::new();
        if self.columns.are_kazoos() {
            let Steps { minimum_s, increment_s } = self.given_steps().unwrap_or(KAZOO_STEPS);
            notes.push(message!(
                "The deck has Kazoo's format. A missing minimum is {0} s, and a missing increment \
                 {1} s.",
                minimum_s,
                increment_s
            ));
        }
        if self.columns.all(Meaning::Price).count() > 1 {
            notes.push("Each row has several prices. The highest one applies.".into());
        }
        for (_, column) in self.columns.all(Meaning::Price).chain(self.columns.all(Meaning::Fee)) {
            self.currencies.extend(currency_in(&column.heading).map(str::to_owned));
            let note = || message!("The amounts in {0} are in hundredths.", column.heading);
            notes.extend(column.is_in_cents.then(note));
        }
        notes.retain(|note| !self.notes.contains(note));
        self.notes.extend(notes);
        Ok(true)
    }

    fn meanings(&self) -> Vec<&'static str> {
        self.columns.0.iter().map(|column| column.word()).collect()
    }

    fn remark(&mut self, row: &Row) -> Result<(), Message> {
        self.remarks.read(row, self.options.ignores_remarks).or_else(|why| {
            self.questions.raise(&why.value, || why.clone());
            self.remarks.read(row, true)
        })
    }

    fn take(&mut self, row: &Row) -> Result<(), Message> {
        let mut filled = row.cells.iter().filter(|cell| !cell.is_empty());
        let is_text = filled.next().is_some_and(|cell| cell.contains(char::is_alphabetic));
        if is_text && filled.next().is_none() {
            self.left_out.remarks += 1;
            return self.remark(row);
        }
        if row.cells.iter().eq(self.columns.0.iter().map(|column| &column.heading)) {
            self.left_out.remarks += 1;
            return Ok(());
        }
        if let Some(why) = row.reason_to_skip() {
            self.omissions.add(why, &row.number.to_string());
            return Ok(());
        }
        self.check_unread(row)?;
        let is_for_all =
            |cell: &str| matches!(&*cell.to_lowercase(), "" | "*" | "all" | "any" | "row" | "[]");
        if !self.columns.all(Meaning::Callers).all(|(at, _)| is_for_all(row.cell(at))) {
            self.left_out.for_some_callers += 1;
            return Ok(());
        }
        let direction = self.columns.cell(row, Meaning::Direction).to_lowercase();
        // Kazoo exports a JSON list.
        if direction.trim_start_matches(['[', '"']).starts_with("in") && !direction.contains("out")
        {
            self.left_out.inbound += 1;
            return Ok(());
        }
        let (prefixes, price) = (self.prefixes(row)?, self.price(row)?);
        let from_s =
            self.dates.place_of_start(self.columns.cell(row, Meaning::Date), row.number)?;
        let until_s =
            self.dates.place_of_end(self.columns.cell(row, Meaning::EndDate), row.number)?;
        let (row, sheet) = (row.number as u32, (self.sheets.len() - 1) as u8);
        let line = |prefix| Line { prefix, row, from_s, until_s, price, sheet };
        self.lines.extend(prefixes.into_iter().map(line));
        if self.lines.len() > DECK_ENTRIES_MAX {
            return Err(message!("a list can have {0} prefixes", DECK_ENTRIES_MAX));
        }
        Ok(())
    }

    fn questions(&mut self) -> Vec<Message> {
        self.questions.take()
    }

    fn end(&mut self) -> Vec<Message> {
        if self.lines.is_empty() {
            return vec!["the list has no prices below its headings".into()];
        }
        let dated = self.dates.apply(&mut self.lines, &self.remarks, self.options);
        let dated = dated.map(|notes| self.notes.extend(notes));
        self.currency().err().into_iter().chain(dated.err()).collect()
    }
}

impl<'a> Reader<'a> {
    pub(super) fn new(options: &'a Options) -> Self {
        Self {
            options,
            sheets: Vec::new(),
            columns: Columns::default(),
            repeats_country: None,
            lines: Vec::new(),
            places: BTreeMap::new(),
            dates: Dates::default(),
            mark: None,
            currencies: BTreeSet::new(),
            remarks: Remarks::default(),
            statuses: Statuses::default(),
            left_out: LeftOut::default(),
            omissions: Omissions::default(),
            questions: Questions::default(),
            notes: Vec::new(),
            takes_highest: false,
        }
    }

    /// Asks about each value that is not read, and that could change a price.
    fn check_unread(&mut self, row: &Row) -> Result<(), Message> {
        if row.cells.iter().skip(self.columns.0.len()).any(|cell| !cell.is_empty()) {
            return Err("it has more cells than there are headings. Prices or names with a comma \
                        need quotation marks"
                .into());
        }
        let is_figure = |cell: &str| {
            cell.contains(|c: char| ('1'..='9').contains(&c))
                && cell.chars().filter(|c| c.is_alphabetic()).count() < 2
        };
        let unknown = self.columns.all(Meaning::Unknown);
        for (at, column) in unknown.filter(|(at, _)| is_figure(row.cell(*at))) {
            self.questions.raise(&column.heading, || {
                message!(
                    "the column {0} has {1}, which may change the price: say what it is with \
                     --column, or read it as \"not used\"",
                    quoted(&column.heading),
                    quoted(row.cell(at))
                )
            });
        }
        Ok(())
    }

    fn prefixes(&mut self, row: &Row) -> Result<Vec<Prefix>, Message> {
        let cell = |meaning| self.columns.cell(row, meaning);
        let (country, whole) = (cell(Meaning::CountryCode), cell(Meaning::Prefix));
        if self.columns.has(Meaning::Country) {
            let iso = cell(Meaning::Country);
            let all = self.options.prefixes_of_country.map(|of| of(&iso.to_uppercase()));
            let all = all.filter(|all| !all.is_empty());
            let all =
                all.ok_or_else(|| message!("{0} is not a country code such as DE", quoted(iso)))?;
            return Ok(all.iter().filter_map(|digits| Prefix::new(digits)).collect());
        }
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
            (true, false) => Err(message!(
                "earlier prefixes begin with their country code, and {0} does not. If none \
                 has it, read their column as \"area code\" with --column",
                quoted(whole)
            )),
        }
    }

    fn price(&mut self, row: &Row) -> Result<u32, Message> {
        match self.statuses.of(&self.columns, row) {
            Ok(None) => {}
            Ok(Some(state)) => return Ok(state),
            Err(why) => {
                self.questions.raise("status", || why);
                return Ok(BLOCKED);
            }
        }
        let currency = self.columns.cell(row, Meaning::Currency);
        if !currency.is_empty() {
            let code = currency_in(currency).map_or_else(|| currency.to_uppercase(), str::to_owned);
            self.note_currency(code)?;
        }
        let per_minute = self.highest(row, Meaning::Price)?.ok_or("it has no price")?;
        let connection_fee = self.highest(row, Meaning::Fee)?.unwrap_or_default();
        if connection_fee != Money::default()
            && let Err(why) = self.check_unit_of_fee()
        {
            self.questions.raise("unit", || why);
        }
        let Steps { minimum_s, increment_s } = self.steps(row)?;
        let free = self.columns.cell(row, Meaning::FreeSeconds);
        let wrong = |_| message!("{0} is not a number of free seconds", quoted(free));
        let rate = Rate {
            per_minute,
            connection_fee,
            minimum_seconds: minimum_s,
            increment_seconds: increment_s,
            free_seconds: if free.is_empty() { 0 } else { free.parse().map_err(wrong)? },
        };
        let next = self.places.len();
        if next > PRICES_MAX {
            return Err(message!(
                "a list can have {0} different prices and names: read the column of \
                 destinations as \"not used\" with --column",
                PRICES_MAX
            ));
        }
        Ok(*self.places.entry(Price { rate, name: self.name(row) }).or_insert(next as u32))
    }

    /// Stops at the second code, which `finish` would refuse after any number of others.
    fn note_currency(&mut self, code: String) -> Result<(), Message> {
        self.currencies.insert(code);
        if self.currencies.len() > 2 { self.currency().map(drop) } else { Ok(()) }
    }

    /// Beside a price in cents, a fee without a unit may be in either.
    fn check_unit_of_fee(&self) -> Result<(), Message> {
        let mut fees = self.columns.all(Meaning::Fee).map(|(_, column)| column);
        let unclear =
            fees.find(|it| !it.is_chosen && !it.is_in_cents && currency_in(&it.heading).is_none());
        match unclear.filter(|_| self.columns.all(Meaning::Price).any(|(_, it)| it.is_in_cents)) {
            Some(fee) => Err(message!(
                "the prices are in hundredths, and {0} does not say its unit: choose it with \
                 --column",
                quoted(&fee.heading)
            )),
            None => Ok(()),
        }
    }

    /// The highest amount in the columns with a meaning; none if all are empty.
    fn highest(&mut self, row: &Row, meaning: Meaning) -> Result<Option<Money>, Message> {
        let mut highest = None;
        for (at, column) in self.columns.all(meaning).filter(|(at, _)| !row.cell(*at).is_empty()) {
            let amount = read_amount(row.cell(at), column.is_in_cents)?;
            if amount.mark.is_some_and(|mark| *self.mark.get_or_insert(mark) != mark) {
                return Err("some prices have a decimal point, and others a comma".into());
            }
            self.currencies.extend(amount.currency.map(str::to_owned));
            highest = highest.max(Some(amount.money));
        }
        Ok(highest)
    }

    fn given_steps(&self) -> Option<Steps> {
        self.options.steps.or(self.remarks.steps)
    }

    fn steps(&mut self, row: &Row) -> Result<Steps, Message> {
        let cell = |meaning| self.columns.cell(row, meaning);
        let given = self.given_steps();
        match ([Meaning::Steps, Meaning::Minimum, Meaning::Increment].map(cell), given) {
            (["", "", ""], Some(steps)) => Ok(steps),
            (["", minimum @ "", increment] | ["", minimum, increment @ ""], _)
                if self.columns.are_kazoos() =>
            {
                let Steps { minimum_s, increment_s } = given.unwrap_or(KAZOO_STEPS);
                let both = [(minimum, minimum_s), (increment, increment_s)];
                let or = |(own, usual): (&str, u16)| match own {
                    "" => usual.to_string(),
                    own => own.to_owned(),
                };
                Steps::read(&both.map(or).join("/"))
            }
            (["", "", ""], None) if self.columns.is_for_sms() => Steps::read("60/60"),
            (["", "", ""], None) => {
                let why = "it does not say how seconds are charged: give --steps, such as 60/60 \
                           or 1/1";
                self.questions.raise("--steps", || why.into());
                Steps::read("60/60")
            }
            (["", "", both] | ["", both, ""], _) => Steps::read(both),
            (["", minimum, increment], _) => Steps::read(&format!("{minimum}/{increment}")),
            ([both, ..], _) => Steps::read(both),
        }
    }

    /// A country and a destination may have a column each.
    fn name(&self, row: &Row) -> String {
        let mut name = String::new();
        for part in self.columns.all(Meaning::Name).map(|(at, _)| row.cell(at)) {
            if part.contains(&name) {
                part.clone_into(&mut name);
            } else if !name.contains(part) {
                name = format!("{name} {part}");
            }
        }
        name.chars().map(|c| if c.is_control() { ' ' } else { c }).take(NAME_MAX).collect()
    }

    pub(super) fn finish(mut self) -> Result<List, Message> {
        let currency = self.currency()?;
        self.notes.extend(self.omissions.notes());
        let LeftOut { remarks, for_some_callers, inbound } = self.left_out;
        self.notes.extend(
            (remarks > 0).then(|| message!("Rows with only a remark are left out: {0}.", remarks)),
        );
        for (count, kind) in [
            (for_some_callers, "Rows that are only for some callers"),
            (inbound, "Rows for inbound calls"),
        ] {
            self.notes.extend(
                (count > 0).then(|| message!("{0} are left out: {1}.", Message::from(kind), count)),
            );
        }
        let blocked = self.lines.iter().filter(|line| line.price == BLOCKED).count();
        self.notes
            .extend((blocked > 0).then(|| message!("Prefixes that are blocked: {0}.", blocked)));
        let note = "The list has countries. Each costs as much as its most expensive network.";
        self.notes.extend(self.takes_highest.then(|| note.into()));
        let mut prices: Vec<_> = self.places.into_iter().collect();
        prices.sort_unstable_by_key(|(_, place)| *place);
        let prices = prices.into_iter().map(|(price, _)| price).collect();
        let Self { sheets, lines, notes, takes_highest, .. } = self;
        Ok(List { sheets, lines, prices, currency, notes, takes_highest })
    }

    fn currency(&self) -> Result<String, Message> {
        let mut named = self.currencies.clone();
        named.extend(self.remarks.currencies.iter().cloned());
        named.extend(self.options.currency.iter().map(|code| code.to_uppercase()));
        // The codes of dollars end with a D.
        if named.iter().any(|code| code.ends_with('D')) {
            named.remove(DOLLAR);
        }
        let is_code = |code: &str| code.len() == 3 && code.bytes().all(|b| b.is_ascii_uppercase());
        match &Vec::from_iter(named)[..] {
            [code] if is_code(code) => Ok(code.clone()),
            [] | [_] => Err("give the currency with --currency, such as USD or EUR".into()),
            several => Err(message!("a list has one currency, not {0}", several.join(" and "))),
        }
    }
}
