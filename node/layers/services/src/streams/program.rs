//! Opens the WebSocket to a program.

use std::io;
use std::time::Duration;

use fipple_base::external::{Problem, encrypt};
use fipple_cluster::net::BoxStream;
use fipple_twiml::signature;
use hyper::header::HeaderValue;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, WebSocketConfig};

use crate::runtime::outbox::Outbox;
use crate::runtime::web_client::request::target;
use crate::runtime::web_client::{Purpose, connect};

/// The header that proves to a program who calls, as at Twilio.
pub(super) const SIGNATURE: &str = "x-twilio-signature";

/// How long a program has to accept a connection. The caller hears nothing meanwhile.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a process that dies may take to close all its sockets.
const DYING: Duration = Duration::from_millis(100);

/// The longest message, in bytes: three minutes of sound.
const MESSAGE_MAX_BYTES: usize = 2 << 20;

pub(super) type Socket = WebSocketStream<BoxStream>;

/// tungstenite's own buffers of 128 KiB would cost 15 % of the time, and most of the memory.
pub(super) fn settings() -> WebSocketConfig {
    let most = Some(MESSAGE_MAX_BYTES);
    let settings = WebSocketConfig::default().max_message_size(most).max_frame_size(most);
    settings.read_buffer_size(4_096).write_buffer_size(0)
}

/// Whether a program that closes like this is done. Otherwise it has failed, or restarts.
pub(super) fn is_done(close: Option<&CloseFrame>) -> bool {
    close.is_none_or(|close| !matches!(u16::from(close.code), 1001 | 1006 | 1011..=1014))
}

/// Whether a program that has dropped its connection without closing it is done, as when a FastAPI
/// handler returns. It is if its server still listens: after a crash, `connect` fails.
pub(super) async fn has_returned(
    url: &str,
    connect: impl AsyncFnOnce(String) -> Result<BoxStream, Problem>,
) -> bool {
    let Ok((server, _)) = target(&url.replacen("ws", "http", 1)) else { return false };
    sleep(DYING).await;
    matches!(timeout(CONNECT_TIMEOUT, connect(server.address)).await, Ok(Ok(_)))
}

pub(super) fn purpose_of(account: &str) -> Purpose<'_> {
    if account.is_empty() { Purpose::Operator } else { Purpose::Stream(account) }
}

/// Connects for an account, if it may reach the address. `api_key_id` can be empty.
pub(super) async fn open_for(
    outbox: &Outbox,
    account: &str,
    (url, api_key_id): (&str, &str),
) -> Result<Socket, Problem> {
    let signature = match api_key_id {
        "" => None,
        id => Some(signature(&outbox.api_key(account, id).await?, url, &Default::default())),
    };
    let purpose = purpose_of(account);
    let signature = signature.and_then(|signature| signature.parse().ok());
    open(url, signature, async |server| connect(outbox, purpose, &server).await).await
}

/// `connect` gets `HOST:PORT`.
pub(super) async fn open(
    url: &str,
    signature: Option<HeaderValue>,
    connect: impl AsyncFnOnce(String) -> Result<BoxStream, Problem>,
) -> Result<Socket, Problem> {
    let (server, _) = target(&url.replacen("ws", "http", 1))?;
    let mut request = url.into_client_request().map_err(io::Error::other)?;
    request.headers_mut().extend(signature.map(|it| (SIGNATURE.parse().ok(), it)));
    let opening = async {
        let mut stream = connect(server.address).await?;
        if let Some(name) = &server.tls_name {
            stream = encrypt(stream, name).await?;
        }
        let opened = tokio_tungstenite::client_async_with_config(request, stream, Some(settings()));
        Ok(opened.await.map_err(io::Error::other)?.0)
    };
    timeout(CONNECT_TIMEOUT, opening).await.map_err(|_| Problem::TimedOut)?
}
