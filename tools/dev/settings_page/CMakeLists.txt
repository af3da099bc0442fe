# docs/settings.md is made from the daemons' tables of settings.
rmq_library(NAME settings_page SRCS page.cc
  DEPS rmq::broker rmq::namesrv rmq::controller rmq::filtersrv rmq::proxy)
target_include_directories(rmq_settings_page PUBLIC ${PROJECT_SOURCE_DIR}/tools/dev)

add_executable(print_settings_page main.cc)
target_link_libraries(print_settings_page PRIVATE rmq_settings_page)
add_custom_target(settings_page COMMAND print_settings_page > ${PROJECT_SOURCE_DIR}/docs/settings.md)

rmq_test(NAME settings_page_test SRCS page_test.cc DEPS rmq_settings_page)
