//! `fipple-sim switch`: serves an emulated FreeSWITCH on a real socket.

use std::io;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clap::Args;
use fipple_emulator::limits::TRAFFIC_MAX_PER_SECOND;
use fipple_emulator::registrar::Phone;
use fipple_emulator::traffic::{self, Traffic, TrafficReport};
use fipple_emulator::{Binding, Config, Connecting, Counts, Stream, SwitchHandle, serve_with};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::UNUSABLE;

/// Serve an emulated FreeSWITCH, with an Event Socket and calls, but without audio.
///
/// Attach a fipple node, or any other program that logs in to the Event Socket. Incoming calls are
/// parked until a node takes them, as with fipple's dialplan on a real switch.
///
/// Numbers that `originate` and `bridge` dial answer after 0.2 s, with these exceptions: busy*,
/// reject*, unallocated* and congested* fail with that cause, noanswer* rings forever, early* sends
/// sound before it answers, error/CAUSE fails at once, null/x answers at once, and loopback/x runs
/// the dialplan for x.
#[derive(Args)]
#[command(after_help = "Examples:
  fipple-sim switch
      To try it, run `nc 127.0.0.1 8021` in another terminal. Type these commands, and press Enter
      twice after each:
        auth ClueCon
        event plain ALL
        api originate null/x &park()
  fipple-sim switch --listen 0.0.0.0:8021 --password secret --rate 5 --destination 1000
      sends five calls per second to 1000
  fipple-sim switch --node 127.0.0.1:8000 --phone 101:PASSWORD@office.example
      registers the phone of an account. The node needs --switch fs1=127.0.0.1:8021")]
pub(crate) struct SwitchArguments {
    /// Address and port of the Event Socket. Port 0 picks a free port and prints it
    #[arg(long, default_value = "127.0.0.1:8021")]
    listen: SocketAddr,
    /// Password of the Event Socket
    #[arg(long, default_value = "ClueCon", env = "FIPPLE_SIM_PASSWORD", hide_env_values = true)]
    password: String,
    /// Incoming calls per second
    #[arg(long, default_value_t = 0.0)]
    rate: f64,
    /// Number that the incoming calls dial
    #[arg(long, default_value = "1000")]
    destination: String,
    /// REST address of a node that knows who may register. Repeat it for a second node
    #[arg(long, value_name = "HOST:PORT")]
    node: Vec<String>,
    /// Phone that registers. The incoming calls then come from the first one. Repeat it for others
    #[arg(long, value_name = "USERNAME:PASSWORD@REALM", value_parser = read_phone)]
    phone: Vec<Phone>,
    /// Seconds until a caller hangs up
    #[arg(long, default_value_t = 30.0)]
    patience: f64,
    /// Stop after this many seconds. 0 runs until Ctrl-C
    #[arg(long, default_value_t = 0.0)]
    duration: f64,
    /// Seed for UUIDs and delays [default: a new one each time]
    #[arg(long)]
    seed: Option<u64>,
    /// Name of the switch in its events
    #[arg(long, default_value = "fs1")]
    name: String,
    /// Print only a summary at the end, as one JSON object
    #[arg(long)]
    json: bool,
}

/// Serves until Ctrl-C, SIGTERM or the end of `--duration`.
pub(crate) fn run(arguments: SwitchArguments) -> ExitCode {
    let served = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .and_then(|runtime| runtime.block_on(serve_switch(&arguments)));
    match served {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("fipple-sim switch: {error}");
            ExitCode::from(UNUSABLE)
        }
    }
}

async fn serve_switch(arguments: &SwitchArguments) -> io::Result<()> {
    let (Some(patience), Some(duration)) =
        (seconds(arguments.patience), seconds(arguments.duration))
    else {
        return Err(io::Error::other(
            "--patience and --duration must be between 0 seconds and a year",
        ));
    };
    let rates = 0.0..=TRAFFIC_MAX_PER_SECOND;
    if !rates.contains(&arguments.rate) || (arguments.rate > 0.0 && arguments.rate < RATE_MIN) {
        return Err(io::Error::other(format!(
            "--rate must be 0, or between {RATE_MIN} and {TRAFFIC_MAX_PER_SECOND} calls per second"
        )));
    }
    let listener = listen(arguments.listen).await?;
    let address = listener.local_addr()?;
    let wall_clock = wall_clock();
    let seed = arguments.seed.unwrap_or(wall_clock.as_nanos() as u64);
    let binding = |node| Binding::new(node, &arguments.name, &arguments.password);
    let config = Config {
        password: arguments.password.clone(),
        switch_name: arguments.name.clone(),
        wall_clock_at_start_micros: wall_clock.as_micros() as u64,
        panics_on_lua_error: false,
        ..Config::with_phones(arguments.node.iter().map(binding).collect())
    };
    let (switch, task) = serve_with(config, seed, connect);
    let served = tokio::spawn(task);
    if !arguments.json {
        greet(arguments, address);
    }
    let started = Instant::now();
    let traffic = start_traffic(arguments, &switch, patience);
    let phones: Vec<_> = (arguments.phone.iter())
        .map(|phone| tokio::spawn(register(switch.clone(), phone.clone(), arguments.json)))
        .collect();
    let end = async {
        if duration.is_zero() {
            std::future::pending().await
        } else {
            tokio::time::sleep(duration).await
        }
    };
    tokio::select! {
        biased;
        result = accept(&listener, &switch) => result?,
        result = stop_signal() => result?,
        () = end => {}
    }
    traffic.abort();
    phones.iter().for_each(JoinHandle::abort);
    let counts = switch.counts().await.map_err(io::Error::other)?;
    summarise(arguments, &counts, started.elapsed());
    switch.crash().await;
    served.await.map_err(io::Error::other)
}

