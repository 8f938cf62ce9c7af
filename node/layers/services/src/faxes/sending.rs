//! Hands faxes to switches, and notes what became of them.
//!
//! The document names the attempt and its switch before the switch hears of it, and the switch
//! makes each attempt once. So a node that takes over only has to ask again.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_base::Error;
use fipple_callflow::NO_CREDIT;
use fipple_control::switch::scripts::{Command, Reply, Script};
use fipple_model::{Account, Fax, SendRequest};
use fipple_pbx::routing::outside::{limit_argument, reason_for};
use fipple_store::documents::{ACCOUNT_DATABASE, NOTIFY_INDEX, database_of};
use futures_util::future::join_all;
use serde_json::json;
use tokio::time::{Instant, timeout};

use super::{Faxes, ID_PREFIX, SEND, call_of, header, pages_of};
use crate::runtime::outbox::DocumentId;

/// The name of the work for which one node is chosen.
const SENDING: &str = "faxes";

/// How often the open faxes are looked at.
const LOOK_INTERVAL: Duration = Duration::from_secs(2);

/// How many faxes of an account are sent at a time, and only one to each number.
const LINES: usize = 4;

/// The pause before a fax is tried again, in milliseconds, times the attempts so far.
const RETRY_PAUSE_MS: u64 = 60_000;

/// How long a switch may take to answer, and how long it may be out of reach during a fax.
const PATIENCE: Duration = Duration::from_secs(10);
const SWITCH_RETURNS: Duration = Duration::from_secs(900);

/// Causes with which another attempt would end too.
const FINAL: [&str; 5] = [
    NO_CREDIT,
    "INVALID_NUMBER_FORMAT",
    "NO_ROUTE_DESTINATION",
    "OUTGOING_CALL_BARRED",
    "UNALLOCATED_NUMBER",
];

impl Faxes {
    /// Sends faxes whenever this node is chosen for that, until it is canceled.
    pub(crate) async fn run(self) {
        let documents = &self.outbox.documents;
        let (mut changed, mut count) = (documents.changed(), None);
        // With when each one's switch last answered.
        let mut open: BTreeMap<DocumentId, Instant> = BTreeMap::new();
        loop {
            if !self.stewards.is_chosen_for(SENDING) {
                (count, open) = Default::default();
                self.stewards.wait_until(|| self.stewards.is_chosen_for(SENDING)).await;
            }
            changed.mark_unchanged();
            let (next, places) = documents.changed_since(count);
            let places = match places {
                Some(places) => Ok(places),
                None => documents.find_everywhere(NOTIFY_INDEX, SEND).await,
            };
            count = places.is_ok().then_some(next);
            for place in places.into_iter().flatten().filter(|(_, id)| id.starts_with(ID_PREFIX)) {
                open.entry(place).or_insert_with(Instant::now);
            }
            if let Err(error) = self.look(&mut open).await {
                tracing::warn!(%error, "cannot send faxes, retrying");
            }
            if !open.is_empty() || count.is_none() {
                tokio::time::sleep(LOOK_INTERVAL).await;
            } else if let Ok(Err(_stopped)) = timeout(SWITCH_RETURNS, changed.changed()).await {
                return;
            }
        }
    }

    /// Follows the faxes that are on their way, and begins those that have a free line.
    async fn look(&self, open: &mut BTreeMap<DocumentId, Instant>) -> Result<(), Error> {
        let mut faxes = Vec::new();
        for place in open.keys().cloned().collect::<Vec<_>>() {
            match self.outbox.fields(&place.0, &place.1).await? {
                Some(fax) if SendRequest(&fax).pending() == SEND => faxes.push((place, fax)),
                _ => drop(open.remove(&place)),
            }
        }
        let mut faxes: Vec<_> = faxes.iter().map(|(place, fax)| (place, Fax(fax))).collect();
        faxes.sort_by_key(|(_, fax)| (fax.is_pending(), fax.timestamp()));
        let (mut lines, now_ms) = (Vec::<(String, String)>::new(), self.outbox.log.now_ms());
        faxes.retain(|((database, _), fax)| {
            let line = (database.clone(), fax.to_number().to_owned());
            let own = lines.iter().filter(|(other, _)| other == database).count();
            let is_due = fax.next_attempt_ms() <= now_ms && own < LINES && !lines.contains(&line);
            let is_active = !fax.is_pending() || is_due;
            lines.extend(is_active.then_some(line));
            is_active
        });
        let steps = faxes.iter().map(|&(place, fax)| self.step(place, fax, open[place].elapsed()));
        for (&(place, _), has_heard) in faxes.iter().zip(join_all(steps).await) {
            if has_heard? {
                open.insert(place.clone(), Instant::now());
            }
        }
        Ok(())
    }

