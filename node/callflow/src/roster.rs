//! What a switch has to know to run an account's queues without a node.

use fipple_model::{AgentLogin, AgentStatus, Device, Queue};

use crate::breakout;
use crate::dial::{Leg, Target};
use crate::engine::{Account, Facts, Turn, Wanted, without_call};
use crate::modules::{announcement_interval, longest_wait, queue_name, wait_arguments};
use crate::music::account_music;
use crate::number::ringing_tone;
use crate::phones::{Member, ringing};
use crate::sound::sound;
use crate::text::is_plain;
use crate::users::lamp;

/// An account's queues and agents, as lines for `fipple_account.lua`, which describes them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roster {
    /// Without their line breaks.
    pub lines: Vec<String>,
    /// Whether an agent is forwarded to the PSTN. The permit for that can change at any time.
    pub has_permits: bool,
}

impl Roster {
    /// The roster of these queues and devices, by their IDs.
    ///
    /// # Errors
    /// What to add to [`Facts::live`] before asking again.
    pub fn of(
        account: &Account,
        queues: &[String],
        devices: &[String],
        facts: &Facts,
    ) -> Result<Self, Vec<Wanted>> {
        without_call(account, facts, |turn| {
            let mut roster = Self::default();
            roster.lines.extend(queues.iter().filter_map(|id| queue_lines(turn, id)).flatten());
            for device in devices.iter().filter_map(|id| turn.device(id)) {
                roster.add_phone(turn, device, queues);
            }
            roster
        })
    }

    fn add_phone(&mut self, turn: &Turn<'_>, device: Device<'_>, queues: &[String]) {
        let Account { id: account, realm, .. } = &turn.program.account;
        let own = Target::Phone(device.sip_username().unwrap_or_default().to_owned());
        let Some(phone) = own.phone(realm) else { return };
        let login = phone.trim_start_matches("user/");
        let user = turn.party(Some(device.id)).user;
        let agent = user.map_or(device.id, |user| user.id);
        if !is_plain(agent, "-_.") {
            return;
        }
        let lamp = lamp(device.fields, user.map(|user| user.fields), realm);
        // The switch sets the ring time, which depends on the queue.
        let member = Member { device: device.id.into(), delay: 0, timeout: 1, is_direct: false };
        let rung = ringing(turn, &[member], false, 0);
        // A queue cannot send its caller on to another callflow.
        let is_plain_call =
            rung.sent_on.is_some() || matches!(&rung.legs[..], [only] if only.target == own);
        let legs = if is_plain_call { &[] } else { &rung.legs[..] };
        let state = if is_plain_call || !legs.is_empty() { "ready" } else { "dnd" };
        let mut line =
            format!("phone {login} {agent} {} {state}", lamp.as_deref().unwrap_or(login));
        line.extend(legs.iter().map(|leg| format!(" {}", with_spares(leg, realm))));
        self.lines.push(line);
        self.has_permits |= legs.iter().any(Leg::is_outside);
        for id in queues {
            let Some(name) = queue_name(account, id) else { continue };
            let queue = turn.document(id).map(Queue).unwrap_or_default();
            let last = AgentLogin::latest(user, Some(device), id);
            let verb = match AgentStatus::of_agent(user, Some(device), (id, queue)) {
                AgentStatus::Ready => "join",
                AgentStatus::Paused => "pause",
                _ if last.or(device.queue_logins().get(id)).is_some() => "leave",
                AgentStatus::LoggedOut => continue,
            };
            let is_permanent = queue.has_permanent_agents()
                && user.is_some_and(|user| user.queue_ids().any(|own| own == id));
            // A line that changes undoes an automatic logout.
            let at_ms = last.map_or(0, AgentLogin::at_ms).saturating_add(is_permanent.into());
            self.lines.push(format!("login {name}/{login} {verb} {at_ms}"));
        }
    }
}

fn queue_lines(turn: &Turn<'_>, id: &str) -> Option<Vec<String>> {
    let (name, queue) = (queue_name(&turn.program.account.id, id)?, Queue(turn.document(id)?));
    let (rings, rests) = (queue.ring_seconds().max(1), queue.wrapup_seconds());
    let mut lines = vec![format!(
        "queue {name} {} +{} {rings} {rests} {} {}",
        queue.strategy().word(),
        joined(queue.agent_order()),
        longest_wait(queue),
        wait_arguments(turn, queue),
    )];
    let tier = joined(queue.second_tier());
    if !tier.is_empty() {
        lines.push(format!("tier {name} {} +{tier}+", queue.second_tier_seconds()));
    }
    let (message, digit) =
        (queue.message_id().and_then(|id| sound(turn, id)), breakout::digit(queue));
    if message.is_some() || digit.is_some() {
        let seconds = announcement_interval(queue);
        lines.push(format!("announce {name} {seconds} {}", message.unwrap_or_default()));
    }
    if let Some(digit) = digit {
        // The schema only warns about these, and nobody may be called again and again.
        let attempts = queue.callback_attempts().clamp(1, 10);
        let pause = queue.callback_retry_seconds().clamp(5, 3_600);
        let tone = ringing_tone(&turn.program.account.country);
        lines.push(format!("breakout {name} {digit} {attempts} {pause} {tone}"));
    }
    Some(lines)
}

fn joined<'a>(users: impl Iterator<Item = &'a str>) -> String {
    users.filter(|user| is_plain(user, "-_.")).collect::<Vec<_>>().join("+")
}

/// A leg's dial string for each gateway.
fn with_spares(leg: &Leg, realm: &str) -> String {
    alternatives(
        std::iter::once(leg)
            .chain(&leg.spares)
            .filter_map(|it| it.dial_string(realm, false).map(String::from)),
    )
}

/// Dial strings as one word. The caller's name in them can have spaces.
pub(crate) fn alternatives(all: impl Iterator<Item = String>) -> String {
    let escaped = all.map(|it| it.replace('~', "~7e").replace(' ', "~20").replace('|', "~7c"));
    escaped.collect::<Vec<_>>().join("|")
}

/// The file with the account's music on hold, if it has its own.
///
/// # Errors
/// What to add to [`Facts::live`] before asking again.
pub fn hold_music(account: &Account, facts: &Facts) -> Result<Option<String>, Vec<Wanted>> {
    without_call(account, facts, account_music)
}
