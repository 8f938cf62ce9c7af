//! Runs a call through its callflow and the outbound policy, without a switch.
//!
//! It stops at the first step that waits for somebody. It writes no document and asks no web
//! server.

use fipple_base::Error;
use fipple_callflow::engine::{Account, Cursor, Facts, Outcome, Route, Then, Wanted};
use fipple_callflow::policy::{Quote, Verdict};
use fipple_callflow::{PREFIX, RulePreview, preview_rules};
use fipple_model::Step;

use super::selection::{Rule, Selection};
use super::{PHONE_CONTEXT, Router, decide};

/// How many decisions are followed. Only a callflow that loops needs more.
const DECISIONS_MAX: usize = 100;

/// The applications that end by themselves, and have no result.
const PASSING: [&str; 6] = ["answer", "eval", "mkdir", "playback", "sched_hangup", "sleep"];

/// The modules whose script returns at once.
const PASSING_MODULES: [&str; 2] = ["listen", "record_call"];

/// The modules that call phones.
const RINGING_MODULES: [&str; 5] = ["device", "intercom", "page_group", "ring_group", "user"];

/// A call that is not placed.
#[derive(Clone, Copy)]
pub struct Trial<'a> {
    pub account: &'a str,
    /// The device or click-to-call button that dials; none for a caller from the PSTN.
    pub device: Option<&'a str>,
    pub caller_number: &'a str,
    pub number: &'a str,
}

/// How far a call would get.
#[derive(Debug, Default)]
pub struct DryRun {
    /// The last number that was looked up, and what has matched it.
    pub number: String,
    pub rule: Rule,
    /// The module of the last step, and the ID of the document that it names.
    pub module: String,
    pub document: String,
    /// Whether that step has a `to_did`.
    has_fixed_number: bool,
    /// The policy's verdict on each outside leg.
    pub verdicts: Vec<Verdict>,
    /// The prepaid accounts that would pay.
    pub payers: Vec<String>,
    pub end: End,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum End {
    /// It rings somebody, or waits for the caller or a web server.
    Waits,
    HangsUp,
    Blacklisted,
    #[default]
    Loops,
}

impl Router {
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn dry_run(&self, call: Trial<'_>) -> Result<DryRun, Error> {
        let account = self.account(call.account).await?;
        let first = match call.device {
            Some(_) => Some(self.selection(&account, call.number, true).await?),
            None => {
                let device = self.awaiting_callback(&account, call.number, None).await?;
                let callers = [call.caller_number];
                let dialed = (call.number, None);
                self.inbound_selection(&account, &callers, dialed, device.as_deref(), None).await?
            }
        };
        let Some(first) = first else {
            let number = call.number.to_owned();
            return Ok(DryRun { number, end: End::Blacklisted, ..DryRun::default() });
        };
        self.run_from(&account, first, call).await
    }

    /// The call rules of the person or phone at which a dry run has stopped.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn rules_at(&self, call: Trial<'_>, run: &DryRun) -> Result<Vec<RulePreview>, Error> {
        let account = self.account(call.account).await?;
        let mut facts = Facts {
            caller_number: self.trial_caller(&account, call).await,
            device: call.device.map(str::to_owned),
            ..Facts::default()
        };
        let step = (run.module.as_str(), run.document.as_str());
        self.settle(&account, &mut facts, |facts| preview_rules(&account, step, facts)).await
    }

    /// Whether a call from the PSTN gets through, even without a recent emergency call.
    pub async fn is_reachable(&self, id: &str, number: &str) -> Result<bool, Error> {
        let account = self.account(id).await?;
        let call = Trial { account: id, device: None, caller_number: number, number };
        let first = self.selection(&account, number, false).await?;
        Ok(self.receives(id, number).await?
            && self.run_from(&account, first, call).await?.end == End::Waits)
    }

    async fn trial_caller(&self, account: &Account, call: Trial<'_>) -> String {
        let device = call.device.unwrap_or_default();
        self.as_extension(account, device, call.caller_number.to_owned()).await
    }

