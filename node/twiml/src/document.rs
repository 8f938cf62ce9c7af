//! Reads a response, and links its steps.

use fipple_message::{Message, message};
use fipple_model::Fields;
use roxmltree::Document;
use serde_json::{Value, json};
use url::Url;

use crate::element::{Element, Warnings, short};
use crate::repeats::{Repeat, unrolled};
use crate::verbs;

/// The most steps of one response. Each nests in the one before it, and so takes some stack.
pub(crate) const STEPS_MAX: usize = 200;

/// The most elements in a response. The XML reader recurses into each that is open.
const ELEMENTS_MAX: usize = 500;

/// The most attributes, and the most namespaces among them. The XML reader compares each attribute
/// with all others of its element, and copies all namespaces into each element that adds one.
const ATTRIBUTES_MAX: usize = 10 * ELEMENTS_MAX;
const NAMESPACES_MAX: usize = ELEMENTS_MAX;

/// As long as a pivot can wait, in milliseconds. Twilio waits for 15 s.
const TIMEOUT_MS: u64 = 10_000;

/// What a response's steps take over from its request.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// Where it comes from; none for TwiML in a REST request.
    pub url: Option<&'a Url>,
    /// The account's ID.
    pub account: &'a str,
    /// The account's SIP realm.
    pub realm: &'a str,
    /// The API key that signs further requests; empty for none.
    pub api_key_id: &'a str,
    /// See [`cookies`](crate::cookies).
    pub cookies: &'a Fields,
}

/// The steps for a response.
#[derive(Clone, Debug, PartialEq)]
pub struct Translation {
    /// The first step, with the others below it; empty if the call ends.
    pub first: Fields,
    /// What has no effect, each with its element. A feature that is left out has none.
    pub warnings: Vec<(String, Message)>,
}

/// A step that is not linked yet.
#[derive(Clone)]
pub(crate) struct Step {
    pub(crate) module: &'static str,
    data: Value,
    then: Then,
    /// Children beside those that `then` gives it.
    branches: Fields,
    pub(crate) repeat: Option<Repeat>,
}

/// Where a step leads.
#[derive(Clone)]
enum Then {
    Next,
    /// To this request. Only the named branch, if any, leads to the next verb.
    Request(Box<Step>, Option<&'static str>),
    Nowhere,
}

impl Step {
    /// Settings that are null are left out.
    pub(crate) fn new(module: &'static str, mut data: Value) -> Self {
        data.as_object_mut().into_iter().for_each(|all| all.retain(|_, value| !value.is_null()));
        Self { module, data, then: Then::Next, branches: Fields::new(), repeat: None }
    }

    /// No verb after it runs.
    pub(crate) fn last(self) -> Self {
        Self { then: Then::Nowhere, ..self }
    }

    /// It continues with `action`, or else with the next verb by the branch `otherwise`.
    pub(crate) fn before(self, action: Self, otherwise: Option<&'static str>) -> Self {
        Self { then: Then::Request(Box::new(action), otherwise), ..self }
    }

    pub(crate) fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.data[name] = value.into();
        self
    }

    pub(crate) fn with_branch(mut self, name: String, steps: Vec<Self>) -> Self {
        self.branches.extend(chain(steps, None).map(|first| (name, first.into())));
        self
    }

    fn is_last(&self) -> bool {
        matches!(self.then, Then::Nowhere | Then::Request(_, None))
    }

    fn linked(self, next: Option<Fields>) -> Fields {
        let children = match self.then {
            Then::Next => vec![("_", next)],
            Then::Request(action, otherwise) => {
                // Without its branch, a call would take the one to the action.
                let end = || Self::new("noop", json!({})).linked(None);
                let otherwise = otherwise.map(|branch| (branch, Some(next.unwrap_or_else(end))));
                [("_", Some(action.linked(None)))].into_iter().chain(otherwise).collect()
            }
            Then::Nowhere => Vec::new(),
        };
        let children = children.into_iter().filter_map(|(key, it)| Some((key.into(), it?.into())));
        Fields::from_iter([
            ("module".to_owned(), self.module.into()),
            ("data".to_owned(), self.data),
            ("children".to_owned(), Fields::from_iter(children.chain(self.branches)).into()),
        ])
    }
}

/// The first of these steps, with the others and then `rest` below it.
pub(crate) fn chain(steps: Vec<Step>, rest: Option<Fields>) -> Option<Fields> {
    steps.into_iter().rev().fold(rest, |next, step| Some(step.linked(next)))
}

