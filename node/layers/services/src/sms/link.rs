//! One connection to an SMSC, bound as a transceiver.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::task::{Context, Waker};
use std::time::Duration;

use bytes::{Buf, BytesMut};
use fipple_base::external::Problem;
use fipple_cluster::net::BoxStream;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rusmpp::{CommandId, CommandStatus};
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until, timeout};

use super::delivered::{self, Delivered};
use super::pace::Pace;
use super::pdu::Pdu;

/// How many requests wait for their answers at a time, in each direction. Most SMSCs allow ten.
pub(super) const WINDOW: usize = 10;

/// How long an SMSC may take for an answer, and after how much silence it is asked for one.
const PATIENCE: Duration = Duration::from_secs(30);

/// The header of a PDU, and the longest one: a `message_payload` has up to 64 KB.
const HEADER_BYTES: usize = 16;
const PDU_MAX_BYTES: usize = 70_000;

/// The bit of a command ID that marks an answer.
const IS_ANSWER: u32 = 0x8000_0000;

/// A `submit_sm`, and who waits for its status and ID. Nothing comes if the connection ends first.
pub(super) type Submission = (Pdu, oneshot::Sender<(CommandStatus, String)>);

/// A PDU that has arrived.
struct Frame {
    id: u32,
    status: CommandStatus,
    sequence: u32,
    body: BytesMut,
}

pub(super) struct Link {
    stream: BoxStream,
    read: BytesMut,
    sequence: u32,
    is_bound: bool,
}

/// Some SMSCs allow one session, and keep one that just ends for minutes. A node that stops cannot
/// wait for the response.
impl Drop for Link {
    fn drop(&mut self) {
        if self.is_bound {
            let sequence = self.next_sequence();
            let unbind = frame(CommandId::Unbind.into(), CommandStatus::EsmeRok, sequence, &[]);
            let context = &mut Context::from_waker(Waker::noop());
            let _ = Pin::new(&mut self.stream).poll_write(context, &unbind);
            let _ = Pin::new(&mut self.stream).poll_flush(context);
        }
    }
}

fn frame(id: u32, status: CommandStatus, sequence: u32, body: &[u8]) -> Vec<u8> {
    let header = [(HEADER_BYTES + body.len()) as u32, id, status.into(), sequence];
    [header.map(u32::to_be_bytes).as_flattened(), body].concat()
}

fn later(problem: &str) -> Problem {
    Problem::Later(problem.into())
}

impl Link {
    /// Logs in.
    pub(super) async fn bind(stream: BoxStream, bind: Pdu) -> Result<Self, Problem> {
        let mut link = Self { stream, read: BytesMut::new(), sequence: 0, is_bound: false };
        link.request(bind).await?;
        let answer = timeout(PATIENCE, link.next()).await.map_err(|_| Problem::TimedOut)??;
        if answer.status != CommandStatus::EsmeRok || answer.id & IS_ANSWER == 0 {
            return Err(later(&format!("the SMSC refuses the login: {}", named(answer.status))));
        }
        link.is_bound = true;
        Ok(link)
    }

    async fn send(&mut self, bytes: Vec<u8>) -> Result<(), Problem> {
        let write = async { self.stream.write_all(&bytes).await.and(self.stream.flush().await) };
        Ok(timeout(PATIENCE, write).await.map_err(|_| Problem::TimedOut)??)
    }

    fn next_sequence(&mut self) -> u32 {
        self.sequence = self.sequence % (IS_ANSWER - 1) + 1;
        self.sequence
    }

    /// Sends a request, and returns its number.
    async fn request(&mut self, (id, body): Pdu) -> Result<u32, Problem> {
        let sequence = self.next_sequence();
        self.send(frame(id.into(), CommandStatus::EsmeRok, sequence, &body)).await?;
        Ok(sequence)
    }

    /// Responds to a message or a receipt, with an empty ID.
    async fn acknowledge(
        &mut self,
        (id, sequence): (u32, u32),
        status: CommandStatus,
    ) -> Result<(), Problem> {
        self.send(frame(id | IS_ANSWER, status, sequence, &[0])).await
    }

    /// The next PDU. Canceling this loses nothing.
    async fn next(&mut self) -> Result<Frame, Problem> {
        loop {
            if let Some(mut header) = self.read.get(..HEADER_BYTES) {
                let [length, id, status, sequence] = [(); 4].map(|()| header.get_u32());
                let length = length as usize;
                if !(HEADER_BYTES..=PDU_MAX_BYTES).contains(&length) {
                    return Err(later("the server does not speak SMPP: check port and tls"));
                }
                if self.read.len() >= length {
                    let body = self.read.split_to(length).split_off(HEADER_BYTES);
                    return Ok(Frame { id, status: status.into(), sequence, body });
                }
            }
            if self.stream.read_buf(&mut self.read).await? == 0 {
                return Err(later("the SMSC has closed the connection"));
            }
        }
    }

