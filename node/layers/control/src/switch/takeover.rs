//! Writes epochs and owners into calls, many calls at a time. Epochs only ever rise.

use std::iter::once;

use fipple_protocol::esl::Command;
use fipple_protocol::peer::Refusal;
use fipple_protocol::{Inert, inert};

use super::attachment::Attachment;
use super::commands::{judge, word};
use super::fence::{
    Fence, Taken, is_refused_by_gate, raise_script, take_new_script, take_script, taken,
};
use super::variables::{CORE_VARIABLE, EPOCH_VARIABLE, FORMAT, FORMAT_VARIABLE, OWNER_VARIABLE};

/// Concurrent `uuid_dump`s while the table is rebuilt: enough to hide a round trip of 10 ms at
/// 10,000 commands/s, while replies of 10 KB each stay within 1 MB.
pub const SNAPSHOT_CONCURRENCY: usize = 64;

/// Calls that one command of the fence script takes or raises at most: each is locked for about a
/// millisecond, and the last of them waits for all others.
pub const SCRIPT_CALLS_MAX: usize = 250;

impl Attachment {
    /// Raises the calls to these epochs and sets their owner. Returns the results in the same
    /// order.
    ///
    /// # Errors
    /// If the switch does not answer, or this node has lost its gate; some may have been taken
    /// then.
    pub(crate) async fn take(
        &self,
        owner: &str,
        calls: &[(&str, u64)],
    ) -> Result<Vec<Taken>, Refusal> {
        for (call, _) in calls {
            word("call", call)?;
        }
        if self.fence() != Fence::Strict {
            return self.take_by_variables(owner, calls).await;
        }
        let mut all = Vec::with_capacity(calls.len());
        for calls in calls.chunks(SCRIPT_CALLS_MAX) {
            let line = match calls {
                // The script came with the release that has runs.
                [(call, 1)] if self.has_runs() => {
                    take_new_script(self.gate().tenure(), owner, call)
                }
                _ => take_script(self.gate().tenure(), owner, calls),
            };
            let names: Vec<_> = calls.iter().map(|(call, _)| *call).collect();
            all.extend(taken(&names, &self.script(&line, calls.len()).await?));
        }
        Ok(all)
    }

    /// Raises the epochs of the calls that have an owner, which fences everything sent before.
    /// Returns the results in the same order.
    ///
    /// # Errors
    /// If the switch does not answer, or this node has lost its gate; some may have been raised
    /// then.
    pub(crate) async fn raise(&self, calls: &[&str]) -> Result<Vec<Taken>, Refusal> {
        if self.fence() != Fence::Strict {
            return self.raise_by_variables(calls).await;
        }
        let mut all = Vec::with_capacity(calls.len());
        for calls in calls.chunks(SCRIPT_CALLS_MAX) {
            let line = raise_script(self.gate().tenure(), calls);
            all.extend(taken(calls, &self.script(&line, calls.len()).await?));
        }
        Ok(all)
    }

    /// Runs a script for this many calls: directly for one, which is fastest, and as a background
    /// job for more.
    async fn script(&self, line: &Inert, calls: usize) -> Result<String, Refusal> {
        let answer = match calls {
            1 => self.connection().api(line).await?,
            _ => self.connection().background(line, self.connection().timeout()).await?,
        };
        if is_refused_by_gate(&answer) { Err(self.gate().refuse()) } else { Ok(answer) }
    }

