//! The copies of pots and their bookings, in the log.

use fipple_base::Error;
use fipple_cluster::{MemberState, Role};
use fipple_control::switch::scripts::Script;
use fipple_model::CreditEntry;
use fipple_rates::Money;
use fipple_store::journal::{Entry, Kind, Search, Term};
use serde_json::{Map, Value, json};

use super::Credit;
use super::books::Books;
use super::checkpoints::CHECKPOINT_AGE_MS;
use super::pot::{Booking, Pot};

/// How many of the latest copies are compared. The clocks of nodes differ, so the last one that was
/// stored need not be the latest.
const COPIES_COMPARED: u32 = 20;

/// The last that nodes know of a pot.
#[derive(Debug, Default)]
pub(super) struct Copy {
    pub(super) pot: Pot,
    pub(super) at_ms: u64,
    /// Whether too many nodes are missing to be sure that there is no later one.
    pub(super) is_doubtful: bool,
}

fn word_of(switch: &str) -> String {
    format!("p{switch}")
}

fn object(value: &Value) -> Map<String, Value> {
    value.as_object().cloned().unwrap_or_default()
}

pub(super) fn copy_of(
    (account, switch): (&str, &str),
    id: String,
    pot: &Pot,
    now_ms: u64,
) -> Entry {
    let content = object(&json!({ "pot": pot.text() }));
    Entry { terms: vec![word_of(switch)], ..Entry::new(account, Kind::Pot, id, now_ms, content) }
}

fn entry_of(account: &str, booking: &Booking, now_ms: u64) -> Entry {
    let Booking { id, number, kind, seconds, amount, .. } = booking;
    let content =
        json!({ "kind": kind, "number": number, "seconds": seconds, "amount": Money(*amount) });
    // A switch with a wrong clock must not make entries that never expire, or expire at once.
    let own_ms = booking.at_s * 1_000;
    let is_plausible = (now_ms.saturating_sub(86_400_000)..now_ms + 3_600_000).contains(&own_ms);
    let at_ms = if is_plausible { own_ms } else { now_ms };
    let mut entry = Entry::new(account, Kind::Booking, id, at_ms, object(&content));
    entry.terms = vec![format!("b{kind}")];
    entry
}

impl Credit {
    /// Stores a copy of a pot and its new bookings on two nodes, and tells the switch so.
    ///
    /// # Errors
    /// If the log takes nothing.
    pub(super) async fn store(&self, place: (&str, &str), pot: &Pot) -> Result<(), Error> {
        let ((account, switch), (life, serial)) = (place, pot.version);
        if serial <= pot.stored {
            return Ok(());
        }
        let now_ms = self.log.now_ms();
        let copy = copy_of(place, format!("{switch}-{life}-{serial}"), pot, now_ms);
        let new = pot.bookings.iter().filter(|booking| booking.serial > pot.stored);
        let bookings =
            new.map(|it| Entry { revision: pot.term_of(it), ..entry_of(account, it, now_ms) });
        self.log.append(&bookings.chain([copy]).collect::<Vec<_>>()).await?;
        // Otherwise the switch asks again.
        self.ask(place, Script::CREDIT.verb("stored"), &[&life, &serial]).await;
        Ok(())
    }

    /// The latest copy of a pot; an empty one if there is none.
    ///
    /// # Errors
    /// If the log cannot be read.
    pub(super) async fn copy(&self, place: (&str, &str), books: &Books) -> Result<Copy, Error> {
        let (account, switch) = place;
        let checkpoint = books.checkpoints.get(switch);
        let search = Search {
            kind: Some(Kind::Pot.name().to_owned()),
            terms: vec![vec![Term::whole(word_of(switch))]],
            since_ms: checkpoint.map_or(0, |it| it.at_ms.saturating_sub(CHECKPOINT_AGE_MS)),
            limit: COPIES_COMPARED,
            ..Search::all(Some(account.to_owned()))
        };
        let page = self.log.page(search).await?;
        let copies = page.entries().filter_map(|entry| {
            Some((Pot::read(CreditEntry(&entry.content).balance()?)?, entry.at_ms))
        });
        let all = checkpoint.map(|it| (it.pot(), it.at_ms)).into_iter().chain(copies);
        let (pot, at_ms) = all.max_by_key(|(pot, at_ms)| (pot.version, *at_ms)).unwrap_or_default();
        let members = self.stewards.members();
        let full = || members.all.values().filter(|member| member.role == Role::Full);
        // Two nodes have each copy, unless the other one did not answer then either.
        let is_doubtful = full().filter(|member| member.state == MemberState::Down).count() > 1
            || full().any(|it| it.state != MemberState::Down && page.unanswered.contains(&it.id));
        Ok(Copy { pot, at_ms, is_doubtful })
    }
}
