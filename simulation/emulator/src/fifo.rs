//! mod_fifo's lists of callers and members. It rings no member: fipple's scripts do that. This
//! follows the module's source, not a recording.

use std::collections::BTreeSet;

use crate::channel::{Channel, Doing};
use crate::separate;
use crate::switch::Switch;

/// Members of all queues together: more than one switch has sessions for.
const MEMBERS_MAX: usize = 10_000;

/// An agent who is logged in. Members are in a database, so they outlast a restart.
#[derive(Debug)]
pub(crate) struct Member {
    queue: String,
    dial_string: String,
    /// Concurrent calls, ring time and wrap-up time.
    numbers: [u64; 3],
}

impl Switch {
    /// `fifo_member add <queue> <dial string> [<calls> [<ring seconds> [<wrap-up seconds>]]]` and
    /// `fifo_member del <queue> <dial string>`
    pub(crate) fn api_fifo_member(&mut self, argument: &str) -> String {
        let words = separate::words(argument, 8);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let [verb @ ("add" | "del"), queue, dial_string, ref numbers @ ..] = words[..] else {
            return "-ERR Invalid!\n".into();
        };
        self.members.retain(|it| it.queue != queue || it.dial_string != dial_string);
        if verb == "add" {
            if self.members.len() >= MEMBERS_MAX {
                return "-ERR too many members\n".into();
            }
            let number = |index: usize| numbers.get(index)?.parse().ok();
            self.members.push(Member {
                queue: queue.to_owned(),
                dial_string: dial_string.to_owned(),
                numbers: [(0, 1), (1, 60), (2, 5)].map(|(at, usual)| number(at).unwrap_or(usual)),
            });
        }
        "+OK\n".into()
    }

    /// `fifo count|list [<queue>]`, with the fields that fipple reads.
    pub(crate) fn api_fifo(&self, argument: &str) -> String {
        let mut words = argument.split_ascii_whitespace();
        let (verb, wanted) = (words.next(), words.next());
        let waiting = self.waiting_callers();
        let staffed = self.members.iter().map(|member| member.queue.as_str());
        let mut queues: BTreeSet<_> =
            staffed.chain(waiting.iter().map(|(queue, _)| *queue)).collect();
        queues.retain(|queue| wanted.is_none_or(|wanted| wanted == *queue));
        let callers = |queue: &str| -> Vec<&Channel> {
            waiting.iter().filter(|(own, _)| *own == queue).map(|(_, caller)| *caller).collect()
        };
        let count = |queue: &&str| {
            format!("{queue}:0:{}:{}:0:0\n", callers(queue).len(), self.members_of(queue).count())
        };
        match verb {
            Some("count") if queues.is_empty() => "none\n".into(),
            Some("count") => queues.iter().map(count).collect(),
            Some("list") => {
                let all = queues.iter().map(|queue| self.fifo_xml(queue, &callers(queue)));
                format!("<fifo_report>\n{}</fifo_report>\n", all.collect::<String>())
            }
            _ => "-USAGE: list|count [<fifo name>]\n".into(),
        }
    }

    fn members_of<'a>(&'a self, queue: &'a str) -> impl Iterator<Item = &'a Member> {
        self.members.iter().filter(move |member| member.queue == queue)
    }

    fn fifo_xml(&self, queue: &str, callers: &[&Channel]) -> String {
        let mut xml = format!("<fifo name=\"{queue}\">\n<outbound>\n");
        for Member { dial_string, numbers: [calls, rings, rests], .. } in self.members_of(queue) {
            let attributes = format!(r#"simo="{calls}" timeout="{rings}" lag="{rests}""#);
            xml += &format!("<member {attributes}>{dial_string}</member>\n");
        }
        xml += "</outbound>\n<callers>\n";
        for Channel { uuid, variables, .. } in callers {
            let since = variables.get("fifo_timestamp").unwrap_or_default();
            xml += &format!("<caller uuid=\"{uuid}\" timestamp=\"{since}\"></caller>\n");
        }
        xml + "</callers>\n</fifo>\n"
    }

    /// The callers and their queues, the longest wait first.
    pub(crate) fn waiting_callers(&self) -> Vec<(&str, &Channel)> {
        let mut waiting = Vec::new();
        for channel in self.channels.values().filter(|channel| channel.hangup.is_none()) {
            for frame in &channel.stack {
                if let Doing::Fifo { name } = &frame.doing {
                    waiting.push((frame.since, name.as_str(), channel));
                }
            }
        }
        waiting.sort_by_key(|(since, ..)| *since);
        waiting.into_iter().map(|(_, queue, channel)| (queue, channel)).collect()
    }
}
