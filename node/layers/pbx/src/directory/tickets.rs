//! Tickets, with which a switch proves to another one that it may ring a phone there.
//!
//! An address proves little: others share it behind a NAT, and UDP lets anyone claim it. A ticket
//! follows from the phone's password. So only nodes that keep the phone's account can tell it to
//! their switches, and a stolen edge's tickets end when the passwords are changed.

use fipple_base::hex::to_hex;
use ring::hmac;

/// The parameter of a phone in the switch's directory: its registered name, a colon and its ticket.
/// Unlike a variable, a parameter gets into no event and no call record.
pub(super) const PARAMETER: &str = "fipple-ticket";

/// The conditions of the dialplan that refuse a call without the ticket of the called phone.
pub(super) const CONDITIONS: &str = concat!(
    r#"<condition field="${sip_h_X-fipple-phone}" expression="^[\w.+-]+@[\w.-]+$">
<anti-action application="respond" data="403 No Ticket"/>
</condition>
<condition field="${user_data(${sip_h_X-fipple-phone} param fipple-ticket)} "#,
    r#"${destination_number}:${sip_h_X-fipple-ticket}" expression="^(\S+:[0-9a-f]{32}) \1$">
<anti-action application="respond" data="403 Wrong Ticket"/>
</condition>
"#
);

/// The ticket of the phone that is registered under this name.
pub(super) fn ticket(name: &str, password: &str) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, password.as_bytes());
    to_hex(&hmac::sign(&key, format!("fipple ticket {name}").as_bytes()).as_ref()[..16])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ticket_is_for_one_phone_and_one_password() {
        let first = ticket("desk*acme", "secret");
        assert_eq!(first.len(), 32);
        assert_ne!(first, ticket("hall*acme", "secret"));
        assert_ne!(first, ticket("desk*acme", "changed"));
    }
}
