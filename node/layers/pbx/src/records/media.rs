//! What became of a leg's audio, by the switch's packet counts.

use std::net::{IpAddr, SocketAddr};

use fipple_base::message;
use fipple_base::message::Message;
use fipple_model::CdrVariables;
use serde::{Deserialize, Serialize};

use super::record::Record;

/// The packets of a second. Fewer say nothing about quality.
const JUDGED_PACKETS: u64 = 50;

/// A shorter call can end before NAT traversal or DTLS has finished.
const JUDGED_SECONDS: u64 = 3;

/// Even the longest usual packets, of 60 ms, come at twice this rate.
const PACKETS_A_SECOND_MIN: u64 = 8;

/// Why an answered leg lacked audio.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AudioFault {
    /// The switch gave a private address to a peer on the internet, and no RTP arrived.
    PrivateAddress,
    /// SRTP arrived that did not fit the key.
    Undecryptable,
    /// Audio arrived, but the switch sent none.
    NotSent,
    /// RTP arrived for only a small part of the call. A muted phone can look the same.
    Interrupted,
    /// No RTP arrived. It also stands for the causes that later releases tell apart.
    #[serde(other)]
    NotReceived,
}

impl AudioFault {
    /// Whether nobody ever heard the leg's party.
    pub fn is_total(self) -> bool {
        !matches!(self, Self::NotSent | Self::Interrupted)
    }
}

/// A leg's RTP stream.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "RtpStream"))]
#[serde(default)]
pub struct Media {
    /// The last codec, such as `PCMU`.
    pub codec: String,
    /// Where the switch asked for RTP.
    pub local: String,
    /// Where it sent RTP. Behind NAT, that is not the address in the peer's SDP.
    pub remote: String,
    /// The RTP packets received, with DTMF and comfort noise.
    pub packets_in: u64,
    /// The same for those sent.
    pub packets_out: u64,
    /// `private_address`, `undecryptable`, `not_sent`, `not_received` or `interrupted`. None if
    /// there was audio, or if none was due.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub fault: Option<AudioFault>,
}

impl Record {
    /// Why it lacked audio, if it did.
    pub fn audio_fault(&self) -> Option<AudioFault> {
        self.media.as_ref()?.fault
    }

    /// Whether audio was seen in both directions.
    pub fn has_audio(&self) -> bool {
        let is_sent = |media: &Media| media.fault.is_none() && media.packets_out > 0;
        self.mos.is_some() && self.media.as_ref().is_some_and(is_sent)
    }

    /// Explains its missing audio, without a final period.
    pub fn likely_cause(&self) -> Option<Message> {
        let Media { local, remote, packets_in, fault, .. } = self.media.as_ref()?;
        Some(match (*fault)? {
            AudioFault::NotReceived => message!(
                "No RTP came from {0} to {1}. Most likely a firewall or NAT blocks the switch's \
                 RTP ports, or the switch advertises the wrong address",
                remote,
                local
            ),
            AudioFault::PrivateAddress => message!(
                "No RTP came from {0} to {1}, which is a private address. The switch needs its \
                 public address",
                remote,
                local
            ),
            AudioFault::Undecryptable => message!(
                "The SRTP from {0} did not fit its key. Check the peer's encryption settings",
                remote
            ),
            AudioFault::NotSent => message!(
                "No RTP went from {0} to {1}. Unless the other party was silent, a firewall or a \
                 route on the switch's machine blocks it",
                local,
                remote
            ),
            AudioFault::Interrupted => message!(
                "Only {0} packets came from {1}. It was muted, or lost its connection",
                packets_in,
                remote
            ),
        })
    }
}

/// Completes a record that has its times.
pub(super) fn read(record: &mut Record, variables: CdrVariables<'_>) {
    let Some(packets_in) = variables.packets_in() else { return };
    let address = |(ip, port): (&str, &str)| {
        let address = ip.parse().ok().zip(port.parse().ok());
        address.map(|(ip, port)| SocketAddr::new(ip, port).to_string()).unwrap_or_default()
    };
    let fault = fault(record.billing_seconds, packets_in, variables);
    record.media = Some(Media {
        codec: variables.codec().to_owned(),
        local: address(variables.local_media()),
        remote: address(variables.remote_media()),
        packets_in,
        packets_out: variables.packets_out(),
        fault,
    });
    if variables.audio_packets_in() >= JUDGED_PACKETS && !fault.is_some_and(AudioFault::is_total) {
        read_quality(record, variables);
    }
}

