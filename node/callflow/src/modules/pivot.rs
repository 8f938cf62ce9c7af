//! `pivot`: asks a web server what the call does next.

use fipple_message::message;
use fipple_model::{Step, view, words};
use serde_json::json;

use super::play::apologize;
use super::{Module, Problem, record_for_twiml};
use crate::application::{Callback, Occasion, Request, Server};
use crate::engine::{Application, Fields, Move, Node, Turn, Wanted, states};
use crate::schema::{
    Branch, Category, Field, Form, Preset, StepType, THEN, Unit, flag, formed, id_of, ignored,
    integer, word,
};

/// How long the server may take, in milliseconds: as in Kazoo, and at most. The caller hears
/// nothing meanwhile.
const TIMEOUT_MS: u64 = 5_000;
const TIMEOUT_MAX_MS: u64 = 10_000;

const STATUS_URL: Field =
    formed("status_url", "Status URL", "Gets a POST when the call has ended", 8, 2048, Form::Url);

static PIVOT_STEP: StepType = StepType {
    name: "pivot",
    label: "Ask a web server (Pivot)",
    about: "Continues with the steps that your server returns",
    category: Category::Branch,
    settings: &[
        formed("voice_url", "URL", "The URL to request", 8, 2048, Form::Url).required(),
        word(
            "method",
            "HTTP method",
            "How the call's fields are sent. By default GET, and POST for TwiML",
            &["get", "post", "GET", "POST"],
        )
        .labeled(&["GET", "POST", "", ""]),
        word("req_body_format", "Format", "The body of a POST", &BodyFormat::WORDS)
            .labeled(&["As a web form", "JSON"])
            .assumes(Preset::Word("form")),
        integer(
            "req_timeout_ms",
            "Timeout",
            "How long the server may take",
            1,
            TIMEOUT_MAX_MS as i64,
        )
        .unit(Unit::Milliseconds)
        .assumes(Preset::Integer(TIMEOUT_MS as i64)),
        word("req_format", "Response format", "What the server is written for", &Dialect::WORDS)
            .labeled(&["Callflow steps", "TwiML"])
            .assumes(Preset::Word("kazoo")),
        id_of("api_key_id", "API key", "The key that signs the request", "api_key"),
        STATUS_URL,
        formed("sms_url", "SMS URL", "Gets the number's texts, as from Twilio", 8, 2048, Form::Url),
        flag(
            "after_hangup",
            "Report a hangup",
            "Whether to send the request even if the caller hangs up in the `dial`, `conference` \
             or `record_caller` just before it",
        ),
        ignored("cdr_url"),
        ignored("custom_request_headers"),
        ignored("debug"),
        ignored("req_timeout"),
    ],
    branches: &[Branch { key: "_", label: "The request fails" }],
    keys: None,
};

view! {
    pub(super) struct Settings {
        url: &'a str = "voice_url";
        method: &'a str = "method";
        body_format: BodyFormat = "req_body_format" or BodyFormat::Form;
        dialect: Dialect = "req_format" or Dialect::Kazoo;
        timeout_ms: u64 = "req_timeout_ms" or TIMEOUT_MS;
        api_key_id: &'a str = "api_key_id";
        status_url: Option<&'a str> = "status_url";
        sms_url: Option<&'a str> = "sms_url";
        follows_hangup: bool = "after_hangup";
    }
}

words! {
    pub(super) enum BodyFormat {
        Form = "form",
        Json = "json",
    }
}

words! {
    pub(super) enum Dialect {
        Kazoo = "kazoo",
        Twiml = "twiml",
    }
}

states! {
    /// What the step has done last.
    enum State {
        Ready = "ask",
        /// The request has failed, and the call is answered for the apology.
        Failed = "failed",
    }
}

pub(super) struct Pivot;

impl Module for Pivot {
    fn declaration(&self) -> &'static StepType {
        &PIVOT_STEP
    }

    /// The request is a decision of its own, so that the switch knows that a node has the call.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let server = server(turn.data);
        if turn.is_in(State::Failed) {
            return apologize(turn);
        } else if turn.is_first() {
            let status = Settings(turn.data).status_url().map(|url| {
                let request = Server { url, is_post: true, ..server }.request(turn);
                Callback::new(request, &[Occasion::Completed]).variable(&turn.facts.call)
            });
            return Move::run(Application::new("eval", "").with_all(status), State::Ready);
        }
        let request = json!(server.full_request(turn)).to_string();
        // The server is asked once, so it has to wait for the complete request.
        if turn.lacks_facts() {
            return Move::next();
        }
        match turn.look(Wanted::Pivot(request)).first() {
            Some((_, step)) if step.is_empty() => Move::HangUp("NORMAL_CLEARING".to_owned()),
            Some((_, step)) => Move::FollowApplication(step.clone()),
            None if server.is_twiml && turn.node.children.is_empty() => {
                Move::run(Application::new("answer", ""), State::Failed)
            }
            None => Move::Failed("NORMAL_TEMPORARY_FAILURE".to_owned()),
        }
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        let settings = Settings(&node.data);
        let why = message!("has no effect: TwiML servers get a web form");
        let is_ignored =
            settings.dialect() == Dialect::Twiml && settings.body_format() == BodyFormat::Json;
        is_ignored.then_some(("data.req_body_format", why))
    }
}

/// Whether a member without [`application`](crate::application) would mishandle these settings.
pub(super) fn is_recent(data: &Fields) -> bool {
    let settings = Settings(data);
    settings.dialect() == Dialect::Twiml
        || !settings.api_key_id().is_empty()
        || settings.status_url().is_some()
        || settings.follows_hangup()
}

pub(super) fn server(data: &Fields) -> Server<'_> {
    let settings = Settings(data);
    let is_twiml = settings.dialect() == Dialect::Twiml;
    Server {
        url: settings.url(),
        is_post: match settings.method() {
            "" => is_twiml,
            method => method.eq_ignore_ascii_case("post"),
        },
        is_json: settings.body_format() == BodyFormat::Json,
        is_twiml,
        api_key_id: settings.api_key_id(),
        timeout_ms: settings.timeout_ms().min(TIMEOUT_MAX_MS),
        data,
    }
}

/// The request, without its fields, for a text message to a callflow with this first step. None
/// unless a pivot on its usual way has an `sms_url`.
pub fn message_request(first: Step<'_>) -> Option<Request> {
    let steps = std::iter::successors(Some(first), |step| step.next());
    let mut pivots = steps.filter(|step| step.module() == PIVOT_STEP.name);
    pivots.find_map(|pivot| {
        let settings = Settings(pivot.data().0);
        let is_get = settings.method().eq_ignore_ascii_case("get");
        Some(Request {
            uri: settings.sms_url().filter(|url| !url.is_empty())?.to_owned(),
            http_verb: if is_get { "get" } else { "post" }.to_owned(),
            is_twiml: true,
            api_key_id: settings.api_key_id().to_owned(),
            ..Request::default()
        })
    })
}

/// What to send in place of the next step, if the call ends during the one that is decided.
pub(super) fn after_hangup(turn: &Turn<'_>) -> Option<Callback> {
    let after = |node: &Node| turn.program.nodes.get(*node.children.get(THEN[0].key)? as usize);
    let mut next = after(turn.node)?;
    if record_for_twiml::is_wanted(&next.data) {
        next = after(next)?;
    }
    let is_wanted = next.module == PIVOT_STEP.name && Settings(&next.data).follows_hangup();
    is_wanted.then(|| Callback::action(server(&next.data).request(turn), turn.facts.step))
}
