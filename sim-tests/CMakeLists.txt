# Whole clusters in the simulator. harness/ builds them, feeds them and judges them.
add_library(rmq_harness STATIC
  harness/growth.cc harness/phases.cc harness/swarm.cc
  harness/checkers/auditor.cc harness/checkers/causes.cc harness/checkers/disk_witness.cc
  harness/checkers/excuses.cc harness/checkers/finder.cc harness/checkers/inspector.cc
  harness/checkers/link_witness.cc harness/checkers/log_auditor.cc harness/checkers/log_comparison.cc
  harness/checkers/message_contents.cc harness/checkers/message_names.cc harness/checkers/oracle.cc
  harness/checkers/oracle_excuses.cc harness/checkers/oracle_quiet.cc harness/checkers/oracle_waiting.cc
  harness/checkers/promptness.cc harness/checkers/queue_reader.cc harness/checkers/replica_comparison.cc
  harness/checkers/replication_port.cc harness/checkers/same_message.cc
  harness/checkers/filter_history.cc harness/checkers/parsed_filter.cc harness/checkers/site_witness.cc
  harness/cluster/broker_group.cc harness/cluster/broker_view.cc harness/cluster/cluster.cc
  harness/cluster/cluster_disks.cc harness/cluster/controller_fleet.cc harness/cluster/dialect.cc
  harness/cluster/filter_fleet.cc harness/cluster/fleet.cc harness/cluster/group_shape.cc
  harness/cluster/primary_on_disk.cc
  harness/cluster/knobs.cc harness/cluster/log_on_disk.cc harness/cluster/old_store.cc
  harness/cluster/replica_group.cc harness/cluster/seeded_openssl.cc harness/cluster/simulated_tls.cc
  harness/cluster/sites.cc harness/cluster/users.cc
  harness/faults/added_faults.cc harness/faults/deployment.cc harness/faults/disk_damage.cc
  harness/faults/failover_drill.cc harness/faults/fault_plan.cc harness/faults/file_faults.cc
  harness/faults/group_faults.cc harness/faults/growth_faults.cc harness/faults/log_watch.cc
  harness/faults/mark_watch.cc harness/faults/site_faults.cc
  harness/mistakes/ledger.cc harness/mistakes/mistakes.cc harness/mistakes/recovery_check.cc
  harness/mistakes/runbook.cc harness/mistakes/site_operator.cc
  harness/model/availability_rule.cc harness/model/dedup_windows.cc harness/model/known_records.cc
  harness/model/lease_rule.cc harness/model/lock_rule.cc harness/model/metadata_rule.cc harness/model/model.cc
  harness/model/offset_rule.cc harness/model/proxied_acks.cc harness/model/read_rule.cc
  harness/model/registers.cc harness/model/removal_rule.cc harness/model/send_rule.cc
  harness/model/sent_messages.cc harness/model/status_rule.cc harness/model/subscriptions.cc
  harness/model/waiting_rule.cc harness/model/member_rule.cc
  harness/workloads/admin_access.cc harness/workloads/admin_changes.cc
  harness/workloads/admin_monitoring.cc harness/workloads/admin_reads.cc harness/workloads/administration.cc
  harness/workloads/administrator.cc harness/workloads/caller.cc harness/workloads/consumers.cc
  harness/workloads/forwarded_requests.cc harness/workloads/group_plan.cc harness/workloads/intruder.cc
  harness/workloads/member.cc harness/workloads/operator.cc harness/workloads/plan.cc
  harness/workloads/pop_channel.cc harness/workloads/popping_members.cc harness/workloads/producer_plan.cc
  harness/workloads/producer_probes.cc harness/workloads/producer_sends.cc harness/workloads/producers.cc
  harness/workloads/pulling_members.cc harness/workloads/request_scripts.cc
  harness/workloads/script_runner.cc harness/workloads/stranger.cc harness/workloads/theft.cc
  harness/workloads/topic_plan.cc harness/workloads/workload.cc)
