//! Collects the files that a switch has written.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_callflow::application::Callback;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::{Consumer, Fate, Link, Reply, Script, Spool, SpoolError};
use fipple_model::SwitchCdr;
use fipple_protocol::Inert;
use fipple_protocol::peer::Refusal;
use tokio::time::{Instant, sleep, timeout};

use super::facts::{Event, EventKind};
use super::lag::Lag;
use super::messages::{self, Recorded};
use super::record::Record;
use super::script::{self, Content};
use super::{Records, cdr, faxes, names, queue_visits, steps};
use crate::media::Length;

/// How often a node looks for new files, if nobody leaves a message. Starting a shell on the switch
/// takes 2 ms.
const COLLECT_INTERVAL: Duration = Duration::from_secs(5);

/// The pause while there are more files, which leaves the switch time for calls.
const COLLECT_PAUSE: Duration = Duration::from_millis(50);

/// How many CDRs are read and deleted at once. The script takes 100, but events on the same
/// connection would wait for a megabyte of records.
const RECORDS_PER_BATCH: u8 = 20;

/// An edge may be a router, with no memory to spare.
const RECORDS_PER_BATCH_ON_EDGE: u8 = 10;

/// How long a node waits after a failure of the switch. The files wait there.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// How long the switch may take for one command: usually milliseconds.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);

/// How long the switch may take to write a file. After that, the file is damaged.
const WRITING_MAX: Duration = Duration::from_secs(60);

/// The collection from one switch.
pub(super) struct Collector<'a, A> {
    pub(super) records: &'a Records,
    pub(super) switch: &'a str,
    pub(super) api: A,
    /// Files that the switch has not finished, and since when.
    pub(super) unfinished: BTreeMap<String, Instant>,
}

/// Keeps why a switch's records cannot be collected, for as long as this node tries.
struct Trouble<'a> {
    records: &'a Records,
    switch: &'a str,
}

impl Trouble<'_> {
    fn note(&self, problem: &str) {
        let (switch, mut problems) = (self.switch, self.records.inner.problems.locked());
        if problems.insert(switch.to_owned(), problem.to_owned()).as_deref() != Some(problem) {
            tracing::warn!(
                switch,
                problem,
                "cannot collect the call records; they wait on the switch"
            );
        }
    }

    fn clear(&self) {
        self.records.inner.problems.locked().remove(self.switch);
    }
}

impl Drop for Trouble<'_> {
    fn drop(&mut self) {
        self.clear();
    }
}

impl Records {
    /// Why this node cannot collect records, by switch.
    pub fn problems(&self) -> BTreeMap<String, String> {
        self.inner.problems.locked().clone()
    }

    /// The record of a leg whose file still waits on its switch.
    ///
    /// # Errors
    /// If the switch cannot be reached.
    pub async fn waiting_on(
        &self,
        (switch, link): (&str, &impl Link),
        uuid: &str,
    ) -> Result<Option<Record>, Refusal> {
        let answer = link.api(script::read(&script::names_of(uuid))).await?;
        let files = Script::RECORDS.lines(&answer).into_iter().flatten().filter_map(script::file);
        Ok({ files }.find_map(|(_, content)| match content {
            Content::Whole(content) | Content::Part(content) => {
                Some(cdr::read(uuid, &cdr::parse(content), switch, self.inner.log.now_ms()))
            }
            Content::Failed(_) | Content::Gone => None,
        }))
    }

    /// Collects the records of a switch until it is canceled, which is possible at any time.
    pub(crate) async fn collect<A, R>(&self, switch: &str, api: A)
    where
        A: Fn(Inert) -> R + Send + Sync,
        R: Future<Output = Result<String, Refusal>> + Send,
    {
        let mut collector = Collector { records: self, switch, api, unfinished: BTreeMap::new() };
        let trouble = Trouble { records: self, switch };
        let mut recorded = self.inner.recorded.subscribe();
        loop {
            recorded.mark_unchanged();
            let pause = match collector.collect_once().await {
                Ok(has_more) => {
                    trouble.clear();
                    if has_more { COLLECT_PAUSE } else { COLLECT_INTERVAL }
                }
                Err(SpoolError::Unanswered(Refusal::SwitchUnavailable { .. })) => COLLECT_INTERVAL,
                Err(SpoolError::Unanswered(refusal)) => {
                    trouble.note(&refusal.to_string());
                    RETRY_INTERVAL
                }
                Err(SpoolError::NoFolder) => RETRY_INTERVAL,
                // Voicemail waits too, so it should arrive as soon as the disk has room again.
                Err(SpoolError::Storage(problem)) => {
                    trouble.note(&problem);
                    COLLECT_INTERVAL
                }
                Err(SpoolError::Other(problem)) => {
                    trouble.note(&problem);
                    RETRY_INTERVAL
                }
            };
            tokio::select! {
                biased;
                () = sleep(pause) => {}
                // Somebody may want to hear the message at once.
                Ok(()) = recorded.changed(), if pause == COLLECT_INTERVAL => {}
            }
        }
    }
}

