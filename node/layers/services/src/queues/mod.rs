//! Call queues as supervisors see them: the `wallboard`, its `figures` and `eavesdrop`. The switch
//! itself distributes the calls.

pub mod agent_states;
#[cfg(feature = "server")]
pub mod calls;
#[cfg(feature = "server")]
pub mod eavesdrop;
#[cfg(feature = "server")]
pub mod figures;
#[cfg(feature = "server")]
pub mod wallboard;
