# Rigs: small worlds in which a model knows the right response (spec/sim/rigs.md).
rmq_library(NAME rigs
  SRCS
    history.cc replica_group.cc
    reference/consumers.cc reference/messages.cc reference/operators.cc
    broker/commands.cc broker/deployment.cc broker/drains.cc broker/expiry.cc broker/judge.cc
    broker/limits.cc broker/new_groups.cc broker/operators.cc broker/poppers.cc broker/producers.cc
    broker/pullers.cc broker/single_broker.cc broker/stage.cc
  UNIT
    worlds.cc proxy/calls.cc proxy/proxy_rig.cc proxy/scripted_brokers.cc
  DEPS rmq::harness)
rmq_test(NAME rigs_test SHARDS 2 SRCS rigs_test.cc DEPS rmq::rigs)
