# What the programs share.
rmq_library(NAME apps SRCS daemon.cc flags.cc java_options.cc process_stats.cc program.cc standard_streams.cc
            DEPS rmq::config rmq::real rmq::tls)
rmq_library(NAME broker_launch SRCS broker_launch.cc proxy_thread.cc DEPS rmq::apps rmq::broker rmq::proxy)
rmq_library(NAME standalone SRCS demo.cc example_topics.cc standalone.cc
            DEPS rmq::broker_launch rmq::namesrv rmq::filtersrv rmq::console)

add_subdirectory(mqadmin)
rmq_program(NAME mqnamesrv SRCS mqnamesrv.cc DEPS rmq::apps rmq::controller rmq::namesrv)
rmq_program(NAME mqcontroller SRCS mqcontroller.cc DEPS rmq::apps rmq::controller)
rmq_program(NAME mqbroker SRCS mqbroker.cc DEPS rmq::broker_launch)
rmq_program(NAME mqproxy SRCS mqproxy.cc DEPS rmq::broker_launch)
rmq_program(NAME mqfiltersrv SRCS mqfiltersrv.cc DEPS rmq::apps rmq::broker rmq::filtersrv)
rmq_program(NAME mqstandalone SRCS mqstandalone.cc DEPS rmq::standalone)
rmq_program(NAME mqconsole SRCS mqconsole.cc child_process.cc DEPS rmq::apps rmq::console)
rmq_program(NAME mqbench SRCS mqbench.cc bench.cc bench_delivery.cc bench_features.cc bench_frames.cc
                             bench_producers.cc
            DEPS rmq::apps rmq::client)

rmq_test(NAME apps_test SHARDS 2
         SRCS controller_in_namesrv_test.cc daemons_test.cc flags_test.cc program_test.cc standalone_test.cc
         DEPS rmq::standalone rmq::controller rmq::metrics_for_test rmq::sim)
if(RMQ_TESTS)
  # It runs them.
  add_dependencies(apps_test mqadmin mqbench mqbroker mqconsole mqcontroller mqfiltersrv mqnamesrv mqproxy mqstandalone)
endif()
rmq_test(NAME network_threads_test SRCS network_threads_test.cc DEPS rmq::remoting rmq::real)
