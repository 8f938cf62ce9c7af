//! Compares one value with its declared kind.

use fipple_message::{Message, message};
use serde_json::{Map, Value, json};

use super::check::Usable;
use super::{Field, Form, Kind, STEP};
use crate::number::country_of;
use crate::{REGIONS, is_date, is_timezone};

/// What Monster UI writes for "the time zone of the account".
pub const INHERIT: &str = "inherit";

/// Corrects the types of values: web forms and spreadsheets send `"20"`, `20.0` or `"true"`.
pub fn correct(fields: &[Field], document: &mut Map<String, Value>) {
    for field in fields.iter().filter(|field| field.is_strict()) {
        if let Some(value) = document.get_mut(field.name) {
            correct_value(&field.kind, value);
        }
    }
}

pub(super) fn correct_value(kind: &Kind, value: &mut Value) {
    let meant = match (kind, &mut *value) {
        (Kind::Integer { .. }, Value::String(text)) => {
            text.trim().parse::<i64>().ok().map(Value::from)
        }
        (Kind::Integer { .. }, Value::Number(number)) => {
            let whole = number.as_f64().filter(|number| number.fract() == 0.0);
            // Larger numbers are not exact.
            let whole = whole.filter(|number| number.abs() < 9e15 && !value.is_i64());
            whole.map(|number| Value::from(number as i64))
        }
        (Kind::Amount, Value::String(text)) => text.trim().parse::<f64>().ok().map(Value::from),
        (Kind::Flag, Value::String(text)) => {
            text.trim().to_ascii_lowercase().parse::<bool>().ok().map(Value::from)
        }
        (Kind::Text { .. }, Value::Number(number)) => Some(Value::from(number.to_string())),
        (Kind::Object(fields), Value::Object(inner)) => {
            correct(fields, inner);
            None
        }
        (Kind::Map(kind), Value::Object(inner)) => {
            inner.values_mut().for_each(|value| correct_value(kind, value));
            None
        }
        (Kind::List(kind), Value::Array(elements)) => {
            elements.iter_mut().for_each(|element| correct_value(kind, element));
            None
        }
        (Kind::Step, Value::Object(step)) => {
            correct(&STEP, step);
            if let Some(children) = step.get_mut("children") {
                correct_value(&Kind::Map(&Kind::Step), children);
            }
            None
        }
        _ => None,
    };
    // A number that is not finite becomes null.
    if let Some(meant) = meant.filter(|meant| !meant.is_null()) {
        *value = meant;
    }
}

/// The rule that a value breaks, the message, and what the rule requires. It does not look inside
/// objects and lists.
pub(super) fn fault(
    kind: &Kind,
    value: &Value,
    usable: Usable,
) -> Option<(&'static str, Message, Value)> {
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
        Kind::Text { form, .. } if !(is_usable(form, text) && usable(form, text)) => {
            ("format", form.problem(), Value::Null)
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
        Form::Timezone => is_timezone(text) || text == INHERIT,
        Form::Country => country_of(text) == text,
        Form::Region => text.is_empty() || REGIONS.iter().any(|(code, _)| *code == text),
        Form::Date => is_date(text),
        Form::Time => text.contains(':') && text.parse::<jiff::civil::Time>().is_ok(),
        // The switch would take what follows `@` for the realm.
        Form::SipUsername => !text.contains('@') && !text.ends_with('.'),
        _ => true,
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
