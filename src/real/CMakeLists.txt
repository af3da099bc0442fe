find_library(URING_LIBRARY uring REQUIRED)
rmq_library(NAME real
  SRCS cgroup.cc disk_ring.cc event_loop.cc local_address.cc real_file.cc real_file_system.cc real_network.cc read_stream.cc real_runtime.cc
       system_clock.cc system_error.cc system_log.cc system_random.cc worker_pool.cc
  DEPS rmq::runtime PRIVATE ${URING_LIBRARY} Threads::Threads)
rmq_test(NAME real_test SRCS cgroup_test.cc conformance_test.cc real_runtime_test.cc
  DEPS rmq::real rmq::runtime_conformance)
