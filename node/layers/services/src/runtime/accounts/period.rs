//! Whole days in an account's time zone.

use std::ops::Range;

use fipple_pbx::history::waits::Wait;
use jiff::Timestamp;
use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;

use super::documents::timezone;
use super::request::AccountRequest;
use crate::runtime::http::outcome::Failure;
use crate::runtime::http::paging::invalid;

pub struct Period {
    zone: TimeZone,
    /// The first and the last.
    pub days: [Date; 2],
    /// In Unix milliseconds.
    pub times: Range<u64>,
}

impl Period {
    pub async fn today(request: &AccountRequest) -> Result<Self, Failure> {
        Self::of(request, None, None).await
    }

    /// By default it ends today, and has one day.
    pub async fn of(
        request: &AccountRequest,
        from: Option<Date>,
        to: Option<Date>,
    ) -> Result<Self, Failure> {
        let zone = TimeZone::get(&timezone(request).await?).unwrap_or(TimeZone::UTC);
        let to = to.unwrap_or_else(|| local(request.state.host.clock.unix_ms(), &zone).date());
        let from = from.unwrap_or(to);
        let start_ms = |day: Date| {
            let start = day.at(0, 0, 0, 0).to_zoned_datetime(zone.clone()).ok()?;
            u64::try_from(start.timestamp().as_millisecond()).ok()
        };
        let times = start_ms(from).zip(to.tomorrow().ok().and_then(start_ms));
        let wrong = || invalid("from", "must be a day after 1970, and not after `to`");
        let (since_ms, until_ms) = times.filter(|_| from <= to).ok_or_else(wrong)?;
        Ok(Self { zone, days: [from, to], times: since_ms..until_ms })
    }

    /// A wait belongs to the time at which it began.
    pub fn has(&self, wait: &Wait) -> bool {
        self.times.contains(&wait.entered_at_ms)
    }

    pub fn local(&self, unix_ms: u64) -> DateTime {
        local(unix_ms, &self.zone)
    }
}

fn local(unix_ms: u64, zone: &TimeZone) -> DateTime {
    let at = Timestamp::from_millisecond(unix_ms.cast_signed()).unwrap_or_default();
    zone.to_datetime(at)
}
