rmq_library(NAME base SRCS assert.cc bytes.cc endpoint.cc ids.cc marks.cc result.cc)
rmq_test(NAME base_test SRCS base_test.cc trim_test.cc DEPS rmq::base)
