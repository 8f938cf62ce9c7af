//! Those who have replied STOP get no more SMS from the account, from any of its numbers.

use fipple_base::Error;
use fipple_callflow::GREGORIAN_1970_S;
use fipple_callflow::number::{Dialed, account_country, read};
use fipple_crdt::Edit;
use fipple_pbx::accounts::types::SMS_OPT_OUT;
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::json;

use super::Sms;

pub const OPTED_OUT: &str = "the recipient has replied STOP";

/// The words of 47 CFR 64.1200(a)(10) and CTIA, and the usual French and German ones.
const STOP: [&str; 11] = [
    "stop",
    "stopall",
    "quit",
    "end",
    "revoke",
    "optout",
    "cancel",
    "unsubscribe",
    "arret",
    "arrêt",
    "stopp",
];
const START: [&str; 2] = ["start", "unstop"];

/// Whether a whole message asks to stop, or to start again. None for any other.
fn wants_stop(text: &str) -> Option<bool> {
    let word = text.to_lowercase().replace(|it: char| !it.is_alphanumeric(), "");
    STOP.contains(&&*word).then_some(true).or(START.contains(&&*word).then_some(false))
}

fn document_of(number: &str) -> String {
    format!("opt-out-{}", number.trim_start_matches('+'))
}

impl Sms {
    pub(super) async fn has_opted_out(&self, account: &str, number: &str) -> Result<bool, Error> {
        Ok(!self.fields(account, &document_of(number)).await?.is_empty())
    }

    /// Acts on an inbound SMS if it is one of the words.
    pub(super) async fn heed(&self, account: &str, from: &str, text: &str) -> Result<(), Error> {
        let Some(wants_stop) = wants_stop(text) else { return Ok(()) };
        let country = account_country(&self.fields(account, account).await?);
        // SMSCs write numbers in national form, or leave out the plus.
        let public = |number: &str| match read(number, &country) {
            Dialed::Public { e164, .. } => Some(e164),
            _ => None,
        };
        let Some(number) = public(from).or_else(|| public(&format!("+{from}"))) else {
            return Ok(());
        };
        if self.has_opted_out(account, &number).await? == wants_stop {
            return Ok(());
        }
        let (database, id) = (database_of(account), document_of(&number));
        if !wants_stop {
            let delete = |current: Option<&_>| current.map(|_| Edit::Delete);
            return self.outbox.documents.update(&database, &id, &delete).await.map(drop);
        }
        let timestamp = self.outbox.log.now_ms() / 1_000 + GREGORIAN_1970_S;
        let fields = json!({ TYPE_INDEX: SMS_OPT_OUT, "number": number, "timestamp": timestamp });
        self.outbox.documents.put_if_unchanged(&database, &id, None, fields).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_message_counts_however_it_is_typed() {
        for text in ["STOP", " Stop!\n", "opt-out", "Opt out.", "ARRÊT"] {
            assert_eq!(wants_stop(text), Some(true), "{text}");
        }
        assert_eq!(wants_stop("start"), Some(false));
        assert_eq!([wants_stop("Please cancel my table"), wants_stop("")], [None; 2]);
    }
}
