//! A program that knows nothing of nodes, and the real relay before it. It says numbered frames,
//! all at once, and closes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use fipple::net::{BoxStream, Network};
use fipple::streams::relay;
use fipple_audio::FRAME_BYTES;
use fipple_audio::twilio::Order;
use futures_util::{SinkExt, StreamExt};
use serde_json::Value;
use tokio_tungstenite::tungstenite::Message;

use crate::engine::CLIENT_ADDRESS;

pub(super) const RELAY_PORT: u16 = 9300;
const PROGRAM_PORT: u16 = 9301;

/// The length of its speech: ten seconds.
pub(super) const FRAMES: u32 = 500;

/// How often each call has begun. Cloning is cheap.
#[derive(Clone, Default)]
pub(super) struct Starts(Arc<Mutex<BTreeMap<String, u32>>>);

impl Starts {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, u32>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a call has begun more than once.
    pub(super) fn is_repeated(&self, call: &str) -> bool {
        self.lock().get(call).is_some_and(|count| *count > 1)
    }
}

fn frame(number: u32) -> Vec<u8> {
    number.to_be_bytes().into_iter().chain([0; FRAME_BYTES - 4]).collect()
}

/// The number of such a frame; none for silence.
pub(super) fn number_of(frame: &[u8]) -> Option<u32> {
    Some(u32::from_be_bytes(*frame.first_chunk()?)).filter(|number| *number < FRAMES)
}

/// Serves until the run ends.
pub(super) async fn serve(network: Arc<dyn Network>, starts: Starts) {
    let [relay, own] =
        [RELAY_PORT, PROGRAM_PORT].map(|port| SocketAddr::from((CLIENT_ADDRESS, port)));
    let listeners = (network.listen_tcp(relay).await, network.listen_tcp(own).await);
    let (Ok(relay), Ok(mut listener)) = listeners else { return };
    tokio::spawn(relay::serve(network, relay, None, format!("ws://{own}/")));
    while let Ok((stream, _)) = listener.accept().await {
        tokio::spawn(talk(stream, starts.clone()));
    }
}

async fn talk(stream: BoxStream, starts: Starts) -> Option<()> {
    let mut socket = tokio_tungstenite::accept_async(stream).await.ok()?;
    let _connected = socket.next().await?;
    let start: Value = socket.next().await?.ok()?.to_text().ok()?.parse().ok()?;
    let call = start["start"]["customParameters"]["call_id"].as_str()?;
    *starts.lock().entry(call.to_owned()).or_default() += 1;
    let speech = Order::Media((0..FRAMES).flat_map(frame).collect());
    socket.send(Message::text(speech.write(start["streamSid"].as_str()?))).await.ok()?;
    socket.close(None).await.ok()?;
    while socket.next().await?.is_ok() {}
    Some(())
}
