//! The commands and answers of `fipple_credit.lua`.

use std::time::Duration;

use fipple_control::switch::scripts::{Command, Reply, Script};
use fipple_protocol::Inert;
use fipple_protocol::inert::Part;

use super::Credit;
use super::pot::Pot;

/// How long a switch may take. A caller waits three seconds for money, and one silent switch must
/// not use them up.
const PATIENCE: Duration = Duration::from_secs(1);

/// What a switch says about a pot.
#[derive(Debug)]
pub(super) enum State {
    Open(Pot),
    /// With the content of its file, if it has one.
    Closed(Option<Pot>),
}

/// What a pot needs from a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Attention {
    Copy,
    /// To be opened, or money from other pots.
    Money,
}

impl Credit {
    /// Runs a command on a pot. None if the switch does not answer: the command may have run.
    pub(super) async fn ask(
        &self,
        (account, switch): (&str, &str),
        command: Command,
        arguments: &[&(dyn Part + Sync)],
    ) -> Option<State> {
        let line = arguments.iter().fold(command.arg(account), Command::arg).line();
        let answer = self.stewards.run(switch, line, PATIENCE).await.ok()?;
        let (verdict, text) = answer.split_once('\n').unwrap_or((&answer, ""));
        match (verdict, Pot::read(text)) {
            (Reply::OK, Some(pot)) => Some(State::Open(pot)),
            ("+CLOSED", file) => Some(State::Closed(file)),
            _ => {
                tracing::warn!(switch, account, verdict, "the switch cannot change a pot");
                None
            }
        }
    }

    /// The same for a pot that has to be open.
    pub(super) async fn change(
        &self,
        place: (&str, &str),
        command: Command,
        arguments: &[&(dyn Part + Sync)],
    ) -> Option<Pot> {
        match self.ask(place, command, arguments).await? {
            State::Open(pot) => Some(pot),
            State::Closed(_) => None,
        }
    }

    /// Opens a pot with this copy, or with its file if that is later.
    pub(super) async fn confirm(&self, place: (&str, &str), copy: &Pot) -> Option<Pot> {
        let text = copy.text();
        let lines = text.split('\n').map(|line| Inert::join(line.split(' '), ","));
        self.change(place, Script::CREDIT.verb("confirm"), &[&Inert::join(lines, ";")]).await
    }

    /// The accounts whose pots on a switch need a node; none if the switch does not answer.
    pub(super) async fn attention(&self, switch: &str) -> Option<Vec<(String, Attention)>> {
        let command = "hash_dump db fipple_attention".into();
        let dump = self.stewards.run(switch, command, PATIENCE).await.ok()?;
        let entries = dump.lines().filter_map(|line| {
            let (account, reason) = line.strip_prefix("D/fipple_attention_")?.split_once('/')?;
            let reason = if reason == "copy" { Attention::Copy } else { Attention::Money };
            fipple_pbx::accounts::is_id(account).then(|| (account.to_owned(), reason))
        });
        Some(entries.collect())
    }
}
