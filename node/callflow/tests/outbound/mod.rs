//! The outbound policy, through the real engine. Calls are judged by the dial strings that the
//! switch would get.

mod applications;
mod callback;
mod habits;
mod office;
mod proof;
mod terms;
mod ways;
