//! Why a call is refused.

use std::fmt;

use fipple_message::{Message, message};
use fipple_model::FraudAlarm;

use crate::number::Class;

/// A refused call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct Denial {
    /// The normalized number.
    pub number: String,
    /// Its class; [`Class::Internal`] if it is not in the numbering plan.
    pub class: Class,
    /// Why.
    pub reason: Reason,
}

/// The device, user or account that a denial comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// `device`, `user` or `account`.
    pub kind: &'static str,
    /// Its ID.
    pub id: String,
    /// Whether it is an account above the caller's.
    pub is_ancestor: bool,
}

/// The rule that refuses a call. Tenants see its text, so that has no IDs, trunk names or costs.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Reason {
    /// Nobody in the account has chosen the number.
    NoActor,
    /// Nobody on the call has asked for help.
    AutomaticEmergency,
    /// An application's steps have led to an emergency number.
    ApplicationEmergency,
    /// The restrictions of a deleted device or user are unknown.
    Deleted(Holder),
    /// So are those of an account that this node does not have.
    Unreadable(Holder),
    /// It was deleted, and a concurrent edit has brought it back.
    Undeleted(Holder),
    /// It is suspended.
    Disabled(Holder),
    /// Its `call_restriction` denies the class with this name.
    Restricted(Holder, &'static str),
    /// An expensive class.
    NotAllowed(Holder, Class),
    /// Its fraud alarm stops such calls.
    FraudAlarm(Holder),
    /// Nobody can tell where the call would end up.
    UnknownNumber,
    /// The number is an extension that nobody has.
    VacantExtension,
    /// A local number has no rate, and the caller's own number does not tell the area.
    NoAreaCode,
    /// The call could not be charged.
    NoPrice,
    /// Its cost on the trunk with this name is unknown.
    NoCost(String),
    /// The trunk with this name is too expensive.
    NoMargin(String),
    /// No enabled trunk matches the number, the caller ID and the flags.
    NoTrunk,
    /// The account may present only its own numbers.
    ForeignCallerId,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message())
    }
}

impl Reason {
    /// Its text, with the codes for translating it.
    pub fn message(&self) -> Message {
        let holder = self.holder().map(|holder| Message::plain(holder)).unwrap_or_default();
        match self {
            Self::Deleted(_) => message!("{0} has been deleted", holder),
            Self::Unreadable(_) => message!("the settings of {0} are unavailable", holder),
            Self::Undeleted(_) => {
                message!("{0} was deleted at one site, and awaits an admin's decision", holder)
            }
            Self::Disabled(_) => message!("{0} is disabled", holder),
            Self::Restricted(_, class) => message!("{0} calls are barred for {1}", class, holder),
            Self::NotAllowed(_, class) => {
                message!("the operator has not allowed {0} calls for {1}", class.name(), holder)
            }
            Self::FraudAlarm(_) => message!("a fraud alarm blocks this call for {0}", holder),
            Self::NoActor => "outside callers cannot dial out".into(),
            Self::AutomaticEmergency => {
                "automatic calls, such as forwards and faxes, cannot call an emergency number"
                    .into()
            }
            Self::ApplicationEmergency => "applications cannot call an emergency number".into(),
            Self::UnknownNumber => {
                "the number is not valid, and no route is configured for it".into()
            }
            Self::VacantExtension => "nobody has this extension".into(),
            Self::NoAreaCode => "the number must be dialed with its area code".into(),
            Self::NoPrice => "the account's rate deck has no rate for this number".into(),
            Self::NoCost(_) => "no trunk has a rate for this number".into(),
            Self::NoMargin(_) => "no trunk takes this call at the account's rate".into(),
            Self::NoTrunk => "no trunk takes calls to this number".into(),
            Self::ForeignCallerId => "the caller ID is not one of the account's numbers".into(),
        }
    }

