//! Checks one value against its declared kind.

use fipple_base::email_address::is_address;
use fipple_base::hex::mac;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_base::problems::UNUSABLE;
use fipple_callflow::number::country_of;
use fipple_callflow::schema::{Form, Kind};
use fipple_callflow::{REGIONS, is_date, is_timezone};
use serde_json::{Value, json};

use crate::accounts::validation::INHERIT;

/// The rule that a value breaks, the message, and what the rule requires. It does not look inside
/// objects and lists.
pub(super) fn fault(kind: &Kind, value: &Value) -> Option<(&'static str, Message, Value)> {
    let is_fraction = matches!(kind, Kind::Integer { .. }) && value.is_f64();
    if is_fraction || !kind.has_type_of(value) {
        let wanted = type_of(kind);
        return Some(("type", message!("must be of type {0}", wanted), json!(wanted)));
    }
    let (text, number) = (value.as_str().unwrap_or_default(), value.as_i64().unwrap_or(i64::MAX));
    let length = text.chars().count();
    Some(match *kind {
        Kind::Text { min: 1, .. } if length == 0 => {
            ("minLength", "must not be empty".into(), json!(1))
        }
        Kind::Text { min, .. } if length < min => {
            ("minLength", message!("must have at least {0} characters", min), json!(min))
        }
        Kind::Text { max, .. } if length > max => {
            ("maxLength", message!("must have at most {0} characters", max), json!(max))
        }
        Kind::Text { form, .. } if !form.fits(text) => {
            ("pattern", form.problem(), json!(form.pattern()))
        }
        Kind::Text { form, .. } if !is_usable(form, text) => {
            (UNUSABLE, form.problem(), Value::Null)
        }
        Kind::Word(words) if !words.contains(&text) => {
            ("enum", message!("must be one of {0}", words.join(", ")), json!(words))
        }
        Kind::Integer { min, .. } if number < min => {
            ("minimum", message!("must be at least {0}", min), json!(min))
        }
        Kind::Integer { max, .. } if number > max => {
            ("maximum", message!("must be at most {0}", max), json!(max))
        }
        Kind::Amount if value.as_f64().is_none_or(|amount| amount < 0.0) => {
            ("minimum", "must be at least 0".into(), json!(0))
        }
        _ => return None,
    })
}

/// Whether such a text can have an effect. Only new values have to, because older documents and
/// imports have others.
fn is_usable(form: Form, text: &str) -> bool {
    match form {
        Form::Email => is_address(text),
        Form::Timezone => is_timezone(text) || text == INHERIT,
        Form::Country => country_of(text) == text,
        Form::Region => text.is_empty() || REGIONS.iter().any(|(code, _)| *code == text),
        Form::Date => is_date(text),
        Form::Time => text.contains(':') && text.parse::<jiff::civil::Time>().is_ok(),
        // The switch would take what follows `@` for the realm.
        Form::SipUsername => !text.contains('@') && !text.ends_with('.'),
        Form::Mac => text.is_empty() || mac(text).is_some(),
        Form::Free | Form::Realm | Form::Username | Form::Url | Form::WebSocket | Form::Network => {
            true
        }
    }
}

const fn type_of(kind: &Kind) -> &'static str {
    match kind {
        Kind::Text { .. } | Kind::Word(_) => "string",
        Kind::Integer { .. } => "integer",
        Kind::Amount => "number",
        Kind::Flag => "boolean",
        Kind::Object(_) | Kind::Map(_) | Kind::Step => "object",
        Kind::List(_) => "array",
        Kind::Either(_) | Kind::Any => "any",
    }
}
