//! Ends the legs that no switch can continue: they get a CDR, and phones stop ringing.

use fipple_base::udp::Socket;
use fipple_cluster::net::Locked;
use fipple_services::managed::folder::Folder;
use fipple_services::managed::pair::Datagram;

use super::copy::{Copy, Legs};
use super::leg::Leg;
use super::row;
use crate::Keeper;
use crate::plan::Plan;

/// Where nodes collect CDRs.
pub(crate) const RECORDS: &str = "log/fipple_records";

/// Where a pair's switch writes them. The keeper passes them on.
pub(crate) const HELD_RECORDS: &str = "log/fipple_held";

/// Follows the leg's UUID in a file's name.
pub(crate) const RECORD_ENDING: &str = ".cdr.xml";

/// Whether the switch has written a leg's CDR, and so died just after the hangup.
pub(super) fn has_record(folder: &Folder, uuid: &str) -> bool {
    let path = |parent| folder.path().join(format!("{parent}/{uuid}{RECORD_ENDING}"));
    [RECORDS, HELD_RECORDS].into_iter().any(|parent| path(parent).exists())
}

pub(super) fn write_record(folder: &Folder, leg: &Leg, ended_ms: u64, term: u64) {
    let parent = if term > 0 { HELD_RECORDS } else { RECORDS };
    let name = format!("{parent}/{}{RECORD_ENDING}", leg.uuid());
    if let Err(error) = folder.put(&name, &row::cdr(leg, ended_ms, term)) {
        tracing::error!(%error, "cannot write the CDR of a leg that died with the switch");
    }
}

/// Gives up legs of a copy. If that is the partner's, so are their CDRs.
pub(crate) fn abandon(keeper: &Keeper<'_>, legs: &Legs, copy: &Copy) {
    let ended_ms = copy.read_at_ms(keeper.host.clock.unix_ms());
    let own =
        legs.values().filter(|leg| !copy.is_foreign && !has_record(keeper.folder, leg.uuid()));
    for leg in own {
        let term = leg.fipple_leg_term().and_then(|term| term.parse().ok());
        write_record(keeper.folder, leg, ended_ms, term.unwrap_or_default());
    }
}

/// What tells UDP peers that ring, or hear ringback, that the call is over. A NAT passes it only
/// from the switch's own SIP port.
pub(super) fn for_ringing(legs: &Legs, plan: &Plan) -> Vec<Datagram> {
    let datagram = |leg: &Leg| {
        let profile = leg.sofia_profile_name()?;
        let own = plan.listeners.iter().find(|listener| listener.profile.name() == profile)?;
        let from = (own.address, own.sip_port).into();
        Some(Datagram { from, to: leg.peer()?, text: last_words(leg)? })
    };
    let ringing = legs.values().filter(|leg| !leg.is_answered() && leg.transport() == "udp");
    ringing.filter_map(|leg| datagram(leg)).collect()
}

/// Sends those while no switch holds the ports. A standby's always does, so in a pair the VRRP
/// process sends them.
pub(crate) async fn stop_ringing(keeper: &Keeper<'_>, plan: &Plan) {
    let all = for_ringing(&keeper.recovery.copy.locked().legs, plan);
    for Datagram { from, to, text } in all {
        let sent = async { Socket::bind(&keeper.host, from)?.send(to, text.as_bytes()).await };
        sent.await.unwrap_or_else(|error| tracing::warn!(%error, %to, "cannot end a ringing call"));
    }
}

/// A CANCEL for the switch's INVITE, or a refusal of the peer's.
pub(super) fn last_words(leg: &Leg) -> Option<String> {
    let to = leg.sip_full_to()?;
    let to = to.split_once(";tag=").map_or(to, |(bare, _)| bare);
    let (start, to, cseq) = if leg.is_outbound() {
        let start = format!("CANCEL sip:{} SIP/2.0\r\nMax-Forwards: 70", leg.sip_req_uri()?);
        (start, to.to_owned(), format!("{} CANCEL", leg.sip_cseq()?))
    } else {
        // Only trunks' calls reveal it. Phones match by branch and method (RFC 3261, 17.1.3).
        let cseq = leg.sip_i_cseq().unwrap_or("1 INVITE").to_owned();
        ("SIP/2.0 503 Service Unavailable".to_owned(), format!("{to};tag=lost"), cseq)
    };
    Some(format!(
        "{start}\r\nVia: {}\r\nFrom: {}\r\nTo: {to}\r\nCall-ID: {}\r\nCSeq: {cseq}\r\n\
         Content-Length: 0\r\n\r\n",
        leg.sip_full_via()?,
        leg.sip_full_from()?,
        leg.sip_call_id()?,
    ))
}
