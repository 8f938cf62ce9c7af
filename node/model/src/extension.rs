//! Which extension belongs to whom.

use crate::{Callflow, Device, Party, User};

impl<'a> Party<'a> {
    /// The number by which colleagues know it: its internal caller ID, or else its SIP username.
    /// The account's caller ID does not count, because it identifies nobody.
    pub fn extension(self) -> Option<&'a str> {
        let levels = [self.device.map(Device::settings), self.user.map(User::settings)];
        let mut numbers = levels.into_iter().flatten().map(|it| it.caller_id("internal").number);
        numbers.find(|number| !number.is_empty()).or_else(|| self.device?.sip_username())
    }
}

impl<'a> Callflow<'a> {
    /// The user whose numbers it has: its owner, or else the user whom its first step rings.
    pub fn user_id(self) -> Option<&'a str> {
        let step = self.first_step().filter(|step| step.module() == "user");
        self.owner_id().or(step.map(|step| step.data().id()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_extension_is_never_inherited_from_the_account() {
        let named = |number| json!({ "caller_id": { "internal": { "number": number } } });
        let documents = [json!({ "sip": { "username": "desk" } }), named("101"), named("0")];
        let [device, user, account] = documents.each_ref().map(|it| it.as_object().unwrap());
        assert_eq!(Party::of(device, Some(user), account).extension(), Some("101"));
        assert_eq!(Party::of(device, None, account).extension(), Some("desk"));
    }
}
