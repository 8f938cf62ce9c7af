//! What the keepers of a pair say to each other over one connection.

use std::convert::Infallible;
use std::io;
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_protocol::pair::{Claim, Taken};
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc::{Receiver, Sender};
use tokio::time::{Instant, sleep, timeout};

use super::books;
use super::files::{self, Content, Digests};
use super::mirror::{self, Batch, Mirror};
use crate::Keeper;
use crate::recovery::State;

/// How often a keeper looks for something to send.
const ROUND: Duration = Duration::from_millis(30);

const CLAIM_INTERVAL: Duration = Duration::from_millis(100);

/// How often a standby looks for files that only a node can collect.
const SPOOL_INTERVAL: Duration = Duration::from_secs(1);

/// How long the switch of an earlier term may take to die.
const FENCE_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub(super) enum Message {
    Claim(Claim),
    /// The sender's takeovers, up to the last term in which it has served.
    Taken {
        term: u64,
        legs: Taken,
    },
    Told(u64),
    /// The sender leads, and asks which files the other has.
    Lead,
    Follow(Digests),
    Batch(Box<Batch>),
    Applied {
        has_old_balances: bool,
    },
    /// The receiver of a batch does not follow.
    Refused,
    Spool {
        name: String,
        content: Content,
    },
    Kept(String),
    /// From a later release.
    #[serde(other)]
    Unknown,
}

enum Leading {
    No,
    Asked,
    Yes(Box<Mirror>),
}

struct Session<'a> {
    keeper: &'a Keeper<'a>,
    outbox: Sender<Message>,
    claimed: Option<(Claim, Instant)>,
    /// The term of the last [`Message::Taken`], and whether the partner has sent one.
    told: Option<u64>,
    has_heard: bool,
    leading: Leading,
    /// Whether a batch is on its way.
    awaits_batch: bool,
    /// The files to hand over. The last one is on its way.
    spool: Vec<String>,
    spooled_at: Instant,
}

pub(super) async fn run(
    keeper: &Keeper<'_>,
    mut inbox: Receiver<Message>,
    outbox: Sender<Message>,
) -> io::Result<Infallible> {
    let mut session = Session {
        keeper,
        outbox,
        claimed: None,
        told: None,
        has_heard: false,
        leading: Leading::No,
        awaits_batch: false,
        spool: Vec::new(),
        spooled_at: Instant::now(),
    };
    loop {
        session.speak().await?;
        if let Ok(message) = timeout(ROUND, inbox.recv()).await {
            session.hear(message.ok_or(io::ErrorKind::UnexpectedEof)?).await?;
        }
    }
}

impl Session<'_> {
    async fn send(&self, message: Message) -> io::Result<()> {
        self.outbox.send(message).await.map_err(io::Error::other)
    }

    async fn speak(&mut self) -> io::Result<()> {
        let (claim, partner, taken) = {
            let shared = self.keeper.half.0.locked();
            let is_untold = self.told != Some(shared.claim().served);
            let taken = is_untold.then(|| shared.memory.custody.taken().clone());
            (shared.claim(), shared.partner.map(|(claim, _)| claim), taken)
        };
        if self.claimed.is_none_or(|(known, at)| known != claim || at.elapsed() > CLAIM_INTERVAL) {
            self.claimed = Some((claim, Instant::now()));
            self.send(Message::Claim(claim)).await?;
        }
        if let Some(legs) = taken {
            (self.told, self.leading) = (Some(claim.served), Leading::No);
            return self.send(Message::Taken { term: claim.served, legs }).await;
        }
        let Some(partner) = partner.filter(|_| self.has_heard) else { return Ok(()) };
        match &mut self.leading {
            _ if !claim.leads(partner) || partner.is_serving => self.leading = Leading::No,
            _ if self.awaits_batch => {}
            Leading::No => {
                self.leading = Leading::Asked;
                self.send(Message::Lead).await?;
            }
            Leading::Asked => {}
            Leading::Yes(mirror) => {
                if let Some(batch) = mirror.next(self.keeper, claim) {
                    self.awaits_batch = true;
                    self.send(Message::Batch(Box::new(batch))).await?;
                }
            }
        }
        let is_standby = *self.keeper.recovery.state.borrow() == State::Standby;
        let is_due = self.spool.is_empty() && self.spooled_at.elapsed() > SPOOL_INTERVAL;
        if is_due && is_standby && partner.is_serving {
            files::discard_copies(self.keeper)?;
            (self.spool, self.spooled_at) = (files::spooled(self.keeper.folder), Instant::now());
            self.hand_over().await?;
        }
        Ok(())
    }

    async fn hand_over(&mut self) -> io::Result<()> {
        while let Some(name) = self.spool.last().cloned() {
            if let Some(content) = Content::read(self.keeper.folder, &name) {
                return self.send(Message::Spool { name, content }).await;
            }
            self.spool.pop();
        }
        Ok(())
    }

    async fn hear(&mut self, message: Message) -> io::Result<()> {
        let Keeper { half, folder, host, .. } = self.keeper;
        match message {
            Message::Claim(claim) => half.0.locked().partner = Some((claim, Instant::now())),
            Message::Taken { term, legs } => {
                timeout(FENCE_TIMEOUT, self.fenced(term)).await?;
                books::overrule(self.keeper, &legs).map_err(io::Error::other)?;
                self.has_heard = true;
                self.send(Message::Told(term)).await?;
            }
            Message::Told(term) => half.0.locked().memory.custody.told(term),
            Message::Lead => {
                self.send(Message::Follow(files::Scan::default().digests(self.keeper))).await?
            }
            Message::Follow(files) => {
                if matches!(self.leading, Leading::Asked) {
                    self.leading = Leading::Yes(Box::new(Mirror::new(files)));
                }
            }
            Message::Batch(batch) => {
                let answer = match mirror::apply(self.keeper, *batch).map_err(io::Error::other)? {
                    true => {
                        Message::Applied { has_old_balances: books::has_old_balances(self.keeper) }
                    }
                    false => Message::Refused,
                };
                self.send(answer).await?;
            }
            Message::Applied { has_old_balances } => {
                self.awaits_batch = false;
                if let Leading::Yes(mirror) = &self.leading {
                    mirror.acknowledged(self.keeper, has_old_balances);
                }
            }
            Message::Refused => (self.awaits_batch, self.leading) = (false, Leading::No),
            Message::Spool { name, content } => {
                files::keep_spooled(folder, &name, &content).map_err(io::Error::other)?;
                self.send(Message::Kept(name)).await?;
            }
            Message::Kept(name) => {
                if self.spool.pop_if(|sent| *sent == name).is_some() {
                    host.disk.remove(&name)?;
                    self.hand_over().await?;
                }
            }
            Message::Unknown => {}
        }
        Ok(())
    }

    /// Waits until this machine's switch no longer serves a term before this one.
    async fn fenced(&self, term: u64) {
        let Keeper { half, recovery, .. } = self.keeper;
        loop {
            let is_running = matches!(*recovery.state.borrow(), State::Serving(own) if own < term);
            {
                let mut shared = half.0.locked();
                let own = shared.claim();
                if !is_running && (!own.is_serving || own.served >= term) {
                    return;
                }
                // No claim is read meanwhile.
                shared.partner = shared.partner.map(|(claim, _)| (claim, Instant::now()));
            }
            sleep(ROUND).await;
        }
    }
}
