rmq_library(NAME http SRCS accept_encoding.cc gzip.cc message.cc parser.cc post.cc server.cc
  DEPS rmq::runtime PRIVATE ZLIB::ZLIB)
rmq_library(NAME http_for_test FOR_TESTS SRCS client_for_test.cc DEPS rmq::http)
rmq_test(NAME http_test SRCS accept_encoding_test.cc server_test.cc DEPS rmq::http_for_test rmq::sim)
