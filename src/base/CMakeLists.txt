rmq_library(NAME base SRCS assert.cc bytes.cc endpoint.cc ids.cc marks.cc result.cc text.cc)
rmq_test(NAME base_test SRCS base_test.cc parse_integer_test.cc text_test.cc trim_test.cc DEPS rmq::base)
rmq_library(NAME source_path_for_test FOR_TESTS SRCS source_path_for_test.cc)
set_source_files_properties(source_path_for_test.cc PROPERTIES
  COMPILE_DEFINITIONS RMQ_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
