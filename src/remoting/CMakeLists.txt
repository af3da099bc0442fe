rmq_library(NAME remoting
  SRCS
    broker_opinion.cc
    change_journal.cc
    change_log.cc
    client.cc
    connection.cc
    dispatcher.cc
    frame_admission.cc
    frame_reader.cc
    memory_budget.cc
    memory_share.cc
    network_executors.cc
    outbound_budget.cc
    outbound_queue.cc
    request.cc
    request_stats.cc
    server.cc
    stream_line.cc
    uniq_id_source.cc
  DEPS rmq::wire rmq::runtime rmq::access)

rmq_test(NAME remoting_test
  SRCS
    client_test.cc
    connection_test.cc
    dispatcher_test.cc
    frame_admission_test.cc
    frame_reader_test.cc
    network_executors_test.cc
    outbound_budget_test.cc
    outbound_queue_test.cc
    server_test.cc
  DEPS rmq::remoting rmq::sim rapidcheck rapidcheck_gtest)
