//! Checks the values of a step's settings, also inside lists. A module takes a value that it cannot
//! read for a missing one, so nobody would notice the mistake.

use fipple_model::fields::{flag, list, number, text};
use fipple_model::{Endpoint, Fields};
use serde_json::Value;

use crate::modules::{MEMBER_TYPE, twiml_problem};
use crate::schema::{Effect, Field, Form, Kind, StepType, Target, Writer};
use crate::time::is_timezone;

/// The first required setting that a step lacks.
pub(super) fn missing_setting(declared: &StepType, data: &Fields) -> Option<String> {
    let field = declared.fields().find(|it| it.is_required && written(data, it).is_none())?;
    let name = field.name;
    Some(match (field.link.map(|link| link.target), field.kind) {
        (Some(Target::Document(kind)), _) => format!("it names no {kind}: set `{name}`"),
        (_, Kind::Word(words)) => format!("set `{name}` to one of {}", words.join(", ")),
        _ => format!("set `{name}`"),
    })
}

/// What is wrong with the settings that a step has, and what to do.
pub(super) fn wrong_settings(declared: &StepType, data: &Fields) -> Vec<String> {
    let module = declared.name;
    let wrong = data.keys().filter_map(|name| match declared.setting(name) {
        Some(field) if field.effect == Effect::Ignored => {
            Some(format!("`{name}` has no effect in fipple: remove it"))
        }
        Some(field) if field.writer != Writer::Node => wrong_value(data, field),
        _ => Some(format!("`{module}` has no setting `{name}`: correct its name, or remove it")),
    });
    let mut texts: Vec<_> = wrong.collect();
    let Some(Kind::List(Kind::Object(fields))) = declared.setting("endpoints").map(|it| it.kind)
    else {
        return texts;
    };
    for (place, member) in members(data) {
        let Some(member) = member.as_object() else {
            texts.push(format!("member {place}: write it as an object with `id`"));
            continue;
        };
        let wrong =
            member.keys().filter_map(|name| match fields.iter().find(|it| it.name == name) {
                Some(field) => wrong_value(member, field),
                None => Some(format!("members have no setting `{name}`: remove it")),
            });
        let all = missing_id(member).into_iter().chain(wrong);
        texts.extend(all.map(|text| format!("member {place}: {text}")));
    }
    texts
}

/// Why a member of a group in these settings can never ring, if there is such a member.
pub fn silent_member(data: &Fields) -> Option<String> {
    members(data).find_map(|(place, member)| {
        let member = member.as_object().cloned().unwrap_or_default();
        let why = missing_id(&member).or_else(|| wrong_value(&member, &MEMBER_TYPE))?;
        Some(format!("member {place}: {why}"))
    })
}

/// Why a step can never work, whatever documents the account has.
pub fn useless_step(module: &str, data: &Fields) -> Option<String> {
    silent_member(data).or_else(|| twiml_problem(data).filter(|_| module == "pivot"))
}

/// With their places, from 1.
fn members(data: &Fields) -> impl Iterator<Item = (usize, &Value)> {
    (1..).zip(list(data, "endpoints"))
}

fn missing_id(member: &Fields) -> Option<String> {
    Endpoint(member).id().is_empty().then(|| "it names nobody: set `id`".to_owned())
}

/// Forms send null or an empty string for a field that was left blank.
fn written<'a>(data: &'a Fields, field: &Field) -> Option<&'a Value> {
    data.get(field.name).filter(|value| !value.is_null() && **value != "")
}

fn wrong_value(data: &Fields, field: &Field) -> Option<String> {
    // A secret may be sealed, and must not be printed.
    let (name, value) = (field.name, written(data, field).filter(|_| !field.is_secret)?);
    let wanted = match field.kind {
        Kind::Word(words) if !words.contains(&text(data, name)) => {
            format!("one of {}", words.join(", "))
        }
        Kind::Integer { .. } if number(data, name).is_none() => "a whole number".into(),
        Kind::Flag if flag(data, name).is_none() => "true or false".into(),
        Kind::List(_) if !value.is_array() => "a list".into(),
        Kind::Text { form: Form::Timezone, .. } if !is_timezone(text(data, name)) => {
            "a time zone, such as Europe/Vienna".into()
        }
        Kind::Text { .. } if !value.is_string() => "a text in quotes".into(),
        _ => return None,
    };
    Some(format!("`{name}` is {value}: set it to {wanted}"))
}
