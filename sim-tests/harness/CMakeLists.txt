# The harness builds simulated clusters, feeds them and judges them.
find_package(OpenSSL 3.0 REQUIRED)
if(NOT RMQ_LIBCXX)  # kBuildHasProxies
  set(grpc_sources cluster/proxies.cc workloads/grpc_pop_channel.cc workloads/grpc_producer.cc
    workloads/grpc_theft.cc workloads/grpc_tour.cc)
  set(grpc_libraries rmq::proxy_client)
endif()
rmq_library(NAME harness
  SRCS
    checkers/auditor.cc checkers/causes.cc checkers/disk_witness.cc checkers/excuses.cc
    checkers/finder.cc checkers/inspector.cc checkers/link_witness.cc
    checkers/log_auditor.cc checkers/log_comparison.cc checkers/message_contents.cc
    checkers/message_names.cc checkers/oracle.cc checkers/oracle_excuses.cc checkers/oracle_quiet.cc
    checkers/oracle_waiting.cc checkers/parsed_filter.cc checkers/promptness.cc checkers/queue_reader.cc
    checkers/replica_comparison.cc checkers/replication_port.cc checkers/same_message.cc
    checkers/service_probe.cc checkers/site_witness.cc
    model/dedup_windows.cc model/known_records.cc model/lease_rule.cc
    model/lock_rule.cc model/metadata_rule.cc model/model.cc model/offset_rule.cc
    model/proxied_acks.cc model/read_rule.cc model/registers.cc model/removal_rule.cc model/send_rule.cc
    model/sent_messages.cc model/status_rule.cc model/subscriptions.cc model/waiting_rule.cc
  UNIT
    growth.cc phases.cc swarm.cc
    cluster/broker_group.cc cluster/broker_view.cc cluster/cluster.cc cluster/cluster_disks.cc
    cluster/controller_fleet.cc cluster/dialect.cc cluster/filter_fleet.cc cluster/fleet.cc
    cluster/group_shape.cc cluster/knobs.cc cluster/log_on_disk.cc cluster/old_store.cc
    cluster/primary_on_disk.cc cluster/replica_group.cc cluster/seeded_openssl.cc cluster/simulated_tls.cc cluster/sites.cc
    cluster/users.cc
    faults/added_faults.cc faults/deployment.cc faults/disk_damage.cc faults/failover_drill.cc
    faults/fault_plan.cc faults/file_faults.cc faults/group_faults.cc faults/growth_faults.cc
    faults/log_watch.cc faults/mark_watch.cc faults/site_faults.cc faults/strict_faults.cc
    mistakes/mistakes.cc mistakes/recovery_check.cc mistakes/runbook.cc
    mistakes/site_operator.cc
  UNIT
    workloads/admin_access.cc workloads/admin_changes.cc workloads/admin_monitoring.cc
    workloads/admin_reads.cc workloads/administration.cc workloads/administrator.cc workloads/caller.cc
    workloads/consumers.cc workloads/group_plan.cc workloads/intruder.cc
    workloads/member.cc workloads/operator.cc workloads/plan.cc workloads/pop_channel.cc
    workloads/popping_members.cc workloads/producer_plan.cc workloads/producer_probes.cc
    workloads/producer_sends.cc workloads/producers.cc workloads/pulling_members.cc
    workloads/request_scripts.cc workloads/script_runner.cc workloads/stranger.cc workloads/theft.cc
    workloads/topic_plan.cc workloads/workload.cc ${grpc_sources}
  DEPS rmq::broker rmq::controller rmq::filtersrv rmq::namesrv rmq::client rmq::sim rmq::store_image
    rmq::tls ${grpc_libraries}
  PRIVATE rmq::http_for_test rmq::mqadmin_commands OpenSSL::SSL)
target_include_directories(rmq_harness PUBLIC ${PROJECT_SOURCE_DIR}/sim-tests)
