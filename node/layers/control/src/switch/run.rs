//! Several steps in one run of `fipple_step.lua`, because starting the script costs the switch more
//! than most steps do. Steps travel together if nothing has to be decided between them. For a
//! callflow, the script then waits for the next steps, which come as an event.

use fipple_protocol::call::{DecidedStep, StepExtras, step_uuid};
use fipple_protocol::esl::{Command, Execute};
use fipple_protocol::peer::Refusal;

use super::attachment::Attachment;
use super::commands::{SwitchFacts, word};
use super::fence::{
    Fence, FencedStep, application_name, callflow_words, cut_script, fenced, hex_argument,
};

/// How many steps travel together. mod_lua splits 128 arguments, and each step takes five at most.
pub const RUN_STEPS_MAX: usize = 16;

/// How long their arguments may be together, in bytes. The switch copies them into two events.
pub const RUN_ARGUMENTS_MAX_BYTES: usize = 4_096;

/// A step that the owner asks for, with those that may travel with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Steps {
    pub(crate) epoch: u64,
    /// The number of the first, from 1.
    pub(crate) step: u32,
    pub(crate) application: String,
    pub(crate) argument: String,
    /// What else a step of a callflow needs.
    pub(crate) extras: Option<StepExtras>,
    /// The application and argument of each further step of a listed flow.
    pub(crate) following: Vec<(String, String)>,
    /// The further steps of a callflow.
    pub(crate) planned: Vec<DecidedStep>,
}

impl Steps {
    pub(crate) fn first(&self) -> FencedStep<'_> {
        let Self { epoch, step, application, argument, extras, .. } = self;
        FencedStep { epoch: *epoch, step: *step, application, argument, extras: extras.as_ref() }
    }

    /// The number of the last one.
    pub(crate) fn last(&self) -> u32 {
        self.step.saturating_add((self.following.len() + self.planned.len()) as u32)
    }

    /// Drops the steps that cannot travel with the first. The owner asks for them in their turn,
    /// and then learns if one is refused.
    pub(crate) fn fit(&mut self, attachment: &Attachment) {
        let can_run = |application: &str| {
            application_name(application).is_ok() && attachment.has_application(application)
        };
        let following = self.following.iter().take(RUN_STEPS_MAX - 1);
        let following = following.take_while(|(name, _)| self.extras.is_none() && can_run(name));
        self.following.truncate(following.count());

        let (takes_plans, mut bytes) = (self.extras.is_some() && attachment.has_plans(), 0);
        let planned = self.planned.iter().take(RUN_STEPS_MAX - 1).take_while(|step| {
            let variables = step.extras.variables.iter();
            let variables: usize = variables.map(|(name, value)| name.len() + value.len()).sum();
            bytes += step.argument.len() + variables;
            takes_plans && bytes <= RUN_ARGUMENTS_MAX_BYTES && can_run(&step.application)
        });
        self.planned.truncate(planned.count());
    }

    /// The argument of `lua` that runs them all.
    fn script(&self) -> Result<String, Refusal> {
        let (_, mut script) = fenced(Fence::Strict, &self.first())?;
        for (application, argument) in &self.following {
            script.push_str(&format!(" / {application}{}", hex_argument(argument)));
        }
        for DecidedStep { application, argument, extras } in &self.planned {
            script.push_str(&format!(" + {}", callflow_words(application, argument, extras)));
        }
        Ok(script)
    }
}

impl Attachment {
    /// Queues a run of the script with these steps. With a secret, it then waits for more.
    pub(crate) async fn begin_run(
        &self,
        call: &str,
        steps: &Steps,
        secret: Option<u64>,
        facts: &impl SwitchFacts,
    ) -> Result<(), Refusal> {
        word("call", call)?;
        let mut script = steps.script()?;
        if let Some(secret) = secret {
            script.push_str(&format!(" @{secret:x}"));
        }
        let event_uuid = step_uuid(call, steps.step, steps.epoch);
        let execute = Execute::new(Some(call), "lua", &script);
        let execute = Execute { event_uuid: Some(&event_uuid), ..execute };
        self.queue(call, execute, &event_uuid, facts).await.map(drop)
    }

    /// Sends steps to the script that waits for them. The switch accepts them even if none does.
    pub(crate) async fn continue_run(
        &self,
        call: &str,
        secret: u64,
        steps: &Steps,
    ) -> Result<(), Refusal> {
        let script = steps.script()?;
        let (_, words) = script.split_once(' ').unwrap_or_default();
        let quiet = if self.has_quiet_steps() { "! " } else { "" };
        self.tell_script(call, secret, &format!("{quiet}{words}")).await
    }

    /// Makes the script leave after the step that is running, or at once if it waits.
    pub(crate) async fn cut_run(
        &self,
        call: &str,
        epoch: u64,
        secret: Option<u64>,
    ) -> Result<(), Refusal> {
        // In this order: a script that has missed the variable is waiting when the event comes.
        self.connection().api(&cut_script(call, epoch)).await?;
        match secret {
            Some(secret) => self.tell_script(call, secret, "leave").await,
            None => Ok(()),
        }
    }

    async fn tell_script(&self, call: &str, secret: u64, words: &str) -> Result<(), Refusal> {
        let (headers, body) = (&[("unique-id", call)], &format!("{secret:x} {words}"));
        let event = Command::SendEvent { name: "CUSTOM", headers, body };
        self.connection().command(event).await.map(drop)
    }
}
