//! Several nodes and an emulated switch in one process, under paused time.

mod commands;
mod digits;
mod edges;
mod failover;
mod fencing;
mod flows;
mod gate;
mod keys;
mod leases;
mod legs;
mod merging;
mod outcomes;
mod repeats;
mod runs;
mod slow;
mod trace;
mod transfers;
mod world;