fn fault(seconds: u64, packets_in: u64, variables: CdrVariables<'_>) -> Option<AudioFault> {
    let seconds = seconds.saturating_sub(variables.held_seconds());
    if seconds < JUDGED_SECONDS || may_be_silent(variables) {
        return None;
    }
    let audio_in = variables.audio_packets_in();
    if packets_in == 0 {
        let is_misled = is_private(variables.local_media().0) == Some(true)
            && is_private(variables.peer_ip()) == Some(false);
        Some(if is_misled { AudioFault::PrivateAddress } else { AudioFault::NotReceived })
    } else if audio_in > 0 && variables.audio_bytes_in() == 0 {
        Some(AudioFault::Undecryptable)
    } else if audio_in < seconds.saturating_mul(PACKETS_A_SECOND_MIN) {
        (!may_pause(variables)).then_some(AudioFault::Interrupted)
    } else {
        let is_deaf = variables.audio_packets_out() == 0 && variables.was_connected();
        is_deaf.then_some(AudioFault::NotSent)
    }
}

/// Whether the party may have sent no RTP at all, with nothing wrong.
fn may_be_silent(variables: CdrVariables<'_>) -> bool {
    // The switch does not time the hold of a trunk or a PBX.
    let is_on_hold = variables.held_seconds() == 0
        && (!matches!(variables.remote_direction(), "" | "sendrecv")
            || variables.remote_media().0 == "0.0.0.0");
    is_on_hold
        || variables.has_t38()
        || variables.is_auto_answered()
        || variables.remote_sdp().contains("silenceSupp:on")
}

/// Whether the party suppresses silence, or the counts cover only a part of the call.
fn may_pause(variables: CdrVariables<'_>) -> bool {
    variables.comfort_noise_in() > 0
        || matches!(variables.codec(), "opus" | "G729")
        || variables.reinvite_sdp().is_some()
        || variables.is_recovered()
}

fn is_private(ip: &str) -> Option<bool> {
    match ip.parse().ok()? {
        IpAddr::V4(ip) => Some(ip.is_private() || ip.is_loopback()),
        IpAddr::V6(ip) => Some(ip.is_unique_local() || ip.is_loopback()),
    }
}

fn read_quality(record: &mut Record, variables: CdrVariables<'_>) {
    let packets = variables.inbound_rtp("media_packet_count").unwrap_or_default();
    let tenths = |value: f32| (value * 10.0).round() / 10.0;
    // Both count too much: flaws include a penalty for losses in a row, and the switch also skips
    // while a phone sends nothing on purpose. A switch without an RTP timer never skips.
    let flaws = variables.inbound_rtp("flaw_total").unwrap_or_default();
    let skipped = variables.inbound_rtp("skip_packet_count").filter(|count| *count > 0.0);
    let lost = skipped.map_or(flaws, |skipped| skipped.min(flaws));
    record.lost_percent = Some(tenths(100.0 * lost / (packets + lost)));
    // The switch notes the variance, in square milliseconds.
    record.jitter_ms =
        variables.inbound_rtp("jitter_max_variance").map(|variance| variance.sqrt() as u32);
    record.mos = variables.inbound_rtp("mos").map(tenths);
}

#[cfg(test)]
mod tests {
    use fipple_model::SwitchCdr;
    use serde_json::json;

    use super::AudioFault::*;
    use super::*;

    /// The fault of a bridged leg of a minute.
    fn fault_of(packets: u64, more: &[(&str, &str)]) -> Option<AudioFault> {
        let mut cdr = json!({ "variables": {
            "rtp_audio_in_media_packet_count": packets.to_string(),
            "rtp_audio_in_media_bytes": (172 * packets).to_string(),
            "rtp_audio_out_media_packet_count": "3000",
            "advertised_media_ip": "192.168.1.5",
            "sip_network_ip": "192.168.1.20",
            "last_bridge_to": "other",
        }});
        for (name, value) in more {
            cdr["variables"][name] = json!(value);
        }
        fault(60, packets, SwitchCdr::of(&cdr).variables())
    }

    #[test]
    fn missing_audio_has_a_likely_cause() {
        assert_eq!(fault_of(3_000, &[]), None);
        assert_eq!(fault_of(0, &[]), Some(NotReceived));
        assert_eq!(fault_of(100, &[]), Some(Interrupted));
        assert_eq!(fault_of(0, &[("sip_network_ip", "203.0.113.5")]), Some(PrivateAddress));
        assert_eq!(fault_of(3_000, &[("rtp_audio_in_media_bytes", "0")]), Some(Undecryptable));
        assert_eq!(fault_of(3_000, &[("rtp_audio_out_media_packet_count", "0")]), Some(NotSent));
    }

    #[test]
    fn silence_on_purpose_is_no_fault() {
        for reason in [
            ("hold_accum_seconds", "59"),
            ("remote_audio_media_flow", "inactive"),
            ("has_t38", "true"),
            ("sip_auto_answer", "true"),
            ("switch_r_sdp", "a=silenceSupp:on - - - -"),
        ] {
            assert_eq!(fault_of(0, &[reason]), None, "{reason:?}");
        }
        assert_eq!(fault_of(5, &[("rtp_audio_in_cng_packet_count", "1")]), None);
        let held_at_last = [("hold_accum_seconds", "2"), ("remote_audio_media_flow", "sendonly")];
        assert_eq!(fault_of(0, &held_at_last), Some(NotReceived));
    }
}
