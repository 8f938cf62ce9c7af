//! Turns the recurrence rules of closures into days when a time rule is saved.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_model::{Closure, Fields, TimeRule};
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;

use super::{Problems, Rejection};

/// How many closures of a time rule can have a recurrence rule. Each takes some milliseconds.
const RECURRING_MAX: usize = 100;

/// Checks the closures that are new, and stores the days on which they repeat.
pub(super) fn expand(
    before: Option<&Fields>,
    rule: &mut Fields,
    now_ms: u64,
) -> Result<(), Rejection> {
    let now = Timestamp::from_millisecond(now_ms.cast_signed()).unwrap_or_default();
    let (today, mut all) = (TimeZone::UTC.to_datetime(now).date(), Fields::new());
    for (index, closure) in TimeRule(rule).closures().enumerate() {
        let wrong = |field: &str, why: Message| {
            Rejection::Invalid(Problems::coded(
                &format!("closures.{index}.{field}"),
                "invalid",
                why,
            ))
        };
        let is_old = before.is_some_and(|it| TimeRule(it).closures().any(|old| old.0 == closure.0));
        if let Some((field, why)) = flaw(closure).filter(|_| !is_old) {
            return Err(wrong(field, why.into()));
        } else if closure.recurrence().is_empty() {
            continue;
        } else if closure.is_yearly() {
            return Err(wrong("rrule", "cannot be combined with `yearly`".into()));
        } else if all.len() >= RECURRING_MAX {
            return Err(wrong("rrule", message!("only {0} closures can have one", RECURRING_MAX)));
        }
        let days = repeats(closure, today).map_err(|why| wrong("rrule", why.into()))?;
        all.insert(closure.key(), days.join(" ").into());
    }
    rule.remove(TimeRule::REPEATS);
    if !all.is_empty() {
        rule.insert(TimeRule::REPEATS.to_owned(), all.into());
    }
    Ok(())
}

/// The field that keeps a closure from covering what was meant, and why.
fn flaw(closure: Closure<'_>) -> Option<(&'static str, &'static str)> {
    let (first, last) = (closure.first_day(), closure.last_day());
    let is_one_day = ["", first].contains(&last);
    if is_one_day && closure.0.keys().any(|name| name == "to") {
        Some(("to", "the last day goes into `until`"))
    } else if !is_one_day && last < first && !closure.is_yearly() {
        Some(("until", "must be after the start"))
    } else {
        let is_empty = is_one_day && !closure.end().is_empty() && closure.end() <= closure.start();
        is_empty.then_some(("end", "must be after the start"))
    }
}

#[cfg(not(feature = "server"))]
fn repeats(_: Closure<'_>, _: Date) -> Result<Vec<String>, String> {
    Err("this build cannot read recurrence rules: save it at a full member".to_owned())
}

/// The days from last year on.
#[cfg(feature = "server")]
fn repeats(closure: Closure<'_>, today: Date) -> Result<Vec<String>, String> {
    /// The most days that are stored, 11 KB, and for how many years at most and at least.
    const DAYS_MAX: usize = 1_000;
    const YEARS_MAX: i16 = 30;
    const YEARS_MIN: i16 = 10;
    /// The most days before last year, each of which has to be computed: a century of daily ones.
    const PAST_DAYS_MAX: usize = 36_600;
    const WITHIN_A_DAY: [&str; 6] =
        ["HOURLY", "MINUTELY", "SECONDLY", "BYHOUR", "BYMINUTE", "BYSECOND"];

    let text = closure.recurrence().trim().to_ascii_uppercase();
    if text.contains(char::is_whitespace) || WITHIN_A_DAY.iter().any(|word| text.contains(word)) {
        return Err("must be one rule that repeats by days, weeks, months or years".to_owned());
    }
    // Only days count, so all times are UTC.
    let parts = text.trim_start_matches("RRULE:").split(';').filter(|part| !part.is_empty());
    let parts = parts.map(|part| match part.strip_prefix("UNTIL=").and_then(|it| it.get(..8)) {
        Some(day) => format!("UNTIL={day}T235959Z"),
        None => part.to_owned(),
    });
    let (first, parts) =
        (closure.first_day().replace('-', ""), parts.collect::<Vec<_>>().join(";"));
    let set = format!("DTSTART:{first}T000000Z\nRRULE:{parts}").parse::<rrule::RRuleSet>();
    let set = set.map_err(|error| error.to_string())?.limit();
    let year = |ahead: i16| (today.year() + ahead).to_string();
    let mut days = set.into_iter().map(|time| time.date_naive().to_string()).peekable();
    days.peek().ok_or("no day fits it")?;
    let (since, until) = (year(-1), year(YEARS_MAX + 1));
    let mut past = std::iter::from_fn(|| days.next_if(|day| *day < since));
    if past.nth(PAST_DAYS_MAX).is_some() {
        return Err("began too long ago: give it a later first day".to_owned());
    }
    let days = days.take_while(|day| *day < until);
    let mut days: Vec<_> = days.take(DAYS_MAX + 1).collect();
    if days.len() > DAYS_MAX && days.pop().is_some_and(|day| day < year(YEARS_MIN)) {
        return Err("repeats too often: give it an end, or change the business hours".to_owned());
    }
    Ok(days)
}

#[cfg(all(test, feature = "server"))]
mod tests {
    use serde_json::json;

    use super::*;

    fn days(rule: &str) -> Result<Vec<String>, String> {
        let closure = json!({ "from": "2031-03-03", "rrule": rule });
        repeats(Closure::of(&closure), jiff::civil::date(2031, 1, 1))
    }

    #[test]
    fn rules_are_read_as_calendars_write_them() {
        for (rule, count, last) in [
            ("FREQ=DAILY;COUNT=4", 4, "2031-03-06"),
            ("FREQ=WEEKLY;WKST=SU;UNTIL=20310317;BYDAY=MO,FR", 5, "2031-03-17"),
            ("RRULE:FREQ=WEEKLY;UNTIL=20310317T225959Z;", 3, "2031-03-17"),
            ("FREQ=MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-1;COUNT=3", 3, "2031-05-30"),
            ("FREQ=YEARLY;BYMONTH=11;BYDAY=4TH", 31, "2061-11-24"),
        ] {
            let days = days(rule).unwrap();
            assert_eq!((days.len(), days.last().unwrap().as_str()), (count, last), "{rule}");
        }
    }

    #[test]
    fn a_rule_is_not_followed_through_two_thousand_years() {
        let since = |from: &str, rule: &str| {
            let closure = json!({ "from": from, "rrule": rule });
            repeats(Closure::of(&closure), jiff::civil::date(2031, 1, 1))
        };
        let refused = since("0001-01-01", "FREQ=DAILY;UNTIL=20310101").unwrap_err();
        assert!(refused.contains("too long ago"), "{refused}");
        assert_eq!(since("1601-12-24", "FREQ=YEARLY").unwrap()[0], "2030-12-24");
    }

    #[test]
    fn what_cannot_be_kept_whole_is_refused() {
        for (rule, why) in [
            ("FREQ=DAILY", "too often"),
            ("FREQ=HOURLY;COUNT=2", "by days"),
            ("FREQ=YEARLY;BYMONTH=2;BYMONTHDAY=30", "no day"),
            ("FREQ=SOMETIMES", "SOMETIMES"),
        ] {
            assert!(days(rule).unwrap_err().contains(why), "{rule}: {:?}", days(rule));
        }
    }
}
