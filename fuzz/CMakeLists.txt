rmq_library(NAME fuzz_replay SRCS replay_main.cc)

rmq_fuzz(NAME message_fuzz SRCS message_fuzz.cc DEPS rmq::wire)
rmq_fuzz(NAME message_batch_fuzz SRCS message_batch_fuzz.cc DEPS rmq::wire)
rmq_fuzz(NAME properties_fuzz SRCS properties_fuzz.cc DEPS rmq::wire)
rmq_fuzz(NAME compression_fuzz SRCS compression_fuzz.cc DEPS rmq::wire)
rmq_fuzz(NAME remoting_command_fuzz SRCS remoting_command_fuzz.cc DEPS rmq::wire)
rmq_fuzz(NAME json_fuzz SRCS json_fuzz.cc DEPS rmq::wire)
rmq_fuzz(NAME register_broker_body_fuzz SRCS register_broker_body_fuzz.cc DEPS rmq::wire)
rmq_fuzz(NAME properties_text_fuzz SRCS properties_text_fuzz.cc DEPS rmq::wire)
rmq_fuzz(NAME sql_expression_fuzz SRCS sql_expression_fuzz.cc DEPS rmq::filter)
rmq_fuzz(NAME http_fuzz SRCS http_fuzz.cc DEPS rmq::http)
rmq_fuzz(NAME receipt_fuzz SRCS receipt_fuzz.cc DEPS rmq::wire)

rmq_fuzz(NAME access_fuzz SRCS access_fuzz.cc DEPS rmq::config)
rmq_fuzz(NAME controller_fuzz SRCS controller_fuzz.cc DEPS rmq::controller)

# A store with hostile files.
rmq_library(NAME fuzzed_store SRCS store_for_fuzz.cc DEPS rmq::store rmq::sim)
target_include_directories(rmq_fuzzed_store PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
rmq_fuzz(NAME open_commitlog_fuzz SRCS open_commitlog_fuzz.cc DEPS rmq::fuzzed_store)
rmq_fuzz(NAME open_consumequeue_fuzz SRCS open_consumequeue_fuzz.cc DEPS rmq::fuzzed_store)
rmq_fuzz(NAME open_index_fuzz SRCS open_index_fuzz.cc DEPS rmq::fuzzed_store)
rmq_fuzz(NAME open_checkpoint_fuzz SRCS open_checkpoint_fuzz.cc DEPS rmq::fuzzed_store)
rmq_fuzz(NAME open_config_json_fuzz SRCS open_config_json_fuzz.cc DEPS rmq::fuzzed_store rmq::broker)

# A running broker.
rmq_fuzz(NAME replication_port_fuzz SRCS replication_port_fuzz.cc DEPS rmq::fuzzed_store rmq::broker)

# A running proxy.
rmq_library(NAME fuzzed_proxy SRCS proxy_for_fuzz.cc DEPS rmq::fuzzed_store rmq::harness)
rmq_fuzz(NAME proxy_port_fuzz SRCS proxy_port_fuzz.cc DEPS rmq::fuzzed_proxy)
rmq_fuzz(NAME grpc_request_fuzz SRCS grpc_request_fuzz.cc DEPS rmq::fuzzed_proxy)

# Runs of the swarm.
rmq_fuzz(NAME swarm_fuzz SRCS swarm_fuzz.cc DEPS rmq::fuzzed_store rmq::replay)
