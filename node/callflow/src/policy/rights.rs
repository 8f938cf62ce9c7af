//! Suspension, restrictions, fraud alarms and limits along the account tree. Any denial wins, so a
//! sub-account can never do more than its parent.

use fipple_model::{Account, Device, Document, Fields, FraudAlarm, Limits, Party, Settings, Stop};

use super::{CallLimit, Holder, Reason};
use crate::number::Class;

/// An account and all its ancestors.
#[derive(Clone, Debug)]
pub struct Chain<'a> {
    /// The account first, the top of the tree last.
    levels: Vec<Level<'a>>,
    /// The expensive classes that the account may call. Sub-accounts do not inherit them.
    pub(super) allowed: Vec<&'a str>,
}

#[derive(Clone, Copy, Debug)]
struct Level<'a> {
    account: Account<'a>,
    limits: Option<Limits<'a>>,
    alarm: Option<FraudAlarm<'a>>,
}

impl<'a> Chain<'a> {
    /// Reads the answer to [`Wanted::Accounts`](crate::engine::Wanted::Accounts).
    ///
    /// # Errors
    /// If the account or one of its ancestors is missing.
    pub fn new(account: &'a str, documents: &'a [(String, Fields)]) -> Result<Self, Reason> {
        let find = |key: &str| documents.iter().find(|(id, _)| id == key).map(|(_, one)| one);
        let level = |id: &'a str| {
            let fields =
                find(id).ok_or_else(|| Reason::Unreadable(Holder::of("account", id, account)))?;
            Ok(Level {
                account: Account::new(id, fields),
                limits: find(&format!("{id}/{}", Limits::ID)).map(Limits),
                alarm: find(&format!("{id}/{}", FraudAlarm::ID)).map(FraudAlarm),
            })
        };
        let own = level(account)?;
        let mut levels = own.account.ancestors().map(level).collect::<Result<Vec<_>, Reason>>()?;
        levels.push(own);
        levels.reverse();
        Ok(Self { levels, allowed: own.account.allowed_classes().collect() })
    }

    /// The account itself.
    pub fn account(&self) -> Account<'a> {
        self.levels[0].account
    }

    /// The account's limits, if they restrict its caller IDs.
    pub(super) fn caller_id_limits(&self) -> Option<Limits<'a>> {
        self.levels[0].limits.filter(|limits| limits.has_own_caller_ids())
    }

    pub(super) fn limits(&self) -> Vec<CallLimit> {
        let limit = |level: &Level<'_>| {
            let calls = level.limits?.concurrent_calls()?;
            Some(CallLimit { account: level.account.id.to_owned(), calls })
        };
        self.levels.iter().filter_map(limit).collect()
    }
}

/// Checks that a party may call, or send an SMS to, a class of numbers.
///
/// # Errors
/// The nearest rule that forbids it.
pub fn check(chain: &Chain<'_>, party: &Party<'_>, class: Class) -> Result<(), Reason> {
    if class == Class::Emergency {
        return Ok(());
    }
    if let (Some(user), None) = (party.device.and_then(Device::user_id), party.user) {
        return Err(Reason::Deleted(Holder::new("user", user)));
    }
    if class.is_chargeable() {
        if let Some(user) = party.user.filter(|user| Document(user.fields).is_undeleted()) {
            return Err(Reason::Undeleted(Holder::new("user", user.id)));
        }
        if let Some(device) = party.device.filter(|own| Document(own.fields).is_undeleted()) {
            return Err(Reason::Undeleted(Holder::new("device", device.id)));
        }
    }
    // A callflow's copy of the account dates from the start of the call.
    let party = Party { account: chain.account(), ..*party };
    let holder = |level: Settings<'_>| Holder::of(level.kind, level.id, party.account.id);
    let ancestors = chain.levels[1..].iter().map(|level| level.account.settings());
    for level in party.levels().chain(ancestors) {
        if !level.is_enabled() {
            return Err(Reason::Disabled(holder(level)));
        }
        if let Some(name) = class.denied_by(level) {
            return Err(Reason::Restricted(holder(level), name));
        }
    }
    if class.is_expensive() && !chain.allowed.contains(&class.name()) {
        return Err(Reason::NotAllowed(holder(party.account.settings()), class));
    }
    let stops = |level: &&Level<'_>| match level.alarm.and_then(FraudAlarm::stops) {
        Some(Stop::All) => class.is_chargeable(),
        Some(Stop::Abroad) => class.attracts_fraud(),
        None => false,
    };
    match chain.levels.iter().find(stops) {
        Some(level) => Err(Reason::FraudAlarm(holder(level.account.settings()))),
        None => Ok(()),
    }
}
