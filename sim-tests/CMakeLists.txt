# Whole clusters in the simulator.
add_subdirectory(harness)
add_subdirectory(rigs)
add_subdirectory(scenarios)
add_subdirectory(console)

# A store, crashed before and after each of its disk operations.
rmq_library(NAME crashpoints
  SRCS crashpoints/enumerate.cc crashpoints/ledger.cc crashpoints/recover.cc crashpoints/sweep.cc
    crashpoints/workload.cc crashpoints/workloads.cc
  DEPS rmq::store rmq::sim rmq::store_image)
target_include_directories(rmq_crashpoints PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})

# A run as people see it: a web page, which is a part of the program.
# It is one file, so the Console's stylesheet and modules go into it, without imports and exports.
set(web ${PROJECT_SOURCE_DIR}/src/console/web)
file(GLOB modules CONFIGURE_DEPENDS ${web}/run/*.js)
list(PREPEND modules ${web}/dom.js ${web}/components/dialog.js ${web}/components/keys.js)
file(READ explain/timeline.html TIMELINE_PAGE)
file(READ ${web}/console.css stylesheet)
file(READ ${web}/run/viewer.css viewer_stylesheet)
set(components "")
foreach(module IN LISTS modules)
  file(READ ${module} code)
  string(REGEX REPLACE "\n(import [^;]*;|export )" "\n" code "${code}")
  string(APPEND components "${code}")
endforeach()
string(REPLACE "/*STYLESHEET*/" "${stylesheet}${viewer_stylesheet}" TIMELINE_PAGE "${TIMELINE_PAGE}")
string(REPLACE "/*COMPONENTS*/" "${components}" TIMELINE_PAGE "${TIMELINE_PAGE}")
configure_file(explain/timeline_page.cc.in explain/timeline_page.cc @ONLY)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
  explain/timeline.html ${web}/console.css ${web}/run/viewer.css ${modules})
rmq_library(NAME explain
  SRCS explain/frame_tracker.cc explain/timeline.cc explain/timeline_files.cc
  UNIT ${CMAKE_CURRENT_BINARY_DIR}/explain/timeline_page.cc
  DEPS rmq::sim rmq::wire)
target_include_directories(rmq_explain PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})

# A run for the Console's pages.
rmq_library(NAME recorder SRCS explain/recorder.cc DEPS rmq::explain rmq::rigs rmq::console_model)

# Where two programs run a seed differently.
rmq_library(NAME bisect SRCS replay/bisect.cc DEPS rmq::harness PRIVATE rmq::explain)
rmq_program(NAME seed_trace SRCS replay/seed_trace.cc DEPS rmq::bisect)

# Runs written down, replayed and shrunk; which rare moments of the code they reach, and a search behind those.
add_library(rmq_run_record_format STATIC replay/run_record.proto)
set_target_properties(rmq_run_record_format PROPERTIES UNITY_BUILD OFF)
protobuf_generate(TARGET rmq_run_record_format)
target_include_directories(rmq_run_record_format SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(rmq_run_record_format PUBLIC protobuf::libprotobuf-lite)
rmq_library(NAME replay
  SRCS explore/excuse_tally.cc explore/explorer.cc explore/mark_counts.cc explore/mark_cover.cc
    replay/commands.cc replay/no_return.cc replay/outcome.cc replay/run_record.cc replay/shrink.cc
    replay/trial.cc replay/twin.cc
  DEPS rmq::rigs PRIVATE rmq::explain rmq::real rmq::recorder rmq_run_record_format)

# A simulated cluster for real clients.
rmq_library(NAME serve
  SRCS
    arguments.cc help.cc
    serve/backlog.cc serve/child_process.cc serve/consumer_watch.cc serve/control_api.cc
    serve/delivered_records.cc serve/frame_tap.cc serve/gateway.cc serve/housekeeping.cc
    serve/live_clients.cc serve/message_faults.cc serve/message_ledger.cc serve/message_report.cc
    serve/ports.cc serve/producer_watch.cc serve/recorded_commands.cc serve/recording_file.cc
    serve/serve_command.cc serve/serve_options.cc serve/served_faults.cc serve/served_report.cc
    serve/served_run.cc serve/user_command.cc
  DEPS rmq::replay rmq::recorder rmq::http rmq::mqadmin_commands PRIVATE rmq::real)

rmq_program(NAME rmq-sim SRCS hunt.cc load.cc rmq_sim.cc DEPS rmq::bisect rmq::crashpoints rmq::replay rmq::serve)
if(NOT rmq-sim IN_LIST RMQ_LINKED_NAMES)
  add_test(NAME load_counts_no_idle_hours COMMAND rmq-sim load --load w1 --seconds 1)
  rmq_label_test(load_counts_no_idle_hours rmq-sim)
  set_tests_properties(load_counts_no_idle_hours PROPERTIES
    PASS_REGULAR_EXPRESSION "W1: [0-9]?[0-9]?[0-9][.][0-9] s of simulated time" TIMEOUT 120)
endif()

# A real cluster's history before the same judge: tools/kill9.
rmq_library(NAME history SRCS history.cc DEPS rmq::harness)
rmq_program(NAME record_history SRCS record_history.cc DEPS rmq::apps rmq::history)
rmq_program(NAME judge_history SRCS judge_history.cc DEPS rmq::apps rmq::history)

# The stores that each release has written.
rmq_test(NAME store_formats_test SRCS store_formats_test.cc DEPS rmq::broker_for_test rmq::controller rmq::namesrv)

# The swarm, its oracle, and the commands of rmq-sim.
find_package(OpenSSL 3.0 REQUIRED)
rmq_test(NAME cluster_test SHARDS 4
  SRCS
    first_message_test.cc inputs_test.cc lease_rule_test.cc message_names_test.cc
    oracle_test.cc removal_rule_test.cc same_message_test.cc swarm_test.cc waiting_rule_test.cc
    witness_test.cc
    model/admin_rules_test.cc model/message_rules_test.cc
  UNIT
    history_test.cc
    crashpoints/crashpoints_test.cc
    explain/explain_test.cc
    explore/excuse_tally_test.cc explore/explorer_test.cc explore/mark_counts_test.cc
    explore/mark_cover_test.cc
    replay/corpus_test.cc replay/outcome_test.cc replay/replay_test.cc replay/twin_test.cc
    serve/application_faults_test.cc serve/request_watch_test.cc serve/served_run_test.cc
  DEPS rmq::crashpoints rmq::history rmq::serve OpenSSL::Crypto)
