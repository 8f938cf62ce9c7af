//! An account and a call, as a node would provide them to the engine.

use std::collections::{BTreeMap, VecDeque};

use fipple_callflow::engine::{
    Account, Application, Compiler, Cursor, Decision, Facts, Fields, Interruption, Outcome,
    Program, Route, Then, Wanted, Write, next, planned_after, uses_variables,
};
use fipple_callflow::{FLITE, Pace, Routing, SpeechRequest};
use serde_json::{Value, json};

/// One account, and the call.
#[derive(Clone, Debug)]
pub(crate) struct World {
    /// The documents of the account, by ID.
    pub(crate) documents: BTreeMap<String, Fields>,
    /// The variables of the call's channel.
    pub(crate) channel: BTreeMap<String, String>,
    /// The module of each step so far, and the state that it has stored on the switch.
    pub(crate) states: Vec<String>,
}

/// What happens to a call.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Event {
    Wrote(Write),
    Ran(Application),
    Routed(Route),
    GaveUp,
}

impl World {
    pub(crate) fn new(documents: &Value) -> Self {
        let documents = documents.as_object().unwrap().iter();
        let documents = documents.map(|(id, one)| (id.clone(), one.as_object().unwrap().clone()));
        Self { documents: documents.collect(), channel: BTreeMap::new(), states: Vec::new() }
    }

    pub(crate) fn account(&self) -> Account {
        let fields = self.documents["acme"].clone();
        let text = |name: &str| fields[name].as_str().unwrap().to_owned();
        let (realm, timezone) = (text("realm"), text("timezone"));
        Account { id: "acme".into(), realm, timezone, fields, ..Account::default() }
    }

    pub(crate) fn compile(&self, flow: &Value, patterns: &Value) -> Program {
        let callflow = json!({ "flow": flow, "patterns": patterns });
        let mut compiler = Compiler::new(self.account(), "this", callflow.as_object().unwrap());
        loop {
            let wanted = compiler.wanted();
            if wanted.is_empty() {
                return compiler.finish();
            }
            for id in wanted {
                if let Some(fields) = self.documents.get(&id) {
                    compiler.add(&id, fields);
                }
            }
        }
    }

    fn of_type<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = (&'a str, &'a Fields)> {
        let documents =
            self.documents.iter().filter(move |(_, one)| one.get("type") == Some(&kind.into()));
        documents.map(|(id, fields)| (id.as_str(), fields))
    }

    fn all(&self, kind: &'static str, fits: impl Fn(&Fields) -> bool) -> Vec<(String, Fields)> {
        let found = self.of_type(kind).filter(|(_, one)| fits(one));
        found.map(|(id, fields)| (id.to_owned(), fields.clone())).collect()
    }

    pub(crate) fn look_up(&self, id: &str) -> Vec<(String, Fields)> {
        let found = self.documents.get(id);
        found.map(|fields| (id.to_owned(), fields.clone())).into_iter().collect()
    }

