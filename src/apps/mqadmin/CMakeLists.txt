# A cluster file without I/O: its text, its model and its plan.
rmq_library(NAME cluster_file
  SRCS cluster_file/change.cc cluster_file/export.cc cluster_file/model.cc cluster_file/parse.cc
    cluster_file/plan.cc cluster_file/plan_limits.cc cluster_file/plan_users.cc cluster_file/setting_texts.cc
  DEPS rmq::config)

# The subcommands run on any Runtime: sim-tests/scenarios/mqadmin_test.cc.
rmq_library(NAME mqadmin_commands
  SRCS
    arguments.cc
    brokers.cc catalog.cc
    clients.cc
    cluster_file/apply.cc
    cluster_file/commands.cc
    cluster_file/fetch.cc
    cluster_file/passwords.cc
    cluster_file/report.cc
    completion.cc
    controllers.cc
    dead_letters.cc
    exports.cc
    follow.cc
    groups.cc
    ha_verdict.cc
    line_reader.cc
    line_sender.cc
    lite.cc
    lookups.cc
    member_differences.cc
    messages.cc
    mqadmin.cc
    name_servers.cc
    offsets.cc
    output.cc
    progress.cc
    queries.cc
    queue_ranges.cc
    reading.cc recovery.cc
    scaling.cc
    sending.cc
    session.cc
    sites.cc
    text.cc
    times.cc
    topics.cc
    access.cc
    updates.cc
  DEPS rmq::apps rmq::client rmq::cluster_file rmq::config)
rmq_program(NAME mqadmin SRCS main.cc DEPS rmq::mqadmin_commands)
rmq_test(NAME mqadmin_test
  SRCS access_test.cc controllers_test.cc follow_test.cc ha_verdict_test.cc line_sender_test.cc recovery_test.cc
    cluster_file/parse_test.cc cluster_file/plan_test.cc
  DEPS rmq::mqadmin_commands rmq::client_fakes rmq::controller rmq::sim)
