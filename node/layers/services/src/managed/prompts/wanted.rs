//! Which stock files an account's callers can hear.

use std::collections::BTreeSet;

use fipple_callflow::language::Language;
use fipple_model::{Callflow, Fields};
use serde_json::Value;

use super::is_stock_file;

/// The parts of a sound pack that only one callflow module plays.
const OF_MODULES: [(&str, &str); 3] =
    [("ascii/", "directory"), ("conference/", "conference"), ("directory/", "directory")];

/// Collects them from an account's callflows.
#[derive(Default)]
pub(super) struct Wanted {
    modules: BTreeSet<String>,
    /// Those that steps name.
    named: BTreeSet<String>,
}

impl Wanted {
    pub(super) fn add(&mut self, callflow: &Fields) {
        let mut steps = Vec::from_iter(Callflow(callflow).first_step());
        while let Some(step) = steps.pop() {
            self.modules.insert(step.module().to_owned());
            let texts = step.data().0.values().filter_map(Value::as_str);
            self.named.extend(texts.filter(|text| is_stock_file(text)).map(str::to_owned));
            steps.extend(step.children().map(|(_, child)| child));
        }
    }

    pub(super) fn files(self) -> BTreeSet<String> {
        let is_played = |file: &String| {
            let part = OF_MODULES.iter().find(|(part, _)| file.starts_with(part));
            part.is_none_or(|(_, module)| self.modules.contains(*module))
        };
        Language::stock_files().filter(is_played).chain(self.named.iter().cloned()).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_account_gets_the_files_of_its_modules_and_those_that_it_names() {
        let mut wanted = Wanted::default();
        let conference = json!({ "module": "conference", "data": {} });
        let play = json!({ "id": "ivr/ivr-welcome.wav" });
        let flow = json!({ "module": "play", "data": play, "children": { "_": conference } });
        wanted.add(json!({ "flow": flow }).as_object().unwrap());
        let files = wanted.files();
        for file in ["ivr/ivr-welcome.wav", "conference/conf-alone.wav", "voicemail/vm-press.wav"] {
            assert!(files.contains(file), "{file}");
        }
        assert!(!files.iter().any(|it| it.starts_with("directory/") || it.starts_with("ascii/")));
    }

    #[test]
    fn an_engine_can_stand_in_for_each_of_fipples_own() {
        for file in Language::stock_files() {
            assert!(is_stock_file(&file) && Language::stock_text(&file).is_some(), "{file}");
        }
    }
}