impl Context<'_> {
    /// The step that requests TwiML from a URL, as an application's REST request names it.
    pub fn pivot(self, url: &str, method: &str) -> Fields {
        self.step_for(url, method).linked(None)
    }

    /// The step that plays the audio at a URL.
    pub fn play(self, url: &str) -> Fields {
        Step::new("play", json!({ "id": url, "terminators": [] })).linked(None)
    }

    fn step_for(self, url: &str, method: &str) -> Step {
        Step::new("pivot", self.server(url, method)).last()
    }

    /// The settings of a pivot.
    pub(crate) fn server(self, url: &str, method: &str) -> Value {
        json!({
            "voice_url": url,
            "method": method,
            "req_format": "twiml",
            "req_timeout_ms": TIMEOUT_MS,
            "api_key_id": Some(self.api_key_id).filter(|id| !id.is_empty()),
            "pvt_cookies": Some(self.cookies).filter(|jar| !jar.is_empty()),
        })
    }

    /// The request to `url` with the element's `method`. An empty URL is that of the response.
    pub(crate) fn request(self, element: &Element<'_>, url: &str) -> Result<Step, Message> {
        Ok(self.step_for(self.resolve(element, url)?.as_str(), element.method("method")))
    }

    /// The URL in an attribute that the call can do without. A wrong one is a warning.
    pub(crate) fn callback(self, element: &Element<'_>, name: &'static str) -> Option<String> {
        element.parsed(name, |url| self.resolve(element, url).ok()).map(String::from)
    }

    pub(crate) fn resolve(self, element: &Element<'_>, written: &str) -> Result<Url, Message> {
        let url = Url::options().base_url(self.url).parse(written).ok();
        let url = url.filter(|url| ["http", "https"].contains(&url.scheme()));
        url.ok_or_else(|| element.lacks("an HTTP or HTTPS URL"))
    }
}

fn too_long() -> Message {
    message!("the response has more than {0} steps: use <Redirect>", STEPS_MAX)
}

/// Reads a response, whose root is then `<Response>`.
pub(crate) fn parse(xml: &str) -> Result<Document<'_>, Message> {
    let xml = xml.trim_start_matches('\u{feff}').trim();
    if xml.split('<').skip(1).filter(|tag| !tag.starts_with('/')).count() > ELEMENTS_MAX {
        return Err(too_long());
    }
    let unreadable =
        |why: &dyn ToString| message!("the response is not TwiML: {0}", why.to_string());
    if xml.matches('=').count() > ATTRIBUTES_MAX || xml.matches("xmlns").count() > NAMESPACES_MAX {
        return Err(unreadable(&"too many attributes"));
    }
    let document = Document::parse(xml).map_err(|error| unreadable(&short(&error.to_string())))?;
    match document.root_element().tag_name().name() {
        "Response" => Ok(document),
        other => Err(unreadable(&format_args!("<{}>", short(other)))),
    }
}

/// Translates a response.
///
/// # Errors
/// If it is no TwiML, or the call cannot do without something that fipple lacks. None of it runs
/// then.
pub fn translate(xml: &str, context: Context<'_>) -> Result<Translation, Message> {
    let document = parse(xml)?;
    let warnings = Warnings::default();
    let mut steps = Vec::new();
    let mut is_ringing = true;
    for (index, verb) in Element::new(document.root_element(), &warnings).children().enumerate() {
        let own = verbs::steps(&verb, context)?;
        if let Some(first) = own.first().filter(|_| is_ringing) {
            let answer = Answer::of(&verb, index == 0, first);
            steps.extend((answer == Answer::Before).then(|| Step::new("answer", json!({}))));
            is_ringing = answer == Answer::Later;
        }
        steps.extend(own);
        if steps.len() > STEPS_MAX {
            return Err(too_long());
        } else if steps.last().is_some_and(Step::is_last) {
            break;
        }
    }
    let first = chain(unrolled(steps).ok_or_else(too_long)?, None);
    Ok(Translation { first: first.unwrap_or_default(), warnings: warnings.take() })
}

/// When a verb answers a call that still rings.
#[derive(PartialEq, Eq)]
enum Answer {
    Before,
    /// Its first step does, once its audio is ready or the called party has answered.
    Itself,
    Later,
}

impl Answer {
    /// Only `<Reject>` refuses a call: a carrier would try a refused one again.
    fn of(verb: &Element<'_>, is_first: bool, step: &Step) -> Self {
        match (verb.name(), step.module) {
            ("Reject" | "Redirect" | "Start", _) => Self::Later,
            ("Pause", _) if is_first => Self::Later,
            ("Dial", _) if verb.node().attribute("answerOnBridge").is_some_and(is_true) => {
                Self::Itself
            }
            (_, "tts" | "play" | "collect_dtmf" | "record_caller" | "send_dtmf" | "stream") => {
                Self::Itself
            }
            _ => Self::Before,
        }
    }
}

fn is_true(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}
