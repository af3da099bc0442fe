# What the programs share.
rmq_library(NAME apps SRCS daemon.cc flags.cc java_options.cc process_stats.cc program.cc
            DEPS rmq::config rmq::real rmq::tls)
rmq_test(NAME apps_test SRCS flags_test.cc program_test.cc DEPS rmq::apps)
rmq_test(NAME standalone_test SRCS standalone_test.cc standalone.cc demo.cc proxy_thread.cc
         DEPS rmq::namesrv rmq::broker rmq::filtersrv rmq::console rmq::proxy rmq::http_for_test rmq::sim)

rmq_test(NAME controller_in_namesrv_test SRCS controller_in_namesrv_test.cc
         DEPS rmq::controller rmq::namesrv rmq::metrics_for_test rmq::sim)

add_subdirectory(mqadmin)
rmq_program(NAME mqnamesrv SRCS mqnamesrv.cc DEPS rmq::apps rmq::controller rmq::namesrv)
rmq_program(NAME mqcontroller SRCS mqcontroller.cc DEPS rmq::apps rmq::controller)
rmq_library(NAME broker_launch SRCS broker_launch.cc proxy_thread.cc DEPS rmq::apps rmq::broker rmq::proxy)
rmq_program(NAME mqbroker SRCS mqbroker.cc DEPS rmq::broker_launch)
rmq_program(NAME mqproxy SRCS mqproxy.cc DEPS rmq::broker_launch)
rmq_program(NAME mqfiltersrv SRCS mqfiltersrv.cc DEPS rmq::apps rmq::broker rmq::filtersrv)
if(RMQ_TESTS)
  add_dependencies(apps_test mqbroker)  # It is run.
endif()
rmq_program(NAME mqstandalone SRCS mqstandalone.cc standalone.cc demo.cc example_topics.cc
            DEPS rmq::broker_launch rmq::namesrv rmq::filtersrv rmq::console)
rmq_program(NAME mqconsole SRCS mqconsole.cc child_process.cc DEPS rmq::apps rmq::console)
rmq_program(NAME mqbench SRCS mqbench.cc bench.cc bench_delivery.cc bench_features.cc bench_frames.cc
                             bench_producers.cc
            DEPS rmq::apps rmq::client)
rmq_test(NAME daemons_test SRCS daemons_test.cc DEPS rmq::real rmq::remoting rmq::http_for_test rmq::tls)
if(RMQ_TESTS)
  add_dependencies(daemons_test mqbench mqbroker mqconsole mqcontroller mqfiltersrv mqnamesrv mqproxy mqstandalone mqadmin)  # They are run.
endif()
rmq_test(NAME network_threads_test SRCS network_threads_test.cc DEPS rmq::remoting rmq::real)
