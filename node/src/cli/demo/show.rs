//! What the demo does, step by step.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval, interval_at, sleep};

use super::console::controls::{Action, Order};
use super::console::{Console, Port};
use super::emulated::EmulatedSwitch;
use super::nodes::{NodeState, Nodes, replicate};
use super::observe::ClusterView;
use super::office::{MAIN_NUMBER, Office};
use super::sandbox::{Access, EnvFile, Sandbox};
use super::screen::{Moment, Screen, Summary};
use super::traffic::Traffic;
use super::{DemoArguments, callers, chaos, rehearsal, week};
use crate::Error;
use crate::cli::terminal::signals::StopSignals;

/// How long the demo waits for a node to answer, and for the cluster to be complete. A debug build
/// on a busy machine takes a few seconds.
pub const DEMO_START_TIMEOUT: Duration = Duration::from_secs(30);

/// How long it waits after the last new call for all calls to end. A flow takes a second, a
/// takeover a few.
pub const DEMO_DRAIN_TIMEOUT: Duration = Duration::from_secs(30);

/// When a demo without `--duration` kills a node, so that you have seen the node work first.
const KILL_AFTER: Duration = Duration::from_secs(15);

/// How long that node stays down: enough for its calls to be taken over.
const DOWNTIME: Duration = Duration::from_secs(5);

/// How long a node stays down that somebody else has chosen: enough to look around the console.
const LONG_DOWNTIME: Duration = Duration::from_secs(30);

/// How often it checks whether the cluster is complete, and whether all calls have ended.
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(100);

/// How often it reads the records of the switches.
const FOLLOW_EVERY: Duration = Duration::from_millis(500);

/// How often it updates the screen.
const DRAW_EVERY: Duration = Duration::from_secs(1);

/// Starts everything, lets it run, and returns the summary. The caller stops the processes.
pub(super) async fn perform(
    arguments: &DemoArguments,
    nodes: &mut Nodes,
    screen: &mut Screen,
    stop: &mut StopSignals,
) -> Result<Summary, Error> {
    let interrupted = || Error::Demo("interrupted before the cluster was ready".into());
    let Started { mut traffic, mut console, sandbox, office } = tokio::select! {
        biased;
        () = stop.next() => return Err(interrupted()),
        started = start(arguments, nodes, screen) => started?,
    };
    let started_at = Instant::now();
    let env_file = arguments.env_file.as_ref().map(|path| EnvFile::write(path, &sandbox));
    let env_file = env_file.transpose()?;
    run(arguments, nodes, &mut traffic, &mut console, screen, stop).await?;
    drop((env_file, office, console));
    let lasted = started_at.elapsed();
    screen.note("no more new calls; waiting for the active ones to end");
    tokio::select! {
        biased;
        () = stop.next() => {}
        drained = drain(&mut traffic) => drained?,
    }
    traffic.give_up().await?;
    for node in nodes.all.iter_mut().filter(|node| node.state == NodeState::Running) {
        if let Some(how) = node.ended() {
            return Err(Error::Demo(format!("{} stopped unexpectedly ({how})", node.name)));
        }
    }
    Ok(Summary { lasted, nodes: nodes.all.len(), killed: nodes.kills, traffic })
}

/// Runs the demo without any output for as long as `guest` uses it, and returns the guest's result.
pub(super) async fn host(
    arguments: &DemoArguments,
    nodes: &mut Nodes,
    stop: &mut StopSignals,
    guest: impl AsyncFnOnce(Access) -> Result<(), Error>,
) -> Result<Result<(), Error>, Error> {
    let (screen, interrupted) = (&mut Screen::muted(), Err(Error::Demo("interrupted".into())));
    let mut started = tokio::select! {
        biased;
        () = stop.next() => return Ok(interrupted),
        started = start(arguments, nodes, screen) => started?,
    };
    let Started { traffic, console, sandbox, .. } = &mut started;
    tokio::select! {
        biased;
        ran = run(arguments, nodes, traffic, console, screen, stop) => ran.map(|()| interrupted),
        result = guest(sandbox.access()) => Ok(result),
    }
}

/// A demo that is ready. Dropping it stops all but the nodes.
struct Started {
    traffic: Traffic,
    console: Console,
    sandbox: Sandbox,
    /// Keeps the office busy.
    office: JoinSet<()>,
}

