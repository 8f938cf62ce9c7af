//! How the number of a request and a body share a message.
//!
//! A new protocol uses [`Envelope::cbor`] or [`Envelope::json`]. The other layouts are what
//! released nodes send and expect.

use minicbor::{Decode, Decoder, Encode, Encoder};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};

const CBOR_NULL: &[u8] = &[0xf6];

/// The wire format of a protocol's requests, or of its responses.
pub struct Envelope<Body> {
    pub(super) layout: Layout,
    /// Takes the number too, which one layout has among the body's sorted fields.
    pub(super) encode: fn(&Body, u64) -> Vec<u8>,
    pub(super) decode: fn(&[u8]) -> Option<Body>,
}

impl<Body: Serialize + DeserializeOwned> Envelope<Body> {
    /// `{"NAME":[NUMBER,BODY]}`
    pub const fn json(name: &'static str) -> Self {
        let layout = Layout::Json(name, JsonShape::Pair);
        Self { layout, encode: Self::to_json, decode: Self::from_json }
    }

    /// `{"NAME":{"number":NUMBER,FIELDS}}`, for a struct.
    pub const fn json_fields(name: &'static str) -> Self {
        let layout = Layout::Json(name, JsonShape::Fields);
        Self { layout, encode: Self::to_json_fields, decode: Self::from_json }
    }

    fn to_json(body: &Body, _number: u64) -> Vec<u8> {
        json!(body).to_string().into_bytes()
    }

    fn to_json_fields(body: &Body, number: u64) -> Vec<u8> {
        with_number(json!(body), number)
    }

    fn from_json(bytes: &[u8]) -> Option<Body> {
        serde_json::from_slice(bytes).ok()
    }
}

impl Envelope<()> {
    /// `{"NAME":NUMBER}`
    pub const fn json_without_body(name: &'static str) -> Self {
        let layout = Layout::Json(name, JsonShape::Number);
        Self { layout, encode: |(), _| Vec::new(), decode: |_| Some(()) }
    }
}

impl<Body: Encode<()> + for<'bytes> Decode<'bytes, ()>> Envelope<Body> {
    /// `[VARIANT,[NUMBER,BODY]]`
    pub const fn cbor(variant: u8) -> Self {
        Self::cbor_as(variant, CborShape::Pair)
    }

    /// `[VARIANT,[NUMBER,FIELDS]]`, for a struct.
    pub const fn cbor_fields(variant: u8) -> Self {
        Self::cbor_as(variant, CborShape::Fields)
    }

    /// `[VARIANT,[[NUMBER,FIELDS]]]`, for a struct.
    pub const fn cbor_nested_fields(variant: u8) -> Self {
        Self::cbor_as(variant, CborShape::NestedFields)
    }

    const fn cbor_as(variant: u8, shape: CborShape) -> Self {
        let layout = Layout::Cbor(variant, shape);
        Self { layout, encode: Self::to_cbor, decode: Self::from_cbor }
    }

    fn to_cbor(body: &Body, _number: u64) -> Vec<u8> {
        let mut bytes = Vec::new();
        let _infallible = minicbor::encode(body, &mut bytes);
        bytes
    }

    fn from_cbor(bytes: &[u8]) -> Option<Body> {
        minicbor::decode(bytes).ok()
    }
}

fn with_number(mut fields: Value, number: u64) -> Vec<u8> {
    if let Some(fields) = fields.as_object_mut() {
        fields.insert("number".to_owned(), number.into());
    }
    fields.to_string().into_bytes()
}

/// A variant of an enum, as serde or minicbor would write it.
#[derive(Clone, Copy)]
pub(super) enum Layout {
    Json(&'static str, JsonShape),
    Cbor(u8, CborShape),
}

#[derive(Clone, Copy)]
pub(super) enum JsonShape {
    Pair,
    Fields,
    Number,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum CborShape {
    Pair,
    Fields,
    NestedFields,
}

impl Layout {
    /// What every message in this layout starts with.
    fn head(self) -> Vec<u8> {
        match self {
            Self::Json(name, _) => format!("{{\"{name}\":").into_bytes(),
            Self::Cbor(variant, _) => {
                let mut head = Vec::new();
                let mut encoder = Encoder::new(&mut head);
                let _infallible = encoder.array(2).and_then(|encoder| encoder.u8(variant));
                head
            }
        }
    }