impl<A: Link + Send> Collector<'_, A> {
    /// Collects the files that are there, up to a limit. Returns whether there are more.
    pub(super) async fn collect_once(&mut self) -> Result<bool, SpoolError> {
        // Before the files, so that a leg which ends in between is in either list.
        let ended = self.ended_for_good().await?;
        let round = Spool::RECORDS.drain(self).await?;
        round.problem.map_or(Ok(()), Err)?;
        let has_more = round.listed >= Spool::LISTED_RECORDS;
        if !has_more && self.unfinished.is_empty() {
            self.records.settle_lost(Some(&ended)).await?;
        }
        Ok(has_more)
    }

    /// The legs that died with the switch, and that `sofia recover` does not continue.
    async fn ended_for_good(&self) -> Result<BTreeSet<String>, SpoolError> {
        let mut lost = self.records.lost_with(self.switch);
        if lost.is_empty() || self.records.is_pair(self.switch) {
            return Ok(BTreeSet::new());
        }
        let answer = self.api(script::pending()).await?;
        // Older scripts cannot tell.
        if !Reply(&answer).is_usage() {
            Script::RECORDS.lines(&answer)?.for_each(|leg| _ = lost.remove(leg));
        }
        Ok(lost)
    }

    /// Finds the account of a caller who hung up before a node had looked for it, and the user of a
    /// phone that a queue, a park recall or an older script has rung.
    async fn complete(&self, record: &mut Record, cdr: SwitchCdr<'_>) {
        let Some(numbers) = self.records.inner.numbers.get() else { return };
        if let Some(facts) = record.facts.as_mut().filter(|facts| facts.user.is_empty())
            && !record.device.is_empty()
        {
            facts.user = numbers.user_of(&record.account, &record.device).await.unwrap_or_default();
        }
        // Nothing else names the member of a ring group or queue who has answered on a mobile.
        if let Some(device) = cdr.variables().forwarder_id().filter(|_| record.bridge().is_some())
            && let Some(user) = numbers.user_of(&record.account, device).await
        {
            let (at_ms, kind) = (record.created_at_ms, EventKind::Offered);
            record.events.insert(0, Event { at_ms, kind, user, ..Event::default() });
        }
        queue_visits::keep_settings(record, &**numbers).await;
        // No node sees such a call. The stock dialplan ends it normally.
        if [&record.account, &record.carrier, &record.other_leg].iter().all(|it| it.is_empty())
            && record.direction == "inbound"
            && record.answered_at_ms.is_none()
            && matches!(&*record.hangup_cause, "NO_ROUTE_DESTINATION" | "NORMAL_CLEARING")
            && let Some(refused) = numbers.refusal_for(&record.destination_number).await
        {
            refused.note(self, cdr.variables().named("sip_network_ip"), record.ended_at_ms).await;
        }
        if record.account.is_empty() && record.direction == "inbound" && !record.carrier.is_empty()
        {
            match numbers.account_for(&record.carrier, &record.destination_number).await {
                Ok(account) => record.account = account.unwrap_or_default(),
                // A record without an account is better than none.
                Err(error) => {
                    tracing::warn!(call = record.uuid, %error, "cannot find the account of a call");
                }
            }
        }
        names::keep(record, cdr, &**numbers).await;
    }

    /// Whether something was recorded: a caller who hangs up at the beep leaves an empty file.
    async fn is_kept(&self, recorded: &Recorded) -> Result<bool, SpoolError> {
        let Some(path) = &recorded.file else { return Ok(true) };
        let length = match Length::question(path) {
            Some(question) => Length::read(&self.api(question).await?),
            None => Length::Unknown,
        };
        let is_kept = recorded.is_kept(length);
        if !is_kept
            && matches!(length, Length::Ms(_))
            && let Some(removal) = Length::removal(path)
        {
            self.api(removal).await?;
        }
        Ok(is_kept)
    }

    /// Whether the switch will never finish a file.
    fn is_damaged(&mut self, name: &str) -> bool {
        let since = self.unfinished.entry(name.to_owned()).or_insert_with(Instant::now);
        since.elapsed() >= WRITING_MAX
    }
}

