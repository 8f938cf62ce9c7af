//! Decides where a new message goes, and whether it may.

use fipple_base::Error;
use fipple_callflow::number::{Class, Dialed, account_country, normalized, read};
use fipple_callflow::policy::{Chain, Reason, check};
use fipple_cluster::net::Locked;
use fipple_model::{Device, Fields, Limits, Party, User};
use fipple_store::documents::{ACCOUNT_DATABASE, database_of};
use fipple_store::journal::{Kind, Search, Term};

use super::message::{Direction, SENT_OUT, State};
use super::opt_outs::OPTED_OUT;
use super::{Listener, Message, Sms, alphabet};

/// The most parts of an SMS: 1,530 plain characters. Handsets fail with many more.
const PARTS_MAX: usize = 10;

/// The lengths of short codes. A shorter number is more likely a mistyped extension.
const SHORT_CODE_DIGITS: [usize; 2] = [5, 6];

/// The longest text, in bytes. Over UDP, phones fail with far less.
const BODY_MAX_BYTES: usize = 4_000;

/// How far the time of a switch may be from the present, in milliseconds, and still be believed.
const CLOCK_OFF_MS: u64 = 600_000;

/// A message as its sender has written it.
#[derive(Debug, Default)]
pub struct Draft {
    pub id: String,
    pub account: String,
    /// For a program: one of the account's numbers. Empty for the account's caller ID.
    pub from: String,
    pub to: String,
    pub body: String,
    /// The device that has written it, and its switch. Both are empty for a program.
    pub device: String,
    pub switch: String,
    pub listener: Option<Listener>,
    /// For an application's reply: the cookies that its next request in this conversation gets.
    pub cookies: Option<Fields>,
}

/// Why a message was not accepted.
#[derive(Debug, thiserror::Error)]
pub enum Refused {
    /// The field, and what is wrong with it.
    #[error("{1}")]
    Invalid(&'static str, String),
    #[error("the account may send {0} SMS in 24 hours")]
    DailyLimit(u64),
    #[error(transparent)]
    Credit(#[from] crate::billing::credit::Refused),
    #[error(transparent)]
    Node(#[from] Error),
}

/// Why a message has no way out.
pub const NO_CARRIER: &str = "no carrier takes SMS to this number";

fn invalid(field: &'static str, problem: &str) -> Refused {
    Refused::Invalid(field, problem.to_owned())
}

/// Counts an SMS against the daily limit until it is in the log.
struct Counted<'a>(&'a Sms, &'a str);

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        let mut all = self.0.accepting.locked();
        all.entry(self.1.to_owned()).and_modify(|count| *count -= 1);
        all.retain(|_, count| *count > 0);
    }
}

/// The settings of a sender, the most specific first: device, user, account.
struct Sender([Fields; 3]);

impl Sender {
    fn party(&self) -> Party<'_> {
        let [device, user, account] = &self.0;
        Party::of(device, Some(user), account)
    }

    fn country(&self) -> String {
        account_country(&self.0[2])
    }
}

impl Sms {
    /// Charges and stores a message, and has it delivered.
    ///
    /// # Errors
    /// [`Refused`]. Nothing is stored then.
    pub async fn accept(&self, draft: &Draft) -> Result<Message, Refused> {
        let account = draft.account.as_str();
        if draft.body.is_empty() || draft.body.len() > BODY_MAX_BYTES || draft.body.contains('\0') {
            return Err(invalid("body", "the text must have 1 to 4,000 bytes, and no NUL"));
        }
        let device = self.fields(account, &draft.device).await?;
        let user = self.fields(account, fipple_callflow::user_of(&device)).await?;
        let sender = Sender([device, user, self.fields(account, account).await?]);
        let mut message = self.message_of(draft);
        message.to = normalized(&draft.to, &sender.country());
        let counted = if self.recipients(account, &message.to).await?.is_some() {
            message.from = match sender.party().extension() {
                Some(extension) => extension.to_owned(),
                None if self.application_at(account, &draft.from).await?.is_some() => {
                    draft.from.clone()
                }
                None => self.own_number(draft, &sender, account).await?,
            };
            None
        } else {
            let counted = self.count(account).await?;
            self.prepare_sms(&mut message, draft, &sender).await?;
            Some(counted)
        };
        self.store(&message, true).await?;
        drop(counted);
        self.hand_over(&message);
        Ok(message)
    }

