//! The usual star codes, as callflows.

use fipple_base::Error;
use fipple_model::Callflow;
use fipple_rest::account::StarCode;
use serde_json::{Map, Value, json};

use super::types::type_of_collection;
use super::{Accounts, Edit, Place, Rejection, Requester, Rights};

/// A star code.
struct Feature {
    /// What people dial.
    code: &'static str,
    about: &'static str,
    /// What selects the callflow: a number, or a regular expression.
    selects: &'static str,
    module: &'static str,
    /// The module's setting, if it needs one.
    setting: (&'static str, &'static str),
    /// What SmartPBX calls it, unless that follows from the module and its setting.
    name: Option<&'static str>,
}

const fn feature(
    (code, selects): (&'static str, &'static str),
    about: &'static str,
    module: &'static str,
    setting: (&'static str, &'static str),
) -> Feature {
    Feature { code, about, selects, module, setting, name: None }
}

/// The codes that Kazoo uses, but `**` is for pickup, as many phones have it on a key.
const FEATURES: [Feature; 25] = [
    feature(("*0EXT", r"^\*0(\d+)$"), "speak to an extension", "intercom", ("", "")),
    feature(
        ("**EXT", r"^\*\*(\d+)$"),
        "take the call that rings at an extension",
        "group_pickup_feature",
        ("type", "extension"),
    )
    .named("directed_ext_pickup"),
    feature(
        ("*3PLACE", r"^\*3(\d*)$"),
        "park a caller, or talk to the one who is parked there",
        "park",
        ("action", "auto"),
    )
    .named("park_and_retrieve"),
    feature(("*4", "*4"), "park a caller at a free place", "park", ("action", "park"))
        .named("valet"),
    feature(
        ("*5PLACE", r"^\*5(\d*)$"),
        "talk to the caller who is parked there",
        "park",
        ("action", "retrieve"),
    )
    .named("retrieve"),
    feature(("*11", "*11"), "log in at this phone", "hotdesk", ("action", "login")),
    feature(("*12", "*12"), "log out", "hotdesk", ("action", "logout")),
    feature(("*13", "*13"), "log in or out", "hotdesk", ("action", "toggle")),
    feature(("*20", "*20"), "agents: take calls", "acdc_agent", ("action", "login")),
    feature(("*21", "*21"), "agents: take no more calls", "acdc_agent", ("action", "logout")),
    feature(("*22", "*22"), "agents: take a break", "acdc_agent", ("action", "pause")),
    feature(
        ("*22REASON", r"^\*22(\d+)$"),
        "agents: take a break, with a reason",
        "acdc_agent",
        ("action", "pause"),
    )
    .named("acdc_agent[action=pause,reason]"),
    feature(("*23", "*23"), "agents: end the break", "acdc_agent", ("action", "resume")),
    feature(
        ("*67NUMBER", r"^\*67(\d+)$"),
        "call without showing your number",
        "privacy",
        ("mode", "full"),
    ),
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
    feature(
        ("*75NUMBER", r"^\*75(\d*)$"),
        "forwarding: on or off",
        "call_forward",
        ("action", "toggle"),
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
    )
    .named("voicemail[single_mailbox_login]"),
    feature(
        ("*99MAILBOX", r"^\*99(\d+)$"),
        "leave a message in a mailbox",
        "voicemail",
        ("action", "compose"),
    )
    .named(r#"voicemail[action="direct"]"#),
];

impl Accounts {
    /// Adds the features that the account does not have, and lists all with the account's codes.
    ///
    /// # Errors
    /// [`Rejection`], or if the documents cannot be written.
    pub async fn add_star_codes(
        &self,
        requester: &Requester,
        account: &str,
    ) -> Result<Vec<StarCode>, Error> {
        let kind = type_of_collection("callflows").ok_or(Rejection::Forbidden)?;
        let present = self.all_of(&Rights::All, account, kind).await?;
        let mut shown = Vec::new();
        for feature in &FEATURES {
            let named = present
                .values()
                .find(|callflow| Callflow(callflow).feature_name() == Some(&feature.name()));
            let holder = present.iter().find(|(_, callflow)| feature.selected_by(callflow));
            let (mut code, mut state) = (feature.code.to_owned(), "existed");
            let mut fields = feature.callflow();
            match (named, holder) {
                (Some(named), _) => code = feature.code_in(named),
                (None, None) => {
                    self.create(requester, &Rights::All, account, kind, None, fields).await?;
                    state = "added";
                }
                // An earlier release has given it another name.
                (None, Some((id, own))) if first_step(own) == first_step(&fields) => {
                    fields.retain(|name, _| name == "featurecode");
                    let place = Place { account, kind, id };
                    self.change(requester, &Rights::All, place, Edit::Patch, fields, None).await?;
                }
                (None, Some(_)) => {}
            }
            shown.push(StarCode { code, about: feature.about.to_owned(), state: state.to_owned() });
        }
        Ok(shown)
    }
}

/// The module and the settings with which a callflow begins.
fn first_step(callflow: &Map<String, Value>) -> Option<(&str, &Map<String, Value>)> {
    Callflow(callflow).first_step().map(|step| (step.module(), step.data().0))
}

impl Feature {
    const fn named(self, name: &'static str) -> Self {
        Self { name: Some(name), ..self }
    }

    fn is_pattern(&self) -> bool {
        self.selects.starts_with('^')
    }

    fn list_name(&self) -> &'static str {
        if self.is_pattern() { "patterns" } else { "numbers" }
    }

    /// What people dial after the star, and the word for what follows it.
    fn parts(&self) -> (&'static str, &'static str) {
        let code = &self.code[1..];
        code.split_at(code.find(char::is_uppercase).unwrap_or(code.len()))
    }

    /// Whether a callflow of the account has the code.
    fn selected_by(&self, callflow: &Map<String, Value>) -> bool {
        let callflow = Callflow(callflow);
        let mut all = if self.is_pattern() { callflow.patterns() } else { callflow.numbers() };
        // *22 exists with and without a reason.
        let is_sibling = |other: &Self| {
            other.code != self.code
                && other.parts().0 == self.parts().0
                && callflow.patterns().is_blank() != other.is_pattern()
        };
        (callflow.feature_number() == Some(self.parts().0) && !FEATURES.iter().any(is_sibling))
            || all.any(|one| one == self.selects)
    }

    /// What people dial in an account that has this callflow for it.
    fn code_in(&self, callflow: &Map<String, Value>) -> String {
        let (usual, rest) = self.parts();
        let number = Callflow(callflow).feature_number().unwrap_or(usual);
        format!("*{number}{}", if Callflow(callflow).patterns().is_blank() { "" } else { rest })
    }

    /// The name by which SmartPBX looks for the code. It adds those that it does not find.
    fn name(&self) -> String {
        match (self.name, self.setting) {
            (Some(name), _) => name.to_owned(),
            (None, ("", _)) => self.module.to_owned(),
            (None, (setting, value)) => format!("{}[{setting}={value}]", self.module),
        }
    }

    fn callflow(&self) -> Map<String, Value> {
        let (setting, value) = self.setting;
        let data = if setting.is_empty() { json!({}) } else { json!({ setting: value }) };
        let callflow = json!({
            "name": self.about,
            self.list_name(): [self.selects],
            "featurecode": { "name": self.name(), "number": self.parts().0 },
            "flow": { "module": self.module, "data": data, "children": {} },
        });
        callflow.as_object().cloned().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::accounts::checker::findings;

    #[test]
    fn every_code_leads_to_a_valid_callflow_of_its_own() {
        let mut seen = BTreeSet::new();
        for feature in &FEATURES {
            let callflow = feature.callflow();
            assert!(feature.selected_by(&callflow) && seen.insert(feature.selects));
            let problems = findings(type_of_collection("callflows").unwrap().fields, &callflow);
            assert!(problems.is_empty(), "{}: {problems:?}", feature.code);
        }
    }
}
