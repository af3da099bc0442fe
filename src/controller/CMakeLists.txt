rmq_library(NAME controller
  SRCS
    controller.cc
    controller_config.cc
    controller_guard.cc
    controller_service.cc
    daemon_config.cc
    group_admin.cc
    group_file.cc
    group_store.cc
    group_table.cc
    heartbeat_decoder.cc
    heartbeat_processor.cc
    live_members.cc
    measures.cc
  DEPS rmq::config rmq::metrics rmq::raft rmq::remoting)

rmq_test(NAME controller_test
  SRCS
    controller_test.cc
    group_admin_test.cc
    group_store_test.cc
    heartbeat_test.cc
  DEPS rmq::controller rmq::metrics_for_test rmq::sim)
