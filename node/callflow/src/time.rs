//! Time rules: whether a moment lies in business hours, on a holiday and so on.

use fipple_model::{Cycle, Ordinal, TimeRule};
use jiff::Timestamp;
use jiff::civil::{Date, Time, Weekday};
use jiff::tz::TimeZone;

use crate::closures::is_closed;
use crate::engine::Fields;
use crate::holidays::holidays;

/// Seconds from the beginning of the year 0 to that of 1970. Kazoo counts from the former.
pub const GREGORIAN_1970_S: u64 = 62_167_219_200;

/// A time in Gregorian seconds, as clocks in a time zone show it: `2026-12-21 14:05`.
pub fn local_time(gregorian_s: u64, timezone: &str) -> String {
    let unix_s = gregorian_s.saturating_sub(GREGORIAN_1970_S);
    let Some(moment) = Moment::new(unix_s.saturating_mul(1_000), timezone) else {
        return String::new();
    };
    let (hour, minute) = moment.clock();
    format!("{} {hour:02}:{minute:02}", moment.date())
}

/// Whether there is a time zone with this name, such as `America/Chicago`.
pub fn is_timezone(name: &str) -> bool {
    TimeZone::get(name).is_ok()
}

/// Whether this is a day such as `2026-12-24`.
pub fn is_date(text: &str) -> bool {
    text.len() == "2026-12-24".len() && text.parse::<Date>().is_ok()
}

/// Whether a time rule, or a set of them, applies at a time in Unix milliseconds. `rule` finds the
/// rules of a set by their IDs.
pub fn rule_applies<'a>(
    document: &Fields,
    rule: impl Fn(&str) -> Option<&'a Fields>,
    now_ms: u64,
    timezone: &str,
) -> bool {
    let Some(now) = Moment::new(now_ms, timezone) else { return false };
    let document = TimeRule(document);
    let mut members = document.rule_ids().peekable();
    if members.peek().is_none() {
        return now.is_in(document);
    }
    now.overridden(document)
        .unwrap_or_else(|| members.any(|id| rule(id).is_some_and(|rule| now.is_in(TimeRule(rule)))))
}

/// When an override that starts now ends, in Gregorian seconds: at the rule's next `reset_time`.
pub fn override_end(rule: TimeRule<'_>, now_ms: u64, timezone: &str) -> Option<u64> {
    let (reset, now) = (rule.reset_time()? % 86_400, Moment::new(now_ms, timezone)?);
    let date = if now.second < reset { now.date } else { now.date.tomorrow().ok()? };
    let [hour, minute, second] = [reset / 3_600, reset / 60 % 60, reset % 60].map(|it| it as i8);
    let end = now.zone.to_timestamp(date.at(hour, minute, second, 0)).ok()?;
    Some(u64::try_from(end.as_second()).ok()? + GREGORIAN_1970_S)
}

/// The name of this machine's time zone; `UTC` if it has none.
pub fn system_timezone() -> String {
    let zone = TimeZone::try_system().ok();
    zone.as_ref().and_then(TimeZone::iana_name).unwrap_or("UTC").to_owned()
}

/// A moment as clocks in an account's time zone show it.
#[derive(Clone, Debug)]
pub(crate) struct Moment {
    date: Date,
    time: Time,
    /// What the clock shows, in seconds after midnight.
    second: u64,
    zone: TimeZone,
    gregorian_s: u64,
}

impl Moment {
    /// `timezone` is a name such as `America/Chicago`. Without a valid one, the time is UTC.
    pub(crate) fn new(now_ms: u64, timezone: &str) -> Option<Self> {
        let zone = TimeZone::get(timezone).unwrap_or(TimeZone::UTC);
        let now = Timestamp::from_millisecond(i64::try_from(now_ms).ok()?).ok()?;
        let local = zone.to_datetime(now);
        let [hour, minute, second] = [local.hour(), local.minute(), local.second()]
            .map(|part| u64::from(part.unsigned_abs()));
        let second = hour * 3_600 + minute * 60 + second;
        let gregorian_s = now_ms / 1_000 + GREGORIAN_1970_S;
        Some(Self { date: local.date(), time: local.time(), second, zone, gregorian_s })
    }

    /// The day.
    pub(crate) fn date(&self) -> Date {
        self.date
    }

    pub(crate) fn time(&self) -> Time {
        self.time
    }

    /// The hour from 0 to 23, and the minute.
    pub(crate) fn clock(&self) -> (usize, usize) {
        let minutes = usize::try_from(self.second / 60).unwrap_or_default();
        (minutes / 60, minutes % 60)
    }

    /// Whether somebody has switched a rule on or off by hand, which lasts until `enabled_until`.
    fn overridden(&self, rule: TimeRule<'_>) -> Option<bool> {
        let lasts = rule.forced_until().is_none_or(|end| self.gregorian_s < end);
        rule.forced().filter(|_| lasts)
    }

