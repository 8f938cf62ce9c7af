//! Rewrites this node's day files without some of their lines.
//!
//! Lines keep their order and their numbers, so the positions of feeds and webhooks stay valid.

use std::io;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::Locked;

use super::days::Days;
use super::series::Series;
use super::transfer::PART_BYTES;
use super::{Log, day_file};

/// One file is rewritten at a time. After a crash, the old one is still whole.
const NEW_FILE: &str = "log.purging";

/// A restore that has sent no line for this long is over.
const RESTORE_PAUSE: Duration = Duration::from_secs(300);

/// What is left of a line.
type Keep = Box<dyn Fn(&str) -> Option<String> + Send>;

/// A day file of this node.
pub struct OwnDay {
    pub name: String,
    pub series: Series,
    pub day: u32,
    pub bytes: u64,
    /// Whether another node has taken all that this one has written.
    pub is_copied: bool,
}

struct Rewrite {
    day: u32,
    keep: Keep,
    read_bytes: u64,
    has_lines: bool,
}

impl Rewrite {
    /// Copies the next part. The last step also replaces the file, so no new line is lost.
    fn step(&mut self, days: &mut Days) -> io::Result<bool> {
        let (part, end) = days.part(self.day, self.read_bytes)?;
        let intact = part.lines.iter().filter(|line| !line.is_empty());
        let kept: Vec<_> = intact.filter_map(|line| (self.keep)(line)).collect();
        if !kept.is_empty() {
            if days.disk.room().is_some_and(|room| room.free_bytes < 2 * PART_BYTES as u64) {
                // The index makes room, and has to be rebuilt anyway.
                days.rewritten(self.day)?;
            }
            day_file::append(&days.disk.open_storage(NEW_FILE)?, &kept)?;
            self.has_lines = true;
        }
        self.read_bytes = end;
        if part.next.is_some() {
            return Ok(false);
        }
        if self.has_lines && days.latest(self.day)? == Some(self.day) {
            // First, because an old index would point into the new file.
            days.rewritten(self.day)?;
            days.disk.rename(NEW_FILE, &days.series.lines(self.day))?;
        } else {
            days.remove(self.day)?;
        }
        Ok(true)
    }
}

impl Log {
    /// Whether a restore may have brought only part of a day so far.
    pub fn is_being_restored(&self) -> bool {
        self.inner.adopted_at.locked().is_some_and(|at| at.elapsed() < RESTORE_PAUSE)
    }

    /// Also removes what an interrupted rewrite has left.
    pub async fn own_days(&self) -> Result<Vec<OwnDay>, Error> {
        self.on_disk(Series::Log, |days| days.disk.remove(NEW_FILE)).await?;
        let mut all = Vec::new();
        for series in Series::ALL {
            let list = move |days: &mut Days| -> io::Result<Vec<_>> {
                let all = days.all()?.into_iter().map(|day| {
                    let (bytes, is_copied) = (days.open(day)?.len()?, days.is_copied(day)?);
                    Ok(OwnDay { name: series.lines(day), series, day, bytes, is_copied })
                });
                all.collect()
            };
            all.extend(self.on_disk(series, list).await?);
        }
        Ok(all)
    }

    /// The next lines as they are on the disk, and where the rest starts. Damaged ones are empty.
    pub async fn own_lines(
        &self,
        &OwnDay { series, day, .. }: &OwnDay,
        start: u64,
    ) -> Result<(Vec<String>, u64), Error> {
        let (part, end) = self.on_disk(series, move |days| days.part(day, start)).await?;
        Ok((part.lines, end))
    }

    /// Frees the space of a day's index, until it is rebuilt.
    pub async fn drop_index(&self, &OwnDay { series, day, .. }: &OwnDay) -> Result<(), Error> {
        self.on_disk(series, move |days| days.rewritten(day)).await
    }

    /// Deletes the CDRs and entries of the days before `day`, where full members confirm that they
    /// have every line.
    pub async fn drop_copied_days(&self, day: u32) -> Result<(), Error> {
        for own in self.own_days().await? {
            let OwnDay { series, bytes, .. } = own;
            if own.day >= day || series == Series::Queue || !self.is_held_elsewhere(&own).await? {
                continue;
            }
            let remove = move |days: &mut Days| {
                // The file is locked while it is open, so this has to be a statement of its own.
                let has_late_lines = days.open(own.day)?.len()? != bytes;
                if has_late_lines { Ok(()) } else { days.remove(own.day) }
            };
            self.on_disk(series, remove).await?;
        }
        Ok(())
    }

    async fn is_held_elsewhere(&self, own: &OwnDay) -> Result<bool, Error> {
        let mut start = 0;
        while own.is_copied && start < own.bytes {
            let (lines, next) = self.own_lines(own, start).await?;
            if next <= start || self.count_holders(&lines).await? == 0 {
                return Ok(false);
            }
            start = next;
        }
        Ok(own.is_copied)
    }

    pub async fn rewrite(&self, own: &OwnDay, keep: Keep) -> Result<(), Error> {
        let mut next = Some(Rewrite { day: own.day, keep, read_bytes: 0, has_lines: false });
        while let Some(mut rewrite) = next {
            let step = move |days: &mut Days| {
                if rewrite.read_bytes == 0 {
                    days.disk.remove(NEW_FILE)?;
                }
                let is_done = rewrite.step(days).inspect_err(|_| _ = days.disk.remove(NEW_FILE))?;
                Ok((!is_done).then_some(rewrite))
            };
            next = self.on_disk(own.series, step).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use fipple_base::testing::TestDirectory;
    use serde_json::json;

    use super::super::News;
    use super::super::follow::Listening;
    use super::*;

    #[tokio::test]
    async fn a_feed_that_is_halfway_through_a_rewritten_file_skips_nothing() {
        let directory = TestDirectory::new("rewritten-feed");
        let log = Log::alone(directory.host(), |_| Vec::new());
        let cdr = |number: usize| {
            let account = ["gone", "kept"][number % 2];
            let cdr =
                json!({ "uuid": number.to_string(), "account": account, "to": "x".repeat(999) });
            cdr.as_object().cloned().unwrap()
        };
        log.append_calls((0..800).map(cdr).collect()).await.unwrap();
        let mut feed = Listening::new(News { account: Some("kept".into()), after_ms: 0 });
        let mut step = || feed.step(&mut log.inner.calls.lock().unwrap()).unwrap();
        assert!(step().is_none());
        let keep = |line: &str| line.contains("kept").then(|| line.to_owned());
        log.rewrite(&log.own_days().await.unwrap()[0], Box::new(keep)).await.unwrap();
        assert_eq!(std::iter::repeat_with(step).flatten().next().unwrap().lines.len(), 400);
    }
}
