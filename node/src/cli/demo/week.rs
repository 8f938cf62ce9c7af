//! The office's last week: copies of the `rehearsal`'s CDRs, with other times and customers. They
//! wait on the switch like any CDR, so the nodes need no way to import a history.

use std::iter::repeat_n;

use fipple_emulator::Switch;
use fipple_emulator::random::Random;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use tokio::time::{Instant, sleep};

use super::callers::customer;
use super::emulated::EmulatedSwitch;
use super::office::TIME_ZONE;
use super::rehearsal::Sample;
use super::show::{DEMO_START_TIMEOUT, LOOK_EVERY};
use crate::Error;

const HOUR_MS: u64 = 3_600_000;
const WEEK_HOURS: u64 = 7 * 24;

/// Calls in each hour of the office's day, give or take one. The night has a few, so that today's
/// chart is not empty for a visitor on another continent.
const CALLS_BY_HOUR: [u64; 24] =
    [1, 1, 0, 0, 0, 0, 1, 1, 2, 4, 6, 5, 3, 4, 5, 5, 4, 3, 2, 1, 1, 1, 0, 0];

/// The most seconds that a copy rings or waits longer than its sample. Phones ring for 20.
const RINGING_SECONDS_MAX: u64 = 14;

/// The most seconds that people talk longer.
const TALK_SECONDS_MAX: u64 = 420;

/// One call of the week.
struct PastCall<'a> {
    sample: &'a Sample,
    /// How many seconds before its sample it began.
    earlier_s: u64,
    longer_ringing_s: u64,
    longer_talk_s: u64,
    customer: usize,
    /// Replaces the first group of each UUID. Variables are named after the last one.
    serial: usize,
}

/// Returns once the nodes have the week. A slow machine gets the rest while the demo runs.
pub(super) async fn fill_in(
    switch: &EmulatedSwitch,
    samples: &[Sample],
    now_ms: u64,
) -> Result<(), Error> {
    let failed = |error| switch.failed(&error);
    for call in plan(samples, now_ms) {
        let legs = call.cdrs();
        let add = move |switch: &mut Switch| {
            legs.into_iter().all(|(uuid, cdr)| switch.add_record(&uuid, cdr))
        };
        if !switch.handle.with(add).await.map_err(failed)? {
            return Err(Error::Demo(format!("the disk of the emulated {} is full", switch.name)));
        }
    }
    let give_up_at = Instant::now() + DEMO_START_TIMEOUT;
    while switch.handle.with(|it| it.uncollected_records()).await.map_err(failed)? > 0
        && Instant::now() < give_up_at
    {
        sleep(LOOK_EVERY).await;
    }
    Ok(())
}

/// The calls, the latest hour first. All have ended before their samples began.
fn plan(samples: &[Sample], now_ms: u64) -> Vec<PastCall<'_>> {
    let zone = TimeZone::get(TIME_ZONE).unwrap_or(TimeZone::UTC);
    let urn = Vec::from_iter(samples.iter().flat_map(|it| repeat_n(it, it.percent)));
    let (mut random, mut calls) = (Random::new(now_ms), Vec::new());
    let mut below = |limit: u64| random.next_u64() % limit;
    for hour_ms in (0..WEEK_HOURS).map(|ago| (now_ms / HOUR_MS - ago) * HOUR_MS) {
        let hour = Timestamp::from_millisecond(hour_ms.cast_signed()).unwrap_or_default();
        let usual = CALLS_BY_HOUR[zone.to_datetime(hour).hour() as usize];
        for _ in 1..usual + below(3) {
            let sample = urn[below(urn.len() as u64) as usize];
            let began_ms = hour_ms + below(HOUR_MS);
            let call = PastCall {
                sample,
                earlier_s: sample.began_ms.saturating_sub(began_ms) / 1_000,
                longer_ringing_s: below(RINGING_SECONDS_MAX),
                longer_talk_s: below(TALK_SECONDS_MAX),
                customer: below(1_000) as usize,
                serial: calls.len(),
            };
            if call.moved_ms(sample.ended_ms) < sample.began_ms {
                calls.push(call);
            }
        }
    }
    calls
}

