//! Call queues as supervisors see them: the `wallboard`, its `figures` and `eavesdrop`. The switch
//! itself distributes the calls.

pub mod agent_states;
#[cfg(feature = "server")]
pub(crate) mod calls;
#[cfg(feature = "server")]
mod eavesdrop;
#[cfg(feature = "server")]
mod feature;
#[cfg(feature = "server")]
pub(crate) mod figures;
#[cfg(feature = "server")]
mod wallboard;

#[cfg(feature = "server")]
pub(crate) use feature::QueuesFeature;
