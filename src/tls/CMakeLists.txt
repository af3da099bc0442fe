find_package(OpenSSL 3.0 REQUIRED)
rmq_library(NAME tls SRCS digest.cc endpoint_context.cc tls_stream.cc
  DEPS rmq::runtime PRIVATE OpenSSL::SSL)
