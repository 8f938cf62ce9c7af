//! What an SMS costs. A price list for SMS has the price of one part where others have that of a
//! minute.

use async_trait::async_trait;
use fipple_base::Error;
use fipple_model::Limits;
use fipple_pbx::rates::Found;
use fipple_protocol::NodeId;
use fipple_rates::Money;
use fipple_store::journal::{Kind, Search, Term};
use serde_json::Map;

use super::message::State;
use super::{Message, Refused, Sms};
use crate::billing::credit::{self, Payment, SMS_SERVICE, Source};
use crate::billing::{AddCharge, StatementLines};

impl Sms {
    /// Gives a message its price, and takes it from each prepaid account from the sender up to the
    /// seller: from all, or from none.
    pub(super) async fn charge(
        &self,
        message: &mut Message,
        seller: &str,
        switch: Option<&str>,
    ) -> Result<(), Refused> {
        let line = self.rates.line_of(&message.account).await?;
        let (mut list, mut payers) = (String::new(), Vec::new());
        for account in line.iter().skip_while(|account| *account != seller) {
            let limits = self.fields(account, Limits::ID).await?;
            list = Limits(&limits).sms_ratedeck_id().map_or(list, str::to_owned);
            let is_prepaid = Limits(&limits).is_prepaid();
            match self.rates.listed(seller, &list, &message.to).await? {
                Found::Tariff(tariff) => {
                    let price = Money(tariff.rate.per_minute.0 * u64::from(message.parts));
                    if !is_prepaid && (account != seller || *account == message.account) {
                        message.debtors.insert(account.clone(), (price, tariff.currency.clone()));
                    }
                    (message.price, message.currency) = (Some(price), tariff.currency);
                    payers.extend((is_prepaid && price.0 > 0).then_some((account, price)));
                }
                Found::NotListed if !is_prepaid && *account != message.account => {}
                Found::NoList if !is_prepaid => message.price = None,
                _ => return Err(Refused::Invalid("to", "SMS to this number have no price".into())),
            }
        }
        for (account, price) in payers.into_iter().rev() {
            let charged = self.credit.charge((account, switch), (&message.id, &message.to), price);
            match charged.await {
                Ok(()) => drop(message.payers.insert(account.clone(), price)),
                // A phone's message is tried again, and what was charged counts then.
                Err(refused @ credit::Refused::Unavailable(_)) if switch.is_some() => {
                    return Err(refused.into());
                }
                Err(refused) => {
                    self.refund(&Message { state: State::Failed, ..message.clone() }).await?;
                    return Err(refused.into());
                }
            }
        }
        Ok(())
    }

    /// Gives the price back if a message has failed before any part of it went out.
    pub(super) async fn refund(&self, message: &Message) -> Result<(), Error> {
        if !message.is_free() {
            return Ok(());
        }
        for (account, amount) in &message.payers {
            let source =
                Source { service: SMS_SERVICE.into(), id: format!("refund.{}", message.id) };
            let description = format!("Refund: {}", message.to);
            let payment = Payment { amount: *amount, source, description, ..Payment::default() };
            match self.credit.record(account, payment, Map::new()).await {
                Err(credit::Refused::Node(error)) => return Err(error),
                Err(error) => tracing::warn!(account, %error, "cannot refund a text message"),
                Ok(_) => {}
            }
        }
        Ok(())
    }
}

#[async_trait]
impl StatementLines for Sms {
    fn item(&self) -> &'static str {
        "sms"
    }

    async fn each_postpaid(
        &self,
        mut search: Search,
        add: AddCharge<'_>,
    ) -> Result<Vec<NodeId>, Error> {
        let (account, mut unanswered) = (search.account.take().unwrap_or_default(), Vec::new());
        (search.kind, search.asker) = (Some(Kind::Sms.name().to_owned()), Some(account.clone()));
        search.terms = vec![vec![Term::whole(format!("m{account}"))]];
        loop {
            let page = self.outbox.log.page(search.clone()).await?;
            for message in page.entries().filter_map(Message::read).filter(|it| !it.is_free()) {
                if let Some((price, currency)) = message.debtors.get(&account) {
                    add(currency, *price);
                }
            }
            unanswered.extend(page.unanswered);
            let Some(next) = page.next else { return Ok(unanswered) };
            search.before = next;
        }
    }
}
