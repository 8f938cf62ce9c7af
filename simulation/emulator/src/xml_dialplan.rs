//! The part of the XML dialplan that fipple's snippets are written in: contexts, extensions,
//! conditions on fields and `${variables}` with regular expressions, actions and anti-actions.
//! Anything else is an error, not a guess.

use std::collections::BTreeMap;
use std::sync::Arc;

use roxmltree::{Document, Node};

use crate::channel::Uuid;
use crate::dialplan::Action;
use crate::error::Error;
use crate::switch::Switch;

/// The last file of the context `public`.
const SERVERS: &str = include_str!("../../../deploy/freeswitch/servers.xml");

/// Contexts as files under `dialplan/` describe them. A context that is here is hunted before
/// [`Dialplan`](crate::dialplan::Dialplan).
#[derive(Debug, Clone, Default)]
pub struct XmlDialplan {
    contexts: BTreeMap<String, Context>,
    /// Contexts as they are written, by their names.
    texts: BTreeMap<String, String>,
    /// What `X-PRE-PROCESS` has set.
    globals: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Context {
    extensions: Arc<Vec<Extension>>,
    /// What a node has stored for calls from other switches and from carriers. It comes last.
    stored: Arc<Vec<Extension>>,
    /// The context is all here: what it does not serve has no route.
    complete: bool,
}

#[derive(Debug, Clone)]
struct Extension {
    continues: bool,
    conditions: Vec<Condition>,
}

#[derive(Debug, Clone)]
struct Condition {
    /// Fields and their expressions, of which one has to match. Without any, it is true.
    tests: Vec<(String, String)>,
    breaks: Break,
    actions: Vec<XmlAction>,
    anti_actions: Vec<XmlAction>,
}

/// When the conditions after one are not looked at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Break {
    OnTrue,
    OnFalse,
    Always,
    Never,
}

#[derive(Debug, Clone)]
struct XmlAction {
    action: Action,
    /// It runs while the dialplan is hunted.
    inline: bool,
}

impl XmlDialplan {
    /// What `fipple switch install --dialplan` adds for the steps of flows.
    pub fn deployed() -> Self {
        Self::default().with_deployed(&[include_str!("../../../deploy/freeswitch/fipple_step.xml")])
    }

    /// The same, and the contexts of the phones and carriers of accounts.
    pub fn deployed_with_phones() -> Self {
        let phones = with_includes(include_str!("../../../deploy/freeswitch/phones.xml"));
        let carriers = with_includes(include_str!("../../../deploy/freeswitch/carriers.xml"));
        Self::deployed()
            .with_deployed(&[include_str!("../../../deploy/freeswitch/site.xml"), &phones])
            .with_deployed_in("public", &[&carriers])
    }

    fn with_deployed(self, texts: &[&str]) -> Self {
        self.with_deployed_in("default", texts)
    }

    fn with_deployed_in(mut self, context: &str, texts: &[&str]) -> Self {
        for text in texts {
            // A test checks that the switch can read them.
            let _ = self.add(text, context);
        }
        self
    }

    /// Adds what a file says. Extensions outside of a context are those of `context`, as in the
    /// files that a context's own file includes.
    pub fn add(&mut self, text: &str, context: &str) -> Result<(), Error> {
        for node in parse(text)?.descendants().filter(|node| node.has_tag_name("X-PRE-PROCESS")) {
            self.preprocess(node)?;
        }
        let text = &self.preprocessed(text);
        self.add_children(parse(text)?.root(), context, false)?;
        if !text.contains("<context") {
            self.write_into(context, text);
        }
        Ok(())
    }

    /// Puts global variables in the places of `$${name}`, as FreeSWITCH does while it reads a file.
    fn preprocessed(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (name, value) in &self.globals {
            text = text.replace(&format!("$${{{name}}}"), value);
        }
        text
    }

    /// A global variable that a file has set.
    pub(crate) fn global(&self, name: &str) -> Option<&str> {
        self.globals.get(name).map(String::as_str)
    }