    /// Does what is next for a fax. Returns false if its switch does not answer.
    async fn step(
        &self,
        place: &DocumentId,
        fax: Fax<'_>,
        silent: Duration,
    ) -> Result<bool, Error> {
        let ((database, id), attempt) = (place, fax.attempts());
        let account = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
        if fax.is_pending() {
            let mut switches: Vec<_> = self.stewards.switches().into_iter().collect();
            switches.retain(|it| {
                self.stewards.is_reachable(it) && self.stewards.may_serve(it, account)
            });
            // Each attempt takes the next switch.
            let turn = usize::from(md5::compute(id).0[0]) + attempt as usize;
            if let Some(switch) = switches.get(turn % switches.len().max(1)) {
                let begun =
                    json!({ "status": "processing", "attempts": attempt + 1, "switch": switch });
                self.advance(place, fax, begun).await?;
            }
            return Ok(true);
        }
        let (switch, key) = (fax.switch(), format!("{id}-{attempt}"));
        let state = self.stewards.run(switch, Script::FAX.verb("state").arg(&key).line(), PATIENCE);
        let state = state.await.unwrap_or_default();
        let mut is_hopeless = state.is_empty();
        let cause = match state.trim().splitn(4, ' ').collect::<Vec<_>>()[..] {
            [Reply::OK, "running"] => return Ok(true),
            [Reply::OK, "unknown"] => match self.begin(account, &key, fax).await? {
                Some(reason) => {
                    is_hopeless = true;
                    reason
                }
                None if silent < SWITCH_RETURNS => return Ok(false),
                None => format!("the pages cannot be copied to switch {switch}"),
            },
            [Reply::OK, "sent", ..] => {
                let sent = json!({ "status": "completed", "error": null, NOTIFY_INDEX: null });
                return self.advance(place, fax, sent).await.map(|()| true);
            }
            [Reply::OK, "failed", "0", cause] => cause.to_owned(),
            [Reply::OK, "failed", pages, cause] => {
                format!("it broke off after {pages} pages: {cause}")
            }
            [""] if silent < SWITCH_RETURNS => return Ok(false),
            [""] => format!("switch {switch} is out of reach, so the fax may have arrived or not"),
            _ => format!("switch {switch} cannot send faxes: run `fipple switch install` on it"),
        };
        let goes_on = attempt <= fax.retries() && !FINAL.contains(&&*cause) && !is_hopeless;
        let failed = json!({
            "status": if goes_on { "pending" } else { "failed" },
            "error": reason_for(&cause),
            "next_attempt_ms": goes_on.then(|| self.outbox.log.now_ms() + attempt * RETRY_PAUSE_MS),
            NOTIFY_INDEX: goes_on.then_some(SEND),
        });
        self.advance(place, fax, failed).await.map(|()| true)
    }

    /// Changes a fax's state, unless it has moved on since it was `seen`.
    async fn advance(
        &self,
        (database, id): &DocumentId,
        seen: Fax<'_>,
        change: serde_json::Value,
    ) -> Result<(), Error> {
        let advance = |current: &fipple_model::Fields| {
            let is_same = SendRequest(current).pending() == SEND
                && Fax(current).is_pending() == seen.is_pending()
                && Fax(current).attempts() == seen.attempts();
            is_same.then(|| change.clone())
        };
        self.outbox.documents.amend(database, id, &advance).await.map(drop)
    }

    /// Puts the pages on the switch, and has it dial. Returns the reason if no attempt can work.
    async fn begin(&self, account: &str, key: &str, fax: Fax<'_>) -> Result<Option<String>, Error> {
        let (switch, from) = (fax.switch(), fax.from_number());
        let legs = match self.router.authorize(&call_of(account, from, fax.to_number())).await? {
            Ok(legs) => legs,
            Err(denial) => return Ok(Some(denial.to_string())),
        };
        let Some(pages) = pages_of(account, fax.0) else {
            return Ok(Some("it has no pages".into()));
        };
        let Some(path) = self.sounds.place(switch, &pages).await else { return Ok(None) };
        // Some carriers and machines fail with T.38 or at full speed, so the second attempt does
        // without both.
        let manner = if fax.attempts().is_multiple_of(2) { "plain" } else { "t38" };
        let places = limit_argument(&legs);
        let own = self.outbox.fields(&database_of(account), account).await?.unwrap_or_default();
        let (zone, now_ms) = (Account::new(account, &own).timezone(), self.outbox.log.now_ms());
        let sender = header::sender(from, fax.from_name(), zone, now_ms);
        let send = Script::FAX.verb("send").arg(key).arg(account).arg(places).arg(manner);
        let command =
            legs.dial_strings.iter().fold(send.hex(&*path).hex(sender), Command::hex).line();
        // The next look finds out whether it has begun.
        let _ = self.stewards.run(switch, command, PATIENCE).await;
        Ok(None)
    }
}
