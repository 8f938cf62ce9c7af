//! The usual star codes, as callflows.

use serde_json::{Map, Value, json};

use super::types::type_of_collection;
use super::{Accounts, Edit, Place, Reach, Rejection, Requester};
use crate::Error;

/// A star code.
struct Feature {
    /// What people dial.
    code: &'static str,
    about: &'static str,
    /// What selects the callflow: a number, or a regular expression.
    selects: &'static str,
    module: &'static str,
    /// The module's setting `action` or `type`, if it needs one.
    setting: (&'static str, &'static str),
}

const fn feature(
    (code, selects): (&'static str, &'static str),
    about: &'static str,
    module: &'static str,
    setting: (&'static str, &'static str),
) -> Feature {
    Feature { code, about, selects, module, setting }
}

/// The codes that Kazoo uses, and `**` for pickup, as many phones have it on a key.
const FEATURES: [Feature; 18] = [
    feature(("*0EXT", r"^\*0(\d+)$"), "speak to an extension", "intercom", ("", "")),
    feature(
        ("**EXT", r"^\*\*(\d+)$"),
        "take the call that rings at an extension",
        "group_pickup_feature",
        ("type", "extension"),
    ),
    feature(
        ("*3PLACE", r"^\*3(\d*)$"),
        "park a caller, or talk to the one who is parked there",
        "park",
        ("action", "auto"),
    ),
    feature(("*11", "*11"), "log in at this phone", "hotdesk", ("action", "login")),
    feature(("*12", "*12"), "log out", "hotdesk", ("action", "logout")),
    feature(("*20", "*20"), "agents: take calls", "acdc_agent", ("action", "login")),
    feature(("*21", "*21"), "agents: take no more calls", "acdc_agent", ("action", "logout")),
    feature(("*22", "*22"), "agents: take a break", "acdc_agent", ("action", "pause")),
    feature(("*23", "*23"), "agents: end the break", "acdc_agent", ("action", "resume")),
    feature(
        ("*72NUMBER", r"^\*72(\d*)$"),
        "forward your calls",
        "call_forward",
        ("action", "activate"),
    ),
    feature(("*73", "*73"), "stop forwarding", "call_forward", ("action", "deactivate")),
    feature(
        ("*74NUMBER", r"^\*74(\d*)$"),
        "change the number to forward to",
        "call_forward",
        ("action", "update"),
    ),
    feature(("*76", "*76"), "do not disturb: on or off", "do_not_disturb", ("action", "toggle")),
    feature(("*77", "*77"), "record a greeting", "record_greeting", ("", "")),
    feature(("*78", "*78"), "do not disturb: on", "do_not_disturb", ("action", "activate")),
    feature(("*79", "*79"), "do not disturb: off", "do_not_disturb", ("action", "deactivate")),
    feature(("*97", "*97"), "listen to your messages", "voicemail", ("action", "check")),
    feature(
        ("*98MAILBOX", r"^\*98(\d+)$"),
        "listen to another mailbox",
        "voicemail",
        ("action", "check"),
    ),
];

impl Accounts {
    /// Adds the codes that the account does not have, and lists all.
    ///
    /// # Errors
    /// [`Rejection`], or if the documents cannot be written.
    pub(crate) async fn add_star_codes(
        &self,
        requester: &Requester,
        account: &str,
    ) -> Result<Vec<Value>, Error> {
        let kind = type_of_collection("callflows").ok_or(Rejection::Forbidden)?;
        let present = self.all_of(&Reach::All, account, kind).await?;
        let mut shown = Vec::new();
        for feature in &FEATURES {
            let own = present.iter().find(|(_, callflow)| feature.selected_by(callflow));
            let mut fields = feature.callflow();
            if own.is_none() {
                self.create(requester, &Reach::All, account, kind, None, fields).await?;
            } else if let Some((id, _)) = own.filter(|(_, own)| feature.has_earlier_name(own)) {
                fields.retain(|name, _| name == "featurecode");
                let place = Place { account, kind, id };
                self.change(requester, &Reach::All, place, Edit::Patch, fields, None).await?;
            }
            let state = if own.is_some() { "existed" } else { "added" };
            shown.push(json!({ "code": feature.code, "about": feature.about, "state": state }));
        }
        Ok(shown)
    }
}

impl Feature {
    fn is_pattern(&self) -> bool {
        self.selects.starts_with('^')
    }

    fn list_name(&self) -> &'static str {
        if self.is_pattern() { "patterns" } else { "numbers" }
    }

    /// Whether a callflow of the account has the code.
    fn selected_by(&self, callflow: &Map<String, Value>) -> bool {
        let all = callflow.get(self.list_name()).and_then(Value::as_array);
        all.into_iter().flatten().any(|one| one == self.selects)
    }

    /// The name by which SmartPBX looks for the code. It adds those that it does not find.
    fn name(&self) -> String {
        match (self.code, self.setting) {
            ("*3PLACE", _) => "park_and_retrieve".to_owned(),
            ("*98MAILBOX", _) => "voicemail[single_mailbox_login]".to_owned(),
            (_, ("", _)) => self.module.to_owned(),
            (_, (setting, value)) => format!("{}[{setting}={value}]", self.module),
        }
    }

    /// Whether an earlier release has named this callflow.
    fn has_earlier_name(&self, callflow: &Map<String, Value>) -> bool {
        let earlier = format!("{}[{}]", self.module, self.setting.1);
        callflow.get("featurecode").is_some_and(|code| code["name"] == earlier)
    }

    fn callflow(&self) -> Map<String, Value> {
        let (setting, value) = self.setting;
        let data = if setting.is_empty() { json!({}) } else { json!({ setting: value }) };
        let digits: String = self.code.chars().filter(|c| !c.is_ascii_uppercase()).collect();
        let callflow = json!({
            "name": self.about,
            self.list_name(): [self.selects],
            "featurecode": { "name": self.name(), "number": digits[1..] },
            "flow": { "module": self.module, "data": data, "children": {} },
        });
        callflow.as_object().cloned().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use fipple_callflow::engine::{Account, Compiler, check};

    use super::*;

    #[test]
    fn every_code_leads_to_a_valid_callflow_of_its_own() {
        let mut seen = BTreeSet::new();
        for feature in &FEATURES {
            let callflow = feature.callflow();
            assert!(feature.selected_by(&callflow) && seen.insert(feature.selects));
            let program = Compiler::new(Account::default(), "this", &callflow).finish();
            let problems = check(&program, &BTreeSet::new());
            assert!(problems.is_empty(), "{}: {problems:?}", feature.code);
        }
    }
}
