//! The channel variables that recovery reads. Each is a method, so a typo does not compile.

use super::leg::Leg;

/// The leg that a restored one is about to be bridged with. See `fipple_recovery.lua`.
pub(super) const RECOVERED_WITH: &str = "fipple_recovered_with";

/// The transport and the address of a phone that the stand-in answers for.
pub(super) const STANDS_IN: &str = "fipple_stand_in";
pub(super) const PHONE_IP: &str = "fipple_stand_in_for";

/// How often an SRTP leg has been restored.
pub(super) const SRTP_RECOVERIES: &str = "fipple_srtp_recoveries";

macro_rules! variables {
    ($($method:ident = $name:expr,)*) => {
        impl Leg {
            $(pub(super) fn $method(&self) -> Option<&str> {
                self.get($name)
            })*
        }
    };
    ($($method:ident,)*) => {
        variables! { $($method = stringify!($method),)* }
    };
}

variables! {
    recovered_with = RECOVERED_WITH,
    stand_in_transport = STANDS_IN,
    stand_in_for = PHONE_IP,
    srtp_recoveries = SRTP_RECOVERIES,
}

variables! {
    bridge_to, current_application, fipple_emergency_number, fipple_epoch, fipple_leg_term,
    fipple_payers, remote_media_ip, remote_media_port, rtp_has_crypto, rtp_local_sdp_str,
    rtp_secure_media_negotiated, sip_call_id, sip_contact_user, sip_cseq, sip_force_full_from,
    sip_force_full_to, sip_full_from, sip_full_to, sip_full_via, sip_i_cseq, sip_invite_cseq,
    sip_invite_record_route, sip_req_uri, sofia_profile_name, srtp_remote_audio_crypto_key,
    switch_r_sdp,
}
