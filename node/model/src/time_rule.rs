//! Business hours, holidays and other periods.

use crate::{List, view, words};

view! {
    /// A time rule, or a set of them.
    pub struct TimeRule {
        /// The rules of a set.
        rule_ids: List<'a, &'a str> = "temporal_rules";
        /// Whether it has been switched on or off by hand.
        forced: Option<bool> = "enabled";
        /// When that ends, in Gregorian seconds.
        forced_until: Option<u64> = "enabled_until";
        /// When it ends by default, in seconds after midnight.
        reset_time: Option<u64> = "reset_time";
        /// Who may switch it by phone; none if anybody may.
        allowed_user_ids: Option<List<'a, &'a str>> = "allowed_users";
        /// How it repeats.
        cycle: Option<Cycle> = "cycle";
        /// Every how many cycles it applies.
        interval: u64 = "interval" or 1;
        /// Its first day, in Gregorian seconds.
        start_date: Option<u64> = "start_date";
        /// The month of a yearly rule.
        month: u64 = "month" or 1;
        /// The days of the month.
        days: List<'a, u64> = "days";
        /// The days of the week. Monster UI writes `wensday`.
        weekdays: List<'a, &'a str> = "wdays";
        /// Which of those weekdays in the month.
        ordinal: Ordinal = "ordinal" or Ordinal::First;
        /// When it starts, in seconds after midnight.
        window_start: u64 = "time_window_start";
        /// When it ends, in seconds after midnight.
        window_stop: u64 = "time_window_stop" or 86_400;
        /// Whose public holidays count, such as `DE-BY`.
        region: &'a str = "region";
        /// Further holidays.
        closures: List<'a, Closure<'a>> = "closures";
    }
}

impl TimeRule<'_> {
    /// Whether it applies only while it is switched on.
    pub fn is_night_service(self) -> bool {
        self.cycle() == Some(Cycle::Date) && self.start_date().is_none()
    }

    /// Whether this user may switch it on and off.
    pub fn may_be_switched_by(self, user: &str) -> bool {
        self.allowed_user_ids().is_none_or(|mut all| all.any(|id| id == user))
    }
}

view! {
    /// A time in which an office is closed.
    pub struct Closure {
        /// Such as `2026-12-24`.
        first_day: &'a str = "from";
        /// Empty for a single day.
        last_day: &'a str = "until";
        /// When it starts on the first day, such as `13:00`. Empty for midnight.
        start: &'a str = "start";
        /// When it ends on the last day. Empty for midnight.
        end: &'a str = "end";
        /// Whether it repeats on the same dates every year.
        is_yearly: bool = "yearly";
        /// How else it repeats, as in iCalendar.
        recurrence: &'a str = "rrule";
        /// The first days of the repeats that are canceled.
        exceptions: List<'a, &'a str> = "except";
    }
}

impl Closure<'_> {
    /// What its repeats are stored under.
    pub fn key(self) -> String {
        format!("{} {}", self.first_day(), self.recurrence())
    }
}

impl<'a> TimeRule<'a> {
    /// The field with the days on which closures repeat. The node that saves the rule computes
    /// them, so routers and calls need no recurrence engine.
    pub const REPEATS: &'static str = "pvt_repeats";

    /// The days on which a closure with a recurrence rule starts again.
    pub fn repeats(self, closure: Closure<'_>) -> impl Iterator<Item = &'a str> + use<'a> {
        let days = self.0.get(Self::REPEATS).and_then(|all| all.get(closure.key())?.as_str());
        days.unwrap_or_default().split_whitespace()
    }
}

words! {
    /// How a time rule repeats.
    pub enum Cycle {
        Date = "date",
        Daily = "daily",
        Weekly = "weekly",
        Monthly = "monthly",
        Yearly = "yearly",
        Holidays = "holidays",
    }
}

words! {
    /// Which occurrence of a weekday in its month.
    pub enum Ordinal {
        Every = "every",
        First = "first",
        Second = "second",
        Third = "third",
        Fourth = "fourth",
        Fifth = "fifth",
        Last = "last",
    }
}
