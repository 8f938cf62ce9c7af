//! A managed switch: the FreeSWITCH that `fipple up` runs beside the node.
//!
//! Its `settings` are a `document`. The node and the switch's keeper share a `folder` and nothing
//! else, so either works while the other is down, and they can run as different users. The node
//! writes the settings there (`local`), and the keeper writes its `report`. Other members ask
//! the node for that (`remote`).

mod beside;
pub(crate) mod document;
pub(crate) mod emergency;
pub(crate) mod fields;
mod first_settings;
pub(crate) mod folder;
mod local;
pub(crate) mod operator_files;
pub(crate) mod pair;
pub(crate) mod problem;
mod remote;
pub(crate) mod report;
pub(crate) mod settings;

pub(crate) use beside::Beside;
pub(crate) use local::LocalSwitch;
pub(crate) use remote::RemoteSwitches;
