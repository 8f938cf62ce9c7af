//! How a node talks to a FreeSWITCH.
//!
//! A `connection` is one Event Socket. An `attachment` sends steps and `commands` over it, through
//! the `fence` that `detection` has found on the switch. `takeover` writes owners into calls while
//! this node holds the gate (`held_gate`). `variables` and `dump` say what a channel tells about
//! itself. `run` puts several steps into one run of the script, and `pace` sets the timeouts.
//! `check` tests whether a switch is ready for fipple. A `tunnel` leads to another machine's
//! managed switch. REST commands wait for a turn in the `window`. `scripts` is the client for the
//! Lua scripts.

pub mod answers;
pub mod attachment;
pub mod check;
pub mod commands;
mod config;
pub mod connection;
pub(crate) mod detection;
pub mod dump;
pub mod fallback;
pub mod families;
pub(crate) mod fence;
pub mod files;
mod folders;
pub(crate) mod gateways;
pub mod handwritten;
pub(crate) mod held_gate;
pub(crate) mod identifiers;
pub(crate) mod keys;
pub mod login;
pub(crate) mod loss;
mod mend;
mod network_check;
pub mod originate;
pub mod pace;
mod phone_check;
pub mod run;
mod sample_check;
pub mod script_errors;
pub mod scripts;
pub mod service;
pub(crate) mod sessions;
pub mod shown;
pub mod sofia;
mod step_check;
pub(crate) mod stored;
pub mod takeover;
pub mod trunk_tls;
#[doc(hidden)]
pub mod tunnel;
pub mod variables;
pub mod version;
pub(crate) mod window;

pub use check::{Finding, Verdict, check};
pub use config::{SHIPPED_PASSWORD, SwitchConfig};
pub use fallback::Fallback;
pub use fence::Fence;
pub use folders::Folders;
pub use gateways::{
    EMERGENCY_GATEWAYS, GatewayState, LIFELINE, NO_EMERGENCY_GATEWAY, PROBE, REASONS, REGISTRARS,
    emergency_problem, gateway_lists, gateway_names, is_tie_line, is_trunk, states_of_gateways,
};
