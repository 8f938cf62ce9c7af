//! Collects a callflow, and the callflows and menus that it leads to, into one [`Program`].
//!
//! The compiler asks for documents, and the node fetches them. All others are looked up when a call
//! needs them, because their settings take effect at once.

use std::collections::{BTreeMap, BTreeSet};

use fipple_model::Callflow;
use serde_json::Value;

use super::program::{Account, Fields, Node, PROGRAM_MAX_NODES, Program};
use crate::number::country_of;
use crate::schema::{Target, references_of_node};

/// A program that is not complete yet.
#[derive(Debug)]
pub struct Compiler {
    program: Program,
    wanted: BTreeSet<String>,
    asked: BTreeSet<String>,
}

impl Compiler {
    /// Starts with the callflow that a call runs.
    pub fn new(account: Account, callflow: &str, fields: &Fields) -> Self {
        let country = Some(account.country).filter(|country| !country.is_empty());
        let country = country.unwrap_or_else(|| country_of(&account.timezone));
        let fields_of_account = without_secrets(account.fields);
        let account = Account { country, fields: fields_of_account, ..account };
        let patterns = Callflow(fields).patterns().map(str::to_owned).collect();
        let program = Program { account, patterns, ..Program::default() };
        let asked = BTreeSet::from([callflow.to_owned()]);
        let mut compiler = Self { program, wanted: BTreeSet::new(), asked };
        compiler.add_callflow(callflow, fields);
        compiler
    }

    /// The IDs of documents that are still missing, each once. The program is complete when this is
    /// empty.
    pub fn wanted(&mut self) -> Vec<String> {
        let wanted: Vec<_> = std::mem::take(&mut self.wanted).into_iter().collect();
        self.asked.extend(wanted.iter().cloned());
        wanted
    }

    /// Takes a document that [`Compiler::wanted`] named. If it does not exist, leave it out: calls
    /// skip the step that needs it.
    pub fn add(&mut self, id: &str, fields: &Fields) {
        if Callflow(fields).first_step().is_some() {
            self.add_callflow(id, fields);
        } else {
            self.program.menus.insert(id.to_owned(), without_secrets(fields.clone()));
        }
    }

    /// The finished program.
    pub fn finish(self) -> Program {
        self.program
    }

    /// Adds the steps of a callflow, parents before their children.
    fn add_callflow(&mut self, id: &str, fields: &Fields) {
        let Some(first) = Callflow(fields).first_step() else { return };
        let Ok(start) = u32::try_from(self.program.nodes.len()) else { return };
        self.program.callflows.insert(id.to_owned(), start);
        // A step, its parent, and the branch that leads to it.
        let mut rest = vec![(first, None::<(usize, String)>)];
        while let Some((step, parent)) = rest.pop() {
            let index = self.program.nodes.len();
            if index >= PROGRAM_MAX_NODES {
                return;
            }
            let (module, data) = (step.module().to_owned(), step.data().0.clone());
            let node = Node { module, data, children: BTreeMap::new() };
            self.want(&node);
            self.program.nodes.push(node);
            if let Some((parent, branch)) = parent {
                self.program.nodes[parent].children.insert(branch, index as u32);
            }
            for (branch, child) in step.children().filter(|(_, child)| !child.is_placeholder()) {
                rest.push((child, Some((index, branch.to_owned()))));
            }
        }
    }

    /// Callflows and menus stay as they are while a call runs.
    fn want(&mut self, node: &Node) {
        let named = references_of_node(node).into_iter();
        let compiled =
            named.filter(|it| matches!(it.target, Target::Document("callflow" | "menu")));
        let new = compiled.map(|it| it.value).filter(|id| !self.asked.contains(id));
        self.wanted.extend(new);
    }
}

/// Programs are stored on the switch, so they contain no passwords and PINs. `pvt_tree` names the
/// accounts above an account, whose carriers it may use.
fn without_secrets(fields: Fields) -> Fields {
    const SECRETS: [&str; 7] =
        ["password", "auth_password", "pin", "pins", "record_pin", "secret", "api_key"];
    let is_public = |name: &str, value: &Value| {
        let is_private = name.starts_with("pvt_") && name != "pvt_tree";
        !is_private && !SECRETS.contains(&name) && value.get("$sealed").is_none()
    };
    let public = fields.into_iter().filter(|(name, value)| is_public(name, value));
    let clean = public.map(|(name, value)| match value {
        Value::Object(inner) => (name, Value::Object(without_secrets(inner))),
        other => (name, other),
    });
    clean.collect()
}
