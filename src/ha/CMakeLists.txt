rmq_library(NAME ha
  SRCS
    dledger.cc
    epochs.cc
    java_wire.cc
    leadership.cc
    link.cc
    log_copier.cc
    log_repair.cc
    log_server.cc
    master_slave.cc
    membership.cc
    node.cc
    options.cc
    replica_file.cc
    replica_watch.cc
    replicas.cc
    roster.cc
    link_authenticator.cc
  DEPS rmq::raft rmq::store rmq::tls)
rmq_test(NAME ha_test SRCS epochs_test.cc link_authenticator_test.cc replica_file_test.cc replicas_test.cc DEPS rmq::ha rmq::sim)
