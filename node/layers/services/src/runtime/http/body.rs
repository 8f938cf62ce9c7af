//! Reads the JSON body of a request, `{"data": ...}`, with limits on its size and time.

use std::time::Duration;

use axum::BoxError;
use axum::body::{Body, Bytes};
use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use fipple_base::encoding::decode;
use fipple_base::progress::{Meter, unless_stalled};
use fipple_protocol::peer::{ChannelCommand, OriginateCommand};
use fipple_rest::administration::{
    MemberAction, NewToken, Resolution, SwitchApiCommand, ZoneChange,
};
use fipple_rest::operator::NewSwitch;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::error::Category;
use tokio::time::sleep;

use super::outcome::Failure;

/// The longest body of a request, in bytes. Commands have a few hundred bytes; a long originate
/// string has a few KiB.
pub const API_BODY_MAX_BYTES: usize = 1024 * 1024;

/// How long a request's body may go without progress.
pub const API_BODY_READ_TIMEOUT: Duration = Duration::from_secs(10);

/// The fewest bytes a second with which an upload keeps its place while others wait.
const UPLOAD_PACE_MIN: u64 = 100_000;

/// Over how long that is measured.
const UPLOAD_PACE_INTERVAL: Duration = Duration::from_secs(3);

/// What a request can have in `data`.
pub trait RequestData: DeserializeOwned {
    /// A valid body, for error messages.
    const EXAMPLE: &'static str;
}

impl RequestData for fipple_rest::Fields {
    const EXAMPLE: &'static str = r#"{"data":{"name":"Reception","numbers":["100"]}}"#;
}

impl RequestData for ChannelCommand {
    const EXAMPLE: &'static str =
        r#"{"data":{"action":"play","file":"tone_stream://%(500,0,440)"}}"#;
}

impl RequestData for OriginateCommand {
    const EXAMPLE: &'static str = r#"{"data":{"endpoint":"user/1001","flow":"welcome"}}"#;
}

impl RequestData for SwitchApiCommand {
    const EXAMPLE: &'static str = r#"{"data":{"command":"sofia status"}}"#;
}

impl RequestData for MemberAction {
    const EXAMPLE: &'static str = r#"{"data":{"action":"revoke"}}"#;
}

impl RequestData for NewToken {
    const EXAMPLE: &'static str =
        r#"{"data":{"ttl_seconds":3600,"uses":1,"role":"edge","zone":"west"}}"#;
}

impl RequestData for Resolution {
    const EXAMPLE: &'static str = concat!(
        r#"{"data":{"index":"number","value":"100","#,
        r#""database":"account.1","document":"reception"}}"#
    );
}

/// Extracts `data` from the body. Ignores the media type, because the API takes only JSON.
pub struct Data<T>(pub T);

impl<T: RequestData, S: Send + Sync> FromRequest<S> for Data<T> {
    type Rejection = Failure;

    async fn from_request(request: Request, _state: &S) -> Result<Self, Failure> {
        let body = read(request).await?;
        parse(&body).map(Self)
    }
}

/// Reads the whole body, unless it is too long or too slow.
pub async fn read(request: Request) -> Result<Bytes, Failure> {
    read_up_to(API_BODY_MAX_BYTES, request).await
}

/// [`read`], with another limit.
pub async fn read_up_to(max_bytes: usize, request: Request) -> Result<Bytes, Failure> {
    read_within(API_BODY_READ_TIMEOUT, max_bytes, request, &Meter::default()).await
}

