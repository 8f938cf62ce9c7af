//! Reads the TwiML with which an application replies to a text message.

use fipple_message::Message;

use crate::dial::e164;
use crate::document::{Context, parse};
use crate::element::{Element, Warnings};

/// How many messages one response can send. Each costs the account money.
const REPLIES_MAX: usize = 10;

/// A `<Message>`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Reply {
    /// By default the sender of the message that has arrived.
    pub to: Option<String>,
    /// By default its recipient.
    pub from: Option<String>,
    /// The text.
    pub body: String,
    /// Gets its later states.
    pub status_url: Option<String>,
}

/// What a response asks for.
#[derive(Debug, Default, PartialEq)]
pub struct Response {
    /// In their order.
    pub replies: Vec<Reply>,
    /// The URL and the method of a request that follows.
    pub redirect: Option<(String, &'static str)>,
    /// What has no effect.
    pub warnings: Vec<Message>,
}

/// Reads a response.
///
/// # Errors
/// If it is no TwiML.
pub fn read(xml: &str, context: Context<'_>) -> Result<Response, Message> {
    let document = parse(xml)?;
    let warnings = Warnings::default();
    let mut response = Response::default();
    for verb in Element::new(document.root_element(), &warnings).children() {
        match verb.name() {
            "Message" | "Sms" if response.replies.len() < REPLIES_MAX => {
                response.replies.push(reply(&verb, context));
            }
            "Redirect" => {
                let url = context.resolve(&verb, &verb.text())?;
                response.redirect = Some((url.into(), verb.method("method")));
                break;
            }
            _ => {
                verb.leave_out(verb.unsupported());
                continue;
            }
        }
        verb.finish()?;
    }
    response.replies.retain(|reply| !reply.body.is_empty());
    response.warnings = warnings.take().into_iter().map(|(_, why)| why).collect();
    Ok(response)
}

fn reply(verb: &Element<'_>, context: Context<'_>) -> Reply {
    let mut body = verb.text();
    for noun in verb.children() {
        match noun.name() {
            "Body" => body += &noun.text(),
            _ => noun.leave_out(noun.unsupported()),
        }
    }
    verb.parsed("method", |method| method.eq_ignore_ascii_case("post").then_some(()));
    let action = context.callback(verb, "action");
    Reply {
        to: verb.filled("to").map(e164),
        from: verb.filled("from").map(e164),
        body,
        status_url: context.callback(verb, "statusCallback").or(action),
    }
}
