# The subcommands run on any Runtime: sim-tests/scenarios/mqadmin_test.cc.
rmq_library(NAME mqadmin_commands
  SRCS
    arguments.cc
    brokers.cc catalog.cc
    clients.cc
    completion.cc
    controllers.cc
    exports.cc
    groups.cc
    lookups.cc
    messages.cc
    mqadmin.cc
    name_servers.cc
    offsets.cc
    output.cc
    progress.cc
    queries.cc
    reading.cc
    scaling.cc
    sending.cc
    session.cc
    text.cc
    times.cc
    topics.cc
    access.cc
    updates.cc
  DEPS rmq::apps rmq::client rmq::config)
rmq_program(NAME mqadmin SRCS main.cc DEPS rmq::mqadmin_commands)
rmq_test(NAME mqadmin_access_test SRCS access_test.cc DEPS rmq::mqadmin_commands rmq::sim)
rmq_test(NAME mqadmin_controllers_test SRCS controllers_test.cc DEPS rmq::mqadmin_commands rmq::controller rmq::sim)
