# storectl looks into the files of a store. What reads them shares no code with src/store and
# src/wire; the simulator's oracle uses it, too.
add_library(rmq_store_image STATIC checksums.cc command.cc dump.cc formats.cc mapped_store.cc store_image.cc)
add_library(rmq::store_image ALIAS rmq_store_image)
target_include_directories(rmq_store_image PUBLIC ${PROJECT_SOURCE_DIR}/tools)
target_link_libraries(rmq_store_image PUBLIC rmq_options ${RMQ_FMT})

# The import writes a store for the broker, so it uses the broker's code for the formats.
rmq_library(NAME store_import
  SRCS
    import/import.cc
    import/import_command.cc
    import/log_files.cc
    import/source_log.cc
    import/source_queues.cc
    import/source_store.cc
    import/target_log.cc
    import/waiting_timers.cc
    reset_command.cc
  DEPS rmq::real rmq::store)
target_include_directories(rmq_store_import PUBLIC ${PROJECT_SOURCE_DIR}/tools)

rmq_program(NAME storectl SRCS storectl.cc DEPS rmq::store_image rmq::store_import)
rmq_test(NAME storectl_test SRCS command_test.cc store_image_test.cc DEPS rmq::store_image)
rmq_test(NAME storectl_import_test
  SRCS import/import_test.cc import/imported_store_test.cc reset_command_test.cc
    ${PROJECT_SOURCE_DIR}/src/broker/broker_for_test.cc
  DEPS rmq::store_import rmq::broker rmq::metrics_for_test rmq::sim)
