//! All tests of the emulated switch, except the comparison with recordings. One program is built
//! much faster than thirty.

mod common;

mod abuse;
mod api;
mod bridging;
mod calls;
mod command_races;
mod conference;
mod dialling;
mod dialplan;
mod directory;
mod dumps;
mod endless;
mod extension;
mod fence;
mod fifo;
mod flow;
mod habits;
mod hostile;
mod hostile_commands;
mod lifecycle;
mod listening;
mod phones;
mod races;
mod recorded_habits;
mod schedule;
mod script_errors;
mod scripts;
mod served;
mod serving;
mod sessions;
mod signal;
mod steps;
mod takeover;
mod trunks;
mod valet;
mod waiting;
mod wire;