    /// `X-PRE-PROCESS`. Included files are added one by one.
    fn preprocess(&mut self, node: Node<'_, '_>) -> Result<(), Error> {
        match (attribute(node, "cmd"), attribute(node, "data").split_once('=')) {
            ("set", Some((name, value))) => {
                self.globals.insert(name.to_owned(), value.to_owned());
                Ok(())
            }
            ("include", _) => Ok(()),
            (command, _) => Err(unreadable(format!("cmd={command} is not supported"))),
        }
    }

    fn add_children(
        &mut self,
        node: Node<'_, '_>,
        context: &str,
        complete: bool,
    ) -> Result<(), Error> {
        for child in node.children().filter(Node::is_element) {
            match child.tag_name().name() {
                "include" | "document" | "section" => {
                    self.add_children(child, context, complete)?
                }
                "X-PRE-PROCESS" => {}
                "context" => {
                    let name = attribute(child, "name");
                    let text = written_context(child.document().input_text(), name);
                    self.texts.insert(name.to_owned(), text);
                    self.add_children(child, name, true)?;
                }
                "extension" => {
                    let context = self.contexts.entry(context.to_owned()).or_default();
                    context.complete |= complete;
                    Arc::make_mut(&mut context.extensions).push(Extension::read(child)?);
                }
                other => return Err(unreadable(format!("the element {other} is not supported"))),
            }
        }
        Ok(())
    }

    /// Inserts included XML at the end of a context.
    fn write_into(&mut self, context: &str, included: &str) {
        let empty = || format!("<context name=\"{context}\">\n</context>\n");
        let text = self.texts.entry(context.to_owned()).or_insert_with(empty);
        let end = text.rfind("</context>").unwrap_or(text.len());
        text.insert_str(end, included);
    }
}

fn parse(text: &str) -> Result<Document<'_>, Error> {
    Document::parse(text).map_err(|error| unreadable(error.to_string()))
}

/// Inserts the files that are included in the middle of a context or an extension.
fn with_includes(text: &str) -> String {
    let files = [
        ("/carrier_call.xml\"", include_str!("../../../deploy/freeswitch/carrier_call.xml")),
        ("/entrance.xml\"", include_str!("../../../deploy/freeswitch/entrance.xml")),
        ("/overload.xml\"", include_str!("../../../deploy/freeswitch/overload.xml")),
    ];
    let resolve = |line: &str| match files.iter().find(|(name, _)| line.contains(name)) {
        Some((_, file)) => file.replace("<include>", "").replace("</include>", ""),
        None => line.to_owned(),
    };
    text.split_inclusive('\n').map(resolve).collect()
}

/// The text of the context with this name in a file.
fn written_context(text: &str, name: &str) -> String {
    let from = text.find(&format!("<context name=\"{name}\"")).and_then(|start| text.get(start..));
    let context = from.and_then(|from| from.split_inclusive("</context>").next());
    format!("{}\n", context.unwrap_or_default())
}

impl Extension {
    fn read(node: Node<'_, '_>) -> Result<Self, Error> {
        known_attributes(node, &["name", "continue"])?;
        let conditions = node.children().filter(Node::is_element).map(Condition::read);
        let conditions = conditions.collect::<Result<_, _>>()?;
        Ok(Self { continues: attribute(node, "continue") == "true", conditions })
    }
}

