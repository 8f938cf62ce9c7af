//! A callflow as it runs: its tree, with every callflow and menu that it leads to.

use std::collections::{BTreeMap, BTreeSet};

use fipple_model::StepData;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub use fipple_model::fields::{Fields, text};

/// The most steps of one callflow, with all callflows that it leads to. People draw them by hand.
pub const PROGRAM_MAX_NODES: usize = 2_000;

/// A compiled callflow. It does not change while calls run it, even if somebody edits the callflow.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Program {
    /// The account that the call belongs to.
    pub account: Account,
    /// The steps; the first one is where the call begins.
    pub nodes: Vec<Node>,
    /// The patterns of the callflow where the call begins.
    pub patterns: Vec<String>,
    /// Where each callflow begins, by ID.
    pub callflows: BTreeMap<String, u32>,
    /// The menus, by ID, without PINs.
    pub menus: BTreeMap<String, Fields>,
}

/// What a call has to know of its account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Account {
    /// Its ID.
    pub id: String,
    /// The SIP realm of its phones.
    pub realm: String,
    /// Its time zone, such as `America/Chicago`.
    pub timezone: String,
    /// Its country, such as `US`. The compiler takes it from the time zone if it is empty.
    pub country: String,
    /// Its own fields: caller ID, call restrictions and so on.
    pub fields: Fields,
    /// The classes of expensive numbers that the operator has allowed, such as `premium`. Take them
    /// from a place that the account itself cannot write.
    pub allowed: BTreeSet<String>,
}

/// One step of a callflow.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Node {
    /// What it does.
    pub module: String,
    /// Its settings.
    pub data: Fields,
    /// The steps that can follow, by what leads to them: a digit, a rule, or `_` for anything else.
    pub children: BTreeMap<String, u32>,
}

impl Program {
    /// What happens to a call whose number selects no callflow: the caller hears the three tones
    /// for a number that does not exist.
    pub fn unallocated(account: Account) -> Self {
        Self { account, nodes: vec![Node::unallocated()], ..Self::default() }
    }
}

impl Account {
    /// Its document.
    pub fn view(&self) -> fipple_model::Account<'_> {
        fipple_model::Account::new(&self.id, &self.fields)
    }
}

impl Node {
    /// The only step of [`Program::unallocated`].
    pub(crate) fn unallocated() -> Self {
        let tones = "tone_stream://%(274,0,913.8);%(274,0,1370.6);%(380,0,1776.7)";
        let data = Map::from_iter([
            ("code".to_owned(), Value::from(404)),
            ("media".to_owned(), Value::from(tones)),
        ]);
        Self { module: "response".to_owned(), data, children: BTreeMap::new() }
    }

    /// The settings that many modules have.
    pub fn settings(&self) -> StepData<'_> {
        StepData(&self.data)
    }

    /// The document that it names; empty if none.
    pub fn id(&self) -> &str {
        self.settings().id()
    }

    /// Its `action`, whose words depend on the module.
    pub(crate) fn action(&self) -> &str {
        self.settings().action()
    }

    /// The step that follows this outcome.
    pub(crate) fn child(&self, key: &str) -> Option<u32> {
        self.children.get(key).or_else(|| self.children.get("_")).copied()
    }
}
