# storectl looks into the files of a store. What reads them shares no code with src/store and
# src/wire; the simulator's oracle uses it, too.
add_library(rmq_store_image STATIC checksums.cc command.cc dump.cc formats.cc mapped_store.cc store_image.cc)
add_library(rmq::store_image ALIAS rmq_store_image)
target_include_directories(rmq_store_image PUBLIC ${PROJECT_SOURCE_DIR}/tools)
target_link_libraries(rmq_store_image PUBLIC rmq_options ${RMQ_FMT})

rmq_program(NAME storectl SRCS storectl.cc DEPS rmq::store_image)
rmq_test(NAME storectl_test SRCS command_test.cc store_image_test.cc DEPS rmq::store_image)
