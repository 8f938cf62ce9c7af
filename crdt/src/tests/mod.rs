//! Tests of several modules together.

mod convergence;
mod documents;
mod durability;
mod erasing;
mod first_release;
mod forgetting;
mod indexing;
mod long_histories;
mod malice;
mod merging;
mod outgoing;
mod parts;
mod repetition;
mod undeleting;
mod uniqueness;