    /// Answers what the engine asks for.
    pub(crate) fn look(&self, wanted: &Wanted) -> Vec<(String, Fields)> {
        let all = |kind: &'static str, field: &'static str, value: &str| -> Vec<_> {
            self.all(kind, |one| one.get(field).is_some_and(|found| found == value))
        };
        match wanted {
            Wanted::Document(id) => self.look_up(id),
            Wanted::DevicesOf(user) => {
                self.all("device", |fields| fipple_callflow::user_of(fields) == user)
            }
            Wanted::Login(name) => self.all("device", |one| one["sip"]["username"] == **name),
            Wanted::Hotdesk(number) => self.all("user", |fields| {
                fields.get("hotdesk").is_some_and(|one| one["id"] == **number)
            }),
            Wanted::Listed(directory) => self.all("user", |fields| {
                fields.get("directories").is_some_and(|all| all.get(directory).is_some())
            }),
            Wanted::MailboxesOf(user) => all("vmbox", "owner_id", user),
            Wanted::MailboxesSharedWith(user) => {
                let mut found: Vec<_> = all("vmbox", "type", "vmbox");
                found.retain(|(id, it)| {
                    fipple_model::Mailbox::new(id, it).member_ids().any(|member| member == user)
                });
                found
            }
            Wanted::Mailbox(number) => all("vmbox", "mailbox", number),
            Wanted::MessagesOf(mailbox) => all("message", "mailbox_id", mailbox),
            Wanted::Sound(hash) | Wanted::HoldMusic(hash) => {
                vec![(format!("/recordings/{hash}.wav"), Fields::new())]
            }
            Wanted::Prompt(name) => all("media", "prompt_id", name),
            Wanted::Carriers => all("resource", "type", "resource"),
            // A document simulates a price list: its `tariffs` has the prices by number.
            Wanted::Tariffs(number) => {
                let lists = self.documents.iter().filter_map(|(id, one)| {
                    let tariff = json!({ "tariff": one.get("tariffs")?[number] });
                    Some((id.replace("acme", ""), tariff.as_object().unwrap().clone()))
                });
                lists.collect()
            }
            Wanted::Variable(name) => {
                let value = self.channel.get(name).filter(|value| !value.is_empty());
                value.map(|value| (value.clone(), Fields::new())).into_iter().collect()
            }
            Wanted::Ticket(wish) => vec![(wish.clone(), Fields::new())],
            Wanted::Conference(number) => {
                self.all("conference", |one| fipple_callflow::has_conference_number(one, number))
            }
            // `{"$sealed": "2468"}` stands for that PIN, and one without digits for a lost key.
            Wanted::Secret(sealed) => {
                let digits: String = sealed.chars().filter(char::is_ascii_digit).collect();
                (!digits.is_empty()).then(|| (digits, Default::default())).into_iter().collect()
            }
            // The documents of an ancestor have IDs such as `top/limits`.
            Wanted::Accounts => {
                let all = self.documents.iter().filter_map(|(id, one)| match id.as_str() {
                    "limits" | "fraud-alarm" => Some((format!("acme/{id}"), one.clone())),
                    _ if id == "acme" || id.contains('/') || one["type"] == "account" => {
                        Some((id.clone(), one.clone()))
                    }
                    _ => None,
                });
                all.collect()
            }
            Wanted::DefaultRoute => {
                self.all("callflow", |one| fipple_model::Callflow(one).has_number("no_match"))
            }
            Wanted::SiteEmergency(number) => {
                Vec::from_iter((number == "2222").then(|| (number.clone(), Fields::new())))
            }
            Wanted::Speaker if self.documents.contains_key("no-flite") => Vec::new(),
            Wanted::Speaker => vec![(FLITE.to_owned(), Fields::new())],
            Wanted::Speech(request) => self.render(request),
            Wanted::Ability(_) | Wanted::Transcript(_) | Wanted::Warnings(_) => Vec::new(),
            Wanted::Download(url) => {
                let name = url.rsplit('/').next().filter(|name| name.ends_with(".mp3"));
                Vec::from_iter(name.map(|name| (format!("/downloads/{name}"), Fields::new())))
            }
            // A document simulates a web server: it returns its `answer` if the request matches
            // `asked`.
            Wanted::Pivot(request) => {
                let request: Value = serde_json::from_str(request).unwrap();
                let servers =
                    self.documents.values().filter(|one| one.get("uri") == request.get("uri"));
                let answers = servers.map(|server| {
                    for (name, value) in server["asked"].as_object().unwrap() {
                        assert_eq!(request["fields"][name], *value, "{request}");
                    }
                    (String::new(), server["answer"].as_object().unwrap().clone())
                });
                answers.collect()
            }
            Wanted::Callflow(number) => {
                let routing = Routing::new(&self.account().timezone, self.of_type("callflow"));
                let selected = routing.select(number, false).into_iter();
                let found = selected.map(|found| found.callflow);
                found.map(|id| (id.clone(), self.documents[&id].clone())).collect()
            }
        }
    }

    /// The document `engine` simulates one: its files are named by their texts. If it `is_slow`,
    /// only the sentence that the caller waits for is ready.
    fn render(
        &self,
        SpeechRequest { utterance, pace, .. }: &SpeechRequest,
    ) -> Vec<(String, Fields)> {
        let Some(engine) = self.documents.get("engine") else { return Vec::new() };
        let (text, end) = match (engine.contains_key("is_slow"), pace) {
            (true, Pace::Ahead) => return vec![Default::default()],
            (true, Pace::Start) => utterance.sentences().remove(0),
            _ => (utterance.clone(), utterance.text.len()),
        };
        let end = json!({ "end": (end < utterance.text.len()).then_some(end) });
        let name = text.text.replace(' ', "_").replace('!', ".");
        vec![(format!("/{}/{name}", text.language), end.as_object().unwrap().clone())]
    }

    /// Decides once, as a node does.
    pub(crate) fn decide(
        &self,
        program: &Program,
        cursor: &Cursor,
        outcome: &Outcome,
        facts: &Facts,
    ) -> Decision {
        self.decide_with_facts(program, cursor, outcome, facts).0
    }

    /// Also returns the facts with what was looked up.
    pub(crate) fn decide_with_facts(
        &self,
        program: &Program,
        cursor: &Cursor,
        outcome: &Outcome,
        facts: &Facts,
    ) -> (Decision, Facts) {
        let mut facts = facts.clone();
        if !uses_variables(program, cursor) {
            facts.variables.clear();
        }
        for _ in 0..20 {
            let decision = next(program, cursor, outcome, &facts);
            let Then::Look(wanted) = &decision.then else { return (decision, facts) };
            facts.live.extend(wanted.iter().map(|one| (one.clone(), self.look(one))));
        }
        panic!("the engine keeps asking");
    }

