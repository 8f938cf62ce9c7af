//! Submits SMS to an SMSC, and takes their receipts.

use std::time::Duration;

use fipple_base::Error;
use fipple_base::outages::Kind;
use fipple_cluster::net::Locked;
use rusmpp::CommandStatus;
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;

use super::carriers::Connection;
use super::delivered::rank_of_match;
use super::delivery_queue::{DeliveryQueue, Key, key_of};
use super::link::{Submission, is_throttling, named};
use super::message::{State, Submitted};
use super::opt_outs::OPTED_OUT;
use super::pdu::{self, PartPosition, Pdu};
use super::{Message, alphabet};

/// How long an SMS waits for a connection, and for its receipts, in milliseconds. SMSCs give up
/// after two or three days.
const CONNECTION_WAITS_MS: u64 = 86_400_000;
const RECEIPT_WAITS_MS: u64 = 4 * 86_400_000;

/// How often a part goes out without an answer before it is given up. Each time it may arrive.
const UNANSWERED_MAX: u8 = 3;

/// How often a part is sent again at once when it is throttled. The link slows down each time.
const THROTTLED_MAX: u32 = 30;

/// How often a busy SMSC gets a part, and the pause between. Then the next carrier is tried.
const BUSY: (u32, Duration) = (3, Duration::from_secs(1));

/// A receipt can overtake the answer to its part. So often it is compared again, after this pause.
const EARLY_RECEIPT: (u32, Duration) = (20, Duration::from_millis(100));

/// What became of a part.
enum PartResult {
    Accepted(String),
    /// The recipient is wrong, with any carrier.
    Invalid(CommandStatus),
    Refused(CommandStatus),
    /// Refused for now. Jasmin says so when the balance is used up.
    Busy(CommandStatus),
    /// The connection ended before it was sent.
    Unsent,
    Lost,
}

async fn submit_part(link: &mpsc::Sender<Submission>, pdu: Pdu) -> PartResult {
    let (mut throttled, mut busy) = (0, 0);
    loop {
        let (sender, answer) = oneshot::channel();
        if link.send((pdu.clone(), sender)).await.is_err() {
            return PartResult::Unsent;
        }
        let Ok((status, id)) = answer.await else { return PartResult::Lost };
        match status {
            CommandStatus::EsmeRok => return PartResult::Accepted(id),
            CommandStatus::EsmeRinvdstadr => return PartResult::Invalid(status),
            CommandStatus::EsmeRmsgqful | CommandStatus::EsmeRsyserr => busy += 1,
            _ if is_throttling(status) => throttled += 1,
            _ => return PartResult::Refused(status),
        }
        if busy >= BUSY.0 || throttled >= THROTTLED_MAX {
            return PartResult::Busy(status);
        } else if !is_throttling(status) {
            sleep(BUSY.1).await;
        }
    }
}

impl Message {
    /// Moves on when the SMSC has all parts, and when it has delivered them.
    fn advance(&mut self) {
        if self.is_open() && self.submitted.len() >= self.parts.into() {
            let is_delivered = self.submitted.iter().all(|part| part.is_delivered);
            self.end(if is_delivered { State::Delivered } else { State::Sent }, "");
        }
    }

    fn lose_part(&mut self) {
        self.unanswered += 1;
        if self.unanswered >= UNANSWERED_MAX {
            self.give_up("the SMSC did not answer");
        }
    }

    /// Ends a message that cannot be sent. Nobody knows whether a part without an answer has
    /// arrived.
    fn give_up(&mut self, reason: &str) {
        self.end(if self.unanswered > 0 { State::Unknown } else { State::Failed }, reason);
    }
}