    /// Whether a time rule applies.
    fn is_in(&self, rule: TimeRule<'_>) -> bool {
        if let Some(enabled) = self.overridden(rule) {
            return enabled;
        }
        let (from, to) = (rule.window_start(), rule.window_stop());
        if from < to {
            return (from..to).contains(&self.second) && self.is_day(rule, self.date);
        }
        // From 22:00 to 6:00, the morning belongs to the day before.
        let is_evening = self.second >= from && self.is_day(rule, self.date);
        let yesterday = self.date.yesterday().ok();
        is_evening || self.second < to && yesterday.is_some_and(|date| self.is_day(rule, date))
    }

    /// Whether this is one of the rule's days.
    fn is_day(&self, rule: TimeRule<'_>, date: Date) -> bool {
        let start = rule.start_date().and_then(|start| self.date_of(start));
        if start.is_some_and(|start| date < start) {
            return false;
        }
        let first = start.unwrap_or(date);
        let months = |date: Date| i64::from(date.year()) * 12 + i64::from(date.month());
        let Some(cycle) = rule.cycle() else { return false };
        let (distance, fits) = match cycle {
            Cycle::Date => return start == Some(date),
            Cycle::Holidays => {
                return is_holiday(rule, date) || is_closed(rule, date.to_datetime(self.time));
            }
            Cycle::Daily => (days(date) - days(first), true),
            Cycle::Weekly => {
                ((monday(date) - monday(first)) / 7, is_weekday(rule, date).unwrap_or(true))
            }
            Cycle::Monthly => (months(date) - months(first), is_day_of_month(rule, date, first)),
            Cycle::Yearly => {
                let is_month = u64::from(date.month().unsigned_abs()) == rule.month();
                let years = i64::from(date.year()) - i64::from(first.year());
                (years, is_month && is_day_of_month(rule, date, first))
            }
        };
        fits && distance % i64::try_from(rule.interval()).unwrap_or(1).max(1) == 0
    }

    fn date_of(&self, gregorian_s: u64) -> Option<Date> {
        let unix_s = i64::try_from(gregorian_s).ok()? - GREGORIAN_1970_S as i64;
        Some(self.zone.to_datetime(Timestamp::from_second(unix_s).ok()?).date())
    }
}

/// Whether this is a public holiday in the rule's region.
fn is_holiday(rule: TimeRule<'_>, date: Date) -> bool {
    holidays(rule.region(), date.year()).iter().any(|(day, _)| *day == date)
}

/// Days since 1970.
fn days(date: Date) -> i64 {
    let start = jiff::civil::date(1970, 1, 1);
    date.duration_since(start).as_hours() / 24
}

/// The Monday of the same week, in days since 1970.
fn monday(date: Date) -> i64 {
    days(date) - i64::from(date.weekday().to_monday_zero_offset())
}

/// Whether the rule names this weekday; none if it names no weekday.
fn is_weekday(rule: TimeRule<'_>, date: Date) -> Option<bool> {
    let mut names = rule.weekdays().peekable();
    names.peek()?;
    let today = match date.weekday() {
        Weekday::Monday => "mo",
        Weekday::Tuesday => "tu",
        Weekday::Wednesday => "we",
        Weekday::Thursday => "th",
        Weekday::Friday => "fr",
        Weekday::Saturday => "sa",
        Weekday::Sunday => "su",
    };
    // Kazoo's own interface writes `wensday`.
    Some(names.any(|name| name.to_ascii_lowercase().starts_with(today)))
}

