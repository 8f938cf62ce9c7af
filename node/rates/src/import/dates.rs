//! The dates from which prices apply. Times are in UTC, as carriers state them.

use std::str::FromStr;

use jiff::civil::DateTime;
use jiff::tz::TimeZone;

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
    /// Of a row without a date.
    pub(super) const ALWAYS: Self = Self { day_first: Some(0), month_first: Some(0) };

    pub(super) fn in_order(self, order: DateOrder) -> Option<u32> {
        match order {
            DateOrder::DayFirst => self.day_first,
            DateOrder::MonthFirst => self.month_first,
        }
    }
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
