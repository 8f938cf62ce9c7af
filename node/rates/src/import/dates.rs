//! The dates from which prices apply. Times are in UTC, as carriers state them.

use std::collections::BTreeMap;
use std::str::FromStr;

use fipple_message::{Message, message};
use fipple_sheet::quoted;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

use super::Options;
use super::list::{Line, OPEN};
use super::remarks::Remarks;

/// The most different dates in a list. Each is kept as text until the end.
const DATES_MAX: usize = 100_000;

/// An end date this far ahead, such as 2099-12-31, stands for none.
const NEVER_S: u32 = 10 * 365 * DAY_S;
const DAY_S: u32 = 86_400;

/// Months in words, as English spreadsheets shorten them.
const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];

/// What comes first in a date such as 2/1/2027.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateOrder {
    /// `dmy`: it is 2 January.
    DayFirst,
    /// `mdy`: it is 1 February.
    MonthFirst,
}

impl FromStr for DateOrder {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "dmy" => Ok(Self::DayFirst),
            "mdy" => Ok(Self::MonthFirst),
            _ => Err("write dmy if the day comes first, or mdy if the month does"),
        }
    }
}

/// What a date can mean, in Unix seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Readings {
    pub(super) day_first: Option<u32>,
    pub(super) month_first: Option<u32>,
}

impl Readings {
    pub(super) fn in_order(self, order: DateOrder) -> Option<u32> {
        match order {
            DateOrder::DayFirst => self.day_first,
            DateOrder::MonthFirst => self.month_first,
        }
    }
}

/// The dates of a list. What they mean is known only after its last row.
#[derive(Default)]
pub(super) struct Dates {
    /// Each as it is written, with its place from 1. 0 stands for none.
    places: BTreeMap<String, u32>,
    /// What each can mean, and the first row that has it.
    readings: Vec<(Readings, usize)>,
}

impl Dates {
    pub(super) fn place_of_start(&mut self, cell: &str, row: usize) -> Result<u32, Message> {
        // Databases write an empty date as 0000-00-00.
        if cell.is_empty() || cell.starts_with("0000") {
            return Ok(0);
        } else if let Some(place) = self.places.get(cell) {
            return Ok(*place);
        } else if self.readings.len() == DATES_MAX {
            return Err(message!("a list can have {0} different dates", DATES_MAX));
        }
        let wrong =
            || message!("{0} is not a date such as 2027-02-01, or not in UTC", quoted(cell));
        let readings = Some(cell).filter(|cell| cell.len() < 50).and_then(read_date);
        self.readings.push((readings.ok_or_else(wrong)?, row));
        self.places.insert(cell.to_owned(), self.readings.len() as u32);
        Ok(self.readings.len() as u32)
    }

    pub(super) fn place_of_end(&mut self, cell: &str, row: usize) -> Result<u32, Message> {
        let is_never = ["9999", "2999", "3000"].iter().any(|year| cell.contains(year));
        self.place_of_start(if is_never || cell == "-" { "" } else { cell }, row)
    }

    /// Replaces the places in these lines by times. Returns notes for the preview.
    pub(super) fn apply(
        &mut self,
        lines: &mut [Line],
        remarks: &Remarks,
        options: &Options,
    ) -> Result<Vec<Message>, Message> {
        let needs_start = options.from_s.is_none() && lines.iter().any(|line| line.from_s == 0);
        let stated = match &Vec::from_iter(remarks.dates.iter().filter(|_| needs_start))[..] {
            [] => 0,
            [date] if read_date(date).is_some() => self.place_of_start(date, 0)?,
            all => {
                return Err(message!(
                    "it is unclear when the prices apply, because the file says {0}: give the \
                     time with --from",
                    format!("{all:?}")
                ));
            }
        };
        let order = self.order(options.dates)?;
        let time =
            |place: u32| self.readings.get(place.checked_sub(1)? as usize)?.0.in_order(order);
        for line in &mut *lines {
            line.from_s = time(line.from_s).or(time(stated)).unwrap_or_default();
            let end = time(line.until_s).filter(|end| *end < options.now_s.saturating_add(NEVER_S));
            // A day without a time counts whole.
            line.until_s = end.map_or(OPEN, |end| end + if end % DAY_S == 0 { DAY_S } else { 0 });
        }
        let ended = lines.iter().filter(|line| line.until_s <= options.now_s).count();
        let notes = [
            (!self.readings.is_empty()).then(|| "Dates and times are in UTC.".into()),
            time(stated).map(|at_s| message!("The file says that it applies from {0}.", day(at_s))),
            (ended > 0)
                .then(|| message!("Prices whose end date has passed are left out: {0}.", ended)),
        ];
        Ok(notes.into_iter().flatten().collect())
    }