/// Whether the rule names this day of the month, as a date or as "the second Tuesday". Without
/// either, the day on which the rule began counts.
fn is_day_of_month(rule: TimeRule<'_>, date: Date, first: Date) -> bool {
    let day = date.day();
    if !rule.days().is_blank() {
        return rule.days().any(|named| named == u64::from(day.unsigned_abs()));
    }
    let Some(is_weekday) = is_weekday(rule, date) else { return day == first.day() };
    is_weekday
        && match rule.ordinal() {
            Ordinal::Every => true,
            Ordinal::Last => day + 7 > date.days_in_month(),
            Ordinal::Second => (8..=14).contains(&day),
            Ordinal::Third => (15..=21).contains(&day),
            Ordinal::Fourth => (22..=28).contains(&day),
            Ordinal::Fifth => day > 28,
            Ordinal::First => day <= 7,
        }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Whether a rule applies at a time in Chicago, such as `2026-12-25 09:00`.
    fn applies(rule: &Value, time: &str) -> bool {
        let time: jiff::civil::DateTime = time.parse().unwrap();
        let zone = TimeZone::get("America/Chicago").unwrap();
        let now_ms = zone.to_timestamp(time).unwrap().as_millisecond() as u64;
        Moment::new(now_ms, "America/Chicago").unwrap().is_in(TimeRule::of(rule))
    }

    #[test]
    fn each_rule_has_its_days() {
        // 1 January 2026, a Thursday, in Chicago.
        let start = GREGORIAN_1970_S + 1_767_247_200;
        let rule = |cycle: &str, more: Value| {
            let mut rule = json!({ "cycle": cycle, "start_date": start });
            rule.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
            rule
        };
        for (rule, yes, no) in [
            (rule("date", json!({})), "2026-01-01", "2026-01-02"),
            (rule("daily", json!({ "interval": 3 })), "2026-01-07", "2026-01-08"),
            (rule("daily", json!({})), "2026-01-01", "2025-12-31"),
            (rule("weekly", json!({ "wdays": ["monday"] })), "2026-12-21", "2026-12-22"),
            (rule("weekly", json!({ "wdays": ["wensday"] })), "2026-12-23", "2026-12-24"),
            // Every second week, counted from Monday to Sunday.
            (
                rule("weekly", json!({ "interval": 2, "wdays": ["sunday", "monday"] })),
                "2026-01-04",
                "2026-01-05",
            ),
            (rule("monthly", json!({ "days": [1, "15"] })), "2026-02-15", "2026-02-16"),
            (rule("monthly", json!({ "interval": 2, "days": [1] })), "2026-03-01", "2026-04-01"),
            (
                rule("monthly", json!({ "ordinal": "second", "wdays": ["tuesday"] })),
                "2026-12-08",
                "2026-12-01",
            ),
            (
                rule("monthly", json!({ "ordinal": "last", "wdays": ["friday"] })),
                "2026-12-25",
                "2026-12-18",
            ),
            (rule("monthly", json!({})), "2026-05-01", "2026-05-02"),
            // Thanksgiving.
            (
                rule("yearly", json!({ "month": 11, "ordinal": "fourth", "wdays": ["thursday"] })),
                "2026-11-26",
                "2026-11-19",
            ),
            (rule("yearly", json!({ "month": 12, "days": [25] })), "2027-12-25", "2027-11-25"),
        ] {
            assert!(applies(&rule, &format!("{yes} 12:00")), "{rule} {yes}");
            assert!(!applies(&rule, &format!("{no} 12:00")), "{rule} {no}");
        }
    }

    #[test]
    fn windows_follow_the_clock_on_the_wall() {
        let day =
            json!({ "cycle": "daily", "time_window_start": 32400, "time_window_stop": 61200 });
        // The clocks have just been put forward, and back.
        for date in ["2026-03-08", "2026-07-01", "2026-11-01", "2026-12-21"] {
            for (time, is_open) in
                [("08:59", false), ("09:00", true), ("16:59", true), ("17:00", false)]
            {
                assert_eq!(applies(&day, &format!("{date} {time}")), is_open, "{date} {time}");
            }
        }
        let night = json!({
            "cycle": "weekly", "wdays": ["friday"],
            "time_window_start": 79200, "time_window_stop": 21600,
        });
        for (time, is_night) in [
            ("2026-12-18 21:59", false),
            ("2026-12-18 22:00", true),
            ("2026-12-19 05:59", true),
            ("2026-12-19 06:00", false),
            ("2026-12-18 05:00", false),
            ("2026-12-19 23:00", false),
        ] {
            assert_eq!(applies(&night, time), is_night, "{time}");
        }
    }

    #[test]
    fn holidays_are_those_of_the_region_and_the_offices_own() {
        let closures = json!([
            { "from": "2027-08-02", "until": "2027-08-13" },
            { "from": "2020-12-27", "until": "2021-01-02", "yearly": true },
            { "from": "2027-06-11" },
        ]);
        let rule = json!({ "cycle": "holidays", "region": "DE-BY", "closures": closures });
        for day in ["2027-05-27", "2027-08-13", "2027-12-30", "2031-01-02", "2027-06-11"] {
            assert!(applies(&rule, &format!("{day} 12:00")), "{day}");
        }
        for day in ["2027-05-28", "2027-08-16", "2028-08-04", "2031-01-03", "2027-06-12"] {
            assert!(!applies(&rule, &format!("{day} 12:00")), "{day}");
        }
    }

    #[test]
    fn a_rule_that_was_switched_on_until_a_time_ends_by_itself() {
        // 1 January 2026, 9:00 in Chicago.
        let end = GREGORIAN_1970_S + 1_767_279_600;
        let night = json!({ "cycle": "date", "enabled": true, "enabled_until": end });
        assert!(applies(&night, "2026-01-01 08:59"));
        assert!(!applies(&night, "2026-01-01 09:00"));
    }

    #[test]
    fn a_set_applies_with_any_of_its_rules_unless_it_is_switched_off() {
        let daily = json!({ "cycle": "daily" });
        let find = |id: &str| daily.as_object().filter(|_| id == "daily");
        let applies = |set: Value| rule_applies(set.as_object().unwrap(), find, 0, "UTC");
        assert!(applies(json!({ "temporal_rules": ["gone", "daily"] })));
        assert!(!applies(json!({ "temporal_rules": ["gone"] })));
        assert!(!applies(json!({ "temporal_rules": ["daily"], "enabled": false })));
    }

    #[test]
    fn people_can_switch_a_rule_on_and_off() {
        assert!(applies(&json!({ "enabled": true }), "2026-12-21 12:00"));
        assert!(!applies(&json!({ "enabled": false, "cycle": "daily" }), "2026-12-21 12:00"));
        assert!(!applies(&json!({ "cycle": "hourly" }), "2026-12-21 12:00"));
    }
}
