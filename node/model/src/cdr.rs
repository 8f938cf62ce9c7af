//! A leg's CDR as FreeSWITCH writes it.

use crate::fields::{at, text};
use crate::{Entries, List, view};

view! {
    /// The file that mod_json_cdr writes for a leg.
    pub struct SwitchCdr {
        /// The channel variables at hangup.
        variables: CdrVariables<'a> = "variables";
        /// The dialplan applications that ran, in order.
        applications: List<'a, CdrApplication<'a>> = "app_log.applications";
    }

    /// Channel variables. Times are in Unix microseconds, and 0 if the moment never came.
    pub struct CdrVariables {
        /// `inbound` or `outbound`, as the switch sees the leg.
        direction: &'a str = "direction";
        /// The leg's account.
        account_id: &'a str = "fipple_account";
        /// The number that phones show for the party at its far end.
        party_number: &'a str = "fipple_party_number";
        /// Who used its phone when the leg was created.
        user_id: &'a str = "fipple_user";
        /// Such as `sofia/internal/101@acme.example`.
        channel_name: &'a str = "channel_name";
        /// The first leg of the call, if this leg or one that dialed it was transferred.
        origin: Option<&'a str> = "fipple_origin";
        /// The leg on another switch from which this one came.
        remote_leg: Option<&'a str> = "fipple_remote_leg";
        /// For a leg between switches, the `USERNAME@REALM` of the phone that it is for.
        remote_phone: Option<&'a str> = "fipple_remote_phone";
        /// The account of the phone that this switch rings for another one.
        called_account_id: &'a str = "fipple_called_account";
        /// The second leg of a phone that made an attended transfer.
        consultation: Option<&'a str> = "refer_uuid";
        /// The last conference that it joined.
        conference: Option<&'a str> = "conference_name";
        /// When its last bridge began, unless it was transferred since.
        bridged_us: u64 = "bridge_uepoch";
        /// The SIP username that was called.
        dialed_user: Option<&'a str> = "dialed_user";
        /// The name that this leg's phone presents.
        own_name: Option<&'a str> = "effective_caller_id_name";
        /// The called party's name.
        callee_name: Option<&'a str> = "effective_callee_id_name";
        /// The address in the From header.
        sip_from: &'a str = "sip_from_uri";
        /// The address in the To header.
        sip_to: &'a str = "sip_to_uri";
        /// The Request-URI.
        sip_request: &'a str = "sip_req_uri";
        /// When the leg was created.
        created_us: u64 = "start_uepoch";
        /// When it was answered.
        answered_us: u64 = "answer_uepoch";
        /// When it ended; none if the file is damaged.
        ended_us: Option<u64> = "end_uepoch";
        /// Its duration by the switch's count.
        duration_seconds: Option<u64> = "duration";
        /// Its talk time by the switch's count.
        billing_seconds: Option<u64> = "billsec";
        /// Such as `NORMAL_CLEARING`.
        hangup_cause: &'a str = "hangup_cause";
        /// The SIP message that ended it, such as `recv_bye`.
        hangup_disposition: &'a str = "sip_hangup_disposition";
        /// The Q.850 cause that mod_sofia reports.
        term_cause: u64 = "sip_term_cause";
        /// The SIP status that ended it.
        term_status: Option<&'a str> = "sip_term_status";
        /// The leg that it was last bridged to.
        last_bridged_leg: Option<&'a str> = "last_bridge_to";
        /// When a queue's agent took the call, in Unix seconds.
        agent_answered_s: Option<u64> = "fifo_epoch_start_bridge";
        /// `ACCOUNT/CALLS`, if a limit on concurrent calls refused it.
        limit_reached: &'a str = "fipple_limit_reached";
        /// Whether the switch has deleted a recording of it that had no audio.
        has_discarded_recording: bool = "RECORD_DISCARDED";
        /// The length of its last recording.
        recorded_ms: u64 = "record_ms";
        /// The term in which a pair has restored it.
        term: u64 = "fipple_leg_term";
        /// The SIP Call-ID.
        sip_call_id: &'a str = "sip_call_id";
        /// Where the peer's SIP came from.
        peer_ip: &'a str = "sip_network_ip";
        /// Its last codec.
        codec: &'a str = "rtp_use_codec_name";
        /// The peer's last SDP.
        remote_sdp: &'a str = "switch_r_sdp";
        /// The SDP of the peer's last re-INVITE that changed anything.
        reinvite_sdp: Option<&'a str> = "sip_reinvite_sdp";
        /// The direction in the peer's last SDP, such as `sendonly`.
        remote_direction: &'a str = "remote_audio_media_flow";
        /// How long its phone held the call.
        held_seconds: u64 = "hold_accum_seconds";
        /// Whether its phone was told to answer by itself. Some then mute their microphone.
        is_auto_answered: bool = "sip_auto_answer";
        /// Whether a new switch has restored it. Its packet counts begin then.
        is_recovered: bool = "recovered";
        /// Whether it changed to T.38.
        has_t38: bool = "has_t38";
        /// All RTP packets received; none without an RTP stream.
        packets_in: Option<u64> = "rtp_audio_in_packet_count";
        /// Those with audio.
        audio_packets_in: u64 = "rtp_audio_in_media_packet_count";
        /// Their bytes, as far as they could be decrypted.
        audio_bytes_in: u64 = "rtp_audio_in_media_bytes";
        /// Those with comfort noise.
        comfort_noise_in: u64 = "rtp_audio_in_cng_packet_count";
        /// All RTP packets that the machine accepted for sending.
        packets_out: u64 = "rtp_audio_out_packet_count";
        /// Those with audio.
        audio_packets_out: u64 = "rtp_audio_out_media_packet_count";
        /// How many fax pages were transferred.
        fax_pages: u64 = "fax_document_transferred_pages";
        /// How spandsp describes the fax's result.
        fax_result: &'a str = "fax_result_text";
    }

    /// Who called which number.
    pub struct CallerProfile {
        /// The caller ID name.
        caller_name: &'a str = "caller_id_name";
        /// The caller ID number.
        caller_number: &'a str = "caller_id_number";
        /// The called number.
        destination: Option<&'a str> = "destination_number";
        /// The profiles of the leg that originated this one.
        originators: List<'a, CallerProfile<'a>> = "originator.originator_caller_profiles";
    }

    /// One run of a dialplan application.
    pub struct CdrApplication {
        /// The application.
        name: &'a str = "app_name";
        /// Its argument.
        data: &'a str = "app_data";
        /// When it started, in Unix microseconds.
        started_us: u64 = "app_stamp";
    }
}