/// Reads a file. While `is_wanted` says that others wait, it has to keep up [`UPLOAD_PACE_MIN`].
pub async fn read_file(
    timeout: Duration,
    max_bytes: usize,
    request: Request,
    is_wanted: impl Fn() -> bool,
) -> Result<Vec<u8>, Failure> {
    let meter = Meter::default();
    let falls_behind = async {
        loop {
            let before = meter.bytes();
            sleep(UPLOAD_PACE_INTERVAL).await;
            let pace = (meter.bytes() - before) / UPLOAD_PACE_INTERVAL.as_secs();
            if pace < UPLOAD_PACE_MIN && is_wanted() {
                return;
            }
        }
    };
    tokio::select! {
        biased;
        file = read_within(timeout, max_bytes, request, &meter) => Ok(file?.into()),
        () = falls_behind => {
            let message = format!(
                "The file came at less than {} KB/s while other uploads waited. Try again later, \
                 or over a faster line.",
                UPLOAD_PACE_MIN / 1_000
            );
            Err(Failure::new(StatusCode::REQUEST_TIMEOUT, "body_too_slow", message))
        }
    }
}

/// [`read`], with other limits.
async fn read_within(
    timeout: Duration,
    max_bytes: usize,
    request: Request,
    meter: &Meter,
) -> Result<Bytes, Failure> {
    let reading = collect(request.into_body(), max_bytes, meter);
    match unless_stalled(timeout, &|| meter.progress(), reading).await {
        Some(Ok(body)) => Ok(body),
        Some(Err(error)) if error.is::<LengthLimitError>() => {
            let message = format!("The body is longer than {max_bytes} bytes.");
            Err(Failure::new(StatusCode::PAYLOAD_TOO_LARGE, "body_too_large", message))
        }
        Some(Err(error)) => {
            let message = format!("The connection failed before the body was complete: {error}.");
            Err(Failure::new(StatusCode::BAD_REQUEST, "body_incomplete", message))
        }
        None => {
            let message = "The body has stalled, or arrives at less than 64 kbit/s.".to_owned();
            Err(Failure::new(StatusCode::REQUEST_TIMEOUT, "body_too_slow", message))
        }
    }
}

/// Unlike axum's `to_bytes`, it never holds a large file twice.
async fn collect(body: Body, max_bytes: usize, meter: &Meter) -> Result<Bytes, BoxError> {
    let (mut body, mut bytes) = (Limited::new(body, max_bytes), Vec::new());
    while let Some(frame) = body.frame().await {
        let data = frame?.into_data().unwrap_or_default();
        meter.add(data.len());
        bytes.extend_from_slice(&data);
    }
    Ok(bytes.into())
}

/// The text of a body. Programs on Windows send a byte order mark.
pub fn text(body: &[u8]) -> Result<String, Failure> {
    // gzip, zlib and zstd.
    let is_compressed = [&b"\x1f\x8b"[..], b"\x78\x9c", b"\x28\xb5\x2f\xfd"];
    if is_compressed.iter().any(|start| body.starts_with(start)) {
        let message = "The body is compressed: send it without compression.".to_owned();
        return Err(Failure::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "body_compressed", message));
    }
    let decoded = match body {
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => Err("it is in UTF-16. Send it as UTF-8".to_owned()),
        _ => decode(body),
    };
    decoded.map_err(|problem| {
        let message = format!("The body cannot be read: {problem}.");
        Failure::new(StatusCode::BAD_REQUEST, "body_not_utf8", message)
    })
}

fn parse<T: RequestData>(body: &[u8]) -> Result<T, Failure> {
    /// Ignores unknown fields next to `data`: clients written for Kazoo send some.
    #[derive(Deserialize)]
    struct Body<T> {
        data: T,
    }
    serde_json::from_str::<Body<T>>(&text(body)?).map(|body| body.data).map_err(|error| {
        let (code, problem) = match error.classify() {
            Category::Data => ("invalid_request", "The body does not fit this request"),
            Category::Syntax | Category::Eof | Category::Io => {
                ("invalid_json", "The body is not valid JSON")
            }
        };
        let message = format!("{problem}: {error}. Example: {}", T::EXAMPLE);
        Failure::new(StatusCode::BAD_REQUEST, code, message)
    })
}

impl RequestData for NewSwitch {
    const EXAMPLE: &'static str =
        r#"{"data":{"name":"fs2","address":"10.0.0.9:8021","password":"secret"}}"#;
}

