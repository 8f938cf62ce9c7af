//! What variables name for a moment in a channel's life: applications such as those of
//! `execute_on_answer`, and commands such as that of `api_hangup_hook`.

use std::collections::VecDeque;

use crate::api::ReplyTo;
use crate::applications::Started;
use crate::channel::{Doing, Uuid};
use crate::connection::split_word;
use crate::dialplan::Action;
use crate::switch::Switch;

/// Where a channel goes that was transferred.
#[derive(Debug, Clone)]
pub(crate) struct Destination {
    pub(crate) number: String,
    pub(crate) dialplan: String,
    pub(crate) context: String,
}

/// A transfer that is held up by the applications of `execute_on_blind_transfer`.
#[derive(Debug)]
pub(crate) struct Departure {
    pub(crate) actions: VecDeque<Action>,
    pub(crate) to: Destination,
}

/// Takes `<application>[ <argument>]` or `<application>[:<argument>]` apart.
fn action_of(text: &str) -> Action {
    let end = text.find([' ', ':']).unwrap_or(text.len());
    let (application, argument) = text.split_at(end);
    // `::` runs it behind what the channel does, which makes no difference here.
    let argument = argument.strip_prefix("::").or_else(|| argument.get(1..));
    Action::new(application, argument.unwrap_or_default())
}

impl Switch {
    fn hooks_of(&self, uuid: &str, prefix: &str) -> VecDeque<Action> {
        let Some(channel) = self.channels.get(uuid) else { return VecDeque::new() };
        channel.variables.starting_with(prefix).map(action_of).collect()
    }

    /// Runs the applications that the variables beginning with `prefix` name, before anything else
    /// happens.
    pub(crate) fn execute_on(&mut self, uuid: &Uuid, prefix: &str) {
        for action in self.hooks_of(uuid, prefix) {
            self.execute_now(uuid, action);
        }
    }

    /// Runs an application until it waits or has ended.
    pub(crate) fn execute_now(&mut self, uuid: &Uuid, action: Action) {
        let depth = self.channels.get(uuid).map_or(0, |channel| channel.stack.len());
        self.execute(uuid, action, None);
        self.run_down_to(uuid, depth);
    }

    /// A transfer begins: gives what the channel does until it leaves. `None` if nothing holds it
    /// up.
    pub(crate) fn prepare_to_leave(&mut self, uuid: &str, to: Destination) -> Option<Doing> {
        let actions = self.hooks_of(uuid, "execute_on_blind_transfer");
        let is_held_up = !actions.is_empty();
        is_held_up.then(|| Doing::Leaving(Box::new(Departure { actions, to })))
    }

    /// The application `transfer`.
    pub(crate) fn start_transfer(&mut self, uuid: &Uuid, to: Destination) -> Started {
        match self.prepare_to_leave(uuid, to.clone()) {
            Some(doing) => Started::Runs(doing, None),
            None => {
                self.leave(uuid, &to);
                Started::Done(None)
            }
        }
    }

    /// `api_hangup_hook` and `api_reporting_hook`.
    pub(crate) fn run_hangup_hooks(&mut self, uuid: &Uuid) {
        self.api_on(uuid, "api_hangup_hook");
        self.api_on(uuid, "api_reporting_hook");
    }

    /// Runs the commands that the variables beginning with `prefix` name, without the channel.
    pub(crate) fn api_on(&mut self, uuid: &Uuid, prefix: &str) {
        let Some(channel) = self.channels.get(uuid) else { return };
        let hooks: Vec<_> = channel.variables.starting_with(prefix).map(str::to_owned).collect();
        for hook in hooks {
            let (command, argument) = hook.split_once("::").unwrap_or_else(|| split_word(&hook));
            let argument = self.expand_for(uuid, None, argument);
            if command == "lua"
                && let Some(channel) = self.channels.get(uuid)
            {
                let owned = |(name, value): (&str, &str)| (name.to_owned(), value.to_owned());
                self.scripts.hook_headers = channel.variables.headers().map(owned).collect();
                let answered = channel.profile.as_ref().map_or(0, |profile| profile.times.answered);
                let header = ("Caller-Channel-Answered-Time".into(), answered.to_string());
                self.scripts.hook_headers.push(header);
            }
            self.run_api(ReplyTo::Nobody, &format!("{command} {argument}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn applications_are_named_in_three_ways() {
        assert_eq!(action_of("lua a.lua b:c"), Action::new("lua", "a.lua b:c"));
        assert_eq!(action_of("set:a=b c"), Action::new("set", "a=b c"));
        assert_eq!(action_of("playback::a b"), Action::new("playback", "a b"));
        assert_eq!(action_of("answer"), Action::new("answer", ""));
    }
}
