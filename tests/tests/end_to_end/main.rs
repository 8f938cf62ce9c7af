//! End-to-end tests: real processes, real sockets, real clients. Each module is named as the
//! sentence that it proves.
//!
//! They are one program, because they mostly wait: Cargo runs test programs one after the other,
//! but the tests of one program in parallel. `.cargo/config.toml` sets how many.

#![expect(
    clippy::disallowed_methods,
    reason = "tests of real processes need the real machine: sockets, files, threads and the time"
)]

mod http;
mod market;
mod office;
mod probes;

mod a_hundred_switches_come_and_go;
mod accounts_work_as_with_crossbar_and_stay_apart;
mod boards_and_alerts_name_metrics_that_exist;
mod callers_hear_their_own_language;
mod callflows_are_checked_with_the_documents_of_their_account;
mod callflows_in_circles_lead_to_the_fallback;
mod calls_go_on_wherever_their_controller_is_killed;
mod calls_have_prices_and_costs;
mod calls_stay_commandable_when_their_nodes_die;
mod calls_that_come_together_get_one_owner;
mod clients_of_kazoo_get_what_they_ask_for;
mod clusters_heal_when_their_network_does;
mod clusters_keep_their_own_together;
mod commands_give_the_admin_key_to_their_node_only;
mod data_of_the_first_release_opens_and_can_be_upgraded;
mod desk_phones_get_their_own_configuration_only;
mod documents_outlive_nodes_and_disasters;
mod each_route_serves_only_its_keys;
mod each_route_serves_only_its_roles;
mod edges_work_behind_home_routers;
mod floods_of_bad_handshakes_leave_calls_undisturbed;
mod machines_join_with_one_command;
mod newcomers_learn_of_members_that_died_earlier;
mod nodes_keep_the_databases_that_they_are_told;
mod nodes_of_other_processors_belong_to_the_cluster;
mod outbound_calls_pass_one_policy;
mod people_in_a_conference_are_listed_and_muted;
mod phones_and_carriers_have_habits;
mod phones_are_found_that_registered_while_no_node_was_attached;
mod phones_of_accounts_call_each_other_whoever_dies;
mod pickup_takes_a_call_at_another_phone;
mod prepaid_accounts_spend_only_what_was_paid_in;
mod probes_measure_each_path;
mod programs_are_told_about_calls;
mod programs_hear_of_changes_and_browsers_may_ask;
mod programs_hear_what_happens_to_calls;
mod programs_learn_what_they_have_missed;
mod programs_talk_to_callers;
mod real_freeswitch_is_controlled;
mod real_freeswitch_keeps_its_calls_going;
mod rest_tells_each_failure_apart;
mod servers_decide_calls_and_wallboards_show_them;
mod sites_that_were_cut_off_keep_what_both_have_written;
mod stories_of_calls_outlive_all_nodes;
mod support_files_hold_no_secret;
mod the_examples_of_the_manual_answer_calls;
mod the_operator_is_told_what_needs_a_hand;
mod transfers_send_a_customer_where_the_phone_says;
mod upgrades_go_node_by_node_and_back;
mod voicemail_lights_the_lamp_and_sends_email;
