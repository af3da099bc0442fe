rmq_library(NAME sim
  SRCS disk.cc disk_extents.cc disk_faults.cc disk_file.cc disk_inspection.cc
    disk_snapshot.cc draws.cc event_queue.cc machine.cc policy.cc process.cc process_network.cc scheduler.cc sim_clock.cc
    sim_connection.cc sim_executor.cc sim_file_system.cc sim_network.cc sim_runtime.cc
    simulation.cc trace_hash.cc
  DEPS rmq::runtime)
rmq_test(NAME sim_test
  SRCS
    conformance_test.cc determinism_test.cc disk_faults_test.cc disk_power_test.cc disk_snapshot_test.cc
    disk_test.cc draws_test.cc sim_file_system_test.cc sim_network_test.cc simulation_test.cc
  DEPS rmq::sim rmq::runtime_conformance)
