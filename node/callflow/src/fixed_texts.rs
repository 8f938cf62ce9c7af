//! The texts that can be rendered before any call needs them.

use std::collections::BTreeSet;

use fipple_model::{Callflow, Device, Document, Fields, Mailbox, Media, Queue};

use crate::engine::{Node, Program};
use crate::language::{DEFAULT_LANGUAGE, Language, Sentence, language_tag};
use crate::modules::step_text;
use crate::prompts::{switch_texts, utterance};
use crate::speech::Utterance;

/// A mailbox seldom has more new messages. Larger counts are rendered during the call.
const COUNTS_MAX: u64 = 9;

/// Each takes about 120 prompts, and users can choose their own.
const LANGUAGES_MAX: usize = 8;

/// How many steps of a pivot's response are searched for texts: a minute or two of the call.
const STEPS_AHEAD: usize = 8;

/// Collects an account's fixed texts from its documents.
#[derive(Debug)]
pub struct FixedTexts {
    /// The account's.
    language: String,
    /// Those that its users and devices have chosen.
    other_languages: BTreeSet<String>,
    own: BTreeSet<Utterance>,
    prompts: BTreeSet<Utterance>,
    has_positions: bool,
}

impl FixedTexts {
    /// The types of the documents to [add](Self::add).
    pub const KINDS: [&str; 6] = ["callflow", "device", "media", "queue", "user", "vmbox"];

    /// For an account with this language.
    pub fn new(language: Option<&str>) -> Self {
        let language = language.and_then(language_tag);
        let language = language.unwrap_or_else(|| DEFAULT_LANGUAGE.to_owned());
        let (other_languages, own, prompts) = Default::default();
        Self { language, other_languages, own, prompts, has_positions: false }
    }

    /// Adds the texts of a document.
    pub fn add(&mut self, document: &Fields) {
        let usual = Some(self.language.as_str());
        match Document(document).kind() {
            "callflow" => {
                let mut steps = Vec::from_iter(Callflow(document).first_step());
                while let Some(step) = steps.pop() {
                    self.own.extend(step_text(step.module(), step.data().0, usual));
                    steps.extend(step.children().map(|(_, child)| child));
                }
            }
            "media" => self.own.extend(Utterance::of_media(Media(document), usual)),
            "queue" => self.has_positions |= Queue(document).announces_position(),
            "vmbox" => {
                let absent = Sentence::Absent(Mailbox::new("", document).number());
                self.prompts.extend(utterance(absent, &self.language));
            }
            "device" | "user" if self.other_languages.len() < LANGUAGES_MAX => {
                let tag = Device::new("", document).settings().language().and_then(language_tag);
                self.other_languages.extend(tag.filter(|tag| Language::of(tag).is_some()));
            }
            _ => {}
        }
    }

    /// The texts that the account has written.
    pub fn own(&self) -> &BTreeSet<Utterance> {
        &self.own
    }

    /// The account's own texts, and then fipple's prompts. English ones are only worth rendering
    /// with a `good_voice`, because stock files say nearly the same.
    pub fn finish(self, good_voice: bool) -> Vec<Utterance> {
        let mut all = Vec::from_iter(self.own);
        all.extend(switch_texts(Some(&self.language), self.has_positions));
        let others = self.other_languages.iter().filter(|tag| **tag != self.language);
        for tag in [&self.language].into_iter().chain(others) {
            let Some(language) = Language::of(tag).filter(|it| good_voice || !it.is_english())
            else {
                continue;
            };
            let keys = "0123456789*#".split_inclusive(|_| true).map(Sentence::Characters);
            let counts = (1..=COUNTS_MAX)
                .flat_map(|it| [Sentence::NewMessages(it), Sentence::SavedMessages(it)]);
            let sentences = language.prompts().map(Sentence::Prompt).chain(keys).chain(counts);
            all.extend(sentences.filter_map(|it| utterance(it, tag)));
        }
        all.extend(self.prompts);
        let mut seen = BTreeSet::new();
        all.retain(|one| seen.insert(one.clone()));
        all
    }
}

/// The texts of the steps that follow one, whatever the caller does.
pub fn texts_after(program: &Program, node: u32) -> Vec<Utterance> {
    let next = |node: &&Node| program.nodes.get(node.child("_")? as usize);
    let steps = std::iter::successors(program.nodes.get(node as usize), next);
    let usual = program.account.view().settings().language();
    let steps = steps.skip(1).take(STEPS_AHEAD).filter(|step| step.module == "tts");
    steps.filter_map(|step| step_text(&step.module, &step.data, usual)).collect()
}
