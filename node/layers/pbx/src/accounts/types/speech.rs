//! Speech services.

use fipple_callflow::schema::{
    Field, Form, Kind, Preset, Unit, advice, flag, formed, integer, map, text_of,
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

/// The fields of the cluster's service. An account has all but the last.
pub(crate) static SERVICE_FIELDS: [Field; 10] = [
    formed(
        "url",
        "URL of the service",
        "The base URL of an OpenAI-compatible service, such as https://speech.example/v1",
        0,
        2048,
        Form::Url,
    )
    .advised(advice::service_url),
    text_of("api_key", "API key", "It is sent to this URL only", 0, 1024).secret(),
    MODEL,
    VOICE,
    MALE_VOICE,
    map("languages", "Voices by language", "What differs for a language such as de", &VOICES)
        .advised(advice::language),
    integer("timeout_ms", "Timeout", "How long a caller waits for a sentence", 500, 10_000)
        .unit(Unit::Milliseconds)
        .assumes(Preset::Integer(2_000)),
    flag("transcribe", "Transcribe voicemail", "Whether the service gets each new message"),
    text_of("transcription_model", "Transcription model", "The model for voicemail", 0, 128)
        .assumes(Preset::Word("whisper-1")),
    integer(
        "characters_per_hour",
        "Characters per hour",
        "How much one account may have each node send to the service",
        0,
        100_000_000,
    )
    .assumes(Preset::Integer(200_000)),
];

pub(super) const SPEECH_SETTINGS: Type = Type {
    naming: Naming::Single(SPEECH),
    ..kind(
        (SPEECH, "speech"),
        ("the speech settings", "speech settings"),
        "The account's own speech service, or its voices at the operator's",
        SERVICE_FIELDS.split_at(SERVICE_FIELDS.len() - 1).0,
        &[],
    )
};
