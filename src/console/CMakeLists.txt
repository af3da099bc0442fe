find_library(RMQ_CRYPT crypt REQUIRED)

# The pages are a part of the program.
find_program(RMQ_ESBUILD esbuild)
if(NOT RMQ_ESBUILD)
  message(STATUS "esbuild is missing (tools/setup): the Console's pages are not minified")
endif()
file(GLOB_RECURSE pages CONFIGURE_DEPENDS web/*)
add_custom_command(OUTPUT embedded_pages.cc DEPENDS ${pages} embed_pages.cmake
  COMMAND ${CMAKE_COMMAND} -DFROM=${CMAKE_CURRENT_SOURCE_DIR}/web -DTO=embedded_pages.cc
          -DSERVED=${CMAKE_CURRENT_BINARY_DIR}/served -DESBUILD=${RMQ_ESBUILD}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/embed_pages.cmake)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/embedded_pages.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# What the Console knows, without a cluster and without HTTP: the simulator writes recordings with it.
rmq_library(NAME console_model
  SRCS dead_letter_marks.cc drop_counter.cc findings.cc history.cc json.cc model.cc recording.cc state.cc
    catalog_findings.cc differences.cc proxy_roster.cc refusal_findings.cc
    controller_states.cc group_findings.cc incidents.cc member_findings.cc server_findings.cc
    site_findings.cc site_states.cc
  DEPS rmq::filter rmq::runtime)
rmq_test(NAME console_findings_test SRCS server_findings_test.cc DEPS rmq::console_model)

rmq_library(NAME console
  SRCS
    access.cc apache_surveyor.cc audit.cc call.cc console.cc input.cc pages.cc poller.cc recordings.cc routes.cc
    alerts.cc change_reader.cc clusters.cc masks.cc saved_lines.cc webhook.cc
    api_allocation.cc api_filter_steps.cc api_held.cc api_kv.cc api_proxies.cc api_retry_policy.cc api_store.cc
    openapi.cc shapes.cc status_keys.cc users.cc
    api_brokers.cc api_browse.cc api_cluster.cc api_config.cc api_groups.cc api_life.cc api_offsets.cc
    api_recovery.cc api_send.cc api_topics.cc browser.cc messages.cc
    mask_line.cc outcome.cc resend_detector.cc reset_plan.cc server_settings.cc setting_rules.cc
    api_sites.cc site_moves.cc
    api_acl.cc api_scaling.cc broker_users.cc dead_letter_file.cc user_comparison.cc
    ${CMAKE_CURRENT_BINARY_DIR}/embedded_pages.cc
  DEPS rmq::console_model rmq::client rmq::http
  PRIVATE ${RMQ_CRYPT})
