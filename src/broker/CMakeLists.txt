rmq_library(NAME broker
  SRCS
    common/answers.cc common/wait_until_readable.cc
    config/access_config.cc config/acl_files.cc config/attributes.cc config/broker_config.cc
    config/broker_config_ignored.cc config/broker_config_unsupported.cc config/message_type.cc
    config/old_sizes.cc config/store_keys.cc
    stats/broker_stats.cc stats/dropped_messages.cc stats/traffic_stats.cc
    tables/backlog.cc tables/byte_counts.cc tables/catalog_table.cc tables/client_table.cc
    tables/cursor.cc tables/cursors.cc tables/cursors_backlog.cc tables/cursors_files.cc
    tables/delivery_progress.cc tables/grace_periods.cc tables/last_run.cc
    tables/lite_progress.cc tables/lite_subscriptions.cc tables/member_filters.cc tables/message_floors.cc
    tables/metadata.cc tables/metadata_log.cc tables/pop_queue.cc tables/queue_locks.cc
    tables/recoveries.cc tables/rewinder.cc tables/rewinds.cc tables/saved_changes.cc tables/shares.cc
    tables/state_machine.cc tables/stored_bytes.cc tables/subscription_groups.cc
    tables/subscriptions.cc tables/table_files.cc tables/topics.cc tables/undo.cc
  UNIT
    catalog/catalog.cc catalog/catalog_follower.cc catalog/catalog_peers.cc catalog/catalog_server.cc
    catalog/catalog_writer.cc catalog/entries.cc catalog/entry_values.cc catalog/join_plan.cc
    cluster/announcements.cc cluster/filter_servers.cc cluster/forwarder.cc cluster/group_copier.cc
    cluster/java_tables.cc cluster/other_groups.cc cluster/peers.cc
    cluster/pull_detours.cc cluster/registration.cc cluster/replication.cc cluster/server_trust.cc
    cluster/settings_sharing.cc cluster/table_changes.cc
    deferred/background_service.cc deferred/delayed_delivery.cc deferred/earlier_copies.cc
    deferred/later_copy.cc deferred/timed_delivery.cc deferred/transactions.cc
    deferred/transactions_given_up.cc
    guard/accounts.cc guard/guard.cc guard/proving_handler.cc guard/refusal_counts.cc
    guard/request_limits.cc guard/request_rates.cc guard/rights.cc
    intake/message_intake.cc intake/send_checks.cc intake/sent_again.cc intake/sent_sizes.cc
    intake/timed_message.cc intake/usage_recorder.cc intake/waiting_message.cc
  UNIT
    consume/assignments.cc consume/client_processor.cc consume/consumer_positions.cc
    consume/cursor_starts.cc consume/first_pulls.cc consume/light_backlogs.cc consume/mixed_pulls.cc
    consume/offset_processor.cc consume/operator_commits.cc consume/pull_backlog.cc
    consume/pull_hold.cc consume/pull_processor.cc consume/selectors.cc consume/unread_alarm.cc
    expiry/expiring_leases.cc expiry/filter_watch.cc expiry/kept_messages.cc expiry/lite_expiry.cc
    expiry/message_ages.cc expiry/topic_readers.cc expiry/topic_retention.cc
    lite/exclusive_claims.cc lite/subscription_processor.cc
    members/differences.cc members/handover.cc members/member_choice.cc members/member_rules.cc
    members/shared_queues.cc
    pop/ack_processor.cc pop/lease_answers.cc pop/lease_holders.cc pop/lite_readers.cc pop/pop_batch.cc
    pop/pop_hold.cc pop/pop_picker.cc pop/pop_processor.cc pop/pop_target.cc pop/retry_mover.cc
    produce/deduplicator.cc produce/first_copies.cc produce/recent_sends.cc produce/reply_processor.cc
    produce/retry_processor.cc produce/same_message.cc produce/send_outcomes.cc produce/send_processor.cc
  UNIT
    apache_leftovers.cc apache_store.cc broker.cc broker_core.cc broker_service.cc frontend.cc monitor.cc
    role_session.cc stop_delay.cc store_name.cc takeover.cc
    admin/config_admin.cc admin/group_admin.cc admin/group_offsets_admin.cc admin/lag_meter.cc
    admin/lite_admin.cc admin/measures.cc admin/memory_use.cc admin/proxy_reports.cc
    admin/query_processor.cc admin/resource_use.cc admin/store_admin.cc admin/stored_changes.cc
    admin/surveyor.cc admin/topic_admin.cc admin/usage_report.cc admin/user_admin.cc
    recovery/offset_resets.cc recovery/recovery_job.cc recovery/recovery_service.cc
    recovery/saved_records.cc recovery/saved_recovery.cc recovery/topic_recovery.cc
    scaling/adoption.cc scaling/drain.cc scaling/leftovers.cc scaling/removed_queues.cc
    scaling/waiting_timers.cc
  DEPS rmq::config rmq::remoting rmq::ha rmq::store rmq::filter rmq::metrics)

rmq_library(NAME broker_for_test OF_TESTS SRCS broker_for_test.cc
  DEPS rmq::broker rmq::metrics_for_test rmq::sim)
rmq_test(NAME broker_test SHARDS 4
  SRCS
    cluster/java_master_test.cc cluster/registration_test.cc
    config/acl_files_test.cc config/attributes_test.cc config/broker_config_test.cc
    deferred/delayed_delivery_test.cc deferred/timed_delivery_test.cc deferred/transactions_test.cc
    guard/byte_limits_test.cc guard/guard_test.cc
    stats/broker_stats_test.cc stats/dropped_messages_test.cc
    tables/byte_counts_test.cc tables/config_files_test.cc tables/grace_periods_test.cc
    tables/metadata_test.cc tables/rewinds_test.cc tables/tables_test.cc
  UNIT
    consume/backlog_test.cc consume/client_processor_test.cc consume/cursor_rules_test.cc
    consume/offset_processor_test.cc consume/pull_processor_test.cc
    expiry/topic_retention_test.cc
    lite/lite_test.cc
    members/members_test.cc
    pop/pop_test.cc
    produce/deduplicator_test.cc produce/durability_test.cc produce/reply_processor_test.cc
    produce/send_processor_test.cc
  UNIT
    bit_sweep_test.cc broker_test.cc memory_test.cc monitor_test.cc request_run_test.cc restart_test.cc
    large_tables_test.cc retention_test.cc takeover_test.cc
    admin/admin_test.cc admin/config_admin_test.cc admin/store_admin_test.cc
    recovery/recovery_test.cc
  DEPS rmq::broker_for_test)
rmq_test(NAME kept_messages_test SRCS expiry/kept_messages_test.cc
  DEPS rmq::broker_for_test rapidcheck rapidcheck_gtest)
rmq_test(NAME cursor_test SRCS tables/cursor_test.cc DEPS rmq::broker rapidcheck rapidcheck_gtest)
