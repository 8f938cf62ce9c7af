//! Typed views of the phone system's documents.
//!
//! A view borrows a document and never fails. Documents are merged, imported from Kazoo and written
//! by other releases, so one malformed field must not take a phone out of service: it reads as
//! unset. Writes stay patches, which preserves the fields that no view knows.

mod account;
mod device;
pub mod fields;
mod party;
mod spelling;
mod trunk;

pub use account::{Account, FraudAlarm, Limits, Stop};
pub use device::{Device, User};
pub use fields::{Fields, is_enabled};
pub use party::{CallForward, CallerId, Party, Settings};
pub use spelling::new_typo;
pub use trunk::{AssertedIdentity, Classifier, Gateway, Trunk};
