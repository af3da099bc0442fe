# Whole clusters, each in one situation. The first unit is the museum (spec/sim/museum.md) and our clients,
# the second has replica groups, the third an operator's tools, and the last proxies and access control.
rmq_library(NAME scenario OF_TESTS SRCS replica_scenario.cc scenario.cc DEPS rmq::harness)
rmq_test(NAME scenarios_test SHARDS 8
  SRCS
    clock_test.cc config_test.cc delay_test.cc delays_test.cc device_test.cc disk_test.cc
    filter_server_test.cc liveness_test.cc metadata_test.cc name_server_test.cc network_test.cc
    offsets_test.cc requests_test.cc retention_test.cc simple_consumer_test.cc transactions_test.cc
  UNIT
    bad_disk_test.cc closed_group_test.cc controller_mode_test.cc defaults_test.cc
    dledger_members_test.cc dledger_test.cc
    failover_test.cc forwarding_test.cc frequent_elections_test.cc group_care_test.cc
    kept_messages_test.cc large_tables_test.cc log_repair_test.cc
    master_slave_test.cc replica_sweep_test.cc replicated_metadata_test.cc restore_test.cc
    rollout_test.cc sites_test.cc small_disk_test.cc versions_test.cc
  UNIT
    added_group_test.cc catalog_size_test.cc catalog_test.cc change_log_test.cc cluster_file_test.cc
    lite_topics_test.cc member_reports_test.cc monitoring_test.cc mqadmin_manners_test.cc mqadmin_test.cc
    names_and_settings_test.cc recovery_test.cc scaling_test.cc vanished_group_test.cc
  UNIT
    closed_cluster_test.cc mixed_access_test.cc name_server_access_test.cc proxy_access_test.cc
    proxy_advice_test.cc proxy_calls_test.cc proxy_leases_test.cc proxy_lite_test.cc
    proxy_monitoring_test.cc proxy_pipeline_test.cc proxy_ports_test.cc protected_mode_test.cc
    removed_queues_test.cc
    server_proof_test.cc
  DEPS rmq::scenario rmq::console_desk rmq::metrics_for_test rmq::mqadmin_commands)