#[async_trait]
impl<A: Link> Link for Collector<'_, A> {
    async fn api(&self, line: Inert) -> Result<String, Refusal> {
        let late = |_| Refusal::TimedOut { detail: "the switch did not answer in time".to_owned() };
        timeout(COMMAND_TIMEOUT, self.api.api(line)).await.map_err(late)?
    }
}

#[async_trait]
impl<A: Link + Send> Consumer for Collector<'_, A> {
    fn batch_size(&self) -> u8 {
        let is_on_edge = self.records.inner.log.is_on_edge();
        if is_on_edge { RECORDS_PER_BATCH_ON_EDGE } else { RECORDS_PER_BATCH }
    }

    fn select(&mut self, names: &mut Vec<String>) {
        names.retain(|name| script::is_name(name));
        self.unfinished.retain(|name, _| names.contains(name));
    }

    async fn store(&mut self, names: &[String]) -> Result<Vec<Fate>, SpoolError> {
        if let Some(numbers) = self.records.inner.numbers.get() {
            numbers.check_complete().await?;
        }
        let answer = self.api(script::read(names)).await?;
        let now_ms = self.records.inner.log.now_ms();
        let is_on_edge = self.records.inner.log.is_on_edge();
        let lag = if is_on_edge { Lag::of(&*self, now_ms).await? } else { None };
        let (mut fates, mut records) = (Vec::new(), Vec::new());
        let (mut documents, mut stories, mut ended) = (Vec::new(), Vec::new(), Vec::new());
        let (mut recovered, mut callbacks) = (BTreeSet::new(), Vec::new());
        for (name, content) in Script::RECORDS.lines(&answer)?.filter_map(script::file) {
            // A fate in the wrong place would delete a file that is not stored.
            if names.get(fates.len()).is_none_or(|asked| asked != name) {
                break;
            }
            let content = match content {
                Content::Whole(content) => content,
                Content::Part(content) if self.is_damaged(name) => content,
                Content::Part(_) | Content::Gone => {
                    fates.push(Fate::Keep);
                    continue;
                }
                Content::Failed(problem) => {
                    fates.push(Fate::Unreadable(problem.to_owned()));
                    continue;
                }
            };
            let parsed = cdr::parse(content);
            let mut record = cdr::read(&script::uuid_of(name), &parsed, self.switch, now_ms);
            if let Some(lag) = &lag {
                lag.correct(&mut record);
            }
            self.complete(&mut record, SwitchCdr::of(&parsed.0)).await;
            stories.extend(steps::entry(&parsed.0, &record));
            let mut has_message = false;
            for recorded in messages::read(content, &record) {
                if self.is_kept(&recorded).await? {
                    has_message |= recorded.is_voicemail;
                    documents.push(recorded.write);
                }
            }
            // A caller who hangs up at the beep has left no message.
            record.events.retain(|event| has_message || event.kind != EventKind::Voicemail);
            documents.extend(faxes::read(&parsed.0, &record));
            let variables = SwitchCdr::of(&parsed.0).variables();
            recovered.extend((variables.named("recovered") == "true").then(|| record.uuid.clone()));
            callbacks.extend(Callback::all_at_end(&record.uuid, variables, record.ended_at_ms));
            if !variables.is_for_another_switch() {
                let call = variables.call_id().unwrap_or(&record.uuid).to_owned();
                ended.push((record.clone(), call));
            }
            records.push(record);
            fates.push(Fate::Delete);
        }
        #[cfg(feature = "planted")]
        let documents = super::planted::stored_messages(&self.records.inner.host, documents);
        self.records.copy_documents(&*self, &documents).await?;
        self.records.deliver(documents).await?;
        self.records.replace_guesses(&records, &recovered).await?;
        // The files stay on the switch until programs have been told, so nothing is lost if this
        // node dies. A webhook must not delay the records.
        // The switch can die with them too, which cancels this collector, but not the task.
        let store = self.records.clone();
        let storing = fipple_cluster::spawn(async move {
            let lines = records.iter().map(Record::fields).collect();
            let is_safe = store.inner.log.append_legs(lines, &stories).await?;
            let (ended, calls): (Vec<_>, _) = ended.into_iter().unzip();
            store.announce(&ended, calls).await?;
            if let Some(accounts) = store.inner.numbers.get() {
                accounts.call_back(callbacks).await?;
            }
            Ok::<_, Error>((!is_safe).then_some((records, stories)))
        });
        if let Some((records, stories)) = storing.await.map_err(|error| error.to_string())?? {
            self.records.copy_legs(&*self, &records, &stories).await?;
        }
        for (name, _) in names.iter().zip(&fates).filter(|(_, fate)| matches!(fate, Fate::Delete)) {
            self.unfinished.remove(name);
        }
        Ok(fates)
    }
}
