rmq_library(NAME controller
  SRCS
    controller.cc
    controller_config.cc
    controller_service.cc
    daemon_config.cc
    group_file.cc
    group_store.cc
    group_table.cc
    heartbeat_decoder.cc
    heartbeat_processor.cc
    live_members.cc
  DEPS rmq::config rmq::metrics rmq::raft rmq::remoting)
