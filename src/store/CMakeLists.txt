rmq_library(NAME store
  SRCS
    files/checkpoint.cc files/checksum_files.cc files/failing_pages.cc files/file_name.cc
    files/open_files.cc files/page_checksums.cc files/primary_file.cc files/replica_reset.cc
    files/state_file.cc
    index/index_file.cc index/index_service.cc
    kept/extract_file.cc kept/extracts.cc kept/paged_file.cc
    log/commit_log.cc log/hot_tail.cc log/log_damage.cc log/log_scanner.cc
    queue/consume_queue.cc queue/consume_queue_store.cc queue/dispatch.cc queue/page_repairs.cc
    queue/queue_checksums.cc queue/queue_files.cc queue/queue_loader.cc queue/queue_pages.cc
    queue/queue_remover.cc queue/queue_search.cc queue/queue_snapshot.cc queue/queue_table.cc
    queue/removed_queues.cc queue/topic_deletions.cc
    space/disk_use.cc space/space_policy.cc space/space_text.cc
    timer/timer_checkpoint.cc timer/timer_counts.cc timer/timer_log.cc timer/timer_record.cc
    timer/timer_recovery.cc timer/timer_standby.cc timer/timer_store.cc timer/timer_wheel.cc
  UNIT
    extractor.cc first_behind.cc floor_keeper.cc floors.cc indexer.cc kept_reader.cc local_message_store.cc
    message_reader.cc put_run.cc record_reader.cc
 replicated_log.cc retention.cc scrubber.cc store_options.cc visit_messages.cc
    recovery/queue_replay.cc recovery/recovery.cc recovery/truncation.cc
    repair/queue_mender.cc repair/unit_search.cc repair/unreadable.cc
    write/appender.cc write/checkpointer.cc write/commit_queue.cc write/dispatcher.cc
    write/light_properties.cc write/log_room.cc
  DEPS rmq::raft rmq::runtime rmq::wire)

rmq_test(NAME store_test SHARDS 2
  SRCS
    files/primary_file_test.cc files/state_file_test.cc
    index/index_file_test.cc
    log/hot_tail_test.cc log/log_positions_test.cc
    queue/removed_queues_test.cc
    recovery/recovery_test.cc recovery/truncation_test.cc
    repair/queue_mender_test.cc
    timer/timer_files_test.cc timer/timer_store_test.cc
    store_states_test.cc
  UNIT
    checksums_test.cc message_reader_test.cc message_store_test.cc replicated_log_test.cc retention_test.cc
    scrubber_test.cc store_failure_test.cc store_format_test.cc
  DEPS rmq::store rmq::sim rmq::store_image)

rmq_test(NAME extracts_test SRCS kept/extracts_test.cc DEPS rmq::store rmq::sim)

# Random operations, which take too long for the sanitizers.
rmq_test(NAME store_random_test SRCS store_crash_test.cc UNIT store_model_test.cc
  DEPS rmq::store rmq::sim rapidcheck rapidcheck_gtest)
rmq_test(NAME space_policy_test SRCS space/space_policy_test.cc
  DEPS rmq::store rapidcheck rapidcheck_gtest)
