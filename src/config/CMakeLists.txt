# Settings of all daemons: spec/wire/configuration.md.
find_library(RMQ_YAML yaml REQUIRED)
rmq_library(NAME config SRCS schema.cc settings.cc spelling.cc access_keys.cc plain_acl.cc description.cc
  limit_lists.cc port_keys.cc protected_start.cc protections.cc safety_report.cc yaml.cc yaml_file.cc
  DEPS rmq::access rmq::runtime rmq::wire PRIVATE ${RMQ_YAML})
rmq_test(NAME config_test SRCS schema_test.cc settings_test.cc plain_acl_test.cc protected_start_test.cc
  limit_lists_test.cc
  DEPS rmq::config rmq::sim)
