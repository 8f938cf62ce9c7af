//! Speech services.

use fipple_callflow::schema::{
    Field, Form, Kind, Preset, Unit, advice, flag, formed, integer, map, object, text_of,
};

use super::{Naming, SPEECH, Type, kind};

const MODEL: Field = text_of("model", "Speech model", "By default tts-1", 0, 128);
const VOICE: Field =
    text_of("voice", "Voice", "The service's name for it; by default alloy", 0, 128);
const MALE_VOICE: Field = text_of(
    "male_voice",
    "Male voice",
    "For texts that ask for one. By default the other voice, or onyx",
    0,
    128,
);

static VOICES: Kind = Kind::Object(&[MODEL, VOICE, MALE_VOICE]);

const URL: Field = formed(
    "url",
    "URL of the service",
    "The base URL of an OpenAI-compatible service, such as https://speech.example/v1",
    0,
    2048,
    Form::Url,
)
.advised(advice::service_url);
const API_KEY: Field =
    text_of("api_key", "API key", "It is sent to this URL only", 0, 1024).secret();

/// How many of the last fields are allowances, which only the operator sets.
const ALLOWANCES: usize = 2;

/// The fields of the cluster's services.
pub(crate) static SERVICE_FIELDS: [Field; 12] = [
    URL,
    API_KEY,
    MODEL,
    VOICE,
    MALE_VOICE,
    map("languages", "Voices by language", "What differs for a language such as de", &VOICES)
        .advised(advice::language),
    integer("timeout_ms", "Timeout", "How long a caller waits for a sentence", 500, 10_000)
        .unit(Unit::Milliseconds)
        .assumes(Preset::Integer(2_000)),
    flag("transcribe", "Transcribe voicemail", "Whether the service gets each new message"),
    object(
        "transcription_service",
        "Transcription service",
        "A separate service for voicemail. Without one, the speech service transcribes",
        &[URL, API_KEY],
    ),
    text_of(
        "transcription_model",
        "Transcription model",
        "By default gpt-transcribe at OpenAI, and whisper-1 elsewhere",
        0,
        128,
    ),
    integer(
        "characters_per_hour",
        "Characters per hour",
        "How much text a top-level account and its sub-accounts may have each node send",
        0,
        100_000_000,
    )
    .assumes(Preset::Integer(200_000)),
    integer(
        "transcription_minutes_per_hour",
        "Transcription minutes per hour",
        "How much voicemail a top-level account and its sub-accounts may have each node send",
        0,
        1_000_000,
    )
    .assumes(Preset::Integer(600)),
];

pub(super) const SPEECH_SETTINGS: Type = Type {
    naming: Naming::Single(SPEECH),
    ..kind(
        (SPEECH, "speech"),
        ("the speech settings", "speech settings"),
        "The account's own speech service, or its voices at the operator's",
        SERVICE_FIELDS.split_at(SERVICE_FIELDS.len() - ALLOWANCES).0,
        &[],
    )
};