/// Starts the switches, then the nodes, and opens the office when the cluster is complete.
async fn start(
    arguments: &DemoArguments,
    nodes: &mut Nodes,
    screen: &mut Screen,
) -> Result<Started, Error> {
    let host = nodes.host()?;
    let port = Port::open(&host).await?;
    let mut switches = Vec::new();
    for number in 1..=arguments.switches {
        switches.push(EmulatedSwitch::start(&host, number, port.address).await?);
    }
    let console = port.serve(&host, nodes, &switches);
    let flags: Vec<_> =
        switches.iter().map(|switch| format!("{}={}", switch.name, switch.address)).collect();
    screen.note(&format!("emulated switches: {}", flags.join(", ")));
    nodes.start_first(flags, console.address).await?;
    let seed = nodes.all[0].address;
    screen.note(&format!("node-1 (pid {}) has created a cluster at {seed}", nodes.all[0].pid()));
    for _ in 1..arguments.nodes {
        nodes.start_next().await?;
    }
    let joined = nodes.all[1..].iter().map(|node| format!("{} (pid {})", node.name, node.pid()));
    let joined: Vec<_> = joined.collect();
    if !joined.is_empty() {
        screen.note(&format!("joined: {}", joined.join(", ")));
    }
    let began_at = Instant::now();
    assemble(nodes, switches.len()).await?;
    let took = began_at.elapsed().as_secs_f64();
    screen.note(&format!(
        "after {took:.1} s all nodes see each other, and every switch has an attached node"
    ));
    let data_dir = nodes.first_data_dir();
    screen.note(&format!("to try the CLI:  fipple --data-dir {} status", data_dir.display()));
    let client = nodes.setup_client()?;
    let link = console.invite(&client).await?;
    let Office { account_id, key, staff, last_document } = Office::furnish(&client).await?;
    replicate(&nodes.watch(), &last_document).await?;
    Office::wait_for_trunk(&client, &account_id).await?;
    // Emulated switches cannot call each other.
    let switch = &switches[0];
    if arguments.has_traffic() {
        screen.note("filling in the office's last week of calls");
        let samples = rehearsal::record(switch, &staff).await?;
        week::fill_in(switch, &samples, host.clock.unix_ms()).await?;
    }
    callers::register(&switch.handle, &staff).await.map_err(|error| switch.failed(&error))?;
    screen.invite(link);
    let (address, did) = (console.address, MAIN_NUMBER.to_owned());
    let sandbox = Sandbox { address, account_id, api_key: key.api_key, api_key_id: key.id, did };
    console.stage.sandbox.get_or_init(|| sandbox.clone());
    let exports = sandbox.exports("    ");
    screen.note(&format!("To test an application there, see `fipple demo call`:\n\n{exports}"));
    let mut office = JoinSet::new();
    let account = arguments.has_traffic().then(|| (nodes.watch(), sandbox.account_id.clone()));
    office.spawn(callers::keep_calling(switch.handle.clone(), staff, account));
    Ok(Started { traffic: Traffic::new(switches), console, sandbox, office })
}

async fn assemble(nodes: &Nodes, switches: usize) -> Result<(), Error> {
    let give_up_at = Instant::now() + DEMO_START_TIMEOUT;
    for node in &nodes.all {
        loop {
            let view = ClusterView::seen_by(&node.client).await?;
            if view.is_complete(nodes.all.len(), switches) {
                break;
            }
            if Instant::now() > give_up_at {
                let message = format!(
                    "the cluster is still not complete after {} s: {} sees the members {:?} and \
                     the switches {:?}",
                    DEMO_START_TIMEOUT.as_secs(),
                    node.name,
                    view.members,
                    view.attached
                );
                return Err(Error::Demo(message));
            }
            sleep(LOOK_EVERY).await;
        }
    }
    Ok(())
}

/// Places calls, kills and restarts nodes, and shows what happens, until the time is up or Ctrl-C.
async fn run(
    arguments: &DemoArguments,
    nodes: &mut Nodes,
    traffic: &mut Traffic,
    console: &mut Console,
    screen: &mut Screen,
    stop: &mut StopSignals,
) -> Result<(), Error> {
    let started_at = Instant::now();
    let kill_after = arguments.duration.map_or(KILL_AFTER, |duration| duration / 2);
    let has_traffic = arguments.has_traffic();
    // With a single node there is no other to take over its calls.
    let kills = has_traffic && !arguments.no_chaos && arguments.nodes > 1;
    let end = async {
        match arguments.duration {
            Some(duration) => sleep(duration).await,
            None => std::future::pending().await,
        }
    };
    tokio::pin!(end);
    let pause_s = if has_traffic { 1.0 / arguments.rate } else { 1.0 };
    let mut next_call = interval(Duration::from_secs_f64(pause_s));
    let mut next_look = interval(FOLLOW_EVERY);
    let mut next_picture = interval_at(started_at + DRAW_EVERY, DRAW_EVERY);
    next_look.set_missed_tick_behavior(MissedTickBehavior::Delay);
    next_picture.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let kill_time = sleep(kill_after);
    tokio::pin!(kill_time);
    let mut restarting = FuturesUnordered::new();
    loop {
        tokio::select! {
            biased;
            () = stop.next() => return Ok(()),
            () = &mut end => return Ok(()),
            () = &mut kill_time, if kills && nodes.kills == 0 => {
                chaos::kill(None, DOWNTIME, nodes, traffic).await?;
            }
            Some(node) = restarting.next() => nodes.add(node?),
            Some(Order { node, action, done }) = console.orders.recv() => {
                let _visitor_left = done.send(match action {
                    Action::Kill => chaos::kill(Some(&node), LONG_DOWNTIME, nodes, traffic).await,
                    Action::Restart => nodes.restart(&node).map(|it| restarting.push(it.wait())),
                });
            }
            _ = next_picture.tick(), if has_traffic => {
                let view = ClusterView::of(nodes).await;
                let elapsed = started_at.elapsed();
                let counts = traffic.counts().await?;
                screen.draw(&Moment { arguments, nodes, traffic, counts, view, elapsed });
            }
            _ = next_look.tick() => {
                traffic.follow().await?;
                if let Some(node) = nodes.due_for_restart() {
                    restarting.push(nodes.restart(&node)?.wait());
                }
            }
            // Last, because on a slow machine the next call is always due.
            _ = next_call.tick(), if has_traffic => traffic.place_call().await?,
        }
    }
}

/// Waits until every call has ended, at most [`DEMO_DRAIN_TIMEOUT`].
async fn drain(traffic: &mut Traffic) -> Result<(), Error> {
    let give_up_at = Instant::now() + DEMO_DRAIN_TIMEOUT;
    traffic.follow().await?;
    while traffic.under_way() > 0 && Instant::now() < give_up_at {
        sleep(LOOK_EVERY).await;
        traffic.follow().await?;
    }
    Ok(())
}
