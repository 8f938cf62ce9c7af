//! 302: a dialled phone or carrier names somebody else.

use std::time::Duration;

use fipple_protocol::esl::encode::percent_encode;

use crate::cause::Cause;
use crate::channel::Uuid;
use crate::far_end::{Act, Script, Step};
use crate::ledger::HungUpBy;
use crate::sip;
use crate::switch::Switch;

/// An address such as `sip:103@office.example;user=phone`, taken apart.
struct Contact<'a> {
    user: &'a str,
    host: &'a str,
    parameters: &'a str,
}

impl<'a> Contact<'a> {
    fn parse(address: &'a str) -> Self {
        let address = address.trim_start_matches("sip:");
        let (user, rest) = address.split_once('@').unwrap_or((address, ""));
        let (server, parameters) = rest.split_once(';').unwrap_or((rest, ""));
        let host = server.split(':').next().unwrap_or_default();
        Self { user, host, parameters }
    }

    /// The variables that a channel gets.
    fn variables(&self, address: &str) -> Vec<(&'static str, String)> {
        let full = format!("<{address}>");
        let all = [
            ("sip_redirect_contact_0", full.as_str()),
            ("sip_redirected_to", &full),
            ("sip_redirect_contact_user_0", self.user),
            ("sip_redirect_contact_host_0", self.host),
            ("sip_redirect_contact_params_0", self.parameters),
        ];
        let given = all.into_iter().filter(|(_, value)| !value.is_empty());
        given.map(|(name, value)| (name, value.to_owned())).collect()
    }
}

impl Switch {
    /// A dialled leg is answered with 302. The leg's variables and the profile's settings decide
    /// whether only that leg ends, or the caller goes there, or the leg.
    pub(crate) fn leg_redirects(&mut self, uuid: &Uuid, address: &str) {
        let Some(channel) = self.channels.get(uuid) else { return };
        if !channel.outbound || channel.is_answered() || channel.hangup.is_some() {
            return;
        }
        let contact = Contact::parse(address);
        let is_fatal = channel.variables.is_true("outbound_redirect_fatal");
        let has_info = channel.variables.get("outbound_redirect_info").is_some();
        let caller = channel.variables.get("signal_bond").map(Uuid::from);
        let profile =
            if channel.name.starts_with("sofia/external/") { "external" } else { "internal" };
        let profile = channel.variables.get("sip_redirect_profile").unwrap_or(profile).to_owned();
        let context =
            channel.variables.get("sip_redirect_context").unwrap_or("redirected").to_owned();
        self.modify(uuid, |channel| sip::redirected(&mut channel.variables));
        let caller = caller.filter(|caller| !is_fatal && self.channels.contains_key(caller));
        let mut variables = contact.variables(address);
        if caller.is_some() {
            let dial_string = format!("sofia/{profile}/{address}");
            variables.push(("sip_redirect_dialstring_0", dial_string.clone()));
            variables.push(("sip_redirect_dialstring", dial_string));
        }
        for channel in [Some(uuid), caller.as_ref()].into_iter().flatten() {
            for (name, value) in &variables {
                self.set_variable(channel, name, value.as_str());
            }
        }
        if is_fatal {
            self.set_variable(uuid, "proto_specific_hangup_cause", "sip:302");
            let cause = Cause::named("REQUESTED_CHAN_UNAVAIL");
            return self.hang_up(uuid, cause, HungUpBy::Switch);
        }
        let moved = Cause::named("REDIRECTION_TO_NEW_DESTINATION");
        let is_manual = self.profile_of(uuid).is_set("manual-redirect");
        match caller {
            Some(caller) if is_manual => {
                if !has_info {
                    self.transfer(&caller, contact.user, "XML", &context);
                }
                self.hang_up(uuid, moved, HungUpBy::Switch);
            }
            Some(caller) if self.is_own_domain(contact.host) => {
                self.transfer(&caller, contact.user, "XML", "");
                self.hang_up(uuid, moved, HungUpBy::Switch);
            }
            _ => self.follow_redirect(uuid, address),
        }
    }

    /// With `failed_xml_cdr_prefix`, the caller gets the CDR of a leg that has failed. Here it has
    /// only the Contact of a redirect.
    pub(crate) fn pass_on_redirect(&mut self, uuid: &Uuid) -> Option<()> {
        let caller = self.channel_variable(uuid, "originating_leg_uuid")?.to_owned();
        let name = format!("{}_1", self.channel_variable(&caller, "failed_xml_cdr_prefix")?);
        let mut contact = Vec::new();
        percent_encode(&mut contact, self.channel_variable(uuid, "sip_redirected_to")?);
        let contact = String::from_utf8_lossy(&contact);
        let variable = format!("<sip_redirected_to>{contact}</sip_redirected_to>");
        self.set_variable(&caller, &name, format!("<cdr><variables>{variable}</variables></cdr>"));
        Some(())
    }

    /// The leg calls the new address. Any address rings and answers.
    fn follow_redirect(&mut self, uuid: &Uuid, address: &str) {
        let address = address.trim_start_matches("sip:");
        self.set_variable(uuid, "sip_destination_url", format!("sip:{address}"));
        let steps = [(200, Act::Rings), (1_000, Act::Answers)];
        let steps = steps.map(|(after, act)| Step::new(Duration::from_millis(after), act));
        self.set_script(uuid, Script::new(steps));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_taken_apart() {
        let contact = Contact::parse("sip:+13125550177@office.example:5060;user=phone");
        assert_eq!(
            (contact.user, contact.host, contact.parameters),
            ("+13125550177", "office.example", "user=phone")
        );
        let names = |address: &str| Contact::parse(address).variables(address).len();
        assert_eq!((names("sip:103@pbx"), names("sip:103@pbx;a=b")), (4, 5));
    }
}
