//! How far each receiver is. All members that can send know it, so any of them can go on.

use std::collections::BTreeMap;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use fipple_base::Error;
use fipple_base::peer_requests::PeerResult;
use fipple_cluster::net::{Disk, Locked};
use fipple_crdt::Backend;
use minicbor::{Decode, Encode};
use redb::{Builder, Database, ReadableDatabase, ReadableTable, TableDefinition};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::Log;
use super::days::Days;
use super::index::failed;
use super::nodes::{Answer, Question};
use super::queue::Position;
use super::series::{QUEUE_KEPT_DAYS, Series};

/// The ID of the receiver for the emails of an account. Webhooks have those of their documents.
pub const MAIL: &str = "mail";

/// Under which name the position of an account's receiver is noted.
pub fn receiver_of(account: &str, id: &str) -> String {
    format!("{account}/{id}")
}

const FILE: &str = "positions.redb";

const TABLE: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("positions");

const CACHE_BYTES: usize = 256 * 1024;

/// How many positions one message has: some 150 KB.
const PER_MESSAGE: usize = 1_000;

/// Positions are forgotten after as many days as the queue keeps entries, and one more.
const KEPT_MS: u64 = (QUEUE_KEPT_DAYS as u64 + 1) * 86_400_000;

/// How far a receiver is. Of two reports, each number counts that is higher.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Progress {
    #[n(0)]
    pub position: Position,
    /// Since when nothing has arrived, in Unix milliseconds; none if the last attempt succeeded.
    #[n(1)]
    pub failing_since_ms: Option<u64>,
    /// When this was reported.
    #[n(2)]
    pub at_ms: u64,
    /// Why nothing arrives.
    #[n(3)]
    pub problem: Option<String>,
}

impl Progress {
    /// Adds what another report says. Returns whether it says anything new.
    fn join(&mut self, other: &Self) -> bool {
        let before = self.clone();
        for (node, number) in &other.position {
            let own = self.position.entry(node.clone()).or_default();
            *own = (*own).max(*number);
        }
        if other.at_ms > self.at_ms {
            let position = std::mem::take(&mut self.position);
            *self = Self { position, ..other.clone() };
        }
        *self != before
    }

    /// Its row in the file. A checksum follows, which releases up to 0.3.1 neither write nor read.
    fn to_row(&self, receiver: &str) -> Vec<u8> {
        // Writing to a Vec cannot fail.
        let mut row = minicbor::to_vec(self).unwrap_or_default();
        row.extend(checksum(receiver, &row));
        row
    }

    /// None if the row is damaged. A number that is too high would spread to all members, and every
    /// later event would count as sent.
    fn from_row(receiver: &str, row: &[u8]) -> Option<Self> {
        let mut decoder = minicbor::Decoder::new(row);
        let progress = decoder.decode().ok()?;
        let (content, sum) = row.split_at_checked(decoder.position())?;
        (sum.is_empty() || sum == checksum(receiver, content)).then_some(progress)
    }
}

fn checksum(receiver: &str, content: &[u8]) -> [u8; 8] {
    xxh3_64_with_seed(content, xxh3_64(receiver.as_bytes())).to_be_bytes()
}

/// Receivers and how far they are, as nodes tell each other.
pub(super) type Report = Vec<(String, Progress)>;

/// The positions on this node's disk.
#[derive(Default)]
pub(super) struct Positions {
    database: Option<Database>,
    all: BTreeMap<String, Progress>,
    /// Whether a write has failed, so that `all` is ahead of the file.
    is_unsaved: bool,
}

impl Positions {
    /// Loads the saved positions, unless that has been done. A damaged file is recreated, and some
    /// events are then sent again.
    fn load(&mut self, disk: &Arc<dyn Disk>) -> io::Result<()> {
        if self.is_unsaved { Ok(()) } else { self.database(disk).map(drop) }
    }

    fn database(&mut self, disk: &Arc<dyn Disk>) -> io::Result<&Database> {
        if self.database.is_none() {
            // redb trusts the structure of its file, and panics where a disk has changed it.
            let opened = catch_unwind(AssertUnwindSafe(|| open(&**disk)));
            let (database, all) = match opened {
                Ok(Ok(opened)) => opened,
                Ok(Err(error)) if error.kind() != io::ErrorKind::InvalidData => return Err(error),
                _ => {
                    tracing::error!("{FILE} was damaged: some events will be sent again");
                    let file = disk.open_storage(FILE)?;
                    file.set_len(0)?;
                    drop(file);
                    open(&**disk)?
                }
            };
            for (receiver, progress) in all {
                self.all.entry(receiver).or_insert(progress);
            }
            self.database = Some(database);
        }
        self.database.as_ref().ok_or_else(|| io::Error::other("the file is closed"))
    }

