//! When a certificate is ordered, and by which node.

use std::time::Duration;

use fipple_base::Error;
use fipple_base::duty::Duty;
use fipple_base::message::Message;
use rustls::pki_types::CertificateDer;
use tokio::time::{sleep, timeout};

use super::stored::{self, Order, Settings, Stored};
use super::{Https, RETRY_PAUSE, acme};

/// The pause after a failed order, in milliseconds. It doubles five times, to eight hours. Let's
/// Encrypt allows five failures in an hour.
const FIRST_PAUSE_MS: u64 = 15 * 60_000;
const DOUBLINGS: u32 = 5;

/// How much later each further full member would order, in milliseconds. It has heard by then that
/// the one before it has begun.
const TURN_MS: u64 = 20_000;

/// How long an order may take.
const ORDER_TIMEOUT: Duration = Duration::from_secs(180);

/// The longest sleep, after which the node looks at the clock and the members again.
const SLEEP_MAX_MS: u64 = 600_000;

/// How often the authority is asked when to renew, and how long it may take.
const ADVICE_INTERVAL_MS: u64 = 6 * 3_600_000;
const ADVICE_TIMEOUT: Duration = Duration::from_secs(10);

/// What the authority has last said about a certificate.
#[derive(Default)]
struct Advice {
    about: Option<CertificateDer<'static>>,
    asked_ms: u64,
    renew_ms: Option<u64>,
}

impl Stored {
    /// When the next order is due, in Unix milliseconds. The authority may advise an earlier time.
    fn due_ms(&self, advised_ms: Option<u64>) -> Option<u64> {
        let settings = self.settings.as_ref().filter(|settings| settings.directory.is_some())?;
        let present = self.fitting().filter(|present| present.directory == settings.directory);
        let wanted_ms = present.map_or(settings.asked_ms, |present| {
            let life_ms = present.expires_ms.saturating_sub(present.begins_ms);
            (present.expires_ms - life_ms / 3).min(advised_ms.unwrap_or(u64::MAX))
        });
        let Order { attempted_ms, failures, .. } = self.order;
        let pause_ms = FIRST_PAUSE_MS << failures.saturating_sub(1).min(DOUBLINGS);
        Some(if attempted_ms >= wanted_ms { attempted_ms + pause_ms } else { wanted_ms })
    }
}

impl Https {
    pub(super) async fn keep_renewing(&self) {
        let mut changes = self.stored.subscribe();
        let mut advice = Advice::default();
        loop {
            let stored = changes.borrow_and_update().clone();
            let advised_ms = self.advised_ms(&stored, &mut advice).await;
            let due_ms = stored.due_ms(advised_ms).map(|due_ms| due_ms + self.rank() * TURN_MS);
            let times = due_ms.zip(self.documents.now_ms());
            let wait_ms = times.map(|(due_ms, now_ms)| due_ms.saturating_sub(now_ms));
            if let (Some(0), Some(settings)) = (wait_ms, &stored.settings) {
                if let Err(error) = self.attempt(settings, stored.order.clone()).await {
                    tracing::warn!(%error, "cannot store the order of a certificate");
                    sleep(RETRY_PAUSE).await;
                }
                continue;
            }
            let wait = Duration::from_millis(wait_ms.unwrap_or(u64::MAX).min(SLEEP_MAX_MS));
            let _changed_or_due = timeout(wait, changes.changed()).await;
        }
    }

    /// Asks the authority about the present certificate, if that is due.
    async fn advised_ms(&self, stored: &Stored, advice: &mut Advice) -> Option<u64> {
        let (certificate, now_ms) = (stored.fitting()?, self.documents.now_ms()?);
        let own = certificate.key.cert.first();
        if advice.about.as_ref() != own || now_ms >= advice.asked_ms + ADVICE_INTERVAL_MS {
            let asked = Box::pin(acme::advised_ms(&self.host, &self.documents, certificate));
            let renew_ms = timeout(ADVICE_TIMEOUT, asked).await.ok().flatten();
            *advice = Advice { about: own.cloned(), asked_ms: now_ms, renew_ms };
        }
        advice.renew_ms
    }

