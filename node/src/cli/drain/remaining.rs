//! What would suffer if this machine stopped now.

use fipple_pbx::tie_lines::ECHO;
use fipple_rest::Envelope;
use fipple_rest::operator::{Channel, Member, Switch};

/// The cluster at one moment, as the local node sees it.
pub(super) struct View {
    pub(super) local: Member,
    pub(super) others: Vec<Member>,
    pub(super) switches: Vec<Switch>,
}

pub(super) struct Remaining<'a> {
    pub(super) channels: Vec<Channel<'a>>,
    /// Sentences about all else that is in the way, such as a switch that does not answer.
    pub(super) obstacles: Vec<String>,
}

impl Remaining<'_> {
    pub(super) fn is_idle(&self) -> bool {
        self.channels.is_empty() && self.obstacles.is_empty()
    }
}

impl View {
    pub(super) fn named<'a>(&'a self, names: &'a [String]) -> impl Iterator<Item = &'a Switch> {
        self.switches.iter().filter(|switch| names.contains(&switch.name))
    }

    fn is_local(&self, node: Option<&str>) -> bool {
        node == Some(self.local.id.as_str())
    }

    /// Whether this machine runs a managed switch, or is its pair's standby.
    pub(super) fn hosts(&self, switch: &Switch) -> bool {
        machines(switch).any(|node| node == self.local.id)
    }

    /// Where this node reaches a self-managed switch.
    pub(super) fn address_of<'a>(&self, switch: &'a Switch) -> Option<&'a str> {
        // A node of 0.3.0 gives only one address for all nodes.
        let has_link = self.local.switches.iter().any(|link| link.name == switch.name);
        switch.own_address.as_deref().or(has_link.then_some(&switch.address))
    }

    /// The other machine of a switch's pair, unless it is down.
    pub(super) fn partner(&self, switch: &Switch) -> Option<&Member> {
        let mut running = self.others.iter().filter(|member| !member.is_down());
        running.find(|member| machines(switch).any(|node| node == member.id))
    }

    /// Whether this machine serves a pair's switch that the other one is willing to take.
    pub(super) fn should_move(&self, switch: &Switch) -> bool {
        let is_draining = !self.local.is_alive();
        is_draining
            && self.is_local(switch.home.as_deref())
            && self.partner(switch).is_some_and(Member::is_alive)
    }

    /// The switches on other machines that no other node has taken over.
    pub(super) fn dependents<'a>(&'a self, own: &'a [String]) -> impl Iterator<Item = &'a Switch> {
        let elsewhere = self.switches.iter().filter(|switch| !own.contains(&switch.name));
        elsewhere.filter(|switch| self.is_local(switch.attached_to.as_deref()))
    }

    /// `own` names this machine's switches. `listing` says what `channels` may lack.
    pub(super) fn remaining<'a>(
        &self,
        own: &[String],
        mut channels: Vec<Channel<'a>>,
        listing: &Envelope,
    ) -> Remaining<'a> {
        let mut obstacles = Vec::new();
        if self.local.is_alive() {
            obstacles.push("Its node has been restarted or put back in service".to_owned());
        }
        if listing.truncated {
            obstacles.push("The cluster has too many channels to list".to_owned());
        }
        let mut affected: Vec<_> = self.dependents(own).collect();
        for switch in self.named(own) {
            let partner = self.partner(switch);
            // Otherwise both could be told to go ahead, and stop together.
            if let Some(Member { name, .. }) = partner.filter(|partner| !partner.is_alive()) {
                obstacles.push(format!("The pair's other machine, {name}, is drained too"));
            }
            if partner.is_none() || self.is_local(switch.home.as_deref()) {
                affected.push(switch);
            }
        }
        obstacles.extend(affected.iter().filter_map(|switch| doubt(switch, listing)));
        channels.retain(|channel| {
            let is_affected = affected.iter().any(|switch| switch.name == channel.switch)
                || self.is_local(channel.owner.as_deref());
            is_affected && channel.destination_number != ECHO
        });
        Remaining { channels, obstacles }
    }
}

/// The members on whose machines a managed switch can run.
fn machines(switch: &Switch) -> impl Iterator<Item = &str> {
    let standby = switch.pair.as_ref().and_then(|pair| pair.standby.as_deref());
    switch.home.as_deref().into_iter().chain(standby)
}

/// Why a switch may have calls that are not listed.
fn doubt(switch: &Switch, listing: &Envelope) -> Option<String> {
    let Switch { name, state, .. } = switch;
    // A keeper restarts its switch, and restores the calls.
    let is_off = switch.home.is_none() && ["shut_down", "not_running"].contains(&state.as_str());
    match &switch.attached_to {
        None if is_off => None,
        None => Some(format!("Switch {name} may have calls: its state is {state}")),
        Some(node) if listing.unanswered.iter().any(|silent| silent.id == *node) => {
            Some(format!("Switch {name} may have calls: its node does not answer"))
        }
        Some(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use fipple_rest::read;
    use serde_json::{Value, json};

    use super::*;

    /// The node "here" is draining. `changes` are to a self-managed switch that "there" controls.
    fn view(there: &str, changes: &Value) -> View {
        let member = |id: &str, state: &str| Member {
            id: id.into(),
            state: state.into(),
            ..Member::default()
        };
        let mut switch = json!({
            "name": "pbx", "zone": "", "address": "", "origin": "", "is_foreign": false,
            "state": "attached", "attached_to": "there", "reachable_from": [],
            "is_drained": false, "profiles_down": [],
        });
        for (field, value) in changes.as_object().unwrap() {
            switch[field] = value.clone();
        }
        View {
            local: member("here", "draining"),
            others: vec![member("there", there)],
            switches: vec![read(&switch).unwrap()],
        }
    }

    fn obstacles(view: &View, listing: &Value) -> usize {
        view.remaining(&["pbx".into()], Vec::new(), &read(listing).unwrap()).obstacles.len()
    }

    #[test]
    fn silence_is_not_idleness() {
        let attached = view("alive", &json!({}));
        assert_eq!(obstacles(&attached, &json!({})), 0);
        assert_eq!(obstacles(&attached, &json!({ "unanswered": [{ "id": "there" }] })), 1);
        assert_eq!(obstacles(&attached, &json!({ "unanswered": [{ "id": "another" }] })), 0);
        assert_eq!(obstacles(&attached, &json!({ "truncated": true })), 1);
        for (state, home, expected) in
            [("silent", None, 1), ("not_running", None, 0), ("not_running", Some("here"), 1)]
        {
            let view = view("alive", &json!({ "state": state, "home": home, "attached_to": null }));
            assert_eq!(obstacles(&view, &json!({})), expected, "{state}");
        }
    }

    #[test]
    fn a_pair_moves_only_to_a_machine_that_stays() {
        let pair = json!({ "address": "10.0.0.9", "standby": "there", "is_ready": true });
        for (there, expected) in
            [("alive", (true, 0)), ("draining", (false, 1)), ("down", (false, 0))]
        {
            let view = view(there, &json!({ "home": "here", "pair": pair }));
            let found = (view.should_move(&view.switches[0]), obstacles(&view, &json!({})));
            assert_eq!(found, expected, "{there}");
        }
    }
}
