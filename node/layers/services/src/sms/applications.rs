//! What applications that are written for Twilio hear of text messages.

use fipple_base::Error;
use fipple_callflow::application::{Occasion, Request};
use fipple_callflow::message_request;
use fipple_model::{Callflow, Fields};
use fipple_pbx::webhook_events::Announcement;
use fipple_store::documents::database_of;
use fipple_store::journal::{Kind, Search};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::message::{Direction, State};
use super::{Message, Sms};

/// How long a reply keeps the cookies of its conversation, in milliseconds, as at Twilio.
const COOKIES_KEPT_MS: u64 = 4 * 3_600_000;

/// A server that hears how a message fares.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listener {
    pub url: String,
    /// The key that signs its requests; empty for none.
    pub api_key_id: String,
}

impl Message {
    /// Its state, in Twilio's words.
    pub fn twilio_status(&self) -> &'static str {
        match (self.state, self.direction) {
            (State::Receiving, _) => "receiving",
            (_, Direction::Inbound) => "received",
            (State::Queued, _) => "queued",
            (State::Delivered, _) => "delivered",
            _ if self.submitted.is_empty() => "failed",
            (State::Failed, _) => "undelivered",
            (State::Sent | State::Unknown, _) => "sent",
        }
    }

    /// Whether an application has sent it in reply to another.
    pub fn is_reply(&self) -> bool {
        self.cookies.is_some()
    }

    fn callback(&self, request: Request, occasion: Occasion, status: &str) -> Announcement {
        let fields = json!({
            "Account-ID": self.account,
            "Body": if occasion == Occasion::Message { &*self.body } else { "" },
            "Event": occasion.word(),
            "From": self.from,
            "Message-ID": self.id,
            "Message-Status": status,
            "Parts": self.parts,
            "To": self.to,
        });
        let request =
            Request { fields: fields.as_object().cloned().unwrap_or_default(), ..request };
        Announcement::of_callback((format!("sms-{}-callback-{status}", self.id), request))
    }
}

impl Sms {
    /// The request, without its fields, to the application that gets a number's messages.
    pub(super) async fn application_at(
        &self,
        account: &str,
        number: &str,
    ) -> Result<Option<Request>, Error> {
        let callflow =
            self.outbox.documents.holder(&database_of(account), "number", number).await?;
        let callflow = callflow.map(|entry| entry.fields()).unwrap_or_default();
        Ok(Callflow(&callflow).first_step().and_then(message_request))
    }

    /// What applications hear when a message has come into its present state.
    pub(super) async fn callback_for(
        &self,
        message: &Message,
    ) -> Result<Option<Announcement>, Error> {
        if message.state != State::Queued {
            let tell = |Listener { url, api_key_id }| {
                let http_verb = "post".to_owned();
                let request = Request {
                    uri: url,
                    http_verb,
                    is_twiml: true,
                    api_key_id,
                    ..Request::default()
                };
                message.callback(request, Occasion::MessageStatus, message.twilio_status())
            };
            return Ok(message.listener.clone().map(tell));
        }
        // Two applications of one account would reply to each other without limit or price.
        let is_for_number = matches!(message.direction, Direction::Inbound | Direction::Internal);
        if !is_for_number || message.is_reply() {
            return Ok(None);
        }
        let request = self.application_at(&message.account, &message.to).await?;
        Ok(request.map(|request| message.callback(request, Occasion::Message, "received")))
    }

    /// The cookies that came with an application's last reply to a sender.
    pub(crate) async fn cookies(
        &self,
        account: &str,
        [from, to]: [&str; 2],
    ) -> Result<Fields, Error> {
        let search = Search {
            kind: Some(Kind::Sms.name().to_owned()),
            terms: vec![Message::with_number(from), Message::with_number(to)],
            since_ms: self.outbox.log.now_ms().saturating_sub(COOKIES_KEPT_MS),
            ..Search::all(Some(account.to_owned()))
        };
        let page = self.outbox.log.page(search).await?;
        let replies = page.entries().filter_map(Message::read).filter(|reply| reply.to == from);
        Ok(replies.filter_map(|reply| reply.cookies).next().unwrap_or_default())
    }
}