impl<'a> SwitchCdr<'a> {
    /// The profile that the leg started with. Each transfer prepends a new one.
    pub fn first_profile(self) -> CallerProfile<'a> {
        let hops: List<'_, _> = at(self.0, "callflow").unwrap_or_default();
        hops.last().and_then(|hop| at(hop, "caller_profile")).unwrap_or_default()
    }

    /// The number to which the leg was first transferred.
    pub fn first_transfer(self) -> Option<&'a str> {
        let hops: List<'_, _> = at(self.0, "callflow")?;
        let hops: Vec<_> = hops.collect();
        let profile: CallerProfile<'a> = at(hops.into_iter().nth_back(1)?, "caller_profile")?;
        profile.destination()
    }

    /// The variables whose name is `prefix` and a number, sorted by that number.
    pub fn numbered_variables(self, prefix: &str) -> Vec<(u64, &'a str)> {
        let all: Entries<'_, &str> = at(self.0, "variables").unwrap_or_default();
        let number = |name: &str| name.strip_prefix(prefix)?.parse().ok();
        let mut found: Vec<_> = all.filter_map(|(name, it)| Some((number(name)?, it))).collect();
        found.sort_unstable();
        found
    }
}

impl<'a> CdrVariables<'a> {
    /// A variable whose name is computed, or defined by the code that sets it. Empty if unset.
    pub fn named(self, name: &str) -> &'a str {
        text(self.0, name)
    }

    /// The leg's phone, even if that is at another switch and has transferred the call there.
    pub fn device_id(self) -> &'a str {
        self.first_of(&["fipple_device", "fipple_dialed_device"]).unwrap_or_default()
    }

    /// The device that has forwarded the call to this outside leg.
    pub fn forwarder_id(self) -> Option<&'a str> {
        self.first_of(&["sip_h_Diversion", "group_confirm_key"]).and(at(self.0, "fipple_payer"))
    }

    /// The gateway or address of the leg's carrier.
    pub fn carrier(self) -> Option<&'a str> {
        self.first_of(&["fipple_carrier", "sip_gateway_name", "fipple_gateway"])
    }

    /// The headers in which carriers report their STIR/SHAKEN verification, best first.
    pub fn verifications(self) -> impl Iterator<Item = &'a str> {
        let names = ["sip_P-Asserted-Identity", "sip_full_from", "sip_h_X-Twilio-VerStat"];
        names.into_iter().map(move |name| self.named(name))
    }

    /// The STIR/SHAKEN attestation, if the carrier has a header of its own for it.
    pub fn attestation(self) -> Option<&'a str> {
        self.first_of(&["sip_h_P-Attestation-Indicator", "sip_h_X-Attest-Level"])
    }

    /// The leg for which this one was dialed. A queue's agent can get another caller than the one
    /// that it rang for.
    pub fn parent(self) -> Option<&'a str> {
        let queue = self.first_of(&["fifo_bridge_uuid"]);
        let caller = queue.and(self.first_of(&["fifo_target"])).or(queue);
        caller.or_else(|| self.first_of(&["fipple_parent", "originating_leg_uuid", "originator"]))
    }

    /// If this inbound leg is the second half of a loopback or of a call between switches, the
    /// first half.
    pub fn first_half(self) -> Option<&'a str> {
        let is_loopback = self.channel_name().starts_with("loopback/");
        self.first_of(&["other_loopback_leg_uuid"]).filter(|_| is_loopback).or(self.remote_leg())
    }

    /// Whether this leg carries its caller to a conference, queue or parking lot on another switch.
    pub fn leads_to_home_switch(self) -> bool {
        self.first_of(&["fipple_home"]).is_some()
    }

    /// Whether only another switch's leg tells applications about this one.
    pub fn is_for_another_switch(self) -> bool {
        self.account_id().is_empty() && !self.called_account_id().is_empty()
    }

    /// Whether its phone made a blind transfer, or an application did in its name.
    pub fn has_transferred_blind(self) -> bool {
        self.named("transfer_to").starts_with("blind:")
    }

    /// The `name` or `number` of its own party, if a pickup may have swapped them in its profile.
    pub fn swapped_caller_id(self, part: &str) -> Option<&'a str> {
        self.first_of(&["original_caller_id_number"])?;
        self.first_of(&[&format!("fipple_party_{part}")])
    }

    /// The `name` or `number` that the switch has presented on this outbound leg.
    pub fn presented_caller_id(self, part: &str) -> Option<&'a str> {
        let user = self.sip_from().split_once('@').map(|(user, _)| user);
        let display = self.first_of(&["sip_from_display"]).filter(|_| part == "name");
        self.first_of(&[&format!("origination_caller_id_{part}")]).or(display).or(user)
    }

    /// The call's controlling leg. The switch changes `call_uuid` when the caller hangs up first.
    pub fn call_id(self) -> Option<&'a str> {
        self.first_of(&["fipple_call", "originator", "call_uuid"])
    }

    /// The leg that it last talked to, or was meant to.
    pub fn other_leg(self) -> Option<&'a str> {
        self.first_of(&["last_bridge_to", "bridge_uuid", "originator"])
    }

    /// Whether it was bridged or joined a conference.
    pub fn was_connected(self) -> bool {
        self.first_of(&["last_bridge_to", "bridge_uuid", "conference_name"]).is_some()
    }

    /// Whether its fax arrived in full.
    pub fn is_fax_complete(self) -> bool {
        self.named("fax_success") == "1"
    }

    /// Whether its party called an emergency number, and not the test number.
    pub fn is_emergency(self) -> bool {
        !self.named("fipple_emergency_number").is_empty()
            && self.named("fipple_emergency_test") != "true"
    }

    /// The address and port in the switch's SDP.
    pub fn local_media(self) -> (&'a str, &'a str) {
        let ip = self.first_of(&["advertised_media_ip", "local_media_ip"]);
        (ip.unwrap_or_default(), self.named("local_media_port"))
    }

    /// The address and port to which the switch sent RTP.
    pub fn remote_media(self) -> (&'a str, &'a str) {
        let ip = self.first_of(&["remote_audio_ip", "remote_media_ip"]);
        ip.zip(self.first_of(&["remote_audio_port", "remote_media_port"])).unwrap_or_default()
    }

    /// A statistic of inbound RTP audio, such as `mos`.
    pub fn inbound_rtp(self, name: &str) -> Option<f32> {
        self.named(&format!("rtp_audio_in_{name}")).parse().ok()
    }

    fn first_of(self, names: &[&str]) -> Option<&'a str> {
        names.iter().find_map(|name| at(self.0, name))
    }
}
