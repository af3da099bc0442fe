rmq_library(NAME metrics SRCS exporter.cc options.cc page.cc requests.cc
  DEPS rmq::config rmq::http rmq::remoting)
rmq_library(NAME metrics_for_test OF_TESTS SRCS scrape_for_test.cc DEPS rmq::http_for_test)
rmq_test(NAME metrics_test SRCS exporter_test.cc DEPS rmq::metrics rmq::metrics_for_test rmq::sim ZLIB::ZLIB)