    /// One date such as 13/1/2027 tells how all are written.
    fn order(&self, chosen: Option<DateOrder>) -> Result<DateOrder, Message> {
        let first = |fits: &dyn Fn(&Readings) -> bool| {
            let all = self.places.iter().map(|(cell, at)| (self.readings[*at as usize - 1], cell));
            let (row, cell) =
                all.filter(|(it, _)| fits(&it.0)).map(|(it, cell)| (it.1, cell)).min()?;
            Some((row, quoted(cell)))
        };
        let against = |order: DateOrder| first(&|readings| readings.in_order(order).is_none());
        let shown = match (against(DateOrder::DayFirst), against(DateOrder::MonthFirst)) {
            (Some(_), None) => Some(DateOrder::MonthFirst),
            (_, Some(_)) => Some(DateOrder::DayFirst),
            (None, None) => None,
        };
        let Some(order) = chosen.or(shown) else {
            return match first(&|readings| readings.day_first != readings.month_first) {
                Some((0, date)) => Err(message!(
                    "{0} can be read in two ways: give --dates dmy if the day comes first, or \
                     --dates mdy if the month does",
                    date
                )),
                Some((row, date)) => Err(message!(
                    "row {0}: {1} can be read in two ways: give --dates dmy if the day comes \
                     first, or --dates mdy if the month does",
                    row,
                    date
                )),
                None => Ok(DateOrder::DayFirst),
            };
        };
        match against(order) {
            None => Ok(order),
            Some((0, date)) => Err(message!("{0} has day and month swapped", date)),
            Some((row, date)) => Err(message!("row {0}: {1} has day and month swapped", row, date)),
        }
    }
}

/// Such as `2027-02-01`.
pub(super) fn day(at_s: u32) -> String {
    let time = jiff::Timestamp::from_second(at_s.into()).unwrap_or_default();
    TimeZone::UTC.to_datetime(time).date().to_string()
}

/// Reads `2027-02-01` or `2027-02-01 12:00` in UTC, as Unix seconds.
pub fn read_iso_time(text: &str) -> Option<u32> {
    unix_s(text.parse().ok()?)
}

fn unix_s(time: DateTime) -> Option<u32> {
    TimeZone::UTC.to_timestamp(time).ok()?.as_second().try_into().ok()
}

/// Reads `2027-02-01`, `01.02.2027`, `2/1/27`, `1-Feb-2027` or `Feb 1, 2027`, each with or without
/// a time; none if it is no date.
pub(super) fn read_date(cell: &str) -> Option<Readings> {
    let text = cell.to_lowercase();
    let text = ["utc", "gmt", "z"].iter().fold(&*text, |text, zone| text.trim_end_matches(zone));
    let text = text.trim_end();
    let (date, clock) = match text.find(':') {
        Some(colon) => text.split_at(text[..colon].rfind([' ', 't'])?),
        None => (text, " 0:00"),
    };
    let (hour, minute, second) = read_clock(&clock[1..])?;
    let parts: Vec<_> = date.split(['.', '/', '-', ' ', ',']).filter(|p| !p.is_empty()).collect();
    let [first, middle, last] = parts[..] else { return None };
    let named = |part: &str| (1..).zip(MONTHS).find(|(_, name)| part.starts_with(name));
    let at = |year: &str, month: &str, day: &str| -> Option<u32> {
        let century = match year.len() {
            2 => 2_000,
            4 => 0,
            _ => return None,
        };
        let month = named(month).map(|(number, _)| number).or_else(|| month.parse().ok())?;
        let (year, day) = (century + year.parse::<i16>().ok()?, day.parse().ok()?);
        unix_s(DateTime::new(year, month, day, hour, minute, second, 0).ok()?)
    };
    let only = if first.len() == 4 && named(first).is_none() {
        at(first, middle, last)
    } else if named(first).is_some() {
        at(last, first, middle)
    } else if named(middle).is_some() || date.contains('.') {
        at(last, middle, first)
    } else {
        let (day_first, month_first) = (at(last, middle, first), at(last, first, middle));
        return day_first.or(month_first).map(|_| Readings { day_first, month_first });
    };
    only.map(|_| Readings { day_first: only, month_first: only })
}

/// Reads `13:30`, `13:30:00` or `1:30 pm`.
fn read_clock(text: &str) -> Option<(i8, i8, i8)> {
    let digits = text.trim_end_matches(['a', 'p', 'm', ' ']);
    let mut parts = digits.splitn(3, ':').map(|part| part.parse::<i8>().ok());
    let (hour, minute, second) = (parts.next()??, parts.next()??, parts.next().unwrap_or(Some(0))?);
    let hour = match text[digits.len()..].trim() {
        "" => hour,
        "am" => hour % 12,
        "pm" => hour % 12 + 12,
        _ => return None,
    };
    Some((hour, minute, second))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_dates_with_slashes_or_dashes_have_two_readings() {
        let [february, january] = ["2027-02-01", "2027-01-02"].map(read_iso_time);
        for cell in [
            "2027-02-01",
            "2027-02-01T00:00:00Z",
            "01.02.2027",
            "1.2.27 00:00",
            "1-Feb-2027",
            "Feb 1, 2027 12:00 AM GMT",
        ] {
            let both = Readings { day_first: february, month_first: february };
            assert_eq!(read_date(cell), Some(both), "{cell}");
        }
        assert_eq!(
            read_date("2/1/2027"),
            Some(Readings { day_first: january, month_first: february })
        );
        assert_eq!(read_date("2/13/2027").unwrap().day_first, None);
        // Another time zone would move the change by hours.
        for wrong in ["soon", "46419", "31.02.2027", "13/13/2027", "2027-02-01 00:00 EST", ":"] {
            assert_eq!(read_date(wrong), None, "{wrong}");
        }
    }
}
