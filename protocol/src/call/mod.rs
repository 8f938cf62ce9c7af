//! A call under control: the flow that runs on it, and the machine that takes it from step to step.
//!
//! The switch holds a call's state: the channel variable `fipple_done` counts the completed steps,
//! so any node can resume where another stopped. This module does no I/O; `fipple` carries the
//! machine's requests to the attached node, and brings back answers and events.

pub(crate) mod action;
mod cause;
pub(crate) mod flow;
pub(crate) mod machine;
mod place;
mod plan;
mod step;

pub use action::{Action, CollectDigits, InvalidField, RECORD_MAX_SECONDS};
pub use cause::is_cause;
pub use flow::{Flow, InvalidFlow, Step};
pub use machine::{CallEffect, CallInput, CallMachine, StepOutcome};
pub use place::{CALLFLOW_FORMAT, DecidedStep, Origin, Place, StepExtras};
pub use step::{parse_step_application, parse_step_uuid, step_uuid};
