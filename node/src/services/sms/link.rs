//! One connection to an SMSC, bound as a transceiver.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::{Buf, BytesMut};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rusmpp::decode::DecodeWithLength;
use rusmpp::encode::{Encode, Length};
use rusmpp::pdus::DeliverSmResp;
use rusmpp::{Command, CommandId, CommandStatus, Pdu};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until, timeout};

use super::pdu::{self, Delivered};
use crate::base::external::Problem;
use crate::net::BoxStream;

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

/// A PDU whose body may be unreadable.
struct Frame {
    id: u32,
    status: CommandStatus,
    sequence: u32,
    pdu: Option<Pdu>,
}

pub(super) struct Link {
    stream: BoxStream,
    read: BytesMut,
    sequence: u32,
}

fn later(problem: &str) -> Problem {
    Problem::Later(problem.to_owned())
}

impl Link {
    /// Logs in.
    pub(super) async fn bind(stream: BoxStream, bind: Pdu) -> Result<Self, Problem> {
        let mut link = Self { stream, read: BytesMut::new(), sequence: 0 };
        link.request(bind).await?;
        let answer = timeout(PATIENCE, link.next()).await.map_err(|_| Problem::TimedOut)??;
        if answer.status != CommandStatus::EsmeRok || answer.id & IS_ANSWER == 0 {
            return Err(later(&format!("the SMSC refuses the login: {}", named(answer.status))));
        }
        Ok(link)
    }

    async fn send(
        &mut self,
        status: CommandStatus,
        sequence: u32,
        pdu: Pdu,
    ) -> Result<(), Problem> {
        let command = Command::new(status, sequence, pdu);
        let mut bytes = vec![0; 4 + command.length()];
        let length = bytes.len() as u32;
        bytes[..4].copy_from_slice(&length.to_be_bytes());
        command.encode(&mut bytes[4..]);
        let write = async { self.stream.write_all(&bytes).await.and(self.stream.flush().await) };
        Ok(timeout(PATIENCE, write).await.map_err(|_| Problem::TimedOut)??)
    }

    /// Sends a request, and returns its number.
    async fn request(&mut self, pdu: Pdu) -> Result<u32, Problem> {
        self.sequence = self.sequence % (IS_ANSWER - 1) + 1;
        self.send(CommandStatus::EsmeRok, self.sequence, pdu).await.map(|()| self.sequence)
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
                    // An answer with an error has no body, so the header has to be enough.
                    let mut bytes = self.read.split_to(length).split_off(4);
                    let command = Command::decode(&mut bytes, length - 4).ok();
                    let pdu = command.and_then(|(command, _)| command.pdu().cloned());
                    return Ok(Frame { id, status: status.into(), sequence, pdu });
                }
            }
            if self.stream.read_buf(&mut self.read).await? == 0 {
                return Err(later("the SMSC has closed the connection"));
            }
        }
    }

    /// Submits and receives until the connection fails. `take` returns whether it has stored what
    /// was delivered: otherwise the SMSC delivers it again.
    pub(super) async fn run<Taken: Future<Output = bool>>(
        mut self,
        submissions: &mut mpsc::Receiver<Submission>,
        take: impl Fn(Delivered) -> Taken,
    ) -> Result<(), Problem> {
        let mut waiting: BTreeMap<u32, (Instant, Option<oneshot::Sender<_>>)> = BTreeMap::new();
        let mut taking = FuturesUnordered::new();
        let mut heard = Instant::now();
        loop {
            let oldest = waiting.values().map(|(since, _)| *since).min();
            tokio::select! {
                biased;
                Some((sequence, is_taken)) = taking.next() => {
                    let later = CommandStatus::EsmeRxTAppn;
                    let status = if is_taken { CommandStatus::EsmeRok } else { later };
                    self.send(status, sequence, DeliverSmResp::default().into()).await?;
                }
                Some((pdu, answer)) = submissions.recv(), if waiting.len() < WINDOW => {
                    waiting.insert(self.request(pdu).await?, (Instant::now(), Some(answer)));
                }
                frame = self.next() => {
                    let Frame { id, status, sequence, pdu } = frame?;
                    heard = Instant::now();
                    match pdu {
                        _ if id & IS_ANSWER != 0 => {
                            if let Some((_, Some(answer))) = waiting.remove(&sequence) {
                                // The message may have been given up.
                                let _ = answer.send((status, id_in(pdu.as_ref())));
                            }
                        }
                        Some(Pdu::DeliverSm(pdu)) if taking.len() < 10 * WINDOW => {
                            let taken = take(pdu::read(&pdu));
                            taking.push(async move { (sequence, taken.await) });
                        }
                        _ => self.answer(id.into(), sequence, pdu.is_some()).await?,
                    }
                }
                () = sleep_until(oldest.unwrap_or(heard) + PATIENCE) => {
                    if oldest.is_some() {
                        return Err(Problem::TimedOut);
                    }
                    waiting.insert(self.request(Pdu::EnquireLink).await?, (Instant::now(), None));
                }
            }
        }
    }

    /// Answers a request that brings no message for now.
    async fn answer(&mut self, id: CommandId, sequence: u32, is_read: bool) -> Result<(), Problem> {
        let (status, pdu) = match id {
            CommandId::EnquireLink => (CommandStatus::EsmeRok, Pdu::EnquireLinkResp),
            CommandId::Unbind => (CommandStatus::EsmeRok, Pdu::UnbindResp),
            CommandId::DeliverSm if is_read => {
                (CommandStatus::EsmeRxTAppn, DeliverSmResp::default().into())
            }
            CommandId::DeliverSm => (CommandStatus::EsmeRxPAppn, DeliverSmResp::default().into()),
            _ => (CommandStatus::EsmeRinvcmdid, Pdu::GenericNack),
        };
        self.send(status, sequence, pdu).await?;
        if id == CommandId::Unbind { Err(later("the SMSC has ended the session")) } else { Ok(()) }
    }
}

fn id_in(answer: Option<&Pdu>) -> String {
    match answer {
        Some(Pdu::SubmitSmResp(answer)) => answer.message_id().as_str().to_owned(),
        _ => String::new(),
    }
}

/// A status as the documents of carriers name it, such as `ESME_RINVPASWD`.
pub(super) fn named(status: CommandStatus) -> String {
    match format!("{status:?}").strip_prefix("Esme") {
        Some(name) => format!("ESME_{}", name.to_uppercase()),
        None => format!("status {:#x}", u32::from(status)),
    }
}