    fn write(&mut self, write: &Write) {
        fn merge(old: &mut Fields, new: &Fields) {
            for (name, value) in new {
                match (old.get_mut(name), value) {
                    (_, Value::Null) => drop(old.remove(name)),
                    (Some(Value::Object(old)), Value::Object(new)) => merge(old, new),
                    _ => drop(old.insert(name.clone(), value.clone())),
                }
            }
        }
        if write.is_new {
            let mut fields = write.fields.as_object().unwrap().clone();
            if let Some(kind) = fields.remove("pvt_type") {
                fields.insert("type".to_owned(), kind);
            }
            self.documents.entry(write.document.clone()).or_insert(fields);
        } else if let Some(document) = self.documents.get_mut(&write.document) {
            merge(document, write.fields.as_object().unwrap());
        }
    }

    /// Runs a call to its end. `outcome` tells how each step ends.
    ///
    /// Before each step, the node dies: another one reads the program and the position from the
    /// switch, sees what the first one has written, and has to decide the same. So does a step that
    /// was planned with an earlier one.
    pub(crate) fn run(
        &mut self,
        program: &Program,
        route: Route,
        facts: &Facts,
        mut outcome: impl FnMut(usize, &Application) -> Outcome,
    ) -> Vec<Event> {
        let (mut facts, mut events) = (facts.clone(), Vec::new());
        let (mut cursor, mut last) = (Cursor::start("0a1b", route), Outcome::default());
        let (mut program, mut planned) = (program.clone(), VecDeque::new());
        for step in 1.. {
            assert!(step < 100, "the call does not end: {events:?}");
            facts.step = step;
            while let Then::Follow(first, route) =
                self.decide(&program, &cursor, &last, &facts).then
            {
                program = self.compile(&first.into(), &json!(program.patterns));
                cursor = Cursor::start("2c3d", route);
            }
            let (decision, looked_up) = self.decide_with_facts(&program, &cursor, &last, &facts);
            if let Some((application, position)) = planned.pop_front() {
                let then = Then::Run(application, position);
                assert_eq!(
                    decision,
                    Decision { writes: Vec::new(), then, passed: Vec::new() },
                    "as planned"
                );
            } else if let Then::Run(application, position) = decision.then.clone() {
                planned = planned_after(&program, &(application, position), &looked_up).into();
            }
            decision.writes.iter().for_each(|write| self.write(write));

            let program: Program =
                serde_json::from_str(&serde_json::to_string(&program).unwrap()).unwrap();
            let again = self.decide(&program, &cursor.to_string().parse().unwrap(), &last, &facts);
            assert_eq!(again, decision, "after a takeover");

            events.extend(decision.writes.into_iter().map(Event::Wrote));
            let (application, position) = match decision.then {
                Then::Run(application, position) => (application, position),
                Then::Route(route) => {
                    events.push(Event::Routed(route));
                    break;
                }
                Then::GiveUp => {
                    events.push(Event::GaveUp);
                    break;
                }
                Then::Look(_) | Then::Follow(..) => unreachable!(),
            };
            assert!(position.to_string().len() <= fipple_callflow::engine::CURSOR_MAX_BYTES);
            if application.name == "bridge" {
                let read = position.memory.parse::<usize>();
                assert!(read.is_ok(), "older nodes call everybody again: {position:?}");
            }
            let module = &program.nodes[position.node as usize].module;
            self.states.push(format!("{module} {:?}\n", position.memory));
            self.channel.extend(application.variables.iter().cloned());
            last = outcome(step as usize - 1, &application);
            if application.name == "playback" && !last.digits.is_empty() {
                self.channel.insert("playback_terminator_used".into(), last.digits.clone());
            } else if application.name == "read" {
                self.channel.remove("fipple_barge_in");
            }
            facts.interruption = Interruption::of_channel(&self.channel);
            facts.is_answered |= application.name == "answer" || last.was_answered();
            for (name, value) in &application.variables {
                if let Some(name) = name.strip_prefix(fipple_callflow::PREFIX) {
                    facts.variables.insert(name.to_owned(), value.clone());
                }
            }
            if application.name == "read"
                && let Some(name) = application.argument.split(' ').nth(3)
                && let Some(name) = name.strip_prefix(fipple_callflow::PREFIX)
            {
                facts.variables.insert(name.to_owned(), last.digits.clone());
            }
            let goes_on = application.argument.starts_with(fipple_callflow::STREAM_SCRIPT);
            let ends = application.name == "hangup" || last.was_answered() && !goes_on;
            events.push(Event::Ran(application));
            cursor = position;
            if ends {
                break;
            }
        }
        events
    }
}
