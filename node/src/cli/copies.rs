//! `fipple leave`, and what other commands say about missing copies.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use fipple_rest::operator::{ChangedMember, Copies, Handover, Health};
use fipple_rest::{Envelope, read};
use hyper::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::client::{Client, segment};
use super::output::{print, print_json};
use super::table::cell;
use super::terminal::progress::with_progress;
use crate::Error;

pub(super) const ROUTE: &str = "/v2/cluster/copies";

/// A terabyte takes about a day at 100 Mbit/s.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(7 * 24 * 3_600);

const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// `fipple leave`
pub(super) async fn leave(client: Client, force: bool, json: bool) -> Result<(), Error> {
    let Health { node, .. } = read(&client.get("/health").await?)?;
    let client = client.with_timeout(HANDOVER_TIMEOUT);
    let path = format!("/v2/cluster/members/{}", segment(&node));
    let mut action = json!({ "action": "leave" });
    // An older node refuses the field.
    if force {
        action["force"] = true.into();
    }
    let acted = tokio::select! {
        biased;
        acted = with_progress(&client, client.post(&path, action)) => acted?,
        never = show_progress(&client) => match never {},
    };
    let member = ChangedMember::read(&acted)?;
    warn_of_loss("this node", &member);
    if json { print_json(&acted) } else { print(&format!("this node: {}", member.state)) }
}

async fn show_progress(client: &Client) -> Infallible {
    let mut shown = None;
    loop {
        sleep(PROGRESS_INTERVAL).await;
        let answer = client.get(ROUTE).await.unwrap_or_default();
        let handover = read::<Copies>(&answer).ok().and_then(|it| it.handover);
        let Some(handover) = handover.filter(|_| handover != shown) else { continue };
        if shown.replace(handover).is_none() {
            eprintln!("Handing over this node's data. If you interrupt this, it stays a member.");
        }
        eprintln!("{}", progress(handover));
    }
}

fn progress(handover: Handover) -> String {
    let Handover { log_bytes_done, log_bytes, audio_files_done, audio_files } = handover;
    let [done, all] = [log_bytes_done, log_bytes].map(|bytes| bytes.div_ceil(1_000_000));
    match audio_files {
        0 => format!("records: {done} of {all} MB"),
        _ => {
            format!("records: {done} of {all} MB, audio: {audio_files_done} of {audio_files} files")
        }
    }
}

/// Says what may be gone with a member, given the answer to its removal.
pub(super) fn warn_of_loss(node: &str, member: &ChangedMember) {
    match member.may_be_lost {
        Some(lost) if lost.is_empty() => {}
        Some(lost) => eprintln!(
            "warning: {lost} may be lost: only {node} is known to have had them. Keep its data \
             directory, or restore a backup"
        ),
        None => eprintln!("warning: it is not known whether {node} had the only copy of any data"),
    }
}

/// `fipple members accept-loss`
pub(super) async fn accept_loss(client: &Client, node: &str, json: bool) -> Result<(), Error> {
    let path = format!("/v2/cluster/losses/{}", segment(node));
    let copies = client.send_for_data(Method::DELETE, &path).await?;
    if json { print_json(&copies) } else { print(&format!("sums no longer wait for {node}")) }
}

/// The line of `fipple status`.
pub(super) fn status_line(copies: Copies) -> String {
    let Copies { single, total, is_counting, is_alone, not_counted, lost, handover } = copies;
    let mut parts = vec![match total {
        0 if is_alone => "one, as this is the only full member".to_owned(),
        _ if is_alone => format!("one of {single}, as this is the only full member"),
        0 if is_counting => "still being checked".to_owned(),
        0 => "two of all records and audio".to_owned(),
        _ => format!("ONLY ONE of {single}"),
    }];
    if !lost.is_empty() {
        parts.push(format!("RECORDS MAY BE LOST with {}", lost.join(", ")));
    }
    if !not_counted.is_empty() {
        parts.push(format!("Not checked until upgraded: {}", not_counted.join(", ")));
    }
    parts.extend(handover.map(|handover| format!("Handing over {}", progress(handover))));
    format!("copies       {}", parts.join(". "))
}

/// A member that stays silent costs 4 s twice, and then 1 s.
const PAGE_ATTEMPTS: u32 = 3;

/// Fails a command whose result may lack records, unless the user accepts that.
pub(super) struct Completeness {
    accepts_part: bool,
    warned: BTreeSet<String>,
}

impl Completeness {
    pub(super) fn new(accepts_part: bool) -> Self {
        Self { accepts_part, warned: BTreeSet::new() }
    }

    /// Gets a page of a list. A member's answer can be lost as its path changes, so a page that
    /// must be whole is asked for again.
    pub(super) async fn get(&mut self, client: &Client, path: &str) -> Result<Value, Error> {
        let mut attempt = 1;
        loop {
            let page = client.get_envelope(path).await?;
            match self.check(&page) {
                Err(_) if attempt < PAGE_ATTEMPTS => attempt += 1,
                checked => return checked.map(|()| page),
            }
        }
    }

    fn check(&mut self, page: &Value) -> Result<(), Error> {
        let Envelope { unanswered, .. } = read(page)?;
        let mut names: Vec<_> =
            unanswered.into_iter().map(|node| cell(&node.name.unwrap_or_default())).collect();
        if self.accepts_part || names.is_empty() {
            names.retain(|name| self.warned.insert(name.clone()));
            for name in names {
                eprintln!("warning: node {name} did not answer, so records may be missing");
            }
            return Ok(());
        }
        let message = format!(
            "the result may be incomplete: it lacks the records of {}. See `fipple status`, or add \
             --partial to accept what the other nodes have",
            names.join(", ")
        );
        Err(Error::Answer { status: 503, code: "incomplete".to_owned(), message })
    }
}
