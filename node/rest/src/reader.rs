//! Reads a response from a node of any release.
//!
//! Unlike `serde_json::from_value`, it takes a missing or null field as empty, and names the field
//! that it cannot read. It also passes a struct its fields in order, so the code that serde derives
//! for matching names stays out of the binary. That rules out `#[serde(alias)]`, and
//! `#[serde(default = "...")]` has no effect.

use std::{fmt, slice};

use serde::de::value::{MapDeserializer, StrDeserializer};
use serde::de::{self, DeserializeSeed, IntoDeserializer, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};
use serde_json::Value;

/// Reads a response, or a part of one.
///
/// # Errors
/// If a field has another type than expected.
pub fn read<'a, T: Deserialize<'a>>(response: &'a Value) -> Result<T, Unreadable> {
    T::deserialize(Reader(response))
}

/// Why a response cannot be read.
#[derive(Debug)]
pub struct Unreadable(Box<str>);

impl Unreadable {
    fn within(self, field: &str) -> Self {
        Self(format!("{field}: {self}").into())
    }
}

impl fmt::Display for Unreadable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl std::error::Error for Unreadable {}

impl de::Error for Unreadable {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self(message.to_string().into())
    }
}

#[derive(Clone, Copy)]
struct Reader<'a>(&'a Value);

impl Reader<'_> {
    /// `found` is `None` if the value is not what was `expected`. Null counts as empty.
    fn or_empty<T: Default>(self, found: Option<T>, expected: &str) -> Result<T, Unreadable> {
        found.or_else(|| self.0.is_null().then(T::default)).ok_or_else(|| self.is_not(expected))
    }

    fn is_not(self, expected: &str) -> Unreadable {
        let found = match self.0 {
            Value::String(_) => "a string".to_owned(),
            Value::Array(_) => "an array".to_owned(),
            Value::Object(_) => "an object".to_owned(),
            scalar => scalar.to_string(),
        };
        Unreadable(format!("expected {expected}, found {found}").into())
    }
}

macro_rules! scalars {
    ($expected:literal, $get:ident, $visit:ident: $($method:ident)+) => {$(
        fn $method<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Unreadable> {
            visitor.$visit(self.or_empty(self.0.$get(), $expected)?)
        }
    )+};
}

impl<'a> Deserializer<'a> for Reader<'a> {
    type Error = Unreadable;

    scalars!("a boolean", as_bool, visit_bool: deserialize_bool);
    scalars!("a string", as_str, visit_borrowed_str: deserialize_str deserialize_string);
    scalars!("a number", as_f64, visit_f64: deserialize_f32 deserialize_f64);
    scalars!("an integer", as_i64, visit_i64:
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64);
    scalars!("an unsigned integer", as_u64, visit_u64:
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64);

    forward_to_deserialize_any! {
        <V: Visitor<'a>>
        char bytes byte_buf unit unit_struct tuple_struct identifier ignored_any
    }

    fn deserialize_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        self.0.deserialize_any(visitor).map_err(de::Error::custom)
    }

    fn deserialize_option<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'a>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, Unreadable> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        let elements = self.or_empty(self.0.as_array().map(Vec::as_slice), "an array")?;
        visitor.visit_seq(Elements(elements.iter()))
    }

    fn deserialize_tuple<V: Visitor<'a>>(
        self,
        _length: usize,
        visitor: V,
    ) -> Result<V::Value, Unreadable> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_map<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        let entries = self.or_empty(self.0.as_object().map(Some), "an object")?;
        let entries = entries.into_iter().flatten();
        visitor.visit_map(MapDeserializer::new(entries.map(entry)))
    }

    fn deserialize_struct<V: Visitor<'a>>(
        self,
        _name: &'static str,
        names: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Unreadable> {
        self.or_empty(self.0.is_object().then_some(()), "an object")?;
        visitor.visit_seq(Fields { object: self.0, names: names.iter() })
    }

    fn deserialize_enum<V: Visitor<'a>>(
        self,
        _name: &'static str,
        _variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Unreadable> {
        visitor.visit_enum(StrDeserializer::new(self.or_empty(self.0.as_str(), "a string")?))
    }
}

fn entry<'a>((key, value): (&'a String, &'a Value)) -> (&'a str, Reader<'a>) {
    (key, Reader(value))
}

impl<'a> IntoDeserializer<'a, Unreadable> for Reader<'a> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

struct Elements<'a>(slice::Iter<'a, Value>);

impl<'a> SeqAccess<'a> for Elements<'a> {
    type Error = Unreadable;

    fn next_element_seed<S: DeserializeSeed<'a>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Unreadable> {
        self.0.next().map(|element| seed.deserialize(Reader(element))).transpose()
    }
}

/// An object's values, in the order of a struct's fields.
struct Fields<'a> {
    object: &'a Value,
    names: slice::Iter<'static, &'static str>,
}

impl<'a> SeqAccess<'a> for Fields<'a> {
    type Error = Unreadable;

    fn next_element_seed<S: DeserializeSeed<'a>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Unreadable> {
        let Some(name) = self.names.next() else { return Ok(None) };
        seed.deserialize(Reader(&self.object[name])).map(Some).map_err(|error| error.within(name))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::*;

    #[derive(Debug, Default, PartialEq, Deserialize)]
    struct Trunk {
        #[serde(rename = "type")]
        kind: String,
        #[serde(skip)]
        is_selected: bool,
        port: u16,
        skew_ms: Option<i64>,
        rates: BTreeMap<String, f64>,
        standby: Vec<Trunk>,
        custom: Value,
    }

    #[test]
    fn missing_fields_are_empty_and_unknown_ones_are_ignored() {
        let sent = json!({
            "added_later": [1], "custom": { "a": [null] }, "port": 5060, "rates": { "49": 2 },
            "skew_ms": -3, "standby": [{}, { "port": null }], "type": "sip",
        });
        let expected = Trunk {
            kind: "sip".into(),
            is_selected: false,
            port: 5060,
            skew_ms: Some(-3),
            rates: [("49".into(), 2.0)].into(),
            standby: vec![Trunk::default(), Trunk::default()],
            custom: json!({ "a": [null] }),
        };
        assert_eq!(read::<Trunk>(&sent).unwrap(), expected);
    }

    #[test]
    fn a_field_of_the_wrong_type_is_named() {
        let error = |sent| read::<Trunk>(&sent).unwrap_err().to_string();
        assert_eq!(
            error(json!({ "standby": [{ "port": "5060" }] })),
            "standby: port: expected an unsigned integer, found a string"
        );
        assert!(error(json!({ "port": 70_000 })).starts_with("port: invalid value"));
        assert_eq!(error(json!(["sip"])), "expected an object, found an array");
    }
}