impl RequestData for ZoneChange {
    const EXAMPLE: &'static str = r#"{"data":{"add":["Office"]}}"#;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_upload_loses_its_place_only_if_others_wait() {
        let upload = async |bytes_a_second: usize, is_wanted: bool| {
            let pieces = futures_util::stream::unfold(0, move |second| async move {
                sleep(Duration::from_millis(900)).await;
                let piece = Ok::<_, std::io::Error>(vec![0; bytes_a_second]);
                (second < 10).then_some((piece, second + 1))
            });
            let request = Request::new(Body::from_stream(pieces));
            let file = read_file(Duration::from_secs(60), usize::MAX, request, || is_wanted).await;
            file.map(|file| file.len()).map_err(|failure| failure.code)
        };
        assert_eq!(upload(1_000, false).await, Ok(10_000));
        assert_eq!(upload(1_000, true).await, Err("body_too_slow"));
        assert_eq!(upload(200_000, true).await, Ok(2_000_000));
    }

    #[tokio::test(start_paused = true)]
    async fn a_body_may_take_long_as_long_as_it_makes_progress() {
        for (bytes_a_second, expected) in [(30_000, Ok(900_000)), (100, Err("body_too_slow"))] {
            let pieces = futures_util::stream::unfold(0, move |second| async move {
                sleep(Duration::from_secs(1)).await;
                let piece = Ok::<_, std::io::Error>(vec![0; bytes_a_second]);
                (second < 30).then_some((piece, second + 1))
            });
            let body = read(Request::new(Body::from_stream(pieces))).await;
            assert_eq!(body.map(|body| body.len()).map_err(|failure| failure.code), expected);
        }
    }

    #[test]
    fn the_examples_are_valid() {
        assert!(parse::<ChannelCommand>(ChannelCommand::EXAMPLE.as_bytes()).is_ok());
        assert!(parse::<OriginateCommand>(OriginateCommand::EXAMPLE.as_bytes()).is_ok());
        assert!(parse::<SwitchApiCommand>(SwitchApiCommand::EXAMPLE.as_bytes()).is_ok());
    }

    #[test]
    fn a_body_is_read_in_the_encodings_of_windows() {
        let example = SwitchApiCommand::EXAMPLE;
        let marked = [b"\xef\xbb\xbf", example.as_bytes()].concat();
        assert!(parse::<SwitchApiCommand>(&marked).is_ok());
        for (body, cause) in [
            (&b"\x1f\x8b\x08"[..], "compress"),
            (b"{\"Caf\xe9\"", "UTF-8"),
            (b"\xff\xfe{\0", "UTF-16"),
        ] {
            let error = format!("{:?}", parse::<SwitchApiCommand>(body).err());
            assert!(error.contains(cause), "{error}");
        }
    }

    #[test]
    fn errors_name_the_place_and_the_valid_values() {
        let error = |body: &str| parse::<ChannelCommand>(body.as_bytes()).unwrap_err();
        let syntax = error("{\"data\":{\n\"action\" \"play\"}}");
        assert_eq!(syntax.code, "invalid_json");
        assert!(syntax.message.contains("line 2 column 10"), "{}", syntax.message);
        for body in ["", "{\"data\":"] {
            assert_eq!(error(body).code, "invalid_json", "{body}");
        }
        let unknown = error(r#"{"data":{"action":"dance"}}"#);
        assert_eq!(unknown.code, "invalid_request");
        for word in [
            "dance", "answer", "hangup", "park", "play", "transfer", "bridge", "set", "execute",
            "break",
        ] {
            assert!(unknown.message.contains(&format!("`{word}`")), "{}", unknown.message);
        }
        let missing = error(r#"{"data":{"action":"play"}}"#);
        assert!(missing.message.contains("missing field `file`"), "{}", missing.message);
        let mistyped = error(r#"{"data":{"action":"play","file":"a","flie":"b"}}"#);
        assert!(mistyped.message.contains("`flie`"), "{}", mistyped.message);
        let without_data = error(r#"{"action":"play","file":"a"}"#);
        assert!(without_data.message.contains("missing field `data`"), "{}", without_data.message);
    }
}
