//! `cidlistmatch` and `lookupcidname`: look for the caller in lists of numbers.

use fipple_model::{CallerList, List, ListedCaller, view};

use super::set_variables::set;
use super::{Module, Nature};
use crate::caller::CID_NAME;
use crate::engine::{Move, Node, Turn};
use crate::number::normalized;
use crate::routing::pattern;
use crate::schema::{Branch, Category, ID, StepType, THEN, Target, id_of, list};

/// The private field with the entries of a list, by their IDs.
pub const LIST_ENTRIES: &str = "pvt_entries";

static CIDLISTMATCH_STEP: StepType = StepType {
    name: "cidlistmatch",
    label: "Route by caller",
    about: "Branches on whether the caller is on a list",
    category: Category::Branch,
    settings: &[id_of("id", "Caller list", "The list of callers", "list").required()],
    branches: &[
        Branch { key: "match", label: "On the list" },
        Branch { key: "nomatch", label: "Not on the list" },
        Branch { key: "_", label: "Otherwise" },
    ],
    keys: None,
};

static LOOKUPCIDNAME_STEP: StepType = StepType {
    name: "lookupcidname",
    label: "Look up the caller's name",
    about: "Takes the caller's name from the first list that has their number",
    category: Category::CallerId,
    settings: &[list("lists", "Caller lists", "The lists to search, in order", &ID)
        .points_at(Target::Document("list"))
        .required()],
    branches: THEN,
    keys: None,
};

view! {
    pub(super) struct Settings {
        lists: List<'a, &'a str> = "lists";
    }
}

pub(super) struct CallerListMatch;
pub(super) struct CallerNameLookup;

impl Module for CallerListMatch {
    fn declaration(&self) -> &'static StepType {
        &CIDLISTMATCH_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let found = caller_in(turn, turn.node.id());
        Move::Child(if found.is_some() { "match" } else { "nomatch" }.to_owned())
    }

    fn nature(&self, node: &Node) -> Nature {
        // With both branches, no call ends here.
        let is_complete = ["match", "nomatch"].iter().all(|one| node.children.contains_key(*one));
        if is_complete { Nature::Acts } else { Nature::Decides }
    }
}

impl Module for CallerNameLookup {
    fn declaration(&self) -> &'static StepType {
        &LOOKUPCIDNAME_STEP
    }

    /// A caller who is in none of the lists keeps his name.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let found = Settings(turn.data).lists().find_map(|list| caller_in(turn, list));
        match found.map(ListedCaller::display_name).filter(|name| !name.is_empty()) {
            Some(name) => set(turn, [(CID_NAME, name)]),
            None => Move::next(),
        }
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}

/// The entry of a list that has the caller.
fn caller_in<'a>(turn: &Turn<'a>, list: &str) -> Option<ListedCaller<'a>> {
    let country = &turn.program.account.country;
    let (raw, caller) = (turn.facts.caller_as_received(), &turn.facts.caller_number);
    let spellings = [raw.to_owned(), normalized(raw, country), normalized(caller, country)];
    let mut entries = CallerList(turn.document(list)?).entries().map(|(_, entry)| entry);
    entries.find(|entry| has_caller(*entry, &spellings, country))
}

/// Whether the caller's number begins with that of the entry, or fits its pattern.
fn has_caller(entry: ListedCaller<'_>, spellings: &[String], country: &str) -> bool {
    let number = entry.number().unwrap_or_default();
    let beginnings = [number.to_owned(), normalized(number, country)];
    let begins = |spelling: &String| beginnings.iter().any(|start| spelling.starts_with(start));
    let fits = entry.pattern().and_then(pattern);
    (!number.is_empty() && spellings.iter().any(begins))
        || fits.is_some_and(|fits| spellings.iter().any(|spelling| fits.is_match(spelling)))
}
