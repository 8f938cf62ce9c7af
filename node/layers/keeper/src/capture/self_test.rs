//! Finds out whether capture would harm calls.
//!
//! While they capture, some versions of Sofia-SIP answer `Via: A, B` with only `A`. A proxy that
//! joins its Vias like that cannot forward the response, so its calls fail.

use std::net::SocketAddr;
use std::time::Duration;

use fipple_base::{Error, udp};
use fipple_cluster::net::Host;
use fipple_protocol::inert;
use fipple_services::managed::report::Listener;
use tokio::time::timeout;

use crate::freeswitch::Control;

/// The switch needs a millisecond, unless a firewall drops the ping.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Has a profile capture for two pings, and leaves it `is_on`. None if it does not answer.
pub(crate) async fn is_harmless(
    host: &Host,
    control: &Control,
    Listener { profile, address, sip_port, .. }: Listener,
    is_on: bool,
) -> Result<Option<bool>, Error> {
    let socket = SocketAddr::new(address, sip_port);
    control.profile(profile, "capture on").await?;
    // The first ping can overtake the command.
    let pings =
        async { Some(keeps_vias(host, socket, 1).await? & keeps_vias(host, socket, 2).await?) };
    let verdict = timeout(TIMEOUT, pings).await.ok().flatten();
    control.profile(profile, inert!("capture {}", is_on)).await.map(|()| verdict)
}

async fn keeps_vias(host: &Host, socket: SocketAddr, number: u8) -> Option<bool> {
    let id = format!("keeper-{}-{number}", host.clock.unix_ms());
    let via = format!("SIP/2.0/UDP {socket};rport;branch=z9hG4bK{id}");
    let request = format!(
        "OPTIONS sip:{socket} SIP/2.0\r\nVia: {via}, {via}-second\r\nMax-Forwards: 70\r\n\
         From: <sip:keeper@{socket}>;tag={id}\r\nTo: <sip:{socket}>\r\nCall-ID: {id}\r\n\
         CSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n"
    );
    let has_both = |response: &[u8]| Some(String::from_utf8_lossy(response).contains("-second"));
    udp::ask(host, vec![socket], request.as_bytes(), has_both).await.ok()
}
