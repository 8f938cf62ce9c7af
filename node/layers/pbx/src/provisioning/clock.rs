//! A time zone as desk phones want it: an offset, and two days of the year for summer time.

use jiff::Timestamp;
use jiff::tz::{Offset, TimeZone};

/// How far ahead changes of the clock are looked for, in seconds. Phones fetch new rules hourly.
const YEAR_S: i64 = 366 * 86_400;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Clock {
    /// How far winter time is ahead of UTC, in seconds.
    pub(super) offset_s: i32,
    pub(super) summer: Option<Summer>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Summer {
    /// How far it is ahead of winter time, in seconds.
    pub(super) shift_s: i32,
    pub(super) start: Change,
    pub(super) end: Change,
}

/// When clocks change, by the time that they show before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) month: i8,
    /// Which of these weekdays in the month; [`LAST_WEEK`] is the last.
    pub(super) week: i8,
    /// From 1 for Monday to 7 for Sunday.
    pub(super) weekday: i8,
    pub(super) hour: i8,
}

pub(super) const LAST_WEEK: i8 = 5;

impl Clock {
    /// None if there is no such zone.
    pub(super) fn of(timezone: &str, now_ms: u64) -> Option<Self> {
        let zone = TimeZone::get(timezone).ok()?;
        let now = Timestamp::from_millisecond(i64::try_from(now_ms).ok()?).ok()?;
        let present = zone.to_offset(now);
        let coming = zone.following(now).map(|change| (change.timestamp(), change.offset()));
        let coming = coming.take_while(|(at, _)| at.as_second() - now.as_second() < YEAR_S);
        let [(first, other), (second, _)] = coming.take(2).collect::<Vec<_>>()[..] else {
            return Some(Self { offset_s: present.seconds(), summer: None });
        };
        let (first, second) = (Change::at(first, present), Change::at(second, other));
        let (start, end) = if other > present { (first, second) } else { (second, first) };
        let summer = Summer { shift_s: (other.seconds() - present.seconds()).abs(), start, end };
        Some(Self { offset_s: present.min(other).seconds(), summer: Some(summer) })
    }

    /// As in the variable `TZ` of POSIX, where the east is negative.
    pub(super) fn posix(self) -> String {
        let winter = format!("MTZ{}", hours(-self.offset_s));
        let Some(Summer { shift_s, start, end }) = self.summer else { return winter };
        let day = |Change { month, week, weekday, hour }: Change| {
            format!("M{month}.{week}.{}/{hour}", weekday % 7)
        };
        format!("{winter}MDT{},{},{}", hours(-self.offset_s - shift_s), day(start), day(end))
    }
}

impl Change {
    fn at(moment: Timestamp, before: Offset) -> Self {
        let time = before.to_datetime(moment);
        let is_last = time.day() + 7 > time.days_in_month();
        Self {
            month: time.month(),
            week: if is_last { LAST_WEEK } else { (time.day() + 6) / 7 },
            weekday: time.weekday().to_monday_one_offset(),
            hour: time.hour(),
        }
    }
}

/// Such as `+1` or `-3:30`.
pub(super) fn hours(seconds: i32) -> String {
    let (sign, minutes) = (if seconds < 0 { '-' } else { '+' }, seconds.abs() / 60);
    match minutes % 60 {
        0 => format!("{sign}{}", minutes / 60),
        rest => format!("{sign}{}:{rest}", minutes / 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_phone_shows_the_time_of_its_zone_all_year() {
        let (winter, summer) = (1_798_761_600, 1_814_400_000);
        for (zone, expected) in [
            ("Europe/Berlin", "MTZ-1MDT-2,M3.5.0/2,M10.5.0/3"),
            ("Europe/Dublin", "MTZ+0MDT-1,M3.5.0/1,M10.5.0/2"),
            ("America/New_York", "MTZ+5MDT+4,M3.2.0/2,M11.1.0/2"),
            ("America/St_Johns", "MTZ+3:30MDT+2:30,M3.2.0/2,M11.1.0/2"),
            ("Australia/Sydney", "MTZ-10MDT-11,M10.1.0/2,M4.1.0/3"),
            ("Asia/Kolkata", "MTZ-5:30"),
        ] {
            for now_s in [winter, summer] {
                assert_eq!(Clock::of(zone, now_s * 1_000).unwrap().posix(), expected);
            }
            let (real, told) = (TimeZone::get(zone).unwrap(), TimeZone::posix(expected).unwrap());
            for hour in 0..366 * 24 {
                let at = Timestamp::from_second(winter as i64 + hour * 3_600).unwrap();
                assert_eq!(told.to_offset(at), real.to_offset(at), "{zone} {at}");
            }
        }
        assert_eq!(Clock::of("Europe/Wien", 0), None);
    }
}