    pub(super) fn covers(self, message: &[u8]) -> bool {
        message.starts_with(&self.head())
    }

    /// Appends a body in its envelope to a message.
    pub(super) fn seal(self, number: u64, body: &[u8], message: &mut Vec<u8>) {
        message.extend(self.head());
        match self {
            Self::Json(_, shape) => {
                let (before, after) = match shape {
                    JsonShape::Pair => (format!("[{number},"), "]}"),
                    JsonShape::Fields => (String::new(), "}"),
                    JsonShape::Number => (number.to_string(), "}"),
                };
                for part in [before.as_bytes(), body, after.as_bytes()] {
                    message.extend_from_slice(part);
                }
            }
            Self::Cbor(_, shape) => {
                let (count, fields) = match shape {
                    // minicbor leaves out a last field that is `None`.
                    CborShape::Pair if body == CBOR_NULL => (0, &[][..]),
                    CborShape::Pair => (1, body),
                    CborShape::Fields | CborShape::NestedFields => {
                        split_array(body).unwrap_or_default()
                    }
                };
                if shape == CborShape::NestedFields {
                    message.extend(array_head(1));
                }
                message.extend(array_head(count + 1));
                let _infallible = minicbor::encode(number, &mut *message);
                message.extend_from_slice(fields);
            }
        }
    }

    /// The number and the body of a message; none if it is in another layout, or damaged.
    pub(super) fn open(self, message: &[u8]) -> Option<(u64, Vec<u8>)> {
        let content = message.strip_prefix(self.head().as_slice())?;
        match self {
            Self::Json(_, shape) => open_json(shape, content.strip_suffix(b"}")?),
            Self::Cbor(_, shape) => open_cbor(shape, content),
        }
    }
}

fn open_json(shape: JsonShape, content: &[u8]) -> Option<(u64, Vec<u8>)> {
    #[derive(Deserialize)]
    struct Numbered {
        number: u64,
    }
    match shape {
        JsonShape::Pair => {
            let (number, body): (u64, &RawValue) = serde_json::from_slice(content).ok()?;
            Some((number, body.get().as_bytes().to_vec()))
        }
        JsonShape::Fields => {
            let Numbered { number } = serde_json::from_slice(content).ok()?;
            Some((number, content.to_vec()))
        }
        JsonShape::Number => Some((serde_json::from_slice(content).ok()?, Vec::new())),
    }
}

fn open_cbor(shape: CborShape, mut content: &[u8]) -> Option<(u64, Vec<u8>)> {
    if shape == CborShape::NestedFields {
        content = split_array(content)?.1;
    }
    let (length, items) = split_array(content)?;
    let count = length.checked_sub(1)?;
    let mut decoder = Decoder::new(items);
    let number = decoder.u64().ok()?;
    let fields = items.get(decoder.position()..)?;
    let body = match shape {
        CborShape::Pair if count == 0 => CBOR_NULL.to_vec(),
        CborShape::Pair => fields.to_vec(),
        CborShape::Fields | CborShape::NestedFields => [&array_head(count), fields].concat(),
    };
    Some((number, body))
}

fn array_head(length: u64) -> Vec<u8> {
    let mut head = Vec::new();
    let _infallible = Encoder::new(&mut head).array(length).map(drop);
    head
}

/// The length of a CBOR array, and the bytes of its items.
fn split_array(bytes: &[u8]) -> Option<(u64, &[u8])> {
    let mut decoder = Decoder::new(bytes);
    let length = decoder.array().ok()??;
    Some((length, bytes.get(decoder.position()..)?))
}
