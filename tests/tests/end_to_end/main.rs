//! End-to-end tests: real processes, real sockets, real clients. Each module is named as the
//! sentence that it proves.
//!
//! They are one program, because they mostly wait: Cargo runs test programs one after the other,
//! but the tests of one program in parallel. `.cargo/config.toml` sets how many.

#![expect(
    clippy::disallowed_methods,
    reason = "tests of real processes need the real machine: sockets, files, threads and the time"
)]
#![expect(
    clippy::expect_used,
    clippy::unwrap_used,
    reason = "a test that cannot go on says why and stops"
)]

mod office;

mod a_bundle_for_support_holds_no_secret;
mod a_call_goes_on_wherever_its_controller_is_killed;
mod a_call_has_its_story_after_all_nodes_have_died;
mod a_call_is_taken_at_another_phone;
mod a_call_stays_commandable_when_its_nodes_die;
mod a_callflow_in_circles_leads_to_the_fallback;
mod a_callflow_is_checked_with_the_documents_of_its_account;
mod a_cluster_heals_when_its_network_does;
mod a_cluster_is_upgraded_node_by_node_and_back;
mod a_cluster_keeps_its_own_together;
mod a_command_gives_the_admin_key_to_its_node_only;
mod a_customer_calls_where_a_phone_transfers_him;
mod a_desk_phone_gets_its_own_configuration_only;
mod a_flood_of_bad_handshakes_leaves_calls_undisturbed;
mod a_machine_joins_with_one_command;
mod a_message_lights_the_lamp_and_is_sent_by_email;
mod a_newcomer_learns_of_a_member_that_died_before_it_came;
mod a_node_keeps_the_databases_that_it_is_told;
mod a_phone_is_found_that_registered_while_no_node_was_attached;
mod a_real_freeswitch_is_controlled;
mod a_real_freeswitch_keeps_its_calls_going;
mod a_server_decides_a_call_and_a_wallboard_shows_it;
mod accounts_work_as_with_crossbar_and_stay_apart;
mod boards_and_alerts_name_metrics_that_exist;
mod callers_hear_their_own_language;
mod calls_have_prices_and_costs;
mod calls_that_come_together_get_one_owner;
mod clients_of_kazoo_get_what_they_ask_for;
mod data_of_the_first_release_opens_and_can_be_upgraded;
mod documents_outlive_nodes_and_disasters;
mod edges_work_behind_home_routers;
mod nodes_of_other_processors_belong_to_the_cluster;
mod people_in_a_conference_are_listed_and_muted;
mod phones_and_carriers_have_habits;
mod phones_of_accounts_call_each_other_whoever_dies;
mod prepaid_accounts_spend_only_what_was_paid_in;
mod probes_measure_each_path;
mod programs_are_told_about_calls;
mod programs_hear_of_changes_and_browsers_may_ask;
mod programs_hear_what_happens_to_calls;
mod programs_learn_what_they_have_missed;
mod programs_talk_to_callers;
mod rest_tells_each_failure_apart;
mod sites_that_were_cut_off_keep_what_both_have_written;
mod the_examples_of_the_manual_answer_calls;
mod the_operator_is_told_what_needs_a_hand;
