find_package(OpenSSL 3.0 REQUIRED)
rmq_library(NAME tls
  SRCS digest.cc endpoint_context.cc tls_stream.cc accepted_stream.cc credentials.cc settings.cc
       tls_network.cc
  DEPS rmq::runtime rmq::wire PRIVATE OpenSSL::SSL)
rmq_test(NAME tls_test SRCS settings_test.cc tls_network_test.cc DEPS rmq::tls rmq::sim OpenSSL::Crypto)
