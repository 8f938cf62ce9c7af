//! What a switch has to know to run an account's queues without a node.

use fipple_model::{AgentLogin, AgentStatus, Device, Queue};

use crate::dial::{Leg, Target};
use crate::engine::{Account, Facts, Turn, Wanted, without_call};
use crate::modules::{longest_wait, queue_name, wait_arguments};
use crate::music::account_music;
use crate::phones::{Member, ringing};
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
            roster.lines.extend(queues.iter().filter_map(|id| queue_line(turn, id)));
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
            let last = device.queue_logins().get(id);
            let is_listed = user.is_some_and(|user| user.queue_ids().any(|own| own == id));
            let is_permanent =
                is_listed && turn.document(id).is_some_and(|it| Queue(it).has_permanent_agents());
            let holding = last.filter(|last| is_listed || !last.needs_roster());
            let verb = match holding.map(AgentLogin::status) {
                Some(AgentStatus::Paused) => "pause",
                Some(AgentStatus::Ready) => "join",
                _ if is_permanent => "join",
                _ if last.is_some() => "leave",
                _ => continue,
            };
            // A line that changes undoes an automatic logout.
            let at_ms = last.map_or(0, AgentLogin::at_ms).saturating_add(is_permanent.into());
            self.lines.push(format!("login {name}/{login} {verb} {at_ms}"));
        }
    }
}

fn queue_line(turn: &Turn<'_>, id: &str) -> Option<String> {
    let (name, queue) = (queue_name(&turn.program.account.id, id)?, Queue(turn.document(id)?));
    let (rings, rests) = (queue.ring_seconds().max(1), queue.wrapup_seconds());
    let order: Vec<_> = queue.agent_order().filter(|user| is_plain(user, "-_.")).collect();
    Some(format!(
        "queue {name} {} +{} {rings} {rests} {} {}",
        queue.strategy().word(),
        order.join("+"),
        longest_wait(queue),
        wait_arguments(turn, queue),
    ))
}

/// A leg's dial string for each gateway. The caller's name in it can have spaces.
fn with_spares(leg: &Leg, realm: &str) -> String {
    let all = std::iter::once(leg).chain(&leg.spares).filter_map(|it| it.dial_string(realm, false));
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
