//! Carries a party's audio to a voice agent and back, through the nodes' real stream ports.

use std::collections::VecDeque;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_audio::g711::SILENCE;
use fipple_audio::{FRAME_BYTES, FRAME_MS, Frame};
use fipple_cluster::net::{Host, Locked, datagrams};
use fipple_emulator::stream_leg::StreamLeg;
use fipple_emulator::{Switch, SwitchHandle, Uuid};
use fipple_pbx::media::wav;
use serde::Deserialize;
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::Error;
use crate::cli::demo::office::parse;
use crate::cli::terminal::client::Client;

/// Often enough to send a frame every 20 ms.
const TICK: Duration = Duration::from_millis(5);

/// The mean level of a frame with speech, as for voicemail.
const SPEECH_LEVEL: usize = 200;

/// So many silent frames end a reply. Speech engines pause for less between sentences.
const PAUSE_FRAMES: usize = 800 / FRAME_MS as usize;

/// A longer reply gets several lines: half a minute fits into one request.
const REPLY_MAX_BYTES: usize = 30 * 8_000;

/// How many replies wait for their transcript.
const REPLIES_MAX: usize = 32;

/// The audio in both directions, as mu-law.
#[derive(Default)]
struct Audio {
    speech: VecDeque<Frame>,
    /// The reply that is being heard, and for how many frames it has paused.
    reply: Vec<u8>,
    paused: usize,
    replies: VecDeque<Vec<u8>>,
    is_up: bool,
}

impl Audio {
    fn hear(&mut self, frame: &[u8]) {
        let level: usize =
            frame.iter().map(|byte| usize::from(wav::linear(*byte).unsigned_abs())).sum();
        let is_speech = level > SPEECH_LEVEL * frame.len();
        self.paused = if is_speech { 0 } else { self.paused + 1 };
        if is_speech || !self.reply.is_empty() {
            self.reply.extend(frame);
        }
        if self.paused >= PAUSE_FRAMES || self.reply.len() >= REPLY_MAX_BYTES {
            self.end_reply();
        }
    }

    fn end_reply(&mut self) {
        let mut reply = std::mem::take(&mut self.reply);
        reply.truncate(reply.len().saturating_sub(self.paused * FRAME_BYTES));
        if !reply.is_empty() && self.replies.len() < REPLIES_MAX {
            self.replies.push_back(reply);
        }
    }
}

/// A party's side of its streams.
#[derive(Default)]
pub(super) struct Agent {
    audio: Arc<Mutex<Audio>>,
    /// The last leg that it has looked at.
    leg: Option<Uuid>,
    tasks: JoinSet<Option<()>>,
}

impl Agent {
    /// Begins to carry a leg that was dialed for the party, if it leads to a node.
    pub(super) fn carry(&mut self, host: &Host, switch: &SwitchHandle, leg: Option<&Uuid>) {
        let Some(leg) = leg.filter(|leg| self.leg.as_ref() != Some(leg)) else { return };
        self.leg = Some(leg.clone());
        while self.tasks.try_join_next().is_some() {}
        let carrying = carry(host.clone(), switch.clone(), leg.to_string(), self.audio.clone());
        self.tasks.spawn(carrying);
    }

    pub(super) fn is_up(&self) -> bool {
        self.audio.locked().is_up
    }

    /// Whether nobody speaks, and each reply has been taken.
    pub(super) fn is_quiet(&self) -> bool {
        let audio = self.audio.locked();
        audio.speech.is_empty() && audio.reply.is_empty() && audio.replies.is_empty()
    }

    /// Speaks with the engine of the account at this path.
    pub(super) async fn say(
        &self,
        client: &Client,
        account: &str,
        text: &str,
    ) -> Result<(), Error> {
        #[derive(Deserialize)]
        struct Rendered {
            audio: String,
        }
        let rendered =
            client.post(&format!("{account}/speech/preview"), json!({ "text": text })).await;
        let rendered = rendered.map_err(|why| Error::Demo(format!("--say needs speech: {why}")))?;
        let file = STANDARD.decode(parse::<Rendered>(rendered)?.audio).unwrap_or_default();
        let sound = wav::telephone_sound(&file);
        let sound = sound.ok_or_else(|| Error::Demo("--say has got unreadable audio".into()))?;
        let frames = sound.chunks(FRAME_BYTES).map(|part| {
            let mut frame = SILENCE;
            frame[..part.len()].copy_from_slice(part);
            frame
        });
        self.audio.locked().speech.extend(frames);
        Ok(())
    }

    /// The next reply that is complete. With `has_ended`, the last one is.
    pub(super) fn take_reply(&self, has_ended: bool) -> Option<Vec<u8>> {
        let mut audio = self.audio.locked();
        if has_ended {
            audio.end_reply();
        }
        audio.replies.pop_front()
    }
}

/// A reply's words, by the transcription service of the account at this path.
pub(super) async fn transcript(
    client: &Client,
    account: &str,
    reply: &[u8],
) -> Result<String, Error> {
    #[derive(Deserialize)]
    struct Transcript {
        text: String,
    }
    let audio = json!({ "audio": STANDARD.encode(wav::of_telephone_sound(reply)) });
    let transcript = client.post(&format!("{account}/speech/transcript"), audio).await?;
    Ok(parse::<Transcript>(transcript)?.text)
}

/// Ends with the leg, or with the demo.
async fn carry(
    host: Host,
    switch: SwitchHandle,
    uuid: String,
    audio: Arc<Mutex<Audio>>,
) -> Option<()> {
    let socket = host.network.bind_udp_for_sound((Ipv4Addr::LOCALHOST, 0).into()).ok()?;
    let own = socket.local_addr().ok()?;
    let dial = move |switch: &mut Switch| StreamLeg::dial(switch, &uuid, own, switch.now());
    let mut leg = switch.with(dial).await.ok()??;
    while !leg.is_over {
        sleep(TICK).await;
        let (socket, audio) = (socket.clone(), audio.clone());
        let tick = move |switch: &mut Switch| {
            let (mut audio, now) = (audio.locked(), switch.now());
            let arrived = datagrams::arrived(&*socket);
            let tick = leg.tick((Some(&*switch), now), &arrived, &mut audio.speech);
            tick.datagrams
                .iter()
                .for_each(|datagram| datagrams::send(&*socket, datagram, leg.node));
            tick.sound.iter().for_each(|frame| audio.hear(frame));
            audio.is_up = leg.is_up();
            for act in tick.acts {
                let _has_ended = switch.far_end_does(now, &leg.uuid, act);
            }
            leg
        };
        leg = switch.with(tick).await.ok()?;
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_pause_ends_a_reply() {
        let mut audio = Audio::default();
        let loud = [0x10; FRAME_BYTES];
        for (frame, count) in [(SILENCE, 99), (loud, 5), (SILENCE, 10), (loud, 5), (SILENCE, 99)] {
            (0..count).for_each(|_| audio.hear(&frame));
        }
        assert_eq!(Vec::from_iter(audio.replies.iter().map(Vec::len)), [20 * FRAME_BYTES]);
    }
}
