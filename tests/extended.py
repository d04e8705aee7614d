"""The slowest tests, which `make extended` runs instead of `make thorough`.

The GitHub workflow gives them a job of their own. `.ci/run` has only one machine, and omits them. Each entry is the
start of a test's ID.
"""

EXTENDED = (
    # Programs that build on the Java client, and further cases with Kafka's tools
    "tests/clients/test_mirror_maker.py",
    "tests/clients/test_java_streams.py",
    "tests/clients/test_java_share_tools.py",
    "tests/clients/test_java_tools.py::test_topic_broker_and_client_configs",
    "tests/clients/test_java_tools.py::test_partitions_are_reassigned",
    "tests/clients/test_java_tools.py::test_kafka_3_console_tools_work",
    "tests/clients/test_java_under_faults.py::test_quorum_and_features_tools_work",
    "tests/clients/test_java_under_faults.py::test_quotas_and_configs_set_during_an_outage",
    "tests/clients/test_java_under_faults.py::test_reassignment_to_a_dead_broker",
    "tests/clients/test_java_under_faults.py::test_transactions_v2_survive",
    "tests/clients/test_transaction_admins_under_faults.py",
    "tests/clients/test_transactions.py::test_a_topic_is_copied_exactly_once_while_brokers_die",
    "tests/lab/experiment/test_figures_against_outside_clients.py::test_java_producer",
    # Further runs of Apache Kafka, of several hosts, and of Dask
    "tests/parity/test_jmx_metrics.py::test_metrics_match_jmx",
    "tests/lab/targets/kafka/test_run_on_kafka.py::test_clients_authenticate",
    "tests/network/test_kernel_faults.py::test_voters_with_new_addresses_reconnect",
    "tests/network/test_kernel_faults.py::test_kernel_fault_has_outcome_of_built_in_fault[fencepost-unresolved-name]",
    "tests/network/test_three_hosts_guide.py::test_secured_cluster_is_watched",
    "tests/scenario/explore/test_explore_on_workers.py::test_seeds_of_killed_worker",
    # Further failures of brokers configured for ZooKeeper. Simulated tests cover their quorum.
    "tests/cli/servers/kafka_image/test_running_nodes.py::test_last_broker_serves_alone",
    "tests/cli/servers/kafka_image/test_running_nodes.py::test_empty_broker_starts_no_cluster",
    "tests/cli/servers/kafka_image/test_running_nodes.py::test_each_broker_that_names_zookeeper",
    # Further runs of `fencepost test`. Stored recordings cover its verdicts without a cluster.
    "tests/service/suite/test_second_faults.py",
    "tests/service/suite/test_every_schedule.py::test_correct_service_passes[copier]",
    "tests/service/suite/test_every_schedule.py::test_correct_service_passes[transactional_copier]",
    "tests/service/suite/test_every_schedule.py::test_service_that_waits_for_a_dead_broker_fails",
    "tests/service/suite/test_skipped_waits.py::test_topic_with_one_replica",
    "tests/service/suite/test_one_destination_fails.py::test_ignored_error_of_one_topic_is_a_loss",
    "tests/service/suite/test_outbox_example.py::test_mistake_fails_with_its_cause",
    "tests/service/suite/test_suite_command.py::test_baseline_runs_with_each_kind_of_input_and_output[final-values]",
    "tests/service/suite/test_suite_command.py::test_baseline_runs_with_each_kind_of_input_and_output[join]",
    "tests/service/suite/test_suite_command.py::test_baseline_runs_with_each_kind_of_input_and_output[protobuf]",
    "tests/service/suite/test_suite_command.py::test_baseline_runs_with_each_kind_of_input_and_output[totals]",
    "tests/service/suite/test_suite_command.py::test_background_commit_ahead",
    "tests/service/suite/test_suite_command.py::test_the_sqlite_example",
    "tests/service/suite/test_suite_command.py::test_known_library_hang_is_reported",
    "tests/service/suite/test_suite_command.py::test_stall_that_looks_like_a_library_hang",
    "tests/service/suite/test_suite_command.py::test_crash_loop_and_missing_topic",
    # Each disk fault, followed by `down` and `up`
    "tests/cli/clusters/test_broken_clusters.py::test_restart_",
    # Further installations and examples
    "tests/testing/test_installed.py::test_fresh_install_runs_plugin_scenario_lesson_and_ui[git]",
    "tests/testing/test_installed.py::test_other_sources_build_a_wheel",
    "tests/scenario/run/test_results_page.py::test_range_has_the_documented_answer",
    "tests/testing/test_pytest_fixtures.py::test_suite_shares_cluster_and_failure_report_shows_cluster_events[xdist]",
    "tests/pictures/test_replication_page.py::test_commands_produce_every_picture_of_the_terminal",
    "tests/api/test_python_experiments.py::test_notebook_runs_in_a_kernel",
    "tests/ui/test_http_api.py::test_go_example_passes",
    "tests/ui/test_http_api.py::test_node_example_passes",
    "tests/ui/test_http_api.py::test_junit_example_passes",
    # Further visits in a browser
    "tests/ui/test_assignment_page.py::test_assignment_is_solved_in_an_exported_site",
    "tests/ui/test_one_hour_class.py",
    "tests/ui/test_playground_in_browser.py",
    "tests/ui/test_playground_start.py::test_opening_plays_without_the_simulator",
    "tests/ui/test_late_page.py",
    "tests/ui/test_lesson_legibility.py",
    "tests/ui/test_lost_requests.py::test_page_retries_its_load",
    "tests/ui/test_progress_in_browser.py::test_solved_assignment_is_exported",
    "tests/ui/test_site_with_simulator.py::test_experiment_has_the_figures_of_its_command",
    "tests/ui/test_experiment_in_browser.py::test_axe_finds_nothing[dark]",
    "tests/ui/test_experiment_in_browser.py::test_question_what_each_acks_loses_in_a_crash[mouse]",
    "tests/ui/test_experiment_in_browser.py::test_question_what_linger_does_to_throughput",
    "tests/ui/test_experiment_in_browser.py::test_question_what_one_slow_broker_does",
    "tests/ui/test_experiment_in_browser.py::test_question_whether_a_consumer_repeats_or_skips",
    "tests/ui/test_page_in_browser.py::test_axe_finds_no_serious_problem[dark]",
    "tests/ui/test_page_in_browser.py::test_running_cluster_can_be_broken_and_healed_from_the_page[started_by_hand]",
)
