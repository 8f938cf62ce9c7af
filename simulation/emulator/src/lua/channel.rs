//! The application `lua`: a script in a channel's thread.

use std::mem::take;
use std::time::Duration;

use super::{Answer, Caller, Progress, Question, Script};
use crate::applications::Started;
use crate::channel::{Doing, Uuid};
use crate::dialplan::Action;
use crate::switch::Switch;
use crate::time::Time;

/// Events in one channel's own queue, as in FreeSWITCH.
const EVENT_QUEUE_MAX: usize = 256;

impl Switch {
    /// `lua <script> [<argument>...]`. One that cannot be loaded does nothing but log.
    pub(crate) fn start_lua(&mut self, uuid: &Uuid, argument: &str) -> Started {
        match self.load_script(argument, Some(uuid), false) {
            Ok(script) => Started::Runs(Doing::Script(Some(Box::new(script))), None),
            Err(message) => {
                self.script_failed(argument, &message, uuid);
                Started::Done(None)
            }
        }
    }

    /// The innermost thing in a channel's thread is a script whose time has come: it goes on until
    /// it executes an application, has to wait or ends.
    pub(crate) fn resume_script(&mut self, uuid: &Uuid) {
        let Some(mut script) = self.take_script(uuid) else { return };
        let mut held_up = script.pending.take();
        loop {
            let question = match held_up.take() {
                Some(question) => question,
                None => match script.go_on() {
                    Progress::Asks(question) => {
                        if let Some(pause) = self.pause_before(&question) {
                            script.pending = Some(question).filter(|question| !question.is_sleep());
                            return self.put_script(uuid, script, pause);
                        }
                        question
                    }
                    Progress::Ended => {
                        self.scripts.keep(*script);
                        return self.complete_frame(uuid);
                    }
                    Progress::Failed(message) => {
                        self.script_failed(&script.arguments.join(" "), &message, uuid);
                        return self.complete_frame(uuid);
                    }
                },
            };
            match question {
                Question::Execute { application, argument }
                    if !application.is_empty() && self.may_execute(uuid, &application) =>
                {
                    self.put_script(uuid, script, Duration::ZERO);
                    return self.execute(uuid, Action::new(application, argument), None);
                }
                Question::Method { application, argument }
                    if self.may_execute(uuid, &application) =>
                {
                    self.put_script(uuid, script, Duration::ZERO);
                    return self.run_method(uuid, Action::new(application, argument));
                }
                Question::Listen { milliseconds } => {
                    if let Some(milliseconds) = milliseconds {
                        script.listens_until = self.now + Duration::from_millis(milliseconds);
                    }
                    script.answer = self.input(uuid, script.listens_until);
                    if script.answer.is_none() {
                        let rest = Duration::from_micros(script.listens_until.0 - self.now.0);
                        script.pending = Some(Question::Listen { milliseconds: None });
                        return self.put_script(uuid, script, rest);
                    }
                }
                question => script.answer = self.answer_session(uuid, &script, question),
            }
            if script.answer.is_none() {
                script.waits = true;
                return self.put_script(uuid, script, Duration::ZERO);
            }
        }
    }

    /// What ends the sleep of a script with an input callback; `None` if it goes on.
    fn input(&mut self, uuid: &Uuid, until: Time) -> Option<Answer> {
        let Some(channel) = self.channels.get_mut(uuid) else { return Some(Answer::Nothing) };
        let is_broken = channel.stack.last_mut().is_some_and(|frame| take(&mut frame.interrupted));
        if is_broken || !channel.is_ready() || until <= self.now {
            return Some(Answer::Nothing);
        }
        channel.events.pop_front().map(Answer::Text)
    }

    /// Puts the body of a client's event into a channel's own queue. False if the switch fires the
    /// event instead, as `park` does. Other applications throw it away.
    pub(crate) fn queue_event(&mut self, uuid: &str, body: String) -> bool {
        let Some(channel) = self.channels.get_mut(uuid) else { return false };
        match channel.stack.last().map(|frame| &frame.doing) {
            None | Some(Doing::Park) => return false,
            Some(Doing::Script(_)) if channel.events.len() < EVENT_QUEUE_MAX => {
                channel.events.push_back(body);
            }
            Some(_) => {}
        }
        let uuid = channel.uuid.clone();
        self.make_runnable(&uuid);
        true
    }

    /// The API command for which a channel's script waits is done.
    pub(super) fn answer_channel_script(&mut self, uuid: &Uuid, answer: Option<Answer>) {
        self.modify(uuid, |channel| {
            let scripts =
                channel.stack.iter_mut().rev().filter_map(|frame| match &mut frame.doing {
                    Doing::Script(Some(script)) if script.waits => Some(script),
                    _ => None,
                });
            if let Some(script) = scripts.into_iter().next() {
                script.waits = false;
                script.answer = answer;
            }
        });
        self.make_runnable(uuid);
    }

    fn take_script(&mut self, uuid: &Uuid) -> Option<Box<Script>> {
        match &mut self.channels.get_mut(uuid)?.stack.last_mut()?.doing {
            Doing::Script(script) => script.take(),
            _ => None,
        }
    }

    /// Leaves a script where it was, for `pause` at least.
    fn put_script(&mut self, uuid: &Uuid, script: Box<Script>, pause: Duration) {
        let until = self.now + pause;
        self.modify(uuid, |channel| {
            if let Some(frame) = channel.stack.last_mut() {
                frame.doing = Doing::Script(Some(script));
                frame.until = Some(until);
            }
        });
    }

    /// Answers a script in a channel's thread; `None` if the answer comes later.
    fn answer_session(
        &mut self,
        uuid: &Uuid,
        script: &Script,
        question: Question,
    ) -> Option<Answer> {
        let Some(channel) = self.channels.get(uuid) else { return Some(Answer::Nothing) };
        let commanded = channel.commanded_by();
        Some(match question {
            Question::Ready => Answer::Truth(channel.is_ready()),
            Question::HasMedia => {
                Answer::Truth(channel.is_answered() || channel.answer_state == "early")
            }
            Question::Get { name } => {
                self.variable(uuid, &name).map_or(Answer::Nothing, Answer::Text)
            }
            Question::Set { name, value } => {
                self.set_variable(uuid, &name, value);
                Answer::Nothing
            }
            other => {
                let caller = Caller::Channel(uuid.clone());
                return self.answer_anywhere(caller, script, commanded.flatten(), other);
            }
        })
    }
}
