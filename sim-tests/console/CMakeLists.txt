# The Console beside a cluster.
rmq_library(NAME console_desk OF_TESTS SRCS desk.cc DEPS rmq::scenario rmq::console rmq::http_for_test)
rmq_test(NAME console_test SHARDS 2
  SRCS
    access_test.cc acl_test.cc alerts_test.cc audit_test.cc changes_test.cc dead_letters_test.cc
    differences_test.cc forget_test.cc insides_test.cc life_test.cc masks_test.cc members_test.cc
    messages_test.cc outage_test.cc proxies_test.cc recording_test.cc replicas_test.cc sites_test.cc
    state_test.cc status_table_test.cc stored_files_test.cc
  DEPS rmq::console_desk rmq::mqadmin_commands rmq::recorder)
