# Signatures, policies and sealed passwords: spec/access.md.
find_package(OpenSSL 3.0 REQUIRED)
rmq_library(NAME access
  SRCS network.cc options.cc policy.cc refusal_log.cc seal.cc signature.cc
  DEPS rmq::runtime rmq::wire PRIVATE OpenSSL::Crypto)