add_library(rmq::harness ALIAS rmq_harness)
target_include_directories(rmq_harness PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rmq_harness PUBLIC rmq_options rmq::broker rmq::controller rmq::filtersrv rmq::namesrv rmq::client rmq::sim rmq::store_image)
find_package(OpenSSL 3.0 REQUIRED)
target_link_libraries(rmq_harness PUBLIC rmq::tls PRIVATE rmq::http_for_test rmq::mqadmin_commands OpenSSL::SSL)
if(NOT RMQ_LIBCXX)  # kBuildHasProxies
  target_sources(rmq_harness PRIVATE
    harness/cluster/proxies.cc harness/workloads/grpc_pop_channel.cc harness/workloads/grpc_producer.cc
    harness/workloads/grpc_theft.cc harness/workloads/grpc_tour.cc)
  target_link_libraries(rmq_harness PUBLIC rmq::proxy_client PRIVATE rmq::http)
endif()

rmq_test(NAME cluster_test SRCS first_message_test.cc swarm_test.cc witness_test.cc
  DEPS rmq::harness OpenSSL::Crypto TIMEOUT 900)

rmq_test(NAME inputs_test SRCS inputs_test.cc DEPS rmq::harness)

# The stores that each release has written.
rmq_test(NAME store_formats_test SRCS store_formats_test.cc ../src/broker/broker_for_test.cc
  DEPS rmq::broker rmq::controller rmq::namesrv rmq::metrics_for_test rmq::sim)

# A store, crashed before and after each of its disk operations.
add_library(rmq_crashpoints STATIC crashpoints/enumerate.cc crashpoints/ledger.cc
  crashpoints/recover.cc crashpoints/sweep.cc crashpoints/workload.cc crashpoints/workloads.cc)
add_library(rmq::crashpoints ALIAS rmq_crashpoints)
target_include_directories(rmq_crashpoints PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rmq_crashpoints PUBLIC rmq_options rmq::store rmq::sim rmq::store_image)
rmq_test(NAME crashpoints_test SRCS crashpoints/crashpoints_test.cc DEPS rmq::crashpoints)

# A run as people see it: a web page, which is a part of the program.
# It is one file, so the Console's stylesheet and modules go into it, without imports and exports.
set(web ${PROJECT_SOURCE_DIR}/src/console/web)
file(GLOB modules CONFIGURE_DEPENDS ${web}/run/*.js)
list(PREPEND modules ${web}/dom.js ${web}/components/dialog.js ${web}/components/keys.js)
file(READ explain/timeline.html TIMELINE_PAGE)
file(READ ${web}/console.css stylesheet)
file(READ ${web}/run/viewer.css viewer_stylesheet)
set(components "")
foreach(module IN LISTS modules)
  file(READ ${module} code)
  string(REGEX REPLACE "\n(import [^;]*;|export )" "\n" code "${code}")
  string(APPEND components "${code}")
endforeach()
string(REPLACE "/*STYLESHEET*/" "${stylesheet}${viewer_stylesheet}" TIMELINE_PAGE "${TIMELINE_PAGE}")
string(REPLACE "/*COMPONENTS*/" "${components}" TIMELINE_PAGE "${TIMELINE_PAGE}")
configure_file(explain/timeline_page.cc.in explain/timeline_page.cc @ONLY)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
  explain/timeline.html ${web}/console.css ${web}/run/viewer.css ${modules})
add_library(rmq_explain STATIC explain/frame_tracker.cc explain/timeline.cc explain/timeline_files.cc
  ${CMAKE_CURRENT_BINARY_DIR}/explain/timeline_page.cc)
add_library(rmq::explain ALIAS rmq_explain)
target_include_directories(rmq_explain PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rmq_explain PUBLIC rmq_options rmq::sim rmq::wire)
rmq_test(NAME explain_test SRCS explain/explain_test.cc DEPS rmq::explain)

# A run for the Console's pages.
add_library(rmq_recorder STATIC explain/recorder.cc)
target_link_libraries(rmq_recorder PUBLIC rmq::explain rmq::harness rmq::console_model)

