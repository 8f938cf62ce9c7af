//! How a node talks to a FreeSWITCH.
//!
//! A `connection` is one Event Socket. An `attachment` sends steps and `commands` over it, through
//! the `fence` that `detection` has found on the switch. `takeover` writes owners into calls while
//! this node holds the gate (`held_gate`). `variables` and `dump` say what a channel tells about
//! itself. `run` puts several steps into one run of the script, and `pace` sets the timeouts.
//! `check` tests whether a switch is ready for fipple. A `tunnel` leads to another machine's
//! managed switch. REST commands wait for a turn in the `window`.

pub(crate) mod answers;
pub(crate) mod attachment;
pub(crate) mod check;
pub(crate) mod commands;
mod config;
pub(crate) mod connection;
pub(crate) mod detection;
pub(crate) mod digests;
pub(crate) mod dump;
pub(crate) mod fallback;
mod features;
pub(crate) mod fence;
pub(crate) mod files;
mod folders;
pub(crate) mod gateways;
pub(crate) mod handwritten;
pub(crate) mod held_gate;
pub(crate) mod identifiers;
mod keys;
pub(crate) mod login;
pub(crate) mod loss;
mod mend;
mod network_check;
pub(crate) mod originate;
pub(crate) mod pace;
mod phone_check;
pub(crate) mod run;
mod sample_check;
pub(crate) mod script_errors;
pub(crate) mod service;
pub(crate) mod sessions;
pub(crate) mod shown;
mod step_check;
pub(crate) mod stored;
pub(crate) mod takeover;
#[cfg(feature = "server")]
pub(crate) mod trunk_tls;
#[doc(hidden)]
pub mod tunnel;
pub(crate) mod variables;
pub(crate) mod version;
pub(crate) mod window;

pub use check::{Finding, Verdict, check};
pub(crate) use config::SHIPPED_PASSWORD;
pub use config::SwitchConfig;
pub use fallback::Fallback;
pub use fence::Fence;
pub use folders::Folders;
pub(crate) use gateways::{
    EMERGENCY_GATEWAYS, GatewayState, LIFELINE, PROBE, REASONS, REGISTRARS, emergency_problem,
    is_tie_line, is_trunk, states_of_gateways,
};