    /// This takes no lock: only the holder of the gate does it, and it reads before it writes.
    /// Writes that are in flight when the gate changes hands still take effect.
    async fn take_by_variables(
        &self,
        owner: &str,
        calls: &[(&str, u64)],
    ) -> Result<Vec<Taken>, Refusal> {
        let mut all = Vec::with_capacity(calls.len());
        for calls in calls.chunks(SNAPSHOT_CONCURRENCY) {
            let questions =
                calls.iter().map(|(call, _)| inert!("uuid_getvar {} {}", call, EPOCH_VARIABLE));
            let present = self.ask_as_holder(questions).await?;
            let mut verdicts: Vec<_> = calls
                .iter()
                .zip(&present)
                .map(|((call, epoch), present)| match epoch_of(call, present) {
                    Ok(current) if current < *epoch => Taken::Ok(*epoch),
                    Ok(current) => Taken::Epoch(current),
                    Err(verdict) => verdict,
                })
                .collect();
            let chosen: Vec<_> =
                (0..calls.len()).filter(|index| matches!(verdicts[*index], Taken::Ok(_))).collect();
            let core = self.core_uuid();
            let writes = chosen.iter().map(|index| {
                let (call, epoch) = calls[*index];
                inert!(
                    "uuid_setvar_multi {} {}={};{}={};\
                     {}={};{}={}",
                    call,
                    OWNER_VARIABLE,
                    owner,
                    EPOCH_VARIABLE,
                    epoch,
                    CORE_VARIABLE,
                    core,
                    FORMAT_VARIABLE,
                    FORMAT
                )
            });
            for (index, reply) in chosen.iter().zip(self.ask_as_holder(writes).await?) {
                match judge(calls[*index].0, &reply) {
                    Ok(_) => {}
                    Err(Refusal::UnknownChannel { .. }) => verdicts[*index] = Taken::Gone,
                    Err(_) => verdicts[*index] = Taken::Unknown,
                }
            }
            all.extend(verdicts);
        }
        Ok(all)
    }

    async fn raise_by_variables(&self, calls: &[&str]) -> Result<Vec<Taken>, Refusal> {
        let mut all = Vec::with_capacity(calls.len());
        for calls in calls.chunks(SNAPSHOT_CONCURRENCY) {
            let questions = calls.iter().flat_map(|call| {
                [EPOCH_VARIABLE, OWNER_VARIABLE].map(|name| inert!("uuid_getvar {} {}", call, name))
            });
            let answers = self.ask_all(questions).await?;
            for (call, answers) in calls.iter().zip(answers.chunks(2)) {
                let [epoch, owner] = answers else { continue };
                let owner = owner.trim();
                let has_owner = !owner.is_empty() && owner != UNDEFINED && !owner.starts_with('-');
                all.push(match epoch_of(call, epoch) {
                    Ok(epoch) if has_owner => {
                        let taken = self
                            .take_by_variables(owner, &[(call, epoch.saturating_add(1))])
                            .await?;
                        taken.into_iter().next().unwrap_or(Taken::Unknown)
                    }
                    Ok(_) => Taken::Unclaimed,
                    Err(verdict) => verdict,
                });
            }
        }
        Ok(all)
    }

    /// The replies to short commands that only the holder of the gate may send. The gate is read
    /// along with them.
    async fn ask_as_holder(
        &self,
        lines: impl Iterator<Item = Inert>,
    ) -> Result<Vec<String>, Refusal> {
        let mut answers = self.ask_all(once(self.gate().read()).chain(lines)).await?.into_iter();
        self.gate().check(&answers.next().unwrap_or_default())?;
        Ok(answers.collect())
    }

    /// The answers to short commands, which go out together.
    pub(crate) async fn ask_all(
        &self,
        lines: impl Iterator<Item = Inert>,
    ) -> Result<Vec<String>, Refusal> {
        let lines: Vec<_> = lines.collect();
        let commands: Vec<_> = lines.iter().map(|line| Command::Api(line)).collect();
        let mut answers = Vec::with_capacity(lines.len());
        for pending in self.connection().send(&commands)? {
            answers.push(pending.reply().await?);
        }
        Ok(answers)
    }
}

/// The reply of `uuid_getvar` for a variable that is not set.
pub(super) const UNDEFINED: &str = "_undef_";

/// The epoch that `uuid_getvar` told, 0 for a call that has none.
fn epoch_of(call: &str, answer: &str) -> Result<u64, Taken> {
    match judge(call, answer).as_deref() {
        Ok(UNDEFINED | "") => Ok(0),
        Ok(epoch) => epoch.parse().map_err(|_| Taken::Unknown),
        Err(Refusal::UnknownChannel { .. }) => Err(Taken::Gone),
        Err(_) => Err(Taken::Unknown),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("fence", "CALLS_PER_BATCH_MAX", super::SCRIPT_CALLS_MAX);
    }
}
