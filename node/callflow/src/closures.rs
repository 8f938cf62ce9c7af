//! An office's own closures: whole days or some hours, once or repeated.

use fipple_model::{Closure, TimeRule};
use jiff::civil::{Date, DateTime, Time};

/// Whether one of a rule's closures covers a local time.
pub(crate) fn is_closed(rule: TimeRule<'_>, now: DateTime) -> bool {
    rule.closures().any(|closure| covers(rule, closure, now))
}

fn covers(rule: TimeRule<'_>, closure: Closure<'_>, now: DateTime) -> bool {
    let Ok(first) = closure.first_day().parse::<Date>() else { return false };
    let last = closure.last_day().parse().unwrap_or(first);
    let start = closure.start().parse().unwrap_or(Time::MIN);
    let end = closure.end().parse().unwrap_or(Time::MAX);
    let is_canceled = |day: Date| closure.exceptions().any(|text| text.parse().ok() == Some(day));
    if closure.is_yearly() {
        let [from, until, at] = [(first, start), (last, end), (now.date(), now.time())]
            .map(|(date, time)| (date.month(), date.day(), time));
        // It can span New Year.
        let is_in = if from <= until { from <= at && at < until } else { from <= at || at < until };
        let began = first.with().year(now.year() - i16::from(at < from)).build();
        return is_in && !began.is_ok_and(is_canceled);
    }
    let repeats = rule.repeats(closure).filter_map(|day| day.parse().ok());
    std::iter::once(first).chain(repeats).any(|day: Date| {
        let until = day.saturating_add(last.duration_since(first)).to_datetime(end);
        (day.to_datetime(start)..until).contains(&now) && !is_canceled(day)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_closure_has_hours_repeats_and_exceptions() {
        let rule = json!({
            "closures": [
                { "from": "2030-12-24", "start": "13:00", "end": "18:00", "yearly": true,
                  "except": ["2032-12-24"] },
                { "from": "2031-03-07", "until": "2031-03-10", "start": "15:00", "end": "09:00",
                  "rrule": "FREQ=WEEKLY;COUNT=3", "except": ["2031-03-14"] },
            ],
            "pvt_repeats": { "2031-03-07 FREQ=WEEKLY;COUNT=3": "2031-03-14 2031-03-21" },
        });
        for (time, expected) in [
            ("2031-12-24 12:59", false),
            ("2031-12-24 13:00", true),
            ("2031-12-24 18:00", false),
            ("2032-12-24 14:00", false),
            ("2031-03-07 14:59", false),
            ("2031-03-08 03:00", true),
            ("2031-03-15 12:00", false),
            ("2031-03-24 08:59", true),
            ("2031-03-24 09:00", false),
            ("2031-03-29 12:00", false),
        ] {
            assert_eq!(is_closed(TimeRule::of(&rule), time.parse().unwrap()), expected, "{time}");
        }
    }
}
