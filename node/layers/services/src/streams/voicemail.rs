//! Streams a voicemail message to an application that transcribes it.

use std::io;

use fipple_audio::twilio::{CONNECTED, Order, Start, Track, Writer};
use fipple_audio::{FRAME_BYTES, FRAME_MS};
use fipple_base::external::Problem;
use fipple_base::hex::to_hex;
use fipple_model::Message as Voicemail;
use fipple_pbx::media::telephone_sound;
use futures_util::{SinkExt, StreamExt};
use tokio_tungstenite::tungstenite::Message;

use super::program::{Socket, open_for};
use crate::runtime::outbox::Outbox;

/// The longest transcript, in characters: a quarter of an hour of speech.
pub(crate) const TRANSCRIPT_MAX: usize = 12_000;

/// Returns the application's transcript of a message with this ID and WAV file.
pub(crate) async fn transcribe_by_stream(
    outbox: &Outbox,
    (account, url): (&str, &str),
    (document, message): (&str, Voicemail<'_>),
    file: &[u8],
) -> Result<String, Problem> {
    let sound = telephone_sound(file);
    let sound = sound.ok_or_else(|| Problem::Final("the recording is missing".into()))?;
    let mut id = [0; 16];
    outbox.host.random.fill(&mut id)?;
    let parameters = [
        ("from_number", message.caller_number()),
        ("mailbox_id", message.mailbox_id()),
        ("message_id", document),
    ];
    let start = Start {
        stream: to_hex(&id),
        account: account.to_owned(),
        call: message.call_id().to_owned(),
        tracks: vec![Track::Inbound],
        parameters: parameters.map(|(name, value)| (name.into(), value.into())).into(),
    };
    exchange(open_for(outbox, account, (url, "")).await?, &start, &sound).await
}

/// Sends the sound as fast as the program reads it. Returns its transcripts when it closes.
async fn exchange(socket: Socket, start: &Start, sound: &[u8]) -> Result<String, Problem> {
    let ((mut sink, mut source), (mut writer, start)) = (socket.split(), Writer::new(start));
    let sending = async {
        sink.feed(Message::text(CONNECTED)).await?;
        sink.feed(Message::text(start)).await?;
        for (frame, number) in sound.chunks(FRAME_BYTES).zip(0..) {
            sink.feed(Message::text(writer.media(Track::Inbound, number * FRAME_MS, frame)))
                .await?;
        }
        sink.send(Message::text(writer.stop())).await
    };
    let reading = async {
        let mut all: Option<String> = None;
        while let Some(Ok(message)) = source.next().await {
            if let Some(Order::Transcript(part)) = message.to_text().ok().and_then(Order::read) {
                let joined = format!("{} {}", all.unwrap_or_default(), part.trim());
                all = Some(joined.trim().chars().take(TRANSCRIPT_MAX).collect());
            }
        }
        all
    };
    match tokio::join!(sending, reading) {
        (_, Some(text)) => Ok(text),
        (Err(error), None) => Err(io::Error::other(error).into()),
        (Ok(()), None) => Err(Problem::Final("the program has sent no transcript".into())),
    }
}
