# storectl looks into the files of a store. What reads them shares no code with src/store and
# src/wire; the simulator's oracle uses it, too.
rmq_library(NAME store_image SRCS checksums.cc command.cc dump.cc formats.cc mapped_store.cc store_image.cc)
target_include_directories(rmq_store_image PUBLIC ${PROJECT_SOURCE_DIR}/tools)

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
rmq_test(NAME storectl_test
  SRCS command_test.cc reset_command_test.cc store_image_test.cc import/import_test.cc import/imported_store_test.cc
  DEPS rmq::store_image rmq::store_import rmq::broker_for_test)
