//! Responses about the cluster, for its operator.

mod backups;
mod calls;
mod documents;
mod failover;
mod logins;
mod members;
mod notices;
mod sip_traces;
mod storage;
mod switch_changes;
mod switches;

pub use backups::{
    BackupHealth, BackupSchedule, BackupSnapshot, BackupStatus, BackupSummary, LastBackup,
    RestoreDestination, Restored, RestoredDocument, RestoredLog, WantedAudio,
};
pub use calls::{Channel, CommandResult, StartedCall, TraceEntry};
pub use documents::{
    ChangedDocument, Claimant, Conflict, ContestedDocument, ContestedField, DatabaseCopy, Document,
    DocumentChange, FieldWrite, ResolvedConflict,
};
pub use failover::{FailoverAnswer, FailoverVerdict, Machine};
pub use logins::{Invitation, Operator};
pub use members::{
    Authority, ChangedMember, Clock, ClockState, Health, JoinCommands, Member, MemberPath,
    MemberSwitch, Token, UnheardMember, Zone, ZoneAccount, ZoneAccounts,
};
pub use notices::{Notice, Severity, Warning};
pub use sip_traces::{SipDialog, SipDialogs, SipGap, SipGapReason, SipMessage, SipTrace};
pub use storage::{
    AudioFormat, AudioMigration, Copies, CopyCounts, DocumentFormat, Handover, Transfers,
};
pub use switch_changes::{Drain, NewSwitch, PreferredSwitches, SwitchMove, SwitchSettings};
pub use switches::{
    AddedSwitch, ManagedSwitch, PairStatus, Readiness, RemovedSwitch, SipProfile, Switch,
    SwitchApiResult, SwitchPair, SwitchProblem, SwitchStatus,
};

/// Adds the schemas that routes refer to. Those of their fields follow.
#[cfg(test)]
pub(crate) fn describe(schemas: &mut schemars::SchemaGenerator) {
    schemas.subschema_for::<AddedSwitch>();
    schemas.subschema_for::<Authority>();
    schemas.subschema_for::<BackupStatus>();
    schemas.subschema_for::<ChangedDocument>();
    schemas.subschema_for::<ChangedMember>();
    schemas.subschema_for::<Channel<'_>>();
    schemas.subschema_for::<Clock>();
    schemas.subschema_for::<CommandResult>();
    schemas.subschema_for::<Conflict>();
    schemas.subschema_for::<ContestedDocument>();
    schemas.subschema_for::<Copies>();
    schemas.subschema_for::<DatabaseCopy>();
    schemas.subschema_for::<Document>();
    schemas.subschema_for::<DocumentChange>();
    schemas.subschema_for::<DocumentFormat>();
    schemas.subschema_for::<Health>();
    schemas.subschema_for::<Invitation>();
    schemas.subschema_for::<Machine>();
    schemas.subschema_for::<ManagedSwitch>();
    schemas.subschema_for::<Member>();
    schemas.subschema_for::<Notice>();
    schemas.subschema_for::<Operator>();
    schemas.subschema_for::<RemovedSwitch>();
    schemas.subschema_for::<ResolvedConflict>();
    schemas.subschema_for::<RestoreDestination>();
    schemas.subschema_for::<RestoredDocument>();
    schemas.subschema_for::<RestoredLog>();
    schemas.subschema_for::<SipDialogs>();
    schemas.subschema_for::<SipTrace>();
    schemas.subschema_for::<StartedCall>();
    schemas.subschema_for::<Switch>();
    schemas.subschema_for::<SwitchApiResult>();
    schemas.subschema_for::<Token>();
    schemas.subschema_for::<TraceEntry<'_>>();
    schemas.subschema_for::<Transfers>();
    schemas.subschema_for::<WantedAudio>();
    schemas.subschema_for::<Warning<'_>>();
    schemas.subschema_for::<Zone>();
}