    /// Stores a message as failed, which tells the phone or the application that has written it.
    pub(super) async fn refuse(&self, draft: &Draft, why: &Refused) -> Result<Message, Error> {
        let device = self.fields(&draft.account, &draft.device).await?;
        let user = self.fields(&draft.account, fipple_callflow::user_of(&device)).await?;
        let sender = Party::of(&device, Some(&user), fipple_model::no_fields());
        let mut message = self.message_of(draft);
        message.from = sender.extension().unwrap_or(&draft.from).to_owned();
        message.body = message.body.chars().take(BODY_MAX_BYTES).collect();
        message.direction = Direction::Outbound;
        message.end(State::Failed, why.to_string());
        self.store(&message, true).await?;
        Ok(message)
    }

    fn message_of(&self, draft: &Draft) -> Message {
        // The ID from a switch begins with its time, so a node that takes over stores the same.
        let now_ms = self.outbox.log.now_ms();
        let written_us = draft.id.split_once('-').and_then(|(time, _)| time.parse::<u64>().ok());
        let written_ms = written_us.map(|time| time / 1_000);
        Message {
            id: draft.id.clone(),
            account: draft.account.clone(),
            at_ms: written_ms.filter(|it| it.abs_diff(now_ms) < CLOCK_OFF_MS).unwrap_or(now_ms),
            // Revision 0 is for the switch's copy.
            revision: u64::from(!draft.switch.is_empty()),
            to: draft.to.clone(),
            body: draft.body.clone(),
            device: draft.device.clone(),
            listener: draft.listener.clone(),
            cookies: draft.cookies.clone(),
            ..Message::default()
        }
    }

    /// The number from which a message comes. Receivers trust it, so the account has to have it.
    async fn own_number(
        &self,
        draft: &Draft,
        sender: &Sender,
        seller: &str,
    ) -> Result<String, Refused> {
        let numbers = [&*draft.from, sender.party().caller_id("external").number];
        let number = numbers.into_iter().find(|number| !number.is_empty());
        let number = number.ok_or_else(|| invalid("from", "there is no external caller ID"))?;
        let number = normalized(number, &sender.country());
        if self.holder_of(&number, seller).await?.as_deref() != Some(&*draft.account) {
            return Err(invalid("from", &format!("{number} is not a phone number of the account")));
        }
        Ok(number)
    }

    /// The account that has a phone number.
    pub(super) async fn owner_of(&self, number: &str) -> Result<Option<String>, Error> {
        let claimants = self.outbox.documents.claimants("phone_number", "", number).await?;
        Ok(claimants
            .first()
            .and_then(|it| Some(it.database.strip_prefix(ACCOUNT_DATABASE)?.to_owned())))
    }

    /// The same for the SMSC of an account. As for calls, a callflow is enough for the numbers of
    /// an account's own carrier.
    pub(super) async fn holder_of(
        &self,
        number: &str,
        seller: &str,
    ) -> Result<Option<String>, Error> {
        let owner = self.owner_of(number).await?;
        if owner.is_some() {
            return Ok(owner);
        }
        let found =
            self.outbox.documents.find(&database_of(seller), "number", number, None, 1).await?;
        Ok((number.starts_with('+') && !found.is_empty()).then(|| seller.to_owned()))
    }