impl Condition {
    fn read(node: Node<'_, '_>) -> Result<Self, Error> {
        if node.tag_name().name() != "condition" {
            return Err(unreadable(format!(
                "{} in an extension is not supported",
                node.tag_name().name()
            )));
        }
        let is_any = attribute(node, "regex") == "any";
        known_attributes(
            node,
            if is_any { &["regex", "break"] } else { &["field", "expression", "break"] },
        )?;
        let test = |node: Node<'_, '_>| {
            Some((node.attribute("field")?.to_owned(), attribute(node, "expression").to_owned()))
        };
        let breaks = match attribute(node, "break") {
            "" | "on-false" => Break::OnFalse,
            "on-true" => Break::OnTrue,
            "always" => Break::Always,
            "never" => Break::Never,
            other => return Err(unreadable(format!("break={other} is not supported"))),
        };
        let mut condition = Self {
            tests: Vec::from_iter(test(node)),
            breaks,
            actions: Vec::new(),
            anti_actions: Vec::new(),
        };
        for child in node.children().filter(Node::is_element) {
            if is_any && child.has_tag_name("regex") {
                known_attributes(child, &["field", "expression"])?;
                condition.tests.extend(test(child));
                continue;
            }
            known_attributes(child, &["application", "data", "inline"])?;
            let data = child.text().filter(|text| !text.trim().is_empty());
            let action = XmlAction {
                action: Action::new(
                    attribute(child, "application"),
                    data.unwrap_or(attribute(child, "data")),
                ),
                inline: attribute(child, "inline") == "true",
            };
            match child.tag_name().name() {
                "action" => condition.actions.push(action),
                "anti-action" => condition.anti_actions.push(action),
                other => {
                    return Err(unreadable(format!("{other} in a condition is not supported")));
                }
            }
        }
        Ok(condition)
    }
}

impl Switch {
    /// `xml_locate dialplan context name <name>`. Of other sections there is nothing here.
    pub(crate) fn api_xml_locate(&self, argument: &str) -> String {
        let words: Vec<_> = argument.split_whitespace().collect();
        let text = match words.as_slice() {
            ["dialplan", "context", "name", name] => self.config.xml_dialplan.texts.get(*name),
            _ => None,
        };
        text.cloned().unwrap_or_else(|| "can't find anything\n".into())
    }

    /// `reloadxml`: reads the extensions for calls from other switches and from carriers.
    pub(crate) fn read_stored_extensions(&mut self) {
        let prefix =
            if self.has_trunks() { "fipple_addresses." } else { "fipple_addresses.switches." };
        let files = self.disk.files(self.config.global("storage_dir"), prefix);
        let files = files.filter(|(name, text)| name.ends_with(".xml") && !text.trim().is_empty());
        let texts = files.map(|(_, text)| text).chain(self.has_trunks().then_some(SERVERS));
        let mut stored = XmlDialplan::default();
        let errors: Vec<_> = texts.filter_map(|text| stored.add(text, "public").err()).collect();
        for error in errors {
            self.log("ERR", &error.to_string(), "");
        }
        if let Some(public) = self.config.xml_dialplan.contexts.get_mut("public") {
            public.stored = stored.contexts.remove("public").unwrap_or_default().extensions;
        }
    }

    /// The actions for a channel's destination in its context; `None` if nothing serves it.
    pub(crate) fn hunt(&mut self, uuid: &Uuid) -> Option<Vec<Action>> {
        let profile = self.channels.get(uuid)?.profile.as_ref()?;
        let destination = profile.destination_number.clone();
        let context = self.config.xml_dialplan.contexts.get(&profile.context).cloned();
        if let Some(context) = context {
            let actions = self.hunt_in(uuid, &context);
            if !actions.is_empty() || context.complete {
                return Some(actions).filter(|actions| !actions.is_empty());
            }
        }
        self.config.dialplan.route(&destination).map(<[Action]>::to_vec)
    }

    fn hunt_in(&mut self, uuid: &Uuid, context: &Context) -> Vec<Action> {
        let mut actions = Vec::new();
        for extension in context.extensions.iter().chain(&*context.stored) {
            let served = self.try_extension(uuid, extension, &mut actions);
            if served && !extension.continues {
                break;
            }
        }
        actions
    }

