//! Submits SMS to an SMSC, and takes their receipts.

use std::time::Duration;

use rusmpp::{CommandStatus, Pdu};
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;

use super::dispatching::{Dispatcher, Key, key_of};
use super::link::{Submission, named};
use super::message::{State, Submitted};
use super::pdu::{self, PartPosition};
use super::{Message, alphabet};
use crate::Error;
use crate::net::Locked;

/// How long an SMS waits for a connection, and for its receipts, in milliseconds. SMSCs give up
/// after two or three days.
const CONNECTION_WAITS_MS: u64 = 86_400_000;
const RECEIPT_WAITS_MS: u64 = 4 * 86_400_000;

/// How often a part goes out without an answer before it is given up. Each time it may arrive.
const UNANSWERED_MAX: u8 = 3;

/// The pauses of a part that the SMSC has throttled, in seconds. Then it waits in the queue again.
const THROTTLED_S: [u64; 3] = [1, 2, 4];

/// A receipt can overtake the answer to its part. So often it is compared again, after this pause.
const EARLY_RECEIPT: (u32, Duration) = (20, Duration::from_millis(100));

/// What became of a part.
enum PartResult {
    Accepted(String),
    Refused(CommandStatus),
    /// It was not sent, or the SMSC is busy.
    Later,
    Lost,
}

async fn submit_part(link: &mpsc::Sender<Submission>, pdu: Pdu) -> PartResult {
    for pause_s in THROTTLED_S {
        let (sender, answer) = oneshot::channel();
        if link.send((pdu.clone(), sender)).await.is_err() {
            return PartResult::Later;
        }
        match answer.await {
            Err(_) => return PartResult::Lost,
            Ok((CommandStatus::EsmeRok, id)) => return PartResult::Accepted(id),
            Ok((
                CommandStatus::EsmeRthrottled
                | CommandStatus::EsmeRmsgqful
                | CommandStatus::EsmeRsyserr,
                _,
            )) => sleep(Duration::from_secs(pause_s)).await,
            Ok((status, _)) => return PartResult::Refused(status),
        }
    }
    PartResult::Later
}

impl Message {
    /// Moves on when the SMSC has all parts, and when it has delivered them.
    fn advance(&mut self) {
        if self.is_open() && self.submitted.len() >= self.parts.into() {
            let is_delivered = self.submitted.iter().all(|part| part.is_delivered);
            self.end(if is_delivered { State::Delivered } else { State::Sent }, "");
        }
    }

    /// Ends a message that cannot be sent. Nobody knows whether a part without an answer has
    /// arrived.
    fn give_up(&mut self, reason: &str) {
        self.end(if self.unanswered > 0 { State::Unknown } else { State::Failed }, reason);
    }
}

impl Dispatcher<'_> {
    /// Submits the parts that the SMSC does not have yet.
    pub(super) async fn submit(&self, message: &Message, age_ms: u64) -> Result<(), Error> {
        let key = key_of(message);
        let carriers = self.sms.carriers_for(&message.account, &message.to).await?;
        // All parts have to go the same way.
        let names = carriers.iter().map(|carrier| carrier.name());
        let mut names =
            names.filter(|name| message.submitted.is_empty() || *name == message.carrier);
        let bound =
            names.find_map(|name| Some((self.connections.locked().get(&name)?.bound()?, name)));
        let is_over = age_ms > CONNECTION_WAITS_MS;
        if bound.is_none() && !is_over || !self.is_current(message).await? {
            return Ok(());
        }
        let Some((link, carrier)) = bound.filter(|_| !is_over) else {
            return self.update(&key, |it| it.give_up("no SMSC has taken it within a day")).await;
        };
        let (coding, parts) = alphabet::encode(&message.body);
        // The same for a node that goes on with it.
        let reference = md5::compute(&message.id).0[0].into();
        for (text, number) in parts.iter().zip(1..).skip(message.submitted.len()) {
            let place = PartPosition { reference, count: message.parts, number };
            let answer = match pdu::submit([&message.from, &message.to], coding, text, place) {
                Some(pdu) => submit_part(&link, pdu).await,
                None => PartResult::Refused(CommandStatus::EsmeRinvdstadr),
            };
            let goes_on = matches!(answer, PartResult::Accepted(_));
            let note = |message: &mut Message| match answer {
                PartResult::Accepted(id) => {
                    message.carrier.clone_from(&carrier);
                    message.submitted.push(Submitted { id, is_delivered: false });
                    message.advance();
                }
                PartResult::Refused(status) => {
                    message.give_up(&format!("the carrier refuses it ({})", named(status)));
                }
                PartResult::Lost => {
                    message.unanswered += 1;
                    if message.unanswered >= UNANSWERED_MAX {
                        message.give_up("the SMSC did not answer");
                    }
                }
                PartResult::Later => {}
            };
            self.update(&key, note).await?;
            if !goes_on || !self.open.locked().contains_key(&key) {
                break;
            }
        }
        Ok(())
    }

    pub(super) async fn stop_waiting_for_receipts(
        &self,
        key: &Key,
        age_ms: u64,
    ) -> Result<(), Error> {
        if age_ms < RECEIPT_WAITS_MS {
            return Ok(());
        }
        self.update(key, |message| message.end(State::Unknown, "no receipt has come")).await
    }

    /// The message and the part that a receipt names, and how well it does.
    fn part_named(&self, carrier: &str, id: &str) -> Option<(u8, Key, usize)> {
        let open = self.open.locked();
        let own = open.iter().filter(|(_, open)| open.message.carrier == carrier);
        let parts = own.flat_map(|(key, open)| {
            let parts = open.message.submitted.iter().enumerate();
            let waiting = parts.filter(|(_, part)| !part.is_delivered);
            waiting.filter_map(move |(at, part)| Some((pdu::rank_of_match(&part.id, id)?, key, at)))
        });
        parts.min().map(|(rank, key, part)| (rank, key.clone(), part))
    }

    pub(super) async fn take_receipt(
        &self,
        carrier: &str,
        id: &str,
        state: &str,
    ) -> Result<(), Error> {
        let mut found = self.part_named(carrier, id);
        for _ in 0..EARLY_RECEIPT.0 {
            if found.is_some() {
                break;
            }
            sleep(EARLY_RECEIPT.1).await;
            found = self.part_named(carrier, id);
        }
        let Some((_, key, part)) = found else { return Ok(()) };
        let note = |message: &mut Message| match state {
            "DELIVRD" => {
                message.submitted[part].is_delivered = true;
                message.advance();
            }
            "EXPIRED" | "DELETED" | "UNDELIV" | "REJECTD" | "FAILED" => {
                message.end(State::Failed, format!("the carrier reports {state}"));
            }
            "UNKNOWN" => message.end(State::Unknown, "the carrier reports UNKNOWN"),
            // It is still on its way.
            _ => {}
        };
        self.update(&key, note).await
    }
}
