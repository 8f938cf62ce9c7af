//! Flows: lists of steps that a call goes through.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::Action;

/// The most steps in a flow: more than anyone writes by hand.
pub const FLOW_MAX_STEPS: usize = 1_000;

/// The longest name of a flow, in bytes. Every call carries it in a channel variable.
pub const FLOW_NAME_MAX_BYTES: usize = 64;

/// The longest step, application and argument together, in bytes. FreeSWITCH itself has no limit.
/// 8 KiB are enough for any dial string, and far below the size of a control frame.
pub const STEP_MAX_BYTES: usize = 8 * 1024;

/// A list of steps that a call goes through, one after the other. The call's position is the number
/// of steps that are done.
///
/// In a configuration each step is an [`Action`], which has a `do`, or a [`Step`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "WrittenFlow")]
pub struct Flow {
    /// The flow's name. A call chooses its flow with the channel variable `fipple_flow`.
    pub name: String,
    /// The steps. If there are none, the call waits for commands.
    pub steps: Vec<Step>,
}

/// A flow as people write it. The steps are parsed one by one, so that an error names its step.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenFlow {
    name: String,
    #[serde(default)]
    steps: Vec<Map<String, Value>>,
}

/// One step: an application of the switch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// The application's name.
    pub application: String,
    /// The application's argument.
    #[serde(default)]
    pub argument: String,
}

/// A flow that cannot run, and why.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("flow {name:?}: {problem}")]
pub struct InvalidFlow {
    /// The flow's name.
    pub name: String,
    /// What is wrong.
    pub problem: String,
}

impl TryFrom<WrittenFlow> for Flow {
    type Error = InvalidFlow;

    fn try_from(written: WrittenFlow) -> Result<Self, InvalidFlow> {
        let WrittenFlow { name, steps } = written;
        let last = steps.len();
        let read = |(step, number): (Map<String, Value>, usize)| {
            let ends = step.get("do").is_some_and(|does| does == "hangup");
            if ends && number < last {
                return Err(format!("step {number}: a hangup has to be the last step"));
            }
            read_step(step).map_err(|problem| format!("step {number}: {problem}"))
        };
        let steps: Result<_, String> = steps.into_iter().zip(1..).map(read).collect();
        match steps {
            Ok(steps) => {
                let flow = Self { name, steps };
                flow.validate().map(|()| flow)
            }
            Err(problem) => Err(InvalidFlow { name, problem }),
        }
    }
}

fn read_step(step: Map<String, Value>) -> Result<Step, String> {
    let is_action = step.contains_key("do");
    let step = Value::Object(step);
    if is_action {
        let action: Action = serde_json::from_value(step).map_err(|error| error.to_string())?;
        action.lower().map_err(|error| error.to_string())
    } else {
        serde_json::from_value(step)
            .map_err(|error| format!("{error}. Name an `application`, or what to `do`"))
    }
}

impl Flow {
    /// The flow of a call that waits for commands.
    pub const PARK: &str = "park";
    /// The flow of a call that belongs to an account: the account's callflows decide its steps.
    pub const ACCOUNT: &str = "account";
    /// The flow of a call that does not choose one.
    pub const WELCOME: &str = "welcome";

    /// The flows that every node knows. `park` does nothing. `welcome` answers, plays a tone for a
    /// second, and hangs up.
    pub fn built_in() -> [Self; 2] {
        let step = |application: &str, argument: &str| Step {
            application: application.to_owned(),
            argument: argument.to_owned(),
        };
        let welcome = vec![
            step("answer", ""),
            step("playback", "tone_stream://%(1000,0,440)"),
            step("hangup", "NORMAL_CLEARING"),
        ];
        [
            Self { name: Self::PARK.to_owned(), steps: Vec::new() },
            Self { name: Self::WELCOME.to_owned(), steps: welcome },
        ]
    }

