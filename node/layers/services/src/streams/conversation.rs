//! Talks to the program of one stream, and calls it again if the connection breaks.

use std::sync::Arc;
use std::time::Duration;

use fipple_audio::leg::Hangup;
use fipple_audio::twilio::{ATTEMPT, CONNECTED, HandOver, Order, Start, Track, Writer};
use fipple_base::external::Problem;
use fipple_base::outages::Kind;
use fipple_pbx::stream_ticket::{Ticket, seal};
use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::{Error as SocketError, Message};

use super::program::{Socket, has_returned, is_done, open_for, purpose_of};
use super::stream::{Cause, Event, Stream};
use crate::runtime::outbox::Outbox;
use crate::runtime::web_client::connect;

/// For how long, and how often, a program is called whose connection has broken.
const RETRIES_FOR: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// A connection that lasts this long has worked. A relay accepts one even if its program is down.
const WORKS_AFTER: Duration = Duration::from_secs(1);

/// How often a connection that has worked may break. Each time, the program starts over.
const BREAKS_MAX: u32 = 5;

/// How long a program has to take the last messages, and to confirm the end.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// The longest summary, in bytes. It travels in a BYE and in an INVITE.
const SUMMARY_MAX_BYTES: usize = 1_000;

pub(super) struct Conversation {
    pub(super) outbox: Outbox,
    pub(super) stream: Arc<Stream>,
    pub(super) ticket: Ticket,
    /// How many nodes the switch has called for this stream.
    pub(super) attempt: u32,
}

/// How a connection has ended that did not break.
enum End {
    /// The switch or the node has ended a leg.
    Leg(Hangup),
    /// The program has closed.
    Closed,
    /// The program has closed with an error code.
    Failed(String),
    /// The program has sent too much.
    Overflow,
}

fn broken(error: SocketError) -> Problem {
    Problem::Later(format!("the connection broke: {error}").into())
}

impl Conversation {
    /// Returns false if the program could not be reached.
    pub(super) async fn run(self) -> bool {
        let (mut breaks, mut retries_until) = (0, Instant::now());
        let service = Kind::Program.of(&self.ticket.account, &self.ticket.url);
        let problem = loop {
            let mut opened = None;
            let problem = match self.connect(breaks, &mut opened).await {
                Ok(()) => {
                    // The caller may have hung up before the program answered.
                    if opened.is_some() {
                        self.outbox.outages.note(service, None);
                    }
                    return true;
                }
                Err(problem) => problem,
            };
            if opened.is_some_and(|since| since.elapsed() >= WORKS_AFTER) {
                (breaks, retries_until) = (breaks + 1, Instant::now() + RETRIES_FOR);
            }
            let state = self.stream.state().ending.as_ref().map(|ending| ending.cause);
            if state.is_some() || self.stream.state().hangup.is_some() {
                return true;
            } else if breaks > BREAKS_MAX || Instant::now() >= retries_until {
                break problem;
            }
            sleep(RETRY_PAUSE).await;
        };
        let Ticket { account, call, .. } = &self.ticket;
        tracing::warn!(account, call, %problem, "cannot reach the program of a stream");
        self.outbox.outages.note(service, Some(&problem));
        self.stream.end(Cause::Unreachable, String::new());
        false
    }

    /// One connection. `opened` is when the program accepted it.
    async fn connect(&self, breaks: u32, opened: &mut Option<Instant>) -> Result<(), Problem> {
        let Ticket { account, url, api_key_id, .. } = &self.ticket;
        let socket = tokio::select! {
            biased;
            () = self.stream.hangup() => return Ok(()),
            socket = Box::pin(open_for(&self.outbox, account, (url, api_key_id))) => socket?,
        };
        *opened = Some(Instant::now());
        let (mut sink, mut source) = socket.split();
        let (mut writer, start) = Writer::new(&self.start(breaks));
        for text in [CONNECTED.to_owned(), start] {
            sink.feed(Message::text(text)).await.map_err(broken)?;
        }
        let end = tokio::select! {
            biased;
            end = self.read(&mut source) => end,
            end = self.write(&mut sink, &mut writer) => end,
            // A program that does not read must not keep the stream.
            hangup = self.long_after_hangup() => Ok(End::Leg(hangup)),
        };
        let end = match end {
            Ok(end) => end,
            Err(_) if self.has_returned().await => End::Closed,
            Err(broken) => return Err(broken),
        };
        let last = match end {
            // A relay takes this for the death of the node, and waits for the next one.
            End::Leg(Hangup::Moved) => return Ok(()),
            End::Leg(Hangup::Over) => Some(Message::text(writer.stop())),
            End::Closed => None,
            End::Failed(code) => {
                return Err(Problem::Later(format!("it closed with an error: {code}").into()));
            }
            End::Overflow => {
                let reason = "more than ten minutes of sound wait to be played".into();
                self.stream.state().playout.clear();
                Some(Message::Close(Some(CloseFrame { code: CloseCode::Size, reason })))
            }
        };
        self.stream.end(Cause::Closed, String::new());
        let closing = async {
            sink.send_all(&mut futures_util::stream::iter(last.map(Ok))).await?;
            sink.close().await?;
            // Unread data would make the system reset the connection, with `stop` still in it.
            while source.next().await.transpose()?.is_some() {}
            Ok::<_, SocketError>(())
        };
        // The stream is over, whatever the program does.
        let _ = timeout(CLOSE_TIMEOUT, closing).await;
        Ok(())
    }

