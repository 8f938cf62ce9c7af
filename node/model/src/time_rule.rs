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

view! {
    /// Days on which an office is closed.
    pub struct Closure {
        /// Such as `2026-12-24`.
        first_day: &'a str = "from";
        /// Empty for a single day.
        last_day: &'a str = "until";
        /// Whether it repeats every year.
        is_yearly: bool = "yearly";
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
