rmq_library(NAME broker
  SRCS
    announcements.cc
    apache_leftovers.cc
    assignments.cc
    attributes.cc
    broker.cc
    broker_config.cc
    broker_config_ignored.cc
    broker_config_unsupported.cc
    broker_parts.cc
    broker_service.cc
    broker_stats.cc
    client_processor.cc
    client_table.cc
    config_admin.cc
    consumer_copy.cc
    consumer_offsets.cc
    delayed_delivery.cc
    dropped_messages.cc
    earlier_copies.cc
    filter_servers.cc
    group_admin.cc
    lag_meter.cc
    later_copy.cc
    measures.cc
    message_intake.cc
    message_type.cc
    metadata.cc
    monitor.cc
    offset_processor.cc
    old_sizes.cc
    peers.cc
    pull_hold.cc
    pull_processor.cc
    query_processor.cc
    recovered_ends.cc
    registration.cc
    replication.cc
    reply_processor.cc
    retry_processor.cc
    saved_subscriptions.cc
    selectors.cc
    send_processor.cc
    sent_again.cc
    sent_sizes.cc
    shift.cc
    store_admin.cc
    store_keys.cc
    subscription_groups.cc
    surveyor.cc
    table_copier.cc
    takeover.cc
    timed_delivery.cc
    timed_message.cc
    topic_admin.cc
    topics.cc
    traffic_stats.cc
    transactions.cc
    transactions_given_up.cc
    unread_alarm.cc
    waiting_message.cc
  DEPS rmq::config rmq::remoting rmq::ha rmq::store rmq::filter rmq::metrics)

rmq_test(NAME broker_test
  SRCS
    admin_test.cc
    broker_for_test.cc
    broker_stats_test.cc
    broker_test.cc
    client_processor_test.cc
    config_admin_test.cc
    config_files_test.cc
    delayed_delivery_test.cc
    dropped_messages_test.cc
    monitor_test.cc
    offset_processor_test.cc
    pull_processor_test.cc
    registration_test.cc
    reply_processor_test.cc
    restart_test.cc
    retention_test.cc
    send_processor_test.cc
    store_admin_test.cc
    store_formats_test.cc
    takeover_test.cc
    timed_delivery_test.cc
    transactions_test.cc
  DEPS rmq::broker rmq::metrics_for_test rmq::sim)
rmq_test(NAME broker_config_test SRCS broker_config_test.cc broker_for_test.cc
  DEPS rmq::broker rmq::metrics_for_test rmq::sim)
set_source_files_properties(store_formats_test.cc PROPERTIES
  COMPILE_DEFINITIONS RMQ_TEST_DATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