# Where two programs run a seed differently.
add_library(rmq_bisect STATIC replay/bisect.cc)
add_library(rmq::bisect ALIAS rmq_bisect)
target_link_libraries(rmq_bisect PUBLIC rmq::harness PRIVATE rmq::explain)
rmq_program(NAME seed_trace SRCS replay/seed_trace.cc DEPS rmq::bisect)

# Runs written down, replayed and shrunk.
add_library(rmq_run_record_format STATIC replay/run_record.proto)
set_target_properties(rmq_run_record_format PROPERTIES UNITY_BUILD OFF)
protobuf_generate(TARGET rmq_run_record_format)
target_include_directories(rmq_run_record_format SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(rmq_run_record_format PUBLIC protobuf::libprotobuf-lite)
add_library(rmq_replay STATIC replay/commands.cc replay/no_return.cc replay/outcome.cc
  replay/run_record.cc replay/shrink.cc replay/trial.cc replay/twin.cc)
add_library(rmq::replay ALIAS rmq_replay)
target_link_libraries(rmq_replay PUBLIC rmq::harness PRIVATE rmq::explain rmq::real rmq_recorder rmq_run_record_format)

rmq_test(NAME replay_test SRCS replay/outcome_test.cc replay/replay_test.cc replay/twin_test.cc
  DEPS rmq::replay)
target_compile_definitions(replay_test PRIVATE RMQ_SOURCES="${PROJECT_SOURCE_DIR}")
rmq_test(NAME corpus_test SRCS replay/corpus_test.cc DEPS rmq::replay)
target_compile_definitions(corpus_test PRIVATE RMQ_CORPUS="${CMAKE_CURRENT_SOURCE_DIR}/corpus")

# Which rare moments of the code runs have come by, and a search behind them.
add_library(rmq_explore STATIC explore/excuse_tally.cc explore/explorer.cc explore/mark_counts.cc)
add_library(rmq::explore ALIAS rmq_explore)
target_link_libraries(rmq_explore PUBLIC rmq::replay)
rmq_test(NAME explore_test SRCS explore/excuse_tally_test.cc explore/explorer_test.cc
  explore/mark_counts_test.cc DEPS rmq::explore)

# A simulated cluster for real clients.
add_library(rmq_serve STATIC arguments.cc help.cc serve/backlog.cc serve/child_process.cc
  serve/consumer_watch.cc serve/control_api.cc serve/delivered_records.cc serve/frame_tap.cc
  serve/gateway.cc serve/housekeeping.cc serve/live_clients.cc serve/message_faults.cc
  serve/message_ledger.cc serve/message_report.cc serve/ports.cc serve/producer_watch.cc
  serve/recorded_commands.cc serve/recording_file.cc serve/serve_command.cc serve/serve_options.cc
  serve/served_faults.cc serve/served_report.cc serve/served_run.cc serve/user_command.cc)
add_library(rmq::serve ALIAS rmq_serve)
target_link_libraries(rmq_serve PUBLIC rmq::replay rmq_recorder rmq::http rmq::mqadmin_commands
  PRIVATE rmq::real)

rmq_test(NAME serve_test SRCS model/message_rules_test.cc serve/application_faults_test.cc
  serve/request_watch_test.cc serve/served_run_test.cc DEPS rmq::serve)

rmq_program(NAME rmq-sim SRCS hunt.cc load.cc rmq_sim.cc
  DEPS rmq::bisect rmq::crashpoints rmq::explore rmq::replay rmq::serve)
add_test(NAME load_counts_no_idle_hours COMMAND rmq-sim load --load w1 --seconds 1)
rmq_label_test(load_counts_no_idle_hours)
set_tests_properties(load_counts_no_idle_hours PROPERTIES
  PASS_REGULAR_EXPRESSION "W1: [0-9]?[0-9]?[0-9][.][0-9] s of simulated time" TIMEOUT 120)

# A real cluster's history before the same judge: tools/kill9.
rmq_program(NAME record_history SRCS record_history.cc history.cc DEPS rmq::apps rmq::harness)
rmq_program(NAME judge_history SRCS judge_history.cc history.cc DEPS rmq::apps rmq::harness)
rmq_test(NAME availability_rule_test SRCS model/availability_rule_test.cc DEPS rmq::harness)
rmq_test(NAME history_test SRCS history_test.cc history.cc DEPS rmq::harness)
rmq_test(NAME oracle_test SRCS lease_rule_test.cc message_names_test.cc oracle_test.cc same_message_test.cc
  removal_rule_test.cc model/admin_rules_test.cc model/member_rule_test.cc DEPS rmq::harness)

# The museum: bugs of Apache RocketMQ that must not come to life here, each with its moment.
rmq_test(NAME scenarios_test SRCS scenarios/clock_test.cc scenarios/config_test.cc
  scenarios/delay_test.cc scenarios/device_test.cc scenarios/disk_test.cc
  scenarios/liveness_test.cc scenarios/metadata_test.cc scenarios/name_server_test.cc scenarios/network_test.cc
  scenarios/offsets_test.cc scenarios/retention_test.cc scenarios/scenario.cc DEPS rmq::harness)
set_tests_properties(scenarios_test PROPERTIES COST 100)  # It takes longest: it begins first.

# Messages that come later, come back, wait for a commit, match or answer: our clients with our brokers.
rmq_test(NAME deferred_test SRCS scenarios/delays_test.cc scenarios/transactions_test.cc
  scenarios/filter_server_test.cc scenarios/requests_test.cc scenarios/scenario.cc DEPS rmq::harness)

# Masters with slaves, DLedger groups, and controller mode.
rmq_test(NAME replicas_test SRCS scenarios/dledger_test.cc scenarios/dledger_members_test.cc
  scenarios/forwarding_test.cc scenarios/group_care_test.cc scenarios/log_repair_test.cc
  scenarios/controller_mode_test.cc
  scenarios/small_disk_test.cc scenarios/bad_disk_test.cc scenarios/versions_test.cc scenarios/replica_sweep_test.cc
  scenarios/master_slave_test.cc scenarios/replicated_metadata_test.cc
  scenarios/replica_scenario.cc scenarios/scenario.cc scenarios/closed_group_test.cc DEPS rmq::harness)

# Their failovers as an operator with mqadmin meets them.
rmq_test(NAME failover_test SRCS scenarios/failover_test.cc scenarios/replica_scenario.cc scenarios/scenario.cc
  DEPS rmq::harness rmq::mqadmin_commands)

# A replica group at two sites.
rmq_test(NAME sites_test SRCS scenarios/sites_test.cc scenarios/replica_scenario.cc scenarios/scenario.cc
  DEPS rmq::harness rmq::mqadmin_commands)

# Deleted topics and saved records that an operator gets back.
rmq_test(NAME group_recovery_test SRCS scenarios/recovery_test.cc scenarios/replica_scenario.cc
  scenarios/scenario.cc DEPS rmq::harness)

# What Prometheus and probes see of them.
rmq_test(NAME monitoring_test SRCS scenarios/monitoring_test.cc scenarios/replica_scenario.cc scenarios/scenario.cc
  scenarios/proxy_monitoring_test.cc
  DEPS rmq::controller rmq::harness rmq::metrics_for_test rmq::mqadmin_commands rmq::tls)

# Our mqadmin in front of a cluster.
rmq_test(NAME mqadmin_test SRCS scenarios/mqadmin_manners_test.cc scenarios/mqadmin_test.cc
  scenarios/vanished_group_test.cc scenarios/added_group_test.cc scenarios/cluster_file_test.cc
  scenarios/lite_topics_test.cc scenarios/member_reports_test.cc
  scenarios/replica_scenario.cc scenarios/scenario.cc
  DEPS rmq::harness rmq::metrics_for_test rmq::mqadmin_commands)

# Groups of brokers that share a catalog.
rmq_test(NAME catalog_test SRCS scenarios/catalog_test.cc scenarios/catalog_size_test.cc
  scenarios/server_proof_test.cc scenarios/scenario.cc DEPS rmq::harness rmq::console rmq::mqadmin_commands)

# Stores and controllers that go back in time, and the records that a member cuts.
rmq_test(NAME restore_test SRCS scenarios/restore_test.cc scenarios/replica_scenario.cc
  scenarios/scenario.cc DEPS rmq::harness)

# An operator's mistakes with names, files and settings.
rmq_test(NAME names_and_settings_test SRCS scenarios/names_and_settings_test.cc
  scenarios/replica_scenario.cc scenarios/scenario.cc DEPS rmq::harness rmq::mqadmin_commands)

# Broker groups that are added and drained under load.
rmq_test(NAME scaling_test SRCS scenarios/scaling_test.cc console/desk.cc scenarios/scenario.cc
  DEPS rmq::harness rmq::console rmq::http_for_test rmq::mqadmin_commands)

# The Console beside a cluster.
rmq_test(NAME console_test SRCS console/access_test.cc console/changes_test.cc console/desk.cc
  console/alerts_test.cc console/insides_test.cc console/life_test.cc console/masks_test.cc
  console/messages_test.cc console/recording_test.cc console/replicas_test.cc console/state_test.cc
  console/forget_test.cc console/status_table_test.cc console/acl_test.cc console/dead_letters_test.cc
  scenarios/replica_scenario.cc scenarios/scenario.cc
  DEPS rmq_recorder rmq::console rmq::http_for_test)
target_sources(console_test PRIVATE console/differences_test.cc console/proxies_test.cc
  console/stored_files_test.cc console/outage_test.cc console/members_test.cc console/sites_test.cc)

# The changes of all tools in the Console's audit.
rmq_test(NAME audit_test SRCS console/audit_test.cc console/desk.cc
  scenarios/replica_scenario.cc scenarios/scenario.cc
  DEPS rmq::harness rmq::console rmq::http_for_test rmq::mqadmin_commands)

# The library's simple consumer with our brokers, and what mqadmin and the Console say of its group.
rmq_test(NAME simple_consumer_test SRCS scenarios/simple_consumer_test.cc console/desk.cc
  scenarios/replica_scenario.cc scenarios/scenario.cc
  DEPS rmq::harness rmq::console rmq::http_for_test rmq::mqadmin_commands)

# gRPC clients, proxies and brokers.
rmq_test(NAME proxy_test SRCS scenarios/proxy_calls_test.cc scenarios/proxy_ports_test.cc
  scenarios/replica_scenario.cc scenarios/scenario.cc scenarios/proxy_access_test.cc
  scenarios/proxy_leases_test.cc scenarios/proxy_lite_test.cc scenarios/proxy_advice_test.cc
  scenarios/proxy_pipeline_test.cc
  DEPS rmq::harness rmq::mqadmin_commands)

# Waits that are longer than the time between two elections.
rmq_test(NAME frequent_elections_test SRCS scenarios/frequent_elections_test.cc
  scenarios/replica_scenario.cc scenarios/scenario.cc DEPS rmq::harness)

# Each port of a cluster with access control.
rmq_test(NAME closed_cluster_test SRCS scenarios/closed_cluster_test.cc console/desk.cc
  scenarios/scenario.cc scenarios/mixed_access_test.cc scenarios/name_server_access_test.cc
  DEPS rmq::harness rmq::console rmq::http_for_test)

# Members that stop one after the other and return at new addresses; the log of an operator's changes.
rmq_test(NAME rollout_test SRCS scenarios/rollout_test.cc scenarios/replica_scenario.cc scenarios/scenario.cc
  scenarios/change_log_test.cc DEPS rmq::harness rmq::metrics_for_test)
rmq_test(NAME waiting_rule_test SRCS waiting_rule_test.cc DEPS rmq::harness)