    /// How many living full members come before this node.
    fn rank(&self) -> u64 {
        let able = Duty::Certificate.ranking(&self.cluster, None);
        able.iter().take_while(|node| **node != self.cluster.local()).count() as u64
    }

    async fn attempt(&self, settings: &Settings, mut order: Order) -> Result<(), Error> {
        order.attempted_ms = self.documents.now_ms().unwrap_or_default();
        stored::write_order(&self.documents, &order).await?;
        let seen = stored::certificate_fields(&self.documents).await?;
        let ordering = acme::order(&self.host, &self.documents, settings, order.clone());
        let outcome = timeout(ORDER_TIMEOUT, Box::pin(ordering)).await;
        let late = || Message::from("the certificate authority did not answer in time");
        let outcome = outcome.map_or_else(|_| Err(late()), |one| one.map_err(|why| why.0));
        // The operator may have uploaded files or turned HTTPS off meanwhile.
        let latest = Stored::read(&self.documents).await?.settings;
        if latest.is_some_and(|latest| latest.asked_ms == settings.asked_ms) {
            let name = &settings.name;
            (order.failures, order.problem, order.codes) = match outcome {
                Ok(pem) => {
                    let directory = settings.directory.as_deref();
                    stored::write_certificate(&self.documents, seen.as_ref(), &pem, directory)
                        .await?;
                    tracing::info!(name, "got a certificate for HTTPS");
                    (0, None, None)
                }
                Err(Message { value: problem, codes }) => {
                    tracing::warn!(name, problem, "cannot get a certificate for HTTPS");
                    (order.failures + 1, Some(problem), Some(codes))
                }
            };
            stored::write_order(&self.documents, &Order { challenge: None, ..order }).await?;
        }
        self.reload().await
    }
}

#[cfg(test)]
mod tests {
    use super::super::certificate::Certificate;
    use super::super::certificate::tests::{BEGINS_MS, files};
    use super::*;

    const DAY_MS: u64 = 86_400_000;

    /// With a certificate for a.example from this directory, or an uploaded one.
    fn stored(name: &str, directory: Option<&str>, from: Option<&str>) -> Stored {
        let (chain, key) = files("a.example");
        let certificate = Certificate::read(&(chain + &key), from.map(str::to_owned)).ok();
        let directory = directory.map(str::to_owned);
        let settings = Settings { name: name.into(), directory, email: None, asked_ms: 7 };
        Stored { settings: Some(settings), certificate, ..Stored::default() }
    }

    #[test]
    fn a_certificate_is_renewed_after_two_thirds_of_its_life() {
        assert_eq!(
            stored("a.example", Some("x"), Some("x")).due_ms(None),
            Some(BEGINS_MS + 60 * DAY_MS)
        );
        assert_eq!(stored("b.example", Some("x"), Some("x")).due_ms(None), Some(7), "another name");
        assert_eq!(stored("a.example", Some("x"), None).due_ms(None), Some(7), "it was uploaded");
        assert_eq!(stored("a.example", None, None).due_ms(None), None);
    }

    #[test]
    fn the_authority_can_only_bring_a_renewal_forward() {
        let due = |day| stored("a.example", Some("x"), Some("x")).due_ms(Some(BEGINS_MS + day));
        assert_eq!(
            [due(DAY_MS), due(70 * DAY_MS)],
            [1, 60].map(|it| Some(BEGINS_MS + it * DAY_MS))
        );
    }

    #[test]
    fn failed_orders_are_repeated_ever_more_slowly() {
        let minutes = |failures| {
            let order = Order { attempted_ms: 60_000, failures, ..Order::default() };
            let stored = Stored { order, ..stored("b.example", Some("x"), None) };
            stored.due_ms(None).unwrap() / 60_000 - 1
        };
        assert_eq!([0, 1, 2, 3, 6, 100].map(minutes), [15, 15, 30, 60, 480, 480]);
    }

    #[test]
    fn the_operator_hears_in_time_that_uploaded_files_end() {
        let problem = |day| stored("a.example", None, None).problem(BEGINS_MS + day * DAY_MS + 1);
        assert_eq!(problem(75), None);
        assert_eq!(problem(80).unwrap().value, "the certificate expires within 10 days");
        assert_eq!(problem(90).unwrap().value, "the certificate has expired");
    }
}
