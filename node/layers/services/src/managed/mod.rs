//! A managed switch: the FreeSWITCH that `fipple up` runs beside the node.
//!
//! Its `settings` are a `document`. The node and the switch's keeper share a `folder`, so either
//! works while the other is down, and they can run as different users. The node writes the settings
//! there (`local`), and the keeper writes its `report`. Only `diagnostics` need both at once. Other
//! members ask the node (`remote`).

mod beside;
mod certificates;
pub mod diagnostics;
pub mod document;
pub(crate) mod emergency;
mod feature;
pub mod fields;
mod first_settings;
pub mod folder;
mod health;
#[cfg(feature = "server")]
mod live_audio;
mod local;
pub mod operator_files;
pub mod pair;
pub mod problem;
mod prompts;
mod remote;
pub mod report;
mod router;
mod routes;
pub mod settings;

pub use beside::Beside;
pub(crate) use feature::ManagedFeature;
pub use local::LocalSwitch;
pub(crate) use prompts::PromptsFeature;
pub(crate) use remote::RemoteSwitches;
