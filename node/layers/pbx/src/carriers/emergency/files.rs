//! Each account's emergency routes and each trunk's settings, and the files that hold them.

use std::collections::BTreeMap;
use std::iter::once;

use fipple_callflow::EmergencyInvite;
use fipple_model::{Gateway, Trunk};

use crate::carriers::book::{Book, name_of};

/// Each silent gateway holds up a round for five seconds.
const FALLBACKS_MAX: usize = 12;

/// Texts by name. An empty one stands for a file that must not exist.
pub(super) type Files = BTreeMap<String, String>;

impl Book {
    /// What an account tries after its site's gateways: its own emergency trunks, then those of
    /// its parent, and so on. Each comes with the account that provides it.
    pub(super) fn fallbacks<'a>(&'a self, account: &'a str) -> Vec<(&'a str, String)> {
        let above = self.accounts.get(account).into_iter().flat_map(|it| it.ancestors.iter().rev());
        let all = once(account).chain(above.map(String::as_str)).flat_map(|level| {
            let named = self.accounts.get(level).and_then(|it| it.gateway.clone());
            let mut marked: Vec<_> =
                self.gateways(level).filter(|it| it.trunk.takes_emergency_calls()).collect();
            marked.sort_by_key(|it| it.trunk.weight().unwrap_or(Trunk::USUAL_WEIGHT));
            let marked = marked.into_iter().map(move |it| name_of(level, it));
            named.into_iter().chain(marked).map(move |name| (level, name))
        });
        all.filter(|(_, name)| is_word(name)).take(FALLBACKS_MAX).collect()
    }

    /// The gateway with this name on the switches, after its account.
    pub(super) fn gateway(&self, name: &str) -> Option<(&str, Gateway<'_>)> {
        // Only a name that the operator has chosen does not start with the account's ID.
        let likely = name.split('-').next().and_then(|id| self.accounts.get_key_value(id));
        let mut owners = likely.map(|(id, _)| id.as_str()).into_iter().chain(self.owners());
        owners.find_map(|id| Some((id, self.gateways(id).find(|it| name_of(id, *it) == name)?)))
    }

    pub(super) fn invite(&self, owner: &str, gateway: Gateway<'_>) -> EmergencyInvite {
        EmergencyInvite::new(gateway, self.accounts.get(owner).map_or("", |it| &it.country))
    }

    /// The files for a switch, which learns nothing about accounts that it may not serve.
    pub(super) fn files(&self, may_serve: impl Fn(&str) -> bool) -> Files {
        let mut files = Files::new();
        for (id, account) in &self.accounts {
            let is_served = may_serve(id);
            let mut add = |kind: &str, name: &str, lines: &[(&str, &str)]| {
                let name = name.replace(|c: char| !c.is_ascii_alphanumeric() && c != '-', "_");
                let lines = lines.iter().filter(|(_, value)| is_served && !value.is_empty());
                let text = lines.flat_map(|&(key, value)| [key, " ", value, "\n"]).collect();
                files.insert(format!("{kind}.{name}"), text);
            };
            let fallbacks: Vec<_> = self.fallbacks(id).into_iter().map(|(_, it)| it).collect();
            let [gateway, callback] = [&account.gateway, &account.callback]
                .map(|it| it.as_deref().filter(|it| is_word(it)).unwrap_or_default());
            let fallbacks = fallbacks.join(" ");
            let lines = [("gateway", gateway), ("fallbacks", &fallbacks), ("callback", callback)];
            add("routes", id, &lines);
            for gateway in self.gateways(id) {
                let invite = self.invite(id, gateway);
                let lines = [
                    ("owner", id.as_str()),
                    ("prefix", &invite.prefix),
                    ("suffix", &invite.suffix),
                    ("variables", &invite.variables),
                    ("caller_format", &invite.caller_format),
                    ("fixed_caller", &invite.fixed_caller),
                    ("identity", &invite.identity),
                ];
                add("trunk", &name_of(id, gateway), &lines);
            }
        }
        files
    }
}

/// Whether it is safe in a dial string.
fn is_word(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+@.-_".contains(&byte))
}
