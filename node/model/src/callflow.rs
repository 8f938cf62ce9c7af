//! Callflows. Each module of `fipple-callflow` has a view of its own settings.

use crate::{Endpoint, Entries, List, view};

view! {
    /// What happens to calls to certain numbers.
    pub struct Callflow {
        /// Its name.
        name: &'a str = "name";
        /// The numbers that select it, as they were entered.
        numbers: List<'a, &'a str> = "numbers";
        /// Patterns for more numbers.
        patterns: List<'a, &'a str> = "patterns";
        /// The user that it belongs to.
        owner_id: Option<&'a str> = "owner_id";
        /// Where calls begin.
        first_step: Option<Step<'a>> = "flow";
        /// The feature, if it is a feature code.
        feature_name: Option<&'a str> = "featurecode.name";
        /// What is dialed after the star.
        feature_number: Option<&'a str> = "featurecode.number";
        /// Both, as the client wrote them.
        feature_code: Option<&'a serde_json::Value> = "featurecode";
    }
}

impl Callflow<'_> {
    /// Whether it has exactly this number.
    pub fn has_number(self, number: &str) -> bool {
        self.numbers().any(|own| own == number)
    }
}

view! {
    /// One step of a callflow.
    pub struct Step {
        /// What it does.
        module: &'a str = "module";
        /// Its settings.
        data: StepData<'a> = "data";
        /// The same; none if they were left out.
        written_data: Option<&'a crate::Fields> = "data";
        /// The steps that can follow, by branch.
        children: Entries<'a, Step<'a>> = "children";
        /// The default branch.
        next: Option<Step<'a>> = "children._";
    }
}

impl Step<'_> {
    /// Whether a module sends calls to trunks. Kazoo has two names for it.
    pub fn is_trunk_module(module: &str) -> bool {
        ["resources", "offnet"].contains(&module)
    }

    /// Whether it is no step at all: editors write `{}` for an empty branch.
    pub fn is_placeholder(self) -> bool {
        !self.0.contains_key("module")
    }

    /// Whether it has no branches, not even malformed ones.
    pub fn is_last(self) -> bool {
        self.children().keys().next().is_none()
    }

    /// Whether it sends the dialed number to a trunk.
    pub fn dials_outside(self) -> bool {
        Self::is_trunk_module(self.module()) && self.data().fixed_number().is_none()
    }
}

view! {
    /// The settings of a step that matter outside its module.
    pub struct StepData {
        /// The document that it names.
        id: &'a str = "id";
        /// What it does there, such as `check`.
        action: &'a str = "action";
        /// Whether calls skip it.
        is_skipped: bool = "skip_module";
        /// The members of a ring group or page group.
        endpoints: List<'a, Endpoint<'a>> = "endpoints";
        /// What `resources` calls instead of the dialed number.
        fixed_number: Option<&'a str> = "to_did";
        /// Where `transfer` sends the call.
        target: Option<&'a str> = "target";
        /// The number that `set_cid` presents.
        caller_id_number: &'a str = "caller_id_number";
    }
}
