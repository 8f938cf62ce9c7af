//! Takes what an SMSC delivers. The SMSC gets its answer when two nodes have the message.

use fipple_base::Error;
use fipple_base::hex::{from_hex, to_hex};
use fipple_base::outages::Kind;
use fipple_callflow::number::{account_country, normalized};
use fipple_cluster::net::Locked;

use super::carriers::Carrier;
use super::delivered::Delivered;
use super::delivery_queue::{DeliveryQueue, Key, key_of};
use super::message::{Direction, Pieces, State};
use super::pdu::PartPosition;
use super::{Message, alphabet};

/// How long the parts of a long message may take, in milliseconds. Then it is delivered with gaps.
const PARTS_WAIT_MS: u64 = 600_000;

/// The longest part that is kept, in bytes. A whole message can come as one.
const PART_MAX_BYTES: usize = 4_000;

impl Message {
    /// Puts the parts together, with a mark for each that is missing.
    fn assemble(&mut self) {
        let Some(Pieces { coding, bytes, .. }) = self.pieces.take() else { return };
        let mut run = Vec::new();
        for number in 1..=self.parts {
            match bytes.get(&number).and_then(|hex| from_hex(hex)) {
                Some(part) => run.extend(part),
                None => self.body += &(alphabet::decode(coding, &std::mem::take(&mut run)) + "[…]"),
            }
        }
        self.body += &alphabet::decode(coding, &run);
        self.body.retain(|letter| letter != '\0');
        self.state = State::Queued;
    }
}

impl DeliveryQueue<'_> {
    /// Returns whether the SMSC can forget it.
    pub(super) async fn take(&self, carrier: &Carrier, delivered: Delivered) -> bool {
        let taken = match delivered {
            Delivered::Receipt { id, state } => {
                self.take_receipt(&carrier.name(), &id, &state).await
            }
            Delivered::Text { from, to, coding, mut bytes, place } => {
                bytes.truncate(PART_MAX_BYTES);
                let is_latin1 = coding == alphabet::DEFAULT_CODING && carrier.is_latin1();
                let coding = if is_latin1 { alphabet::LATIN1_CODING } else { coding };
                self.take_text(carrier, [&from, &to], (coding, &bytes), place).await
            }
        };
        taken.inspect_err(|error| tracing::warn!(%error, "the SMSC has to deliver again")).is_ok()
    }

    /// The account that has a number, and the number as it has it. A carrier delivers only to its
    /// own account and those below.
    async fn addressee(
        &self,
        carrier: &Carrier,
        to: &str,
    ) -> Result<Option<(String, String)>, Error> {
        let country = account_country(&self.sms.fields(&carrier.account, &carrier.account).await?);
        // Some SMSCs mark every number as international.
        let digits = to.trim_start_matches('+');
        for number in [format!("+{digits}"), normalized(digits, &country)] {
            if let Some(account) = self.sms.holder_of(&number, &carrier.account).await?
                && self.sms.rates.line_of(&account).await?.contains(&carrier.account)
            {
                return Ok(Some((account, number)));
            }
        }
        Ok(None)
    }

    async fn take_text(
        &self,
        carrier: &Carrier,
        [from, to]: [&str; 2],
        (coding, bytes): (u8, &[u8]),
        place: Option<PartPosition>,
    ) -> Result<(), Error> {
        let Some((account, to)) = self.addressee(carrier, to).await? else {
            tracing::warn!(carrier = carrier.name(), to, "no account has the number of an SMS");
            let problem = format!("an SMS to {to}, which no account has");
            self.sms
                .outbox
                .outages
                .note(Kind::Pdu.of(&carrier.account, &carrier.id), Some(&problem));
            return Ok(());
        };
        if place.is_none() {
            self.sms.heed(&account, from, &alphabet::decode(coding, bytes)).await?;
        }
        let PartPosition { reference, count, number } =
            place.unwrap_or(PartPosition { reference: 0, count: 1, number: 1 });
        let mut id = [0; 16];
        self.sms.outbox.host.random.fill(&mut id).map_err(Error::io("create an ID"))?;
        let new = Message {
            id: to_hex(&id),
            account,
            at_ms: self.sms.outbox.log.now_ms(),
            direction: Direction::Inbound,
            from: from.to_owned(),
            to,
            parts: count,
            state: State::Receiving,
            carrier: carrier.name(),
            pieces: Some(Pieces { reference, coding, ..Pieces::default() }),
            ..Message::default()
        };
        let is_same = |known: &&Message| {
            count > 1
                && (&known.from, &known.to, known.parts) == (&new.from, &new.to, count)
                && known.pieces.as_ref().is_some_and(|pieces| pieces.reference == reference)
        };
        let known = self.open.locked().values().map(|open| &open.message).find(is_same).map(key_of);
        let key = known.unwrap_or_else(|| key_of(&new));
        if key.1 == new.id {
            self.add(new);
        }
        if !self.open.locked().contains_key(&key) {
            return Err(Error::StoreBusy);
        }
        let add = |message: &mut Message| {
            let Some(pieces) = &mut message.pieces else { return };
            pieces.bytes.insert(number, to_hex(bytes));
            if pieces.bytes.len() == usize::from(count) {
                message.assemble();
            }
        };
        self.update(&key, add).await
    }

    pub(super) async fn stop_waiting_for_parts(&self, key: &Key, age_ms: u64) -> Result<(), Error> {
        if age_ms < PARTS_WAIT_MS { Ok(()) } else { self.update(key, Message::assemble).await }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_are_joined_before_they_are_read_and_gaps_are_marked() {
        let bytes = [(1, "0061d83d"), (2, "de00"), (4, "0062")];
        let bytes = bytes.map(|(number, hex)| (number, hex.to_owned())).into();
        let pieces = Some(Pieces { reference: 1, coding: 8, bytes });
        let mut message = Message { parts: 4, pieces, ..Message::default() };
        message.assemble();
        assert_eq!(message.body, "a😀[…]b");
    }
}