    /// One reason for each text with arguments. These contain no names, so they are few, and CDRs,
    /// faxes, SMS and probes store only the text.
    pub fn with_arguments() -> impl Iterator<Item = Self> {
        let own = ["device", "user", "account"].map(|kind| Holder::new(kind, ""));
        own.into_iter().chain([Holder::of("account", "parent", "")]).flat_map(|holder| {
            let plain = [
                Self::Deleted,
                Self::Unreadable,
                Self::Undeleted,
                Self::Disabled,
                Self::FraudAlarm,
            ];
            let mut all = Vec::from(plain.map(|reason| reason(holder.clone())));
            for class in Class::ALL {
                let names = [class.name(), class.name_in_kazoo()];
                all.extend(names.map(|name| Self::Restricted(holder.clone(), name)));
                all.push(Self::NotAllowed(holder.clone(), class));
            }
            all
        })
    }

    /// A stable name for applications.
    pub fn code(&self) -> &'static str {
        match self {
            Self::NoActor => "no_actor",
            Self::AutomaticEmergency | Self::ApplicationEmergency => "automatic_emergency",
            Self::Deleted(_) => "deleted",
            Self::Unreadable(_) => "unreadable",
            Self::Undeleted(_) => "undone_deletion",
            Self::Disabled(_) => "disabled",
            Self::Restricted(..) => "restricted",
            Self::NotAllowed(..) => "not_allowed",
            Self::FraudAlarm(_) => "fraud_alarm",
            Self::UnknownNumber => "unknown_number",
            Self::VacantExtension => "vacant_extension",
            Self::NoAreaCode => "no_area_code",
            Self::NoPrice => "no_price",
            Self::NoCost(_) => "no_cost",
            Self::NoMargin(_) => "no_margin",
            Self::NoTrunk => "no_trunk",
            Self::ForeignCallerId => "foreign_caller_id",
        }
    }

    /// The hangup cause, which is also the branch that a callflow takes.
    pub fn cause(&self) -> &'static str {
        match self {
            Self::NoActor => "CALL_REJECTED",
            Self::VacantExtension => "UNALLOCATED_NUMBER",
            Self::UnknownNumber
            | Self::NoAreaCode
            | Self::NoPrice
            | Self::NoCost(_)
            | Self::NoMargin(_)
            | Self::NoTrunk => "NO_ROUTE_DESTINATION",
            _ => "OUTGOING_CALL_BARRED",
        }
    }

    /// The setting that refuses the call, if one does.
    pub fn rule(&self) -> Option<String> {
        let name = match self {
            Self::Restricted(_, class) => return Some(format!("call_restriction.{class}")),
            Self::Disabled(_) => "enabled",
            Self::NotAllowed(..) => "pvt_allowed_classes",
            Self::FraudAlarm(_) => FraudAlarm::ID,
            Self::NoPrice | Self::NoCost(_) => "ratedeck_id",
            Self::NoMargin(_) => "margin_percent",
            _ => return None,
        };
        Some(name.to_owned())
    }

    /// Whose setting it is.
    pub fn holder(&self) -> Option<&Holder> {
        match self {
            Self::Deleted(holder)
            | Self::Unreadable(holder)
            | Self::Undeleted(holder)
            | Self::Disabled(holder)
            | Self::Restricted(holder, _)
            | Self::NotAllowed(holder, _)
            | Self::FraudAlarm(holder) => Some(holder),
            _ => None,
        }
    }
}

impl Denial {
    /// See [`Reason::code`].
    pub fn code(&self) -> &'static str {
        self.reason.code()
    }

    /// See [`Reason::cause`].
    pub fn cause(&self) -> &'static str {
        self.reason.cause()
    }

    /// See [`Reason::rule`].
    pub fn rule(&self) -> Option<String> {
        self.reason.rule()
    }

    /// See [`Reason::holder`].
    pub fn holder(&self) -> Option<&Holder> {
        self.reason.holder()
    }
}

impl Holder {
    pub(super) fn new(kind: &'static str, id: &str) -> Self {
        Self { kind, id: id.to_owned(), is_ancestor: false }
    }

    /// A level of the tree, as seen from the caller's account.
    pub(super) fn of(kind: &'static str, id: &str, account: &str) -> Self {
        Self { is_ancestor: kind == "account" && id != account, ..Self::new(kind, id) }
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", if self.is_ancestor { "a parent" } else { "the" }, self.kind)
    }
}
