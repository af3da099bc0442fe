rmq_library(NAME raft
  SRCS appointment.cc configuration.cc election.cc in_sync_tracker.cc sighting.cc witness.cc
    witness_campaign.cc write_quorum.cc
  DEPS rmq::base)
rmq_test(NAME raft_test
  SRCS appointment_test.cc configuration_test.cc election_test.cc generation_test.cc
    log_integrity_test.cc model_cluster.cc model_cluster_test.cc model_elections.cc model_faults.cc
    model_group.cc model_judge.cc model_sites.cc sighting_test.cc witness_test.cc
  DEPS rmq::raft)
if(RMQ_TESTS)
  target_compile_options(raft_test PRIVATE -O1)  # It walks through many states.
  set_target_properties(raft_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
endif()
