//! `cidlistmatch` and `lookupcidname`: look for the caller in lists of numbers.

use fipple_model::{CallerList, List, ListedCaller, view};

use super::set_variables::set;
use super::{Module, Nature, Refers, needs_id};
use crate::caller::CID_NAME;
use crate::engine::{Move, Node, Turn};
use crate::number::normalized;
use crate::routing::pattern;

/// The private field with the entries of a list, by their IDs.
pub const LIST_ENTRIES: &str = "pvt_entries";

view! {
    struct Settings {
        lists: List<'a, &'a str> = "lists";
    }
}

pub(super) struct CallerListMatch;
pub(super) struct CallerNameLookup;

impl Module for CallerListMatch {
    fn name(&self) -> &'static str {
        "cidlistmatch"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["id"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let found = caller_in(turn, turn.node.id());
        Move::Child(if found.is_some() { "match" } else { "nomatch" }.to_owned())
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live([node.id()])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        needs_id(node, "list")
    }

    fn nature(&self, node: &Node) -> Nature {
        // With both branches, no call ends here.
        let is_complete = ["match", "nomatch"].iter().all(|one| node.children.contains_key(*one));
        if is_complete { Nature::Acts } else { Nature::Decides }
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        ["match", "nomatch", "_"].contains(&branch)
    }
}

impl Module for CallerNameLookup {
    fn name(&self) -> &'static str {
        "lookupcidname"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["lists"]
    }

    /// A caller who is in none of the lists keeps his name.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let found = Settings(turn.data).lists().find_map(|list| caller_in(turn, list));
        match found.map(ListedCaller::display_name).filter(|name| !name.is_empty()) {
            Some(name) => set(turn, [(CID_NAME, name)]),
            None => Move::next(),
        }
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live(Settings(&node.data).lists())
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let is_empty = Settings(&node.data).lists().next().is_none();
        is_empty.then(|| "it names no lists: set `lists`".to_owned())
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