    /// Submits and receives until the connection fails. `take` returns whether it has stored what
    /// was delivered: otherwise the SMSC delivers it again. `refused` hears of the other requests.
    pub(super) async fn run<Taken: Future<Output = bool>>(
        mut self,
        (submissions, mut pace): (&mut mpsc::Receiver<Submission>, Pace),
        take: impl Fn(Delivered) -> Taken,
        refused: impl Fn(CommandId),
    ) -> Result<(), Problem> {
        let mut waiting: BTreeMap<u32, (Instant, Option<oneshot::Sender<_>>)> = BTreeMap::new();
        let mut taking = FuturesUnordered::new();
        let mut heard = Instant::now();
        loop {
            let oldest = waiting.values().map(|(since, _)| *since).min();
            let (turn, is_early) = (pace.next(), pace.next() > Instant::now());
            let has_room = waiting.len() < WINDOW && !is_early;
            tokio::select! {
                biased;
                Some((request, is_taken)) = taking.next() => {
                    let later = CommandStatus::EsmeRxTAppn;
                    let status = if is_taken { CommandStatus::EsmeRok } else { later };
                    self.acknowledge(request, status).await?;
                }
                Some((pdu, answer)) = submissions.recv(), if has_room => {
                    waiting.insert(self.request(pdu).await?, (Instant::now(), Some(answer)));
                    pace.sent();
                }
                () = sleep_until(turn), if is_early => {}
                frame = self.next() => {
                    let Frame { id, status, sequence, body } = frame?;
                    heard = Instant::now();
                    let (command, request) = (CommandId::from(id), (id, sequence));
                    let is_data_sm = command == CommandId::DataSm;
                    if id & IS_ANSWER != 0 {
                        if let Some((sent, Some(answer))) = waiting.remove(&sequence) {
                            pace.answered(sent, is_throttling(status));
                            // The message may have been given up.
                            let _ = answer.send((status, delivered::string(&mut &*body)));
                        }
                    } else if command != CommandId::DeliverSm && !is_data_sm {
                        self.answer(request, &refused).await?;
                    } else if taking.len() >= 10 * WINDOW {
                        self.acknowledge(request, CommandStatus::EsmeRxTAppn).await?;
                    } else if let Some(read) = delivered::read(&body, is_data_sm) {
                        let taken = take(read);
                        taking.push(async move { (request, taken.await) });
                    } else {
                        refused(command);
                        self.acknowledge(request, CommandStatus::EsmeRxPAppn).await?;
                    }
                }
                () = sleep_until(oldest.unwrap_or(heard) + PATIENCE) => {
                    if oldest.is_some() {
                        return Err(Problem::TimedOut);
                    }
                    let sequence = self.request((CommandId::EnquireLink, Vec::new())).await?;
                    waiting.insert(sequence, (Instant::now(), None));
                }
            }
        }
    }

    /// Answers a request that brings no message.
    async fn answer(
        &mut self,
        (id, sequence): (u32, u32),
        refused: impl Fn(CommandId),
    ) -> Result<(), Problem> {
        let done = frame(id | IS_ANSWER, CommandStatus::EsmeRok, sequence, &[]);
        match id.into() {
            CommandId::EnquireLink => self.send(done).await,
            // It has no response.
            CommandId::AlertNotification => Ok(()),
            CommandId::Unbind => {
                self.is_bound = false;
                self.send(done).await.and(Err(later("the SMSC has ended the session")))
            }
            unknown => {
                refused(unknown);
                let nack = CommandId::GenericNack.into();
                self.send(frame(nack, CommandStatus::EsmeRinvcmdid, sequence, &[])).await
            }
        }
    }
}

pub(super) fn is_throttling(status: CommandStatus) -> bool {
    status == CommandStatus::EsmeRthrottled
}

/// A status as the documents of carriers name it, such as `ESME_RINVPASWD`.
pub(super) fn named(status: CommandStatus) -> String {
    match format!("{status:?}").strip_prefix("Esme") {
        Some(name) => format!("ESME_{}", name.to_uppercase()),
        None => format!("status {:#x}", u32::from(status)),
    }
}
