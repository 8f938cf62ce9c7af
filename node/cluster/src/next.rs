//! A made-up later version of the peer protocol, which uses every extension point. It lets tests
//! upgrade and downgrade a cluster node by node.
//!
//! A node speaks it if its process has called [`allow`], and its data directory has a file `speaks`
//! with the number of a version. CI checks that a release does not contain [`MARK`].

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use fipple_protocol::peer::{ProbeMessage, Response, StreamKind, WireVersions, write_frame};
use minicbor::Encode;

use super::connection::Connection;
use crate::net::Host;
use crate::peers::QUIC_HANDSHAKE_TIMEOUT;

/// A marker present in exactly those binaries that can speak the later version.
pub const MARK: &str = "fipple-that-speaks-a-later-version";

/// Holds the version that a node speaks instead of its own.
const VERSION_FILE: &str = "speaks";

/// A tag, for messages and everything else, that no real version uses.
const UNKNOWN: u8 = 0x7e;

/// What a later version may say on the control stream.
#[derive(Encode)]
enum LaterMessage {
    /// A well-formed request for an unknown operation.
    #[n(1)]
    Request {
        #[n(0)]
        id: u32,
        #[n(1)]
        request: LaterRequest,
    },
    /// An unknown kind of message.
    #[n(100)]
    Rumour(#[n(0)] String),
}

#[derive(Encode)]
enum LaterRequest {
    #[n(100)]
    Greet(#[n(0)] String),
}

static IS_ALLOWED: AtomicBool = AtomicBool::new(cfg!(test));

/// Lets this process's nodes speak the later version.
pub fn allow() {
    IS_ALLOWED.store(true, Ordering::Relaxed);
}

/// The versions that a node speaks.
pub(super) fn wire_versions(host: &Host) -> WireVersions {
    if !IS_ALLOWED.load(Ordering::Relaxed) {
        return WireVersions::OURS;
    }
    let asked = host.disk.read(VERSION_FILE).ok().flatten();
    let asked = asked.and_then(|text| String::from_utf8_lossy(&text).trim().parse().ok());
    asked.map_or(WireVersions::OURS, WireVersions::up_to)
}

/// Says everything that a later version may say, and asks something of which only a later version
/// knows.
pub(super) fn speak(connection: Arc<Connection>) {
    connection.says_more.store(true, Ordering::Relaxed);
    crate::spawn(async move {
        let Ok(pending) = connection.requests.begin() else { return };
        let rumour = LaterMessage::Rumour("there are later versions".into());
        let greeting = LaterRequest::Greet("how do you do".into());
        for message in [rumour, LaterMessage::Request { id: pending.id, request: greeting }] {
            let mut frame = Vec::new();
            if write_frame(&message, &mut frame).is_ok() {
                connection.outgoing.send(StreamKind::Control, 0, frame.into()).await;
            }
        }
        let _lost = connection.quic.send_datagram(Bytes::from_static(&[UNKNOWN, 1, 2, 3]));
        let unknown_probe = [ProbeMessage::TAG, 0x82, 0x18, UNKNOWN, 0x80];
        let _lost = connection.quic.send_datagram(Bytes::copy_from_slice(&unknown_probe));
        if let Ok(mut stream) = connection.quic.open_uni().await {
            let _ended = stream.write_all(&[UNKNOWN, 1, 2, 3]).await;
            let _ended = stream.finish();
        }
        let answer = pending.answer(QUIC_HANDSHAKE_TIMEOUT).await;
        let (peer, version) = (connection.peer, connection.version);
        tracing::info!(%peer, version, ?answer, "{MARK}: a node was greeted");
    });
}

/// The answer to a request that only a later version knows.
pub(super) fn answer(connection: &Connection) -> Option<Response> {
    (connection.version > WireVersions::OURS.newest()).then(|| Response::Text("very well".into()))
}

/// Puts one more field behind those of a message that is a list of less than 23: an event of a
/// call.
pub(super) fn with_more(frame: Bytes) -> Bytes {
    let mut frame = frame.to_vec();
    let more = [0x63, b'n', b'e', b'w'];
    frame[4] += 1;
    frame.extend(more);
    let length = frame.len() as u32 - 4;
    frame[..4].copy_from_slice(&length.to_be_bytes());
    frame.into()
}
