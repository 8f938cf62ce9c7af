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
    /// What has no effect, each with its element.
    pub warnings: Vec<(String, Message)>,
}

/// A step that is not linked yet.
#[derive(Clone)]
pub(crate) struct Step {
    module: &'static str,
    data: Value,
    then: Then,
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
        Self { module, data, then: Then::Next, repeat: None }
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

    fn is_last(&self) -> bool {
        matches!(self.then, Then::Nowhere | Then::Request(_, None))
    }

    fn linked(self, next: Option<Fields>) -> Fields {
        let children = match self.then {
            Then::Next => vec![("_", next)],
            Then::Request(action, otherwise) => {
                // Without its branch, a call would take the one to the action.
                let end = || Self::new("hangup", json!({})).linked(None);
                let otherwise = otherwise.map(|branch| (branch, Some(next.unwrap_or_else(end))));
                [("_", Some(action.linked(None)))].into_iter().chain(otherwise).collect()
            }
            Then::Nowhere => Vec::new(),
        };
        let children = children.into_iter().filter_map(|(key, it)| Some((key.into(), it?.into())));
        Fields::from_iter([
            ("module".to_owned(), self.module.into()),
            ("data".to_owned(), self.data),
            ("children".to_owned(), Fields::from_iter(children).into()),
        ])
    }
}

impl Context<'_> {
    /// The step that requests TwiML from a URL, as an application's REST request names it.
    pub fn pivot(self, url: &str, method: &str) -> Fields {
        self.step_for(url, method).linked(None)
    }

    fn step_for(self, url: &str, method: &str) -> Step {
        let data = json!({
            "voice_url": url,
            "method": method,
            "req_format": "twiml",
            "req_timeout_ms": TIMEOUT_MS,
            "api_key_id": Some(self.api_key_id).filter(|id| !id.is_empty()),
            "pvt_cookies": Some(self.cookies).filter(|jar| !jar.is_empty()),
        });
        Step::new("pivot", data).last()
    }

    /// The request to `url` with the element's `method`. An empty URL is that of the response.
    pub(crate) fn request(self, element: &Element<'_>, url: &str) -> Result<Step, Message> {
        let known = |it: &str| ["get", "post"].into_iter().find(|own| own.eq_ignore_ascii_case(it));
        let method = element.parsed("method", known).unwrap_or("post");
        Ok(self.step_for(self.resolve(element, url)?.as_str(), method))
    }

    pub(crate) fn resolve(self, element: &Element<'_>, written: &str) -> Result<Url, Message> {
        let url = Url::options().base_url(self.url).parse(written).ok();
        let url = url.filter(|url| ["http", "https"].contains(&url.scheme()));
        url.ok_or_else(|| element.lacks("an HTTP or HTTPS URL"))
    }
}

/// Translates a response.
///
/// # Errors
/// If it is no TwiML, or asks for something that fipple cannot do. None of it runs then.
pub fn translate(xml: &str, context: Context<'_>) -> Result<Translation, Message> {
    let xml = xml.trim_start_matches('\u{feff}').trim();
    let too_long = || message!("the response has more than {0} steps: use <Redirect>", STEPS_MAX);
    if xml.split('<').skip(1).filter(|tag| !tag.starts_with('/')).count() > ELEMENTS_MAX {
        return Err(too_long());
    }
    let unreadable =
        |why: &dyn ToString| message!("the response is not TwiML: {0}", why.to_string());
    if xml.matches('=').count() > ATTRIBUTES_MAX || xml.matches("xmlns").count() > NAMESPACES_MAX {
        return Err(unreadable(&"too many attributes"));
    }
    let document = Document::parse(xml).map_err(|error| unreadable(&short(&error.to_string())))?;
    let warnings = Warnings::default();
    let root = Element::new(document.root_element(), &warnings);
    if root.name() != "Response" {
        return Err(unreadable(&format_args!("<{}>", short(root.name()))));
    }
    let mut steps = Vec::new();
    for verb in root.children() {
        steps.extend(verbs::steps(&verb, context, steps.is_empty())?);
        if steps.len() > STEPS_MAX {
            return Err(too_long());
        } else if steps.last().is_some_and(Step::is_last) {
            break;
        }
    }
    let steps = unrolled(steps).ok_or_else(too_long)?;
    let first = steps.into_iter().rev().fold(None, |next, step| Some(step.linked(next)));
    Ok(Translation { first: first.unwrap_or_default(), warnings: warnings.take() })
}
