//! Days and times in UTC.

const DAY_MS: u64 = 86_400_000;

/// The day of a time, counted from 1970-01-01.
pub fn day_of(unix_ms: u64) -> u32 {
    u32::try_from(unix_ms / DAY_MS).unwrap_or(u32::MAX)
}

/// When a day starts, in Unix milliseconds.
pub fn start_of(day: u32) -> u64 {
    u64::from(day) * DAY_MS
}

/// Year, month and day. Years start in March here, so that a leap day is the last day.
fn date(days: u64) -> (u64, u64, u64) {
    const DAYS_TO_1970: u64 = 719_468;
    const DAYS_IN_400_YEARS: u64 = 146_097;
    let days = days + DAYS_TO_1970;
    let (era, day) = (days / DAYS_IN_400_YEARS, days % DAYS_IN_400_YEARS);
    let year = (day - day / 1_460 + day / 36_524 - day / 146_096) / 365;
    let day = day - (365 * year + year / 4 - year / 100);
    // From March on, any five months in a row have 153 days.
    let month = (5 * day + 2) / 153;
    let day = day - (153 * month + 2) / 5 + 1;
    let (month, next_year) = if month < 10 { (month + 3, 0) } else { (month - 9, 1) };
    (400 * era + year + next_year, month, day)
}

/// A day as `2026-12-20`.
pub(super) fn date_text(day: u32) -> String {
    let (year, month, day) = date(day.into());
    format!("{year:04}-{month:02}-{day:02}")
}

/// A time as `2026-12-20T10:54:43Z`.
pub fn time_text(unix_ms: u64) -> String {
    let seconds = unix_ms / 1_000 % 86_400;
    let (hour, minute, second) = (seconds / 3_600, seconds / 60 % 60, seconds % 60);
    format!("{}T{hour:02}:{minute:02}:{second:02}Z", date_text(day_of(unix_ms)))
}

/// Reads a time in UTC such as `2026-12-20` or `2026-12-20T10:54`, or how long ago it was: `30min`,
/// `12h`, `7d`. None if it is neither.
pub fn read_time(text: &str, now_ms: u64) -> Option<u64> {
    let units = [("min", 60_000), ("h", 3_600_000), ("d", DAY_MS)];
    let ago = units.iter().find_map(|(unit, unit_ms)| {
        let number: u64 = text.strip_suffix(unit)?.trim_end().parse().ok()?;
        number.checked_mul(*unit_ms)
    });
    if let Some(ago_ms) = ago {
        return Some(now_ms.saturating_sub(ago_ms));
    }
    let (date_part, time) = text.split_once(['T', ' ']).unwrap_or((text, "0:0"));
    let numbers = |text: &str, separator| -> Option<Vec<u64>> {
        text.split(separator).map(|part| part.parse().ok()).collect()
    };
    let [year @ 1970..=9999, month @ 1..=12, day @ 1..=31] = numbers(date_part, '-')?[..] else {
        return None;
    };
    // The first guess is at most some days early, because it gives each month 30 days.
    let guess = (year - 1970) * 365 + (year - 1969) / 4 + (month - 1) * 30;
    let days =
        (guess.saturating_sub(40)..guess + 40).find(|days| date(*days) == (year, month, day))?;
    let (hour, minute, second) = match numbers(time.trim_end_matches('Z'), ':')?[..] {
        [hour, minute] => (hour, minute, 0),
        [hour, minute, second] => (hour, minute, second),
        _ => return None,
    };
    let is_time = hour < 24 && minute < 60 && second < 60;
    is_time.then(|| days * DAY_MS + ((hour * 60 + minute) * 60 + second) * 1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_they_are_written() {
        for unix_ms in [0, 951_868_799_000, 1_735_689_599_000, 1_797_764_083_000, 4_107_542_400_000]
        {
            assert_eq!(read_time(&time_text(unix_ms), 0), Some(unix_ms), "{}", time_text(unix_ms));
        }
        for day in (0..60_000).step_by(29) {
            assert_eq!(read_time(&date_text(day), 0), Some(start_of(day)));
        }
        assert_eq!(time_text(1_797_764_083_885), "2026-12-20T10:54:43Z");
        assert_eq!(read_time("2026-12-20 10:54", 0), Some(1_797_764_040_000));
        assert!(!time_text(u64::MAX).is_empty(), "a clock can have any value");
    }

    #[test]
    fn a_time_can_be_given_as_an_age() {
        let now_ms = 1_797_764_083_000;
        assert_eq!(read_time("30min", now_ms), Some(now_ms - 1_800_000));
        assert_eq!(read_time("7d", now_ms), Some(now_ms - 604_800_000));
        assert_eq!(read_time("99999999d", now_ms), Some(0));
        for wrong in [
            "",
            "d",
            "yesterday",
            "2026-02-30",
            "2026-13-01",
            "2026-12-20T25:00",
            "99999999999999999999d",
        ] {
            assert_eq!(read_time(wrong, now_ms), None, "{wrong}");
        }
    }
}
