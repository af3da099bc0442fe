rmq_library(NAME client
  SRCS
    admin_call.cc
    admin_cluster.cc
    admin_groups.cc
    admin_messages.cc
    admin_topics.cc
    allocation.cc
    answer_error.cc
    broker_faults.cc
    client_id.cc
    client_instance.cc
    concurrent_service.cc
    consumer_parts.cc
    lite_pull_consumer.cc
    half_message.cc
    md5.cc
    membership.cc
    message.cc
    name_servers.cc
    offset_calls.cc
    offset_store.cc
    orderly_service.cc
    process_queue.cc
    producer.cc
    producer_direct.cc
    pull_call.cc
    pull_consumer.cc
    push_consumer.cc
    queue_choice.cc
    queue_locks.cc
    queue_puller.cc
    queue_table.cc
    rebalancer.cc
    route_cache.cc
    send_batcher.cc
    send_request.cc
    server_requests.cc
    subscription.cc
    topic_route.cc
    trace_record.cc
    tracer.cc
    transaction_checks.cc
    transaction_producer.cc
    pop_call.cc
    pop_watcher.cc
    simple_consumer.cc
  DEPS rmq::access rmq::filter rmq::remoting)

rmq_library(NAME client_fakes FOR_TESTS SRCS fake_cluster_for_test.cc DEPS rmq::client rmq::sim)
rmq_test(NAME client_test
  SRCS
    allocation_test.cc
    lite_pull_consumer_test.cc
    message_test.cc
    offset_store_test.cc
    orderly_consumer_test.cc
    producer_test.cc
    pull_consumer_test.cc
    push_consumer_test.cc
    route_cache_test.cc
    storm_test.cc
    transaction_producer_test.cc
  DEPS rmq::client_fakes)

# The library for programs: plain headers in include/rocketmq, a thread of its own inside.
rmq_library(NAME rocketmq
  SRCS
    library/client.cc
    library/convert.cc
    library/engine.cc
    library/lite_pull_consumer.cc
    library/producer.cc
    library/pull_consumer.cc
    library/push_consumer.cc
    library/transaction_producer.cc
    library/simple_consumer.cc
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
