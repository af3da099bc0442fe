find_package(OpenSSL 3.0 REQUIRED)
rmq_library(NAME client
  SRCS
    answer_error.cc
    client_id.cc
    client_instance.cc
    half_message.cc
    membership.cc
    message.cc
    name_servers.cc
    route_cache.cc
    server_requests.cc
    subscription.cc
    topic_route.cc
    trace_record.cc
    tracer.cc
    admin/admin_call.cc admin/admin_catalog.cc
    admin/admin_cluster.cc
    admin/admin_controller.cc
    admin/admin_groups.cc
    admin/admin_messages.cc admin/admin_recovery.cc
    admin/admin_settings.cc
    admin/admin_targets.cc
    admin/admin_topics.cc
    admin/drain.cc
    admin/group_tables.cc
    admin/move_messages.cc
    admin/resend.cc
    admin/sites.cc
    admin/spread.cc
    admin/survey_pages.cc
    consumer/allocation.cc
    consumer/concurrent_service.cc
    consumer/consumer_parts.cc
    consumer/lite_pull_consumer.cc
    consumer/offset_calls.cc
    consumer/offset_store.cc
    consumer/orderly_service.cc
    consumer/pop_call.cc
    consumer/pop_watcher.cc
    consumer/process_queue.cc
    consumer/pull_call.cc
    consumer/pull_consumer.cc
    consumer/push_consumer.cc
    consumer/queue_locks.cc
    consumer/queue_puller.cc
    consumer/queue_table.cc
    consumer/rebalancer.cc
    consumer/simple_consumer.cc
    producer/broker_faults.cc
    producer/producer.cc
    producer/producer_direct.cc
    producer/queue_choice.cc
    producer/send_batcher.cc
    producer/send_request.cc
    producer/transaction_checks.cc
    producer/transaction_producer.cc
  DEPS rmq::access rmq::filter rmq::remoting PRIVATE OpenSSL::Crypto)
# For MD5(), which needs no provider. It also works where OpenSSL is configured for FIPS.
target_compile_definitions(rmq_client PRIVATE OPENSSL_SUPPRESS_DEPRECATED)

rmq_library(NAME client_fakes FOR_TESTS SRCS fake_cluster_for_test.cc DEPS rmq::client rmq::sim)
rmq_test(NAME client_test
  SRCS
    message_test.cc
    route_cache_test.cc
    storm_test.cc
    consumer/allocation_test.cc
    consumer/lite_pull_consumer_test.cc
    consumer/offset_store_test.cc
    consumer/orderly_consumer_test.cc
    consumer/pull_consumer_test.cc
    consumer/push_consumer_test.cc
    producer/producer_test.cc
    producer/transaction_producer_test.cc
  DEPS rmq::client_fakes)

# The library for programs: plain headers in include/rocketmq, a thread of its own inside.
rmq_library(NAME rocketmq
  SRCS
    library/allocation.cc
    library/client.cc
    library/convert.cc
    library/engine.cc
    library/lite_pull_consumer.cc
    library/namespace.cc
    library/producer.cc
    library/pull_consumer.cc
    library/push_consumer.cc
    library/simple_consumer.cc
    library/transaction_producer.cc
  DEPS rmq::client rmq::real rmq::tls)
target_include_directories(rmq_rocketmq PUBLIC include)

# For projects that build it as a part of theirs. It passes on no flag and no private header.
add_library(rmq_public INTERFACE)
add_library(rocketmq::rocketmq ALIAS rmq_public)
target_include_directories(rmq_public SYSTEM INTERFACE include)
target_compile_features(rmq_public INTERFACE cxx_std_20)
target_link_libraries(rmq_public INTERFACE $<LINK_ONLY:rmq_rocketmq>)
if(RMQ_CLIENT_ONLY)
  return()
endif()

rmq_test(NAME client_library_test SRCS library/library_test.cc
         DEPS rmq::rocketmq rmq::client_fakes rmq::real)

rmq_program(NAME sync_producer SRCS examples/sync_producer.cc DEPS rmq::rocketmq)
rmq_program(NAME async_producer SRCS examples/async_producer.cc DEPS rmq::rocketmq)
rmq_program(NAME delayed_producer SRCS examples/delayed_producer.cc DEPS rmq::rocketmq)
rmq_program(NAME transaction_producer SRCS examples/transaction_producer.cc DEPS rmq::rocketmq)
rmq_program(NAME push_consumer SRCS examples/push_consumer.cc DEPS rmq::rocketmq)
rmq_program(NAME orderly_consumer SRCS examples/orderly_consumer.cc DEPS rmq::rocketmq)
rmq_program(NAME retrying_consumer SRCS examples/retrying_consumer.cc DEPS rmq::rocketmq)
rmq_program(NAME pull_consumer SRCS examples/pull_consumer.cc DEPS rmq::rocketmq)
rmq_program(NAME lite_pull_consumer SRCS examples/lite_pull_consumer.cc DEPS rmq::rocketmq)
rmq_program(NAME condition_consumer SRCS examples/condition_consumer.cc DEPS rmq::rocketmq)
rmq_program(NAME request_reply SRCS examples/request_reply.cc DEPS rmq::rocketmq)
rmq_program(NAME traced_producer SRCS examples/traced_producer.cc DEPS rmq::rocketmq)
rmq_program(NAME simple_consumer SRCS examples/simple_consumer.cc DEPS rmq::rocketmq)
# As the public headers promise.
set_target_properties(
  sync_producer async_producer delayed_producer transaction_producer push_consumer orderly_consumer
  retrying_consumer pull_consumer lite_pull_consumer condition_consumer request_reply traced_producer
  simple_consumer
  PROPERTIES CXX_STANDARD 20 DISABLE_PRECOMPILE_HEADERS ON)
