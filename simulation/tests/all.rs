//! The simulator's tests are one program, because each program links the whole node.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod a_gate_is_not_taken_from_a_node_that_reaches_the_switch;
mod a_lossy_link_hands_the_switch_to_a_healthy_node;
mod a_merge_does_what_every_node_says;
mod a_node_that_stood_still_leaves_ejected_calls_alone;
mod command_line;
mod documents;
mod edges_behind_routers_control_their_own_switches;
mod members_without_a_direct_path_are_relayed;
mod two_nodes_and_a_switch_live_in_a_simulated_world;
mod who_belongs_is_settled_in_time;
