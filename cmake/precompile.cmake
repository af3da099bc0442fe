# RMQ_PRECOMPILE: the headers that most sources include are compiled once.
#
# g++ finds NAME.h.gch on the include path by itself. ccache and clang-tidy see only NAME.h, so their
# caches still serve every checkout. CMake's own precompiled headers would prevent that. clang needs
# those, and builds without ccache.

set(RMQ_COMMON_HEADERS <algorithm> <deque> <functional> <map> <ranges> <set> <unordered_map> <variant>
  <fmt/format.h> <fmt/ranges.h> <runtime/gate.h> <runtime/runtime.h>)
set(RMQ_PRECOMPILED_DIR ${PROJECT_BINARY_DIR}/precompiled)

function(rmq_add_gch kind)
  cmake_parse_arguments(ARG "" "" "HEADERS;OPTIONS;DEPS" ${ARGN})
  set(name precompiled_${kind})
  set(stem ${RMQ_PRECOMPILED_DIR}/${name})
  list(PREPEND ARG_HEADERS ${RMQ_COMMON_HEADERS})
  list(JOIN ARG_HEADERS "\n#include " includes)
  file(CONFIGURE OUTPUT ${stem}.h CONTENT "#include ${includes}\n")
  file(CONFIGURE OUTPUT ${stem}.cc CONTENT "#include ${includes}\n")
  add_library(${name}_object OBJECT ${stem}.cc)
  target_compile_options(${name}_object PRIVATE -xc++-header ${ARG_OPTIONS})
  target_link_libraries(${name}_object PRIVATE rmq_options ${RMQ_FMT} ${ARG_DEPS})
  set_target_properties(${name}_object PROPERTIES
    UNITY_BUILD OFF EXPORT_COMPILE_COMMANDS OFF CXX_COMPILER_LAUNCHER "")
  add_custom_command(OUTPUT ${stem}.h.gch DEPENDS ${name}_object $<TARGET_OBJECTS:${name}_object>
    COMMAND ${CMAKE_COMMAND} -E create_symlink $<TARGET_OBJECTS:${name}_object> ${stem}.h.gch)
  add_custom_target(${name} DEPENDS ${stem}.h.gch)
endfunction()

if(RMQ_PRECOMPILE AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # A source depends on the precompiled headers too. The flag is only valid beside -MD.
  string(APPEND CMAKE_DEPFILE_FLAGS_CXX " -fpch-deps")
  rmq_add_gch(product)
  if(RMQ_TESTS)
    rmq_add_gch(fuzz OPTIONS ${RMQ_TEST_OPTIONS})
    rmq_add_gch(test OPTIONS ${RMQ_TEST_OPTIONS} DEPS GTest::gmock
      HEADERS <gmock/gmock.h> <sim/simulation.h>)
  endif()
elseif(RMQ_PRECOMPILE)
  set(CMAKE_CXX_COMPILER_LAUNCHER "")
endif()

# `kind` is product, test or fuzz. A later call for the same target replaces it.
function(rmq_precompile target kind)
  if(TARGET precompiled_${kind})
    set_target_properties(${target} PROPERTIES RMQ_KIND ${kind})
    target_include_directories(${target} PRIVATE ${RMQ_PRECOMPILED_DIR})
    set(enabled $<NOT:$<BOOL:$<TARGET_PROPERTY:DISABLE_PRECOMPILE_HEADERS>>>)
    target_compile_options(${target} PRIVATE
      "$<${enabled}:SHELL:-include precompiled_$<TARGET_PROPERTY:RMQ_KIND>.h>")
    add_dependencies(${target} precompiled_${kind})
  elseif(RMQ_PRECOMPILE AND target STREQUAL "rmq_base")  # the first target
    target_precompile_headers(rmq_base PRIVATE ${RMQ_COMMON_HEADERS})
  elseif(RMQ_PRECOMPILE AND kind STREQUAL "product")
    target_precompile_headers(${target} REUSE_FROM rmq_base)
  endif()
endfunction()