impl PastCall<'_> {
    /// The UUID and the CDR of each leg.
    fn cdrs(&self) -> Vec<(String, String)> {
        let (legs, [(old_name, old_number), (name, number)]) =
            (&self.sample.legs, [0, self.customer].map(customer));
        let renamed = |uuid: &str| format!("{:08x}{}", self.serial, &uuid[8..]);
        let copy = |(uuid, cdr): &(String, String)| {
            // A number also appears without its country code.
            let cdr = cdr.replace(old_name, name).replace(&old_number[2..], &number[2..]);
            let cdr = legs.iter().fold(cdr, |cdr, (leg, _)| cdr.replace(leg, &renamed(leg)));
            (renamed(uuid), self.with_moved_times(&cdr))
        };
        legs.iter().map(copy).collect()
    }

    /// Scripts note times in variables of their own, so this moves every number that is a Unix time
    /// during the sample, in seconds, milliseconds or microseconds.
    fn with_moved_times(&self, cdr: &str) -> String {
        let during_s = self.sample.began_ms / 1_000..=self.sample.ended_ms / 1_000 + 60;
        let moved = |time: u64| {
            let per_s =
                [1, 1_000, 1_000_000].into_iter().find(|it| during_s.contains(&(time / it)))?;
            // A whole second counts as its last millisecond.
            let ms = if per_s == 1 { time * 1_000 + 999 } else { time / (per_s / 1_000) };
            Some(time - (ms - self.moved_ms(ms)) / 1_000 * per_s)
        };
        let (mut copy, mut rest) = (String::with_capacity(cdr.len()), cdr);
        while let Some(start) = rest.bytes().position(|it| it.is_ascii_digit()) {
            let length = rest[start..].bytes().take_while(u8::is_ascii_digit).count();
            let (digits, after) = rest[start..].split_at(length);
            copy.push_str(&rest[..start]);
            match digits.parse().ok().and_then(moved) {
                Some(time) => copy.push_str(&time.to_string()),
                None => copy.push_str(digits),
            }
            rest = after;
        }
        copy + rest
    }

    /// When something happened in this call that happened in the sample at `ms`.
    fn moved_ms(&self, ms: u64) -> u64 {
        let Sample { answered_ms, ended_ms, .. } = *self.sample;
        let has_rung = ms >= answered_ms.unwrap_or(ended_ms);
        let has_talked = answered_ms.is_some() && ms >= ended_ms;
        let later_s = u64::from(has_rung) * self.longer_ringing_s
            + u64::from(has_talked) * self.longer_talk_s;
        ms + 1_000 * later_s - 1_000 * self.earlier_s
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEG: &str = "11111111-2222-4333-8444-555555555555";
    const NOW_MS: u64 = 1_800_000_000_400;

    fn sample(cdr: &str) -> Sample {
        Sample {
            legs: vec![(LEG.to_owned(), cdr.to_owned())],
            percent: 1,
            began_ms: NOW_MS,
            answered_ms: Some(NOW_MS + 1_100),
            ended_ms: NOW_MS + 2_200,
        }
    }

    #[test]
    fn a_copy_has_its_own_times_customer_and_uuids() {
        let sample = sample(&format!(
            "Olivia Grant +14155550141 007 {LEG} since 1800000000 answered 1800000001 \
             waits q:1800000000400:1800000001500 ended 1800000002600123"
        ));
        let call = PastCall {
            sample: &sample,
            earlier_s: 1_000,
            longer_ringing_s: 10,
            longer_talk_s: 100,
            customer: 1,
            serial: 26,
        };
        let uuid = "0000001a-2222-4333-8444-555555555555";
        let cdr = format!(
            "Marcus Reed +14155550142 007 {uuid} since 1799999000 answered 1799999011 \
             waits q:1799999000400:1799999011500 ended 1799999112600123"
        );
        assert_eq!(call.cdrs(), [(uuid.to_owned(), cdr)]);
    }

    #[test]
    fn each_of_the_last_seven_days_has_calls_and_none_is_in_the_future() {
        let (samples, mut days) = ([sample("")], [0; 8]);
        for call in plan(&samples, NOW_MS + 5_000) {
            let ago_ms = NOW_MS.checked_sub(call.moved_ms(samples[0].ended_ms)).unwrap();
            days[(ago_ms / (24 * HOUR_MS)) as usize] += 1;
        }
        assert!(days[..7].iter().all(|calls| *calls > 30), "{days:?}");
    }
}
