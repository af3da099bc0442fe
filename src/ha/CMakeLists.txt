rmq_library(NAME ha
  SRCS
    apache_member.cc
    commit_mark.cc
    commit_rule.cc
    controller_mode.cc
    controllers.cc
    copy_gap.cc
    dledger_mode.cc
    elected_mode.cc
    election_state.cc
    epochs.cc
    extract_copier.cc
    home_keeper.cc
    in_sync_keeper.cc
    java_wire.cc
    leadership.cc
    learner_recovery.cc
    link.cc
    log_copier.cc
    log_repair.cc
    log_server.cc
    master_recovery.cc
    membership.cc
    node.cc
    operator_mode.cc
    options.cc
    replica_file.cc
    replica_watch.cc
    replicas.cc
    role_loop.cc
    roster.cc
    safety_net.cc
    saved_records.cc
    site_orders.cc
    sites.cc
    status.cc
    twins.cc
    link_authenticator.cc
  DEPS rmq::raft rmq::store rmq::tls)
rmq_test(NAME ha_test SRCS epochs_test.cc link_authenticator_test.cc replica_file_test.cc replicas_test.cc
  copy_gap_test.cc saved_records_test.cc DEPS rmq::ha rmq::sim)