    /// Whether an extension serves the channel, by its last condition that was looked at.
    fn try_extension(
        &mut self,
        uuid: &Uuid,
        extension: &Extension,
        actions: &mut Vec<Action>,
    ) -> bool {
        let mut served = false;
        for condition in &extension.conditions {
            let groups = self.match_condition(uuid, condition);
            let chosen =
                if groups.is_some() { &condition.actions } else { &condition.anti_actions };
            served = groups.is_some() || !chosen.is_empty();
            for chosen in chosen {
                let mut action = chosen.action.clone();
                if let Some(groups) = groups
                    .as_deref()
                    .filter(|_| condition.tests.iter().any(|it| it.1.contains('(')))
                {
                    action.argument = substitute(&action.argument, groups);
                }
                if chosen.inline {
                    self.inline(|switch| switch.execute_now(uuid, action));
                } else {
                    actions.push(action);
                }
            }
            let stops = match condition.breaks {
                Break::OnTrue => groups.is_some(),
                Break::OnFalse => groups.is_none(),
                Break::Always => true,
                Break::Never => false,
            };
            if stops {
                break;
            }
        }
        served
    }

    /// The groups of a condition's expression, the whole first; `None` if it is not true.
    fn match_condition(&mut self, uuid: &Uuid, condition: &Condition) -> Option<Vec<String>> {
        if condition.tests.is_empty() {
            return Some(Vec::new());
        }
        condition.tests.iter().find_map(|(field, expression)| {
            let expression = self.expand(uuid, None, expression);
            let value = if field.contains('$') {
                self.expand(uuid, None, field)
            } else {
                self.channels.get(uuid)?.profile_field(field).unwrap_or_default().to_owned()
            };
            self.patterns.groups(expression, &value)
        })
    }
}

/// Replaces `$1` with the first group, and so on.
fn substitute(text: &str, groups: &[String]) -> String {
    let mut substituted = String::with_capacity(text.len());
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        let number =
            characters.peek().and_then(|next| next.to_digit(10)).filter(|_| character == '$');
        match number {
            Some(number) => {
                characters.next();
                substituted.push_str(groups.get(number as usize).map_or("", String::as_str));
            }
            None => substituted.push(character),
        }
    }
    substituted
}

fn attribute<'a>(node: Node<'a, '_>, name: &str) -> &'a str {
    node.attribute(name).unwrap_or_default()
}

fn known_attributes(node: Node<'_, '_>, known: &[&str]) -> Result<(), Error> {
    match node.attributes().find(|attribute| !known.contains(&attribute.name())) {
        Some(unknown) => {
            let element = node.tag_name().name();
            Err(unreadable(format!(
                "the attribute {} of {element} is not supported",
                unknown.name()
            )))
        }
        None => Ok(()),
    }
}

fn unreadable(reason: String) -> Error {
    Error::Dialplan { reason }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_deployed_can_be_read() {
        let mut dialplan = XmlDialplan::default();
        dialplan
            .add(include_str!("../../../deploy/freeswitch/fipple_step.xml"), "default")
            .unwrap();
        dialplan.add(include_str!("../../../deploy/freeswitch/fipple.xml"), "default").unwrap();
        let extensions = |context: &str| dialplan.contexts[context].extensions.len();
        assert_eq!(extensions("fipple"), 2);
        let phones = XmlDialplan::deployed_with_phones();
        assert_eq!(phones.contexts["fipple_phones"].extensions.len(), 10);
        assert_eq!(phones.contexts["public"].extensions.len(), 4);
        let phones = &phones.texts["fipple_phones"];
        assert!(!phones.contains("$${fipple"), "emergency numbers are filled in");
        assert!(extensions("default") >= 1 && !dialplan.contexts["default"].complete);
    }

    #[test]
    fn what_is_not_understood_is_an_error() {
        let read = |text: &str| XmlDialplan::default().add(text, "default");
        for wrong in [
            "<context",
            "<macro/>",
            "<extension><condition hour='9'/></extension>",
            "<extension><condition><condition/></condition></extension>",
            "<extension><condition break='maybe'/></extension>",
            "<extension><action application='park'/></extension>",
        ] {
            assert!(matches!(read(wrong), Err(Error::Dialplan { .. })), "{wrong}");
        }
        assert_eq!(read("<include><extension name='a'><condition/></extension></include>"), Ok(()));
    }

    #[test]
    fn groups_are_put_in() {
        let groups = ["all", "one"].map(str::to_owned);
        assert_eq!(substitute("$1-$0-$2-$x$", &groups), "one-all--$x$");
    }
}
