//! `receive_fax`: receives a fax, for a user and for email addresses.

use fipple_message::message;
use fipple_model::{List, view};

use super::{Module, Nature, Problem};
use crate::engine::{Application, Move, Node, Turn, states};
use crate::schema::{Category, Form, Kind, Preset, StepType, flag, id_of, list, object};
use crate::sound::folder;
use crate::text::is_plain;

/// The channel variable with the path of the fax, the ID of its user or `-`, and its addresses, all
/// separated by spaces. The record of the call has it, so a fax needs no node once it has begun.
pub const FAX: &str = "fipple_fax";

/// The most addresses. They travel with every event of the call.
const ADDRESSES_MAX: usize = 10;

/// Fax tones survive only G.711, so it wins over the caller's preference. The others are for
/// callers without it, which can still switch to T.38.
const CODECS: &str = "PCMA,PCMU,G729,G722,OPUS,GSM";

static ADDRESS: Kind = Kind::Text { min: 3, max: 254, form: Form::Email };

static RECEIVE_FAX_STEP: StepType = StepType {
    name: "receive_fax",
    label: "Receive a fax",
    about: "Receives a fax and hangs up",
    category: Category::Talk,
    settings: &[
        list("emails", "Email addresses that get it", "Up to ten recipients", &ADDRESS),
        id_of("owner_id", "Person", "The user who gets the fax", "user"),
        object(
            "media",
            "Media",
            "How the fax is carried",
            &[flag("fax_option", "T.38", "Whether to offer T.38").assumes(Preset::Flag(true))],
        ),
    ],
    branches: &[],
    keys: None,
};

view! {
    pub(super) struct Settings {
        owner_id: &'a str = "owner_id";
        emails: List<'a, &'a str> = "emails";
        offers_t38: bool = "media.fax_option" or true;
    }
}

states! {
    /// What the step has done last.
    enum State {
        Arrived = "",
        Answered = "answered",
        /// The folder exists.
        Ready = "ready",
        Done = "done",
    }
}

pub(super) struct ReceiveFax;

fn is_address(text: &str) -> bool {
    text.contains('@') && text.len() <= 254 && is_plain(text, "@.+-_'")
}

impl Module for ReceiveFax {
    fn declaration(&self) -> &'static StepType {
        &RECEIVE_FAX_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let path = folder(turn).filter(|_| is_plain(&turn.facts.call, "-"));
        let Some(folder) = path.map(|path| format!("{path}/faxes")) else { return Move::next() };
        match turn.state().unwrap_or(State::Done) {
            State::Arrived if !turn.facts.is_answered => {
                let answer = Application::new("answer", "")
                    .with("absolute_codec_string", CODECS)
                    .with("rtp_codec_negotiation", "greedy");
                Move::run(answer, State::Answered)
            }
            State::Arrived | State::Answered => {
                Move::run(Application::new("mkdir", folder), State::Ready)
            }
            State::Ready => {
                let path = format!("{folder}/{}.tif", turn.facts.call);
                let owner = Some(Settings(turn.data).owner_id()).filter(|id| is_plain(id, "-_."));
                let addresses = Settings(turn.data).emails().filter(|one| is_address(one));
                let words = [&path, owner.unwrap_or("-")].into_iter();
                let words: Vec<_> = words.chain(addresses.take(ADDRESSES_MAX)).collect();
                // If the carrier refuses T.38, the fax goes on as sound.
                let t38 = if Settings(turn.data).offers_t38() { "true" } else { "false" };
                let own = Some(&*turn.route.number).filter(|number| is_plain(number, "+"));
                let application = Application::new("rxfax", &*path)
                    .with(FAX, words.join(" "))
                    .with("fax_enable_t38", t38)
                    .with("fax_enable_t38_request", t38)
                    .with("fax_ident", own.unwrap_or_default());
                Move::run(application, State::Done)
            }
            State::Done => Move::HangUp("NORMAL_CLEARING".to_owned()),
        }
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        let mut all = Settings(&node.data).emails().enumerate();
        let wrong = all.any(|(count, one)| count == ADDRESSES_MAX || !is_address(one));
        wrong.then(|| ("data.emails", message!("must be up to {0} email addresses", ADDRESSES_MAX)))
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Ends
    }
}