    /// Checks the sizes, and that no step breaks the command that carries it to the switch.
    ///
    /// # Errors
    /// If the flow cannot run.
    pub fn validate(&self) -> Result<(), InvalidFlow> {
        let problem = |problem: String| Err(InvalidFlow { name: self.name.clone(), problem });
        if !is_name(&self.name) || self.name.len() > FLOW_NAME_MAX_BYTES {
            return problem(format!(
                "use a name with 1 to {FLOW_NAME_MAX_BYTES} letters, digits, '-', '_' and '.'"
            ));
        }
        if self.steps.len() > FLOW_MAX_STEPS {
            return problem(format!(
                "it has {} steps, but can have only {FLOW_MAX_STEPS}",
                self.steps.len()
            ));
        }
        for (index, step) in self.steps.iter().enumerate() {
            let number = index + 1;
            if !is_name(&step.application) {
                return problem(format!("step {number} has no valid application"));
            }
            if step.application.len() + step.argument.len() > STEP_MAX_BYTES {
                return problem(format!("step {number} is larger than {STEP_MAX_BYTES} bytes"));
            }
            if step.argument.contains(['\n', '\r', '\0']) {
                return problem(format!(
                    "the argument of step {number} contains a line end or a zero byte"
                ));
            }
        }
        Ok(())
    }
}

fn is_name(text: &str) -> bool {
    !text.is_empty()
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_built_in_flows_are_valid() {
        for flow in Flow::built_in() {
            assert_eq!(flow.validate(), Ok(()));
        }
    }

    #[test]
    fn steps_can_be_actions_or_applications() {
        let flow: Flow = serde_json::from_value(json!({
            "name": "night",
            "steps": [
                {"do": "answer"},
                {"application": "sleep", "argument": "20"},
                {"do": "hangup"},
            ],
        }))
        .unwrap();
        let steps: Vec<_> =
            flow.steps.iter().map(|step| (&*step.application, &*step.argument)).collect();
        assert_eq!(steps, [("answer", ""), ("sleep", "20"), ("hangup", "NORMAL_CLEARING")]);
        let again: Flow = serde_json::from_value(serde_json::to_value(&flow).unwrap()).unwrap();
        assert_eq!(again, flow);
    }

    #[test]
    fn an_error_names_the_flow_the_step_and_the_field() {
        for (steps, words) in [
            (json!([{"do": "answer"}, {"do": "play", "fil": "a"}]), ["step 2", "`fil`"]),
            (json!([{"do": "play", "file": ""}]), ["step 1", "`file`"]),
            (json!([{"aplication": "sleep"}]), ["step 1", "`aplication`"]),
            (json!([{}]), ["step 1", "`do`"]),
            (json!([{"do": "hangup"}, {"do": "answer"}]), ["step 1", "hangup"]),
            (json!([{"do": "execute", "application": "a b"}]), ["step 1", "application"]),
            (json!([{"do": "bridge", "to": "x".repeat(STEP_MAX_BYTES)}]), ["step 1", "larger"]),
        ] {
            let flow = json!({"name": "night", "steps": steps});
            let said = serde_json::from_value::<Flow>(flow).unwrap_err().to_string();
            assert!(
                said.contains("\"night\"") && words.iter().all(|word| said.contains(word)),
                "{said}"
            );
        }
    }

    #[test]
    fn a_flow_that_breaks_a_command_is_refused() {
        let flow = |name: &str, application: &str, argument: &str| Flow {
            name: name.to_owned(),
            steps: vec![Step {
                application: application.to_owned(),
                argument: argument.to_owned(),
            }],
        };
        assert_eq!(flow("night", "playback", "a b.wav").validate(), Ok(()));
        let long = "x".repeat(STEP_MAX_BYTES);
        for (bad, word) in [
            (flow("", "answer", ""), "name"),
            (flow("a b", "answer", ""), "name"),
            (flow("a", "", ""), "application"),
            (flow("a", "answer\n", ""), "application"),
            (flow("a", "playback", "x\n\nexit"), "line end"),
            (flow("a", "playback", &long), "larger"),
        ] {
            let error = bad.validate().unwrap_err();
            assert!(error.problem.contains(word), "{error}");
        }
        let steps =
            vec![Step { application: "sleep".into(), argument: "1".into() }; FLOW_MAX_STEPS + 1];
        assert!(Flow { name: "long".into(), steps }.validate().is_err());
    }
}