/// The lowest rate above 0: a call every quarter of an hour.
const RATE_MIN: f64 = 0.001;

/// The longest duration that an option accepts.
const A_YEAR: Duration = Duration::from_secs(365 * 86_400);

fn seconds(seconds: f64) -> Option<Duration> {
    Duration::try_from_secs_f64(seconds).ok().filter(|duration| *duration <= A_YEAR)
}

#[expect(
    clippy::disallowed_methods,
    reason = "this command is what puts the emulated switch on a real socket"
)]
async fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = TcpListener::bind(address).await;
    listener.map_err(|error| {
        io::Error::new(error.kind(), format!("cannot listen on {address}: {error}"))
    })
}

/// Connects to a client for the application `socket`.
#[expect(clippy::disallowed_methods, reason = "a switch on a real socket connects to real ones")]
fn connect(address: String) -> Connecting {
    Box::pin(async move {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Box::new(stream) as Box<dyn Stream>)
    })
}

#[expect(clippy::disallowed_methods, reason = "a switch on a real socket tells the real time")]
fn wall_clock() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

fn start_traffic(
    arguments: &SwitchArguments,
    switch: &SwitchHandle,
    patience: Duration,
) -> JoinHandle<TrafficReport> {
    let traffic = Traffic {
        calls_per_second: arguments.rate,
        destination_number: arguments.destination.clone(),
        patience,
        calls: None,
        phone: arguments.phone.first().cloned(),
    };
    tokio::spawn(traffic::run(switch.clone(), traffic))
}

/// Reads a phone from the command line.
fn read_phone(text: &str) -> Result<Phone, String> {
    let parts = text.rsplit_once('@').and_then(|(login, realm)| {
        let (user, password) = login.split_once(':')?;
        Some((user, password, realm))
    });
    match parts {
        Some((user, password, realm)) if !user.is_empty() && !realm.is_empty() => {
            Ok(Phone::new(user, realm).with_password(password))
        }
        _ => Err("write it as 101:PASSWORD@office.example".to_owned()),
    }
}

/// Keeps a phone registered, and says when that changes.
#[expect(clippy::print_stdout, reason = "it is what the option is for")]
async fn register(switch: SwitchHandle, mut phone: Phone, is_silent: bool) {
    // With another Call-ID, a renewal would be a second registration: the phone would ring twice.
    phone.call_id = format!("{}@{}", phone.user, phone.domain);
    let mut told = None;
    while let Ok(status) = switch.log_in(phone.clone()).await {
        if !is_silent && told != Some(status) {
            let Phone { user, domain, .. } = &phone;
            let what = match status {
                200 => "is registered".to_owned(),
                403 => "cannot register: 403 Forbidden. Compare its username, password and realm, \
                        and the address in --node"
                    .to_owned(),
                status => format!("cannot register: the switch answers {status}"),
            };
            println!("Phone {user}@{domain} {what}.");
            told = Some(status);
        }
        let pause = if status == 200 { REGISTERED_S } else { REFUSED_S };
        tokio::time::sleep(Duration::from_secs(pause)).await;
    }
}

/// After how many seconds a phone registers again: half of the time for which it asks.
const REGISTERED_S: u64 = 1_800;

/// After how many seconds a phone tries again that was refused. The node may not run yet.
const REFUSED_S: u64 = 5;

async fn accept(listener: &TcpListener, switch: &SwitchHandle) -> io::Result<()> {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => {
                // Otherwise a reply waits until the client has acknowledged the last one.
                stream.set_nodelay(true)?;
                switch.connect(stream).await.map_err(io::Error::other)?;
            }
            // The next connection may still succeed.
            Err(error) => {
                eprintln!("fipple-sim switch: cannot accept a connection: {error}");
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
    }
}

#[cfg(unix)]
async fn stop_signal() -> io::Result<()> {
    use tokio::signal::unix::{SignalKind, signal};
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    tokio::select! {
        biased;
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
    }
    Ok(())
}

#[cfg(not(unix))]
async fn stop_signal() -> io::Result<()> {
    tokio::signal::ctrl_c().await
}

#[expect(clippy::print_stdout, reason = "it is what the command is for")]
fn greet(arguments: &SwitchArguments, address: SocketAddr) {
    println!("An emulated FreeSWITCH listens on {address}, password {:?}.", arguments.password);
    if arguments.rate > 0.0 {
        println!("Incoming calls: {} per second to {}.", arguments.rate, arguments.destination);
    }
    println!(
        "To try it, run `nc {} {}`, type `auth {}`, and press Enter twice.",
        address.ip(),
        address.port(),
        arguments.password
    );
    println!("Press Ctrl-C to stop it.");
}

#[expect(clippy::print_stdout, reason = "it is what the command is for")]
fn summarise(arguments: &SwitchArguments, counts: &Counts, elapsed: Duration) {
    let Counts { channels, connections, channels_created, channels_ended, .. } = counts;
    let Counts { events_fired, events_sent, executions, commands, .. } = counts;
    let seconds = elapsed.as_secs_f64();
    if arguments.json {
        let summary = serde_json::json!({
            "seconds": seconds,
            "channels_created": channels_created,
            "channels_ended": channels_ended,
            "channels_living": channels,
            "connections": connections,
            "commands": commands,
            "applications": executions,
            "events_fired": events_fired,
            "events_sent": events_sent,
        });
        println!("{summary}");
        return;
    }
    println!(
        "\nIn {seconds:.1} s: {channels_created} channels ({channels_ended} have ended), \
         {executions} applications, {commands} commands, {events_fired} events ({events_sent} sent \
         to clients)."
    );
}