impl DeliveryQueue<'_> {
    /// Submits the parts that the SMSC does not have yet.
    pub(super) async fn submit(&self, message: &Message, age_ms: u64) -> Result<(), Error> {
        let key = key_of(message);
        let carriers = self.sms.carriers_for(&message.account, &message.to).await?;
        // All parts have to go the same way.
        let names = carriers.iter().map(|carrier| carrier.name());
        let names = names.filter(|name| message.submitted.is_empty() || *name == message.carrier);
        let all = names.filter_map(|name| self.connections.locked().get(&name).cloned());
        let mut bound: Vec<_> = all.filter(|connection| connection.bound().is_some()).collect();
        bound.sort_by_key(Connection::is_refusing);
        let is_over = age_ms > CONNECTION_WAITS_MS;
        if bound.is_empty() && !is_over || !self.is_current(message).await? {
            return Ok(());
        } else if is_over {
            return self.update(&key, |it| it.give_up("no SMSC has taken it within a day")).await;
        } else if self.sms.has_opted_out(&message.account, &message.to).await? {
            return self.update(&key, |it| it.give_up(OPTED_OUT)).await;
        }
        let (mut refusal, mut may_wait) = (None, false);
        for connection in &bound {
            let (result, has_begun) = self.submit_through(connection, message).await?;
            match result {
                PartResult::Accepted(_) => return Ok(()),
                PartResult::Lost => return self.update(&key, Message::lose_part).await,
                PartResult::Invalid(status) => {
                    (refusal, may_wait) = (Some(status), false);
                    break;
                }
                PartResult::Refused(status) => refusal = Some(status),
                PartResult::Busy(status) => (refusal, may_wait) = (Some(status), true),
                PartResult::Unsent => may_wait = true,
            }
            if has_begun {
                may_wait = !matches!(result, PartResult::Refused(_));
                break;
            }
        }
        let Some(status) = refusal else { return Ok(()) };
        let reason = format!("the carrier refuses it ({})", named(status));
        self.update(&key, |it| if may_wait { it.reason = reason } else { it.give_up(&reason) })
            .await
    }

    /// Returns what became of the last part that was tried, and whether any has been accepted.
    async fn submit_through(
        &self,
        connection: &Connection,
        message: &Message,
    ) -> Result<(PartResult, bool), Error> {
        let (key, carrier) = (key_of(message), &connection.carrier);
        let Some(link) = connection.bound() else { return Ok((PartResult::Unsent, false)) };
        let (coding, parts) = alphabet::encode(&message.body, carrier.is_latin1());
        // The same for a node that goes on with it.
        let (reference, count) = (md5::compute(&message.id).0[0].into(), parts.len() as u8);
        let (mut result, mut has_begun) = (PartResult::Unsent, !message.submitted.is_empty());
        for (text, number) in parts.iter().zip(1..).skip(message.submitted.len()) {
            let place = PartPosition { reference, count, number };
            result = match pdu::submit([&message.from, &message.to], coding, text, place) {
                Some(pdu) => submit_part(&link, pdu).await,
                None => PartResult::Invalid(CommandStatus::EsmeRinvdstadr),
            };
            self.judge(connection, &result);
            let PartResult::Accepted(id) = &result else { break };
            let note = |message: &mut Message| {
                (message.carrier, message.parts) = (carrier.name(), count);
                message.submitted.push(Submitted { id: id.clone(), is_delivered: false });
                message.advance();
            };
            self.update(&key, note).await?;
            has_begun = true;
            if !self.open.locked().contains_key(&key) {
                break;
            }
        }
        Ok((result, has_begun))
    }

    /// Notes what a result says about the carrier.
    fn judge(&self, connection: &Connection, result: &PartResult) {
        let (status, tries) = match result {
            PartResult::Accepted(_) => (None, 1),
            PartResult::Refused(status) => (Some(named(*status)), 1),
            PartResult::Busy(status) => (Some(named(*status)), BUSY.0),
            _ => return,
        };
        connection.set_refusing(status.is_some());
        let service = Kind::Smsc.of(&connection.carrier.account, &connection.carrier.label);
        for _ in 0..tries {
            self.sms.outbox.outages.note(service.clone(), status.as_ref().map(|it| it as _));
        }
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
            waiting.filter_map(move |(at, part)| Some((rank_of_match(&part.id, id)?, key, at)))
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