    /// Adds a report. Returns what was new in it.
    fn join(&mut self, disk: &Arc<dyn Disk>, report: Report, now_ms: u64) -> io::Result<Report> {
        self.load(disk)?;
        let mut news = Report::new();
        for (receiver, progress) in report {
            let own = self.all.entry(receiver.clone()).or_default();
            if own.join(&progress) {
                news.push((receiver, own.clone()));
            }
        }
        let is_old = |progress: &Progress| progress.at_ms.saturating_add(KEPT_MS) < now_ms;
        let old: Vec<_> = self.all.iter().filter(|(_, progress)| is_old(progress)).collect();
        let old: Vec<_> = old.into_iter().map(|(receiver, _)| receiver.clone()).collect();
        if news.is_empty() && old.is_empty() && !self.is_unsaved {
            return Ok(news);
        }
        if std::mem::replace(&mut self.is_unsaved, true) {
            // redb refuses everything after an error, until it is opened again.
            self.database = None;
            news = self.all.clone().into_iter().collect();
        }
        let transaction = self.database(disk)?.begin_write().map_err(failed)?;
        {
            let mut table = transaction.open_table(TABLE).map_err(failed)?;
            for (receiver, progress) in &news {
                table.insert(&**receiver, &progress.to_row(receiver)[..]).map_err(failed)?;
            }
            for receiver in &old {
                table.remove(&**receiver).map_err(failed)?;
            }
        }
        transaction.commit().map_err(failed)?;
        self.is_unsaved = false;
        old.iter().for_each(|receiver| drop(self.all.remove(receiver)));
        Ok(news)
    }
}

fn open(disk: &dyn Disk) -> io::Result<(Database, BTreeMap<String, Progress>)> {
    let file = Backend(disk.open_storage(FILE)?);
    let database = Builder::new().set_cache_size(CACHE_BYTES).create_with_backend(file);
    let database = database.map_err(failed)?;
    let transaction = database.begin_write().map_err(failed)?;
    transaction.open_table(TABLE).map_err(failed)?;
    transaction.commit().map_err(failed)?;
    let mut all = BTreeMap::new();
    let table = database.begin_read().map_err(failed)?.open_table(TABLE).map_err(failed)?;
    for row in table.iter().map_err(failed)? {
        let (receiver, bytes) = row.map_err(failed)?;
        let progress = Progress::from_row(receiver.value(), bytes.value());
        all.insert(receiver.value().to_owned(), progress.ok_or(io::ErrorKind::InvalidData)?);
    }
    Ok((database, all))
}

