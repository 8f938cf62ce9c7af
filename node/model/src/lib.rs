//! Typed views of the phone system's documents.
//!
//! A view borrows a document and never fails. Documents are merged, imported from Kazoo and written
//! by other releases, so one malformed field must not take a phone out of service: it reads as
//! unset. Writes stay patches, which preserves the fields that no view knows.

mod account;
mod button;
mod caller_list;
mod callflow;
mod cdr;
mod conference;
mod connectivity;
mod credit;
mod crossbar;
mod delivery;
mod device;
mod document;
mod email;
mod event;
mod extension;
mod fax;
pub mod fields;
mod fraud;
mod group;
mod mailbox;
mod media;
mod menu;
mod message;
mod number;
mod party;
mod queue;
mod recording;
mod settings;
mod sms;
mod spelling;
mod task;
mod time_rule;
mod trunk;
mod user;
mod view;
mod webhook;

pub use account::{Account, EmailTemplate, FraudAlarm, Limits, Stop};
pub use button::{CallButton, ClickToCall, DialFirst};
pub use caller_list::{Blacklist, CallerList, ListedCaller};
pub use callflow::{Callflow, Step, StepData};
pub use cdr::{CallerProfile, CdrApplication, CdrVariables, SwitchCdr};
pub use conference::{Conference, ConferenceRole};
pub use connectivity::{Connectivity, Pbx, PbxCallerId};
pub use credit::CreditEntry;
pub use crossbar::MonsterUi;
pub use delivery::{FailedDelivery, QueuedEmail, QueuedEvent, SendRequest};
pub use device::{Device, InviteFormat};
pub use document::Document;
pub use email::{MailServer, NoticeSettings, PasswordReset};
pub use event::{Event, HookEvent, TaxBatch, TaxedLeg};
pub use fax::{Fax, FaxStatus};
pub use fields::{Fields, is_enabled};
pub use fraud::FraudLimits;
pub use group::{Endpoint, EndpointKind, Group};
pub use mailbox::{Greeting, Mailbox};
pub use media::{Audio, Media, MediaSource, is_media_id};
pub use menu::{Directory, Menu, SortBy};
pub use message::{Folder, Message};
pub use number::{Address, PhoneNumber};
pub use party::Party;
pub use queue::Queue;
pub use recording::{MediaStore, Recording};
pub use settings::{CallDirection, CallForward, CallerId, RecordingRule, Settings};
pub use spelling::new_typo;
pub use task::{Task, TaskStatus};
pub use time_rule::{Closure, Cycle, Ordinal, TimeRule};
pub use trunk::{AssertedIdentity, Classifier, Formatter, Gateway, Smpp, Trunk};
pub use user::{Hotdesk, Privilege, User, full_name};
pub use view::{Accessor, Entries, List, Read, no_fields};
pub use webhook::{AllowList, HttpVerb, SigningKey, Webhook};
