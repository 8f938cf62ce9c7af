//! What a callflow module declares about itself.

use fipple_model::words;

use super::{Field, flag, object, text_of};
use crate::is_cause;
use crate::modules::{MODULES, module};

/// A kind of step. Faults in its settings and branches are warnings, whatever the strictness of
/// each field: Kazoo's clients save steps that fipple cannot run.
#[derive(Clone, Copy, Debug)]
pub struct StepType {
    /// The value of `module`.
    pub name: &'static str,
    /// What forms call it.
    pub label: &'static str,
    /// What it does.
    pub about: &'static str,
    /// Where forms and the manual list it.
    pub category: Category,
    /// The fields of `data`, except [`SKIP`]. Their defaults are never stored.
    pub settings: &'static [Field],
    /// The children with fixed keys. None if nothing can follow.
    pub branches: &'static [Branch],
    /// What the keys of further children are.
    pub keys: Option<BranchKeys>,
}

/// A child with a fixed key.
#[derive(Clone, Copy, Debug)]
pub struct Branch {
    /// Its key in `children`.
    pub key: &'static str,
    /// When a call takes it.
    pub label: &'static str,
}

words! {
    /// The keys of children that an admin chooses.
    pub enum BranchKeys {
        Digits = "digits",
        HangupCause = "hangup_cause",
        TimeRule = "time_rule",
        Value = "value",
    }

    /// A heading for related modules.
    pub enum Category {
        Dial = "Dial",
        Talk = "Talk to the caller",
        Branch = "Branch",
        CallerId = "Caller ID and variables",
        Features = "Change the caller's settings",
        End = "End the call",
    }
}

/// The fields of a step, except `children`.
pub static STEP: [Field; 2] = [
    text_of("module", "Step", "What to do", 1, 64).required(),
    object("data", "Settings", "Its settings", &[]),
];

/// The setting that every module has.
pub static SKIP: Field = flag("skip_module", "Skip this step", "Whether calls bypass the step");

pub(crate) const THEN: &[Branch] = &[Branch { key: "_", label: "Then" }];

/// A step that dials continues only if the call is not answered.
pub(crate) const UNANSWERED: &[Branch] =
    &[Branch { key: "_", label: "Nobody answers" }, Branch { key: "USER_BUSY", label: "Busy" }];

/// All modules, in alphabetical order.
pub fn step_types() -> impl Iterator<Item = &'static StepType> {
    MODULES.iter().map(|module| module.declaration())
}

/// The module with this name.
pub fn step_type(name: &str) -> Option<&'static StepType> {
    Some(module(name)?.declaration())
}

impl StepType {
    /// All fields of `data`.
    pub fn fields(&self) -> impl Iterator<Item = &'static Field> + use<> {
        self.settings.iter().chain([&SKIP])
    }

    /// The field of `data` with this name.
    pub fn setting(&self, name: &str) -> Option<&'static Field> {
        self.fields().find(|field| field.name == name)
    }

    /// Whether a child can have this key.
    pub fn has_branch(&self, key: &str) -> bool {
        self.has_fixed_branch(key) || self.keys.is_some_and(|keys| keys.fits(key))
    }

    pub(super) fn has_fixed_branch(&self, key: &str) -> bool {
        self.branches.iter().any(|branch| branch.key == key)
    }
}

impl BranchKeys {
    /// Whether a key is of this kind.
    pub fn fits(self, key: &str) -> bool {
        match self {
            Self::Digits => {
                !key.is_empty() && key.bytes().all(|it| it.is_ascii_digit() || b"*#".contains(&it))
            }
            Self::HangupCause => is_cause(key),
            Self::TimeRule | Self::Value => true,
        }
    }
}