impl Log {
    /// How far a receiver is.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn progress(&self, receiver: &str) -> Result<Option<Progress>, Error> {
        let (receiver, disk, inner) =
            (receiver.to_owned(), self.inner.host.disk.clone(), self.inner.clone());
        self.on_disk(Series::Queue, move |_| {
            let mut positions = inner.positions.locked();
            positions.load(&disk)?;
            Ok(positions.all.get(&receiver).cloned())
        })
        .await
    }

    /// The receivers at which the last attempt has failed, as `account/ID`.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn failing(&self) -> Result<Report, Error> {
        let (disk, inner) = (self.inner.host.disk.clone(), self.inner.clone());
        self.on_disk(Series::Queue, move |_| {
            let mut positions = inner.positions.locked();
            positions.load(&disk)?;
            let failing = positions.all.iter().filter(|(_, one)| one.failing_since_ms.is_some());
            Ok(failing.map(|(receiver, progress)| (receiver.clone(), progress.clone())).collect())
        })
        .await
    }

    /// Notes how far receivers are, here and at all other members that can send.
    ///
    /// # Errors
    /// If the disk does not take it. The same events are sent again then after a restart.
    pub async fn settle(&self, report: Report) -> Result<(), Error> {
        let saved = self.join(report.clone()).await;
        self.announce(&report).await;
        saved
    }

    /// How far all receivers are.
    async fn positions(&self) -> Result<Report, Error> {
        let mut all = Report::new();
        loop {
            let after = all.last().map(|(last, _)| format!("{last}\0")).unwrap_or_default();
            let page = self.report(after).await?;
            if page.is_empty() {
                return Ok(all);
            }
            all.extend(page);
        }
    }

    /// Tells the other members all positions, in case they have missed some.
    pub(super) async fn share_positions(&self) {
        match self.positions().await {
            Ok(all) => self.announce(&all).await,
            Err(error) => tracing::warn!(%error, "some events may be sent again"),
        }
    }

    async fn announce(&self, report: &[(String, Progress)]) {
        let Some(others) = self.others() else { return };
        for other in others.alive().into_iter().filter(|other| other.is_sender) {
            for part in report.chunks(PER_MESSAGE) {
                let question = Question::Settle(part.to_vec());
                // Who does not hear it asks when it starts.
                let _answer = self.ask(other.node, question).await;
            }
        }
    }

    pub(super) async fn join(&self, report: Report) -> Result<(), Error> {
        let (inner, now_ms) = (self.inner.clone(), self.confirmed_ms().unwrap_or_default());
        let joined = move |days: &mut Days| {
            let (mut positions, own) = (inner.positions.locked(), inner.node.to_string());
            let saved = positions.join(&inner.host.disk, report, now_ms).map(drop);
            // Numbers follow the clock. After it was ahead, new entries would count as sent.
            let sent = positions.all.values().filter_map(|it| it.position.get(&own)).max();
            days.number_above(sent.copied().unwrap_or_default());
            saved
        };
        self.on_disk(Series::Queue, joined).await
    }

    /// A page of all positions after a receiver.
    pub(super) async fn report(&self, after: String) -> Result<Report, Error> {
        let (disk, inner) = (self.inner.host.disk.clone(), self.inner.clone());
        self.on_disk(Series::Queue, move |_| {
            let mut positions = inner.positions.locked();
            positions.load(&disk)?;
            let later = positions.all.range(after..).take(PER_MESSAGE);
            Ok(later.map(|(receiver, progress)| (receiver.clone(), progress.clone())).collect())
        })
        .await
    }

    /// Learns from another node what has been sent while this one was away.
    ///
    /// # Errors
    /// If the disk does not take it.
    pub async fn catch_up(&self) -> Result<(), Error> {
        let Some(others) = self.others() else { return Ok(()) };
        if others.is_sender() && others.can_store(self.inner.node) {
            // A failed disk turns the indexes off, and the queue cannot be read without them.
            for series in Series::ALL {
                self.on_disk(series, |days| {
                    days.keep_indexes();
                    Ok(())
                })
                .await?;
            }
            self.join(Report::new()).await?;
        }
        for other in others.alive().into_iter().filter(|other| other.is_sender) {
            let mut after = String::new();
            loop {
                let question = Question::Report(after.clone());
                let answer = self.ask(other.node, question).await;
                let PeerResult::Found(Answer::Progress(report)) = answer else { break };
                let is_last = report.len() < PER_MESSAGE;
                if let Some((receiver, _)) = report.last() {
                    after = format!("{receiver}\0");
                }
                self.join(report).await?;
                if is_last {
                    break;
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn progress(numbers: &[(&str, u64)], at_ms: u64, failing_since_ms: Option<u64>) -> Progress {
        let position = numbers.iter().map(|(node, number)| ((*node).to_owned(), *number)).collect();
        Progress { position, failing_since_ms, at_ms, problem: None }
    }

    #[test]
    fn reports_can_come_in_any_order_and_again() {
        let reports = [
            progress(&[("a", 5)], 10, None),
            progress(&[("a", 3), ("b", 7)], 20, Some(15)),
            progress(&[("b", 9)], 5, None),
        ];
        let expected = progress(&[("a", 5), ("b", 9)], 20, Some(15));
        for order in [[0, 1, 2], [2, 1, 0], [1, 0, 2]] {
            let mut joined = Progress::default();
            for index in order.iter().chain(&order) {
                joined.join(&reports[*index]);
            }
            assert_eq!(joined, expected);
            assert!(!joined.join(&reports[0]));
        }
    }

    #[test]
    fn a_damaged_position_is_not_believed() {
        let progress = progress(&[("a", 1_797_764_400_000_000)], 10, None);
        let row = progress.to_row("acme/hook");
        assert_eq!(Progress::from_row("acme/hook", &row), Some(progress.clone()));
        assert_eq!(Progress::from_row("acme/look", &row), None);
        for bit in 0..row.len() * 8 {
            let mut damaged = row.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(Progress::from_row("acme/hook", &damaged), None, "bit {bit}");
        }
        let older = minicbor::to_vec(&progress).unwrap();
        assert_eq!(Progress::from_row("acme/hook", &older), Some(progress.clone()));
        assert_eq!(minicbor::decode::<Progress>(&row).unwrap(), progress, "after a rollback");
    }

    #[test]
    fn positions_survive_a_restart_and_are_forgotten_when_nothing_is_left_to_send() {
        let directory = fipple_base::testing::TestDirectory::new("positions");
        let disk = directory.host().disk;
        let report =
            |name: &str, at_ms| vec![(name.to_owned(), progress(&[("a", 5)], at_ms, None))];
        let mut positions = Positions::default();
        assert_eq!(positions.join(&disk, report("old", 1), 1).unwrap().len(), 1);
        assert!(positions.join(&disk, report("old", 1), 1).unwrap().is_empty());
        positions.join(&disk, report("new", KEPT_MS), KEPT_MS).unwrap();
        drop(positions);
        let mut positions = Positions::default();
        positions.load(&disk).unwrap();
        assert_eq!(positions.all.len(), 2);
        positions.join(&disk, Report::new(), KEPT_MS + 2).unwrap();
        assert!(positions.all.keys().eq(["new"]));
        drop(positions);
        disk.open_storage(FILE).unwrap().write(0, &[7; 4096]).unwrap();
        let mut positions = Positions::default();
        positions.load(&disk).unwrap();
        assert!(positions.all.is_empty());
    }
}