    pub(super) async fn run_from(
        &self,
        account: &Account,
        Selection { rule, mut program, number }: Selection,
        call: Trial<'_>,
    ) -> Result<DryRun, Error> {
        let mut run = DryRun { number: number.clone(), rule, ..DryRun::default() };
        let mut facts = Facts {
            call: "dry-run".to_owned(),
            step: 1,
            now_ms: self.documents.wall_ms(),
            caller_number: self.trial_caller(account, call).await,
            device: call.device.map(str::to_owned),
            context: PHONE_CONTEXT.to_owned(),
            // Without a folder, a step that records a message or a fax would hang up.
            sounds: "/dry-run".to_owned(),
            ..Facts::default()
        };
        let mut cursor = Cursor::start("", Route { number, ..Route::default() });
        for _ in 0..DECISIONS_MAX {
            let decided = decide(&program, &cursor, &Outcome::default(), &facts);
            let Some((decision, verdicts)) = decided else { break };
            for verdict in verdicts {
                if !run.verdicts.contains(&verdict) {
                    run.verdicts.push(verdict);
                }
            }
            match decision.then {
                Then::Route(route) => {
                    let is_trusted = route.is_trusted || call.device.is_some();
                    Selection { rule: run.rule, program, number: run.number } =
                        self.selection(account, &route.number, is_trusted).await?;
                    cursor = Cursor::start("", Route { number: run.number.clone(), ..route });
                }
                Then::Look(wanted) => {
                    for one in wanted {
                        let found = match &one {
                            Wanted::Pivot(_) => return Ok(run.waiting_in("pivot")),
                            // Without these, a step would take its failure branch.
                            Wanted::Ticket(_) | Wanted::Speech(_) | Wanted::Download(_) => {
                                vec![("-".to_owned(), Default::default())]
                            }
                            one => self.look(account, one, None).await?,
                        };
                        facts.live.insert(one, found);
                    }
                }
                Then::Run(application, at) => {
                    if let Some(node) = program.nodes.get(at.node as usize) {
                        run.module.clone_from(&node.module);
                        node.id().clone_into(&mut run.document);
                        run.has_fixed_number = node.settings().fixed_number().is_some();
                    }
                    let name = application.name.as_str();
                    if ["hangup", "respond"].contains(&name) {
                        return Ok(DryRun { end: End::HangsUp, ..run });
                    }
                    if !PASSING.contains(&name) && !PASSING_MODULES.contains(&&*run.module) {
                        return Ok(DryRun { end: End::Waits, payers: payers(&facts), ..run });
                    }
                    facts.is_answered |= name == "answer";
                    facts.step += 1;
                    for (name, value) in application.variables {
                        let own = name.strip_prefix(PREFIX).map(str::to_owned);
                        facts.variables.extend(own.map(|name| (name, value)));
                    }
                    cursor = at;
                }
                Then::Follow(step, route) => {
                    program = self.compile_step(&program, step).await?;
                    cursor = Cursor::start("", route);
                }
                Then::GiveUp => break,
            }
        }
        Ok(run)
    }
}

impl DryRun {
    /// Whether the last step calls a trunk, and no phone with it.
    pub fn is_at_trunk(&self) -> bool {
        Step::is_trunk_module(&self.module) || self.module == "dial" && self.verdicts.len() == 1
    }

    /// Whether the call ends at a step that finds no phone to ring.
    pub fn rings_nobody(&self) -> bool {
        self.end == End::HangsUp && RINGING_MODULES.contains(&&*self.module)
    }

    /// Whether the last verdict is about the dialed number, which the policy may have respelled.
    pub fn dials_own_number(&self) -> bool {
        Step::is_trunk_module(&self.module) && !self.has_fixed_number
    }

    fn waiting_in(self, module: &str) -> Self {
        Self { module: module.to_owned(), document: String::new(), end: End::Waits, ..self }
    }
}

fn payers(facts: &Facts) -> Vec<String> {
    let tariffs = facts.live.iter().filter(|(wanted, _)| matches!(wanted, Wanted::Tariffs(_)));
    let lists = tariffs.flat_map(|(_, found)| found).map(|(_, fields)| Quote(fields).payers());
    let payers = lists.flat_map(|list| list.split('+'));
    payers.filter_map(|payer| Some(payer.split_once('/')?.0.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_rings_if_a_step_for_phones_hangs_up() {
        let run = |module: &str, end| DryRun { module: module.into(), end, ..DryRun::default() };
        assert!(run("user", End::HangsUp).rings_nobody());
        assert!(!run("user", End::Waits).rings_nobody());
        assert!(!run("do_not_disturb", End::HangsUp).rings_nobody());
    }
}
