rmq_library(NAME store
  SRCS
    appender.cc
    checkpoint.cc
    checkpointer.cc
    commit_log.cc
    commit_queue.cc
    consume_queue.cc
    consume_queue_expiry.cc
    consume_queue_mending.cc
    consume_queue_recovery.cc
    consume_queue_store.cc
    consume_queue_write_back.cc
    disk_use.cc
    dispatch.cc
    dispatcher.cc
    failing_pages.cc
    file_name.cc
    first_behind.cc
    hot_tail.cc
    index_file.cc
    index_service.cc
    indexer.cc
    local_message_store.cc
    log_damage.cc
    log_scanner.cc
    message_digest.cc
    message_reader.cc
    open_files.cc
    queue_mender.cc
    queue_replay.cc
    queue_snapshot.cc
    record_reader.cc
    recovery.cc
    replicated_log.cc
    retention.cc
    scrubber.cc
    store_options.cc
    timer/timer_checkpoint.cc
    timer/timer_counts.cc
    timer/timer_log.cc
    timer/timer_record.cc
    timer/timer_recovery.cc
    timer/timer_standby.cc
    timer/timer_store.cc
    timer/timer_wheel.cc
    topic_deletions.cc
    truncation.cc
    unit_search.cc
    unreadable.cc
    visit_messages.cc
  DEPS rmq::wire rmq::runtime)
rmq_test(NAME store_test
  SRCS
    hot_tail_test.cc
    index_file_test.cc
    log_positions_test.cc
    message_reader_test.cc
    message_store_test.cc
    store_failure_test.cc
    store_format_test.cc
  DEPS rmq::store rmq::sim rmq::store_image)
rmq_test(NAME store_recovery_test
  SRCS queue_mender_test.cc recovery_test.cc store_states_test.cc truncation_test.cc
  DEPS rmq::store rmq::sim rmq::store_image)
rmq_test(NAME store_crash_test SRCS store_crash_test.cc DEPS rmq::store rmq::sim)
rmq_test(NAME store_model_test SRCS store_model_test.cc
  DEPS rmq::store rmq::sim rapidcheck rapidcheck_gtest)
if(RMQ_TESTS)
  set_tests_properties(store_model_test PROPERTIES
    ENVIRONMENT "RC_PARAMS=max_success=500 seed=1")
endif()
rmq_test(NAME timer_store_test SRCS timer/timer_files_test.cc timer/timer_store_test.cc DEPS rmq::store rmq::sim)
rmq_test(NAME retention_test SRCS retention_test.cc DEPS rmq::store rmq::sim)
rmq_test(NAME store_replica_test SRCS replicated_log_test.cc scrubber_test.cc DEPS rmq::store rmq::sim)