    /// Applies the suspensions, restrictions and fraud alarms that a call would meet.
    async fn authorize(&self, message: &mut Message, sender: &Sender) -> Result<(), Refused> {
        let is_short_code = SHORT_CODE_DIGITS.contains(&message.to.len())
            && message.to.bytes().all(|byte| byte.is_ascii_digit());
        let class = match read(&message.to, &sender.country()) {
            Dialed::Public { e164, class } => {
                message.to = e164;
                class
            }
            Dialed::Short { cost, .. } if is_short_code => cost.class(),
            Dialed::Unknown { .. } if is_short_code => Class::National,
            _ => {
                return Err(invalid("to", "it is no extension with a phone, and no public number"));
            }
        };
        if self.has_opted_out(&message.account, &message.to).await? {
            return Err(invalid("to", OPTED_OUT));
        }
        let refused = |reason: Reason| Refused::Invalid("to", reason.to_string());
        let accounts = self.chains.of(&message.account).await?;
        let chain = Chain::new(&message.account, &accounts).map_err(refused)?;
        let [device, user, _] = &sender.0;
        let device = Device::new(&message.device, device);
        let user = device.user_id().filter(|_| !user.is_empty()).map(|id| User::new(id, user));
        let party = Party { device: Some(device), user, account: chain.account() };
        check(&chain, &party, class).map_err(refused)
    }

    async fn prepare_sms(
        &self,
        message: &mut Message,
        draft: &Draft,
        sender: &Sender,
    ) -> Result<(), Refused> {
        self.authorize(message, sender).await?;
        let carriers = self.carriers_for(&message.account, &message.to).await?;
        let none = || invalid("to", NO_CARRIER);
        let first = carriers.first().ok_or_else(none)?;
        let (seller, is_latin1) = (&first.account, first.is_latin1());
        let parts = alphabet::encode(&message.body, is_latin1).1.len();
        if parts > PARTS_MAX {
            return Err(invalid(
                "body",
                &format!("it needs {parts} SMS, and {PARTS_MAX} is the most"),
            ));
        }
        (message.direction, message.parts) = (Direction::Outbound, parts as u8);
        message.from = self.own_number(draft, sender, seller).await?;
        self.charge(message, seller, Some(&*draft.switch).filter(|it| !it.is_empty())).await
    }

    /// Checks the daily limits. One that was set also covers the accounts below; the default does
    /// not, or it would cap all tenants of a provider together.
    async fn count<'a>(&'a self, account: &'a str) -> Result<Counted<'a>, Refused> {
        let pending = {
            let mut all = self.accepting.locked();
            *all.entry(account.to_owned()).or_default() += 1;
            all.clone()
        };
        let counted = Counted(self, account);
        let mut holders = self.chains.ancestors(account).await?;
        holders.retain(|it| self.outbox.documents.keeps_whole(&database_of(it)));
        holders.insert(0, account.to_owned());
        for holder in holders {
            let limits = self.fields(&holder, Limits::ID).await?;
            let limits = Limits(&limits);
            let Some(most) = limits.daily_sms_limit(holder == account) else { continue };
            let (mut senders, mut count) = (vec![holder.clone()], 0);
            if limits.sms_per_day().is_some() {
                senders.extend(self.accounts.descendants(&holder).await?);
            }
            for sender in senders {
                count += pending.get(&sender).copied().unwrap_or_default();
                count = self.add_sent(&sender, count, most).await?;
            }
        }
        Ok(counted)
    }

    /// Adds an account's SMS of the last 24 hours to `count`, and fails above `most`.
    async fn add_sent(&self, account: &str, mut count: u64, most: u64) -> Result<u64, Refused> {
        let mut search = Search {
            kind: Some(Kind::Sms.name().to_owned()),
            terms: vec![vec![Term::whole(SENT_OUT)]],
            since_ms: self.outbox.log.now_ms().saturating_sub(86_400_000),
            ..Search::all(Some(account.to_owned()))
        };
        loop {
            let page = self.outbox.log.page(search.clone()).await?;
            count += page.lines.len() as u64;
            match page.next {
                _ if count > most => return Err(Refused::DailyLimit(most)),
                Some(next) => search.before = next,
                None => return Ok(count),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("messages", "BODY_MAX_BYTES", super::BODY_MAX_BYTES + 1);
    }
}
