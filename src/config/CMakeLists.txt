# Settings of all daemons: spec/wire/configuration.md.
rmq_library(NAME config SRCS schema.cc settings.cc spelling.cc access_keys.cc
  DEPS rmq::access rmq::runtime rmq::wire)
rmq_test(NAME config_test SRCS schema_test.cc settings_test.cc DEPS rmq::config rmq::sim)
