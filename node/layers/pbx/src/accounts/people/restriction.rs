//! Whom a person may call, as three choices instead of the classes of `call_restriction`.

use fipple_callflow::number::Class;
use fipple_model::{Account, Fields, User};
use serde::Deserialize;
use serde_json::{Value, json};

/// Emergency numbers can always be called.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
#[serde(rename_all = "snake_case")]
pub(super) enum MayCall {
    /// Numbers of the account.
    Inside,
    /// Also those in its country.
    National,
    /// Whatever the account may call.
    Everywhere,
}

impl MayCall {
    pub(super) fn of(user: &Fields) -> Self {
        Self::without(&|class| User::new("", user).settings().denies(class.name()))
    }

    /// What the outbound policy leaves a user of these accounts.
    pub(super) fn in_effect(user: User<'_>, accounts: &[Fields]) -> Self {
        Self::without(&|class| {
            let accounts = accounts.iter().map(|account| Account::new("", account).settings());
            accounts.chain([user.settings()]).any(|level| class.denied_by(level).is_some())
        })
    }

    fn without(is_denied: &dyn Fn(Class) -> bool) -> Self {
        match (is_denied(Class::National), is_denied(Class::International)) {
            (true, _) => Self::Inside,
            (false, true) => Self::National,
            (false, false) => Self::Everywhere,
        }
    }

    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Inside => "inside",
            Self::National => "national",
            Self::Everywhere => "everywhere",
        }
    }

    /// The patch for a user's `call_restriction`.
    pub(super) fn restriction(self) -> Value {
        let is_denied = |class: Class| match class {
            Class::Internal | Class::Emergency => false,
            Class::International | Class::Satellite => self != Self::Everywhere,
            _ => self == Self::Inside,
        };
        let rule = |class| is_denied(class).then(|| json!({ "action": "deny" }));
        Class::ALL.into_iter().map(|class| (class.name(), rule(class))).collect()
    }
}