    async fn has_returned(&self) -> bool {
        let Ticket { account, url, reconnect, .. } = &self.ticket;
        let connect =
            async |server: String| connect(&self.outbox, purpose_of(account), &server).await;
        let is_over = self.stream.state().hangup.is_some();
        !reconnect && !is_over && Box::pin(has_returned(url, connect)).await
    }

    async fn long_after_hangup(&self) -> Hangup {
        loop {
            let hangup = self.stream.state().hangup;
            sleep(CLOSE_TIMEOUT).await;
            if let Some(hangup) = hangup {
                return hangup;
            }
        }
    }

    fn start(&self, breaks: u32) -> Start {
        let Ticket { account, call, stream, parameters, track, branches, .. } = &self.ticket;
        let mut parameters = parameters.clone();
        parameters.entry("call_id".to_owned()).or_insert_with(|| call.clone());
        parameters.insert(ATTEMPT.to_owned(), self.attempt.to_string());
        if breaks > 0 {
            parameters.insert("fipple_retry".to_owned(), breaks.to_string());
        }
        if !branches.is_empty() {
            parameters.insert("hand_over_to".to_owned(), branches.join(","));
        }
        let tracks = match track.as_deref() {
            Some("both") => vec![Track::Inbound, Track::Outbound],
            track => vec![track.and_then(Track::named).unwrap_or(Track::Inbound)],
        };
        let (stream, account, call) = (stream.clone(), account.clone(), call.clone());
        Start { stream, account, call, tracks, parameters }
    }

    async fn write(
        &self,
        sink: &mut SplitSink<Socket, Message>,
        writer: &mut Writer,
    ) -> Result<End, Problem> {
        let mut first_ms = None;
        loop {
            let (text, hangup) = {
                let mut state = self.stream.state();
                let mark = if state.marks_wait { None } else { state.playout.reached_mark() };
                let mark = mark.map(|name| writer.mark(&name));
                let text = mark.or_else(|| {
                    Some(match state.events.pop_front()? {
                        Event::Sound(track, at_ms, sound) => {
                            writer.media(track, at_ms - *first_ms.get_or_insert(at_ms), &sound)
                        }
                        Event::Key(key) => writer.key(key),
                        Event::Error(message) => writer.error(&message),
                    })
                });
                (text, state.hangup)
            };
            match (text, hangup) {
                (Some(text), _) => sink.send(Message::text(text)).await.map_err(broken)?,
                (None, Some(hangup)) => return Ok(End::Leg(hangup)),
                (None, None) => {
                    sink.flush().await.map_err(broken)?;
                    self.stream.has_news.notified().await;
                }
            }
        }
    }

    async fn read(&self, source: &mut SplitStream<Socket>) -> Result<End, Problem> {
        loop {
            let message = source.next().await.unwrap_or(Err(SocketError::ConnectionClosed));
            let order = match message.map_err(broken)? {
                Message::Text(text) => Order::read(&text),
                Message::Close(close) if is_done(close.as_ref()) => return Ok(End::Closed),
                Message::Close(close) => {
                    return Ok(End::Failed(close.map(|it| it.to_string()).unwrap_or_default()));
                }
                _ => None,
            };
            if let Some(Order::HandOver(wish)) = order {
                match Box::pin(self.hand_over(wish)).await {
                    Ok(headers) => self.stream.end(Cause::Closed, headers),
                    Err(message) => self.stream.tell(Event::Error(message)),
                }
            } else if !order.is_none_or(|order| self.play(order)) {
                return Ok(End::Overflow);
            }
            // Messages that are in the buffer already would not let other streams have their turn.
            tokio::task::consume_budget().await;
        }
    }

    /// Returns false if too much waits.
    fn play(&self, order: Order) -> bool {
        let mut state = self.stream.state();
        let is_heard = self.ticket.track.is_none() && state.ending.is_none();
        let added = match order {
            Order::Media(sound) if is_heard => state.playout.add_sound(&sound),
            Order::Mark(name) => state.playout.add_mark(name),
            Order::Clear => {
                state.playout.clear();
                Ok(())
            }
            _ => Ok(()),
        };
        if state.playout.has_reached_mark() {
            self.stream.has_news.notify_one();
        }
        added.is_ok()
    }

    /// The headers that tell `fipple_stream.lua` about a hand-over, or why there is none.
    async fn hand_over(&self, HandOver { to, summary }: HandOver) -> Result<String, String> {
        let Ticket { account, call, stream, url, api_key_id, branches, .. } = &self.ticket;
        if !branches.contains(&to) {
            let to: String = to.chars().take(64).collect();
            return Err(format!(
                "Cannot hand over to {to:?}: this stream's step has the children {branches:?}."
            ));
        } else if summary.len() > SUMMARY_MAX_BYTES {
            return Err(format!(
                "Cannot hand over: the summary is over {SUMMARY_MAX_BYTES} bytes long."
            ));
        } else if summary.is_empty() {
            return Ok(format!("X-fipple-to: {to}\r\n"));
        }
        let mut parameters = self.ticket.parameters.clone();
        parameters.insert("summary".to_owned(), summary);
        let wish = json!({ "url": url, "api_key_id": api_key_id, "parameters": parameters });
        let wish = wish.as_object().cloned().unwrap_or_default();
        let occasion = (stream.as_str(), self.outbox.host.clock.unix_ms());
        let ticket = seal(&self.outbox.documents, (account, call), wish, occasion).await;
        let ticket = ticket.map_err(|error| format!("Cannot hand over: {error}."))?;
        Ok(format!("X-fipple-to: {to}\r\nX-fipple-summary: {ticket}\r\n"))
    }
}
