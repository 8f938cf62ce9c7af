//! When rounds run.

use futures_util::future::join;
use tokio::time::timeout;

use super::Round::{Full, Sample};
use super::*;

const SCHEDULE: Schedule = Schedule {
    subject: "tests",
    settling: Duration::from_secs(1),
    interval: Duration::from_secs(100),
    sample_interval: None,
    retry_pause: Duration::from_secs(10),
    retry_pause_max: Duration::from_secs(25),
    error_pause: Duration::from_secs(50),
};

/// Returns the given results, and after them that all is in order.
struct Scripted {
    began: Instant,
    results: std::vec::IntoIter<Result<bool, Error>>,
    rounds: Vec<(u64, Round)>,
}

#[async_trait]
impl Repairer for Scripted {
    async fn repair(&mut self, round: Round) -> Result<bool, Error> {
        self.rounds.push((self.began.elapsed().as_secs(), round));
        self.results.next().unwrap_or(Ok(true))
    }
}

/// The rounds of the first 200 seconds, each with its second.
async fn rounds(
    schedule: &Schedule,
    results: Vec<Result<bool, Error>>,
    prompts_at_ms: &[u64],
) -> Vec<(u64, Round)> {
    let scheduler = Scheduler::default();
    let began = Instant::now();
    let mut repairer = Scripted { began, results: results.into_iter(), rounds: Vec::new() };
    let prompting = async {
        for at_ms in prompts_at_ms {
            sleep_until(began + Duration::from_millis(*at_ms)).await;
            scheduler.prompt();
        }
    };
    let running = join(scheduler.run(schedule, &mut repairer), prompting);
    assert!(timeout(Duration::from_secs(200), running).await.is_err());
    repairer.rounds
}

#[tokio::test(start_paused = true)]
async fn a_burst_of_prompts_makes_one_round() {
    let rounds = rounds(&SCHEDULE, Vec::new(), &[0, 20_000, 20_300, 20_600]).await;
    assert_eq!(rounds, [(1, Full), (21, Full), (122, Full)]);
}

#[tokio::test(start_paused = true)]
async fn retries_back_off_until_a_round_succeeds() {
    let results = vec![Ok(false), Ok(false), Ok(false), Ok(true), Ok(false)];
    let seconds = rounds(&SCHEDULE, results, &[]).await.into_iter().map(|(second, _)| second);
    assert_eq!(Vec::from_iter(seconds), [1, 12, 33, 59, 160, 171]);
}

#[tokio::test(start_paused = true)]
async fn a_failing_disk_is_left_alone_for_longer() {
    let rounds = rounds(&SCHEDULE, vec![Err(Error::StoreBusy)], &[]).await;
    assert_eq!(rounds, [(1, Full), (52, Full), (153, Full)]);
}

#[tokio::test(start_paused = true)]
async fn a_bad_sample_brings_the_full_round_forward() {
    let sample_interval = Some(Duration::from_secs(60));
    let schedule = Schedule { interval: Duration::from_secs(1_000), sample_interval, ..SCHEDULE };
    let rounds = rounds(&schedule, vec![Ok(true), Ok(true), Ok(false)], &[]).await;
    assert_eq!(rounds, [(1, Full), (62, Sample), (123, Sample), (134, Full), (195, Sample)]);
}

#[tokio::test(start_paused = true)]
async fn a_member_is_overdue_only_after_an_unbroken_absence() {
    let scheduler = Scheduler::default();
    let is_overdue = |is_up| {
        let mut holders = [ReplicaHolder {
            node: NodeId::from_bytes([1; 16]),
            zone: String::new(),
            is_up,
            is_overdue: false,
            takes_copies: true,
            is_draining: false,
            started_at_ms: 0,
        }];
        scheduler.mark_overdue(&mut holders);
        holders[0].is_overdue
    };
    assert!(!is_overdue(false));
    sleep(REPAIR_DELAY / 2).await;
    assert!(!is_overdue(true));
    assert!(!is_overdue(false));
    assert_eq!(scheduler.down.locked().next_overdue(), Some(Instant::now() + REPAIR_DELAY));
    sleep(REPAIR_DELAY / 2).await;
    assert!(!is_overdue(false));
    sleep(REPAIR_DELAY / 2).await;
    assert!(is_overdue(false));
    assert_eq!(scheduler.down.locked().next_overdue(), None);
}
