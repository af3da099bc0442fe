find_library(BOOST_CONTEXT_LIBRARY boost_context REQUIRED)
rmq_library(NAME runtime
  SRCS context.cc dial.cc executor.cc fiber.cc file_system.cc gate.cc network.cc replace_file.cc
       acceptor.cc secure_network.cc connection_limiter.cc
       preamble.cc preamble_listener.cc rewound_stream.cc background_queue.cc
  DEPS rmq::base PRIVATE ${BOOST_CONTEXT_LIBRARY})
rmq_test(NAME runtime_test SRCS executor_test.cc preamble_test.cc DEPS rmq::sim)

# What every Runtime must do; src/real and src/sim run it against theirs.
rmq_library(NAME runtime_conformance OF_TESTS
  SRCS conformance.cc conformance_channels.cc conformance_directories.cc conformance_executor.cc
       conformance_fibers.cc conformance_files.cc conformance_gates.cc
       conformance_interruptions.cc conformance_listeners.cc conformance_locks.cc
       conformance_stream_ends.cc conformance_streams.cc conformance_time.cc conformance_tools.cc
  DEPS rmq::runtime)
