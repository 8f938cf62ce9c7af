//! Typed views of the phone system's documents.
//!
//! A view borrows a document and never fails. Documents are merged, imported from Kazoo and written
//! by other releases, so one malformed field must not take a phone out of service: it reads as
//! unset. Writes stay patches, which preserves the fields that no view knows.

mod account;
mod button;
mod caller_list;
mod callflow;
mod conference;
mod connectivity;
mod device;
mod document;
pub mod fields;
mod group;
mod mailbox;
mod media;
mod menu;
mod number;
mod party;
mod queue;
mod settings;
mod spelling;
mod time_rule;
mod trunk;
mod user;
mod view;

pub use account::{Account, EmailTemplate, FraudAlarm, Limits, Stop};
pub use button::{CallButton, ClickToCall, DialFirst};
pub use caller_list::{Blacklist, CallerList, ListedCaller};
pub use callflow::{Callflow, Step, StepData};
pub use conference::{Conference, ConferenceRole};
pub use connectivity::{Connectivity, Pbx};
pub use device::{Device, InviteFormat};
pub use document::Document;
pub use fields::{Fields, is_enabled};
pub use group::{Endpoint, EndpointKind, Group};
pub use mailbox::{Greeting, Mailbox};
pub use media::{Audio, Media, MediaSource, is_media_id};
pub use menu::{Directory, Menu, SortBy};
pub use number::{Address, PhoneNumber};
pub use party::Party;
pub use queue::Queue;
pub use settings::{CallDirection, CallForward, CallerId, RecordingRule, Settings};
pub use spelling::new_typo;
pub use time_rule::{Closure, Cycle, Ordinal, TimeRule};
pub use trunk::{AssertedIdentity, Classifier, Formatter, Gateway, Smpp, Trunk};
pub use user::{Hotdesk, Privilege, User, full_name};
pub use view::{Accessor, Entries, List, Read, no_fields};
