# RMQ_PRECOMPILE: the headers that most sources include are compiled once.
#
# A precompiled header holds the paths of its checkout, so ccache must not see it, or its cache would
# serve no other checkout. CMake's own precompiled headers can't be hidden. g++ finds NAME.h.gch on the
# include path by itself, and clang gets the file by a spelling of its flag that ccache passes on.

set(RMQ_COMMON_HEADERS <algorithm> <deque> <functional> <map> <ranges> <set> <unordered_map> <variant>
  <fmt/format.h> <fmt/ranges.h> <runtime/gate.h> <runtime/runtime.h>)
set(RMQ_PRECOMPILED_DIR ${PROJECT_BINARY_DIR}/precompiled)

function(rmq_add_precompiled kind)
  cmake_parse_arguments(ARG "" "" "HEADERS;OPTIONS;DEPS" ${ARGN})
  set(name precompiled_${kind})
  set(stem ${RMQ_PRECOMPILED_DIR}/${name})
  list(PREPEND ARG_HEADERS ${RMQ_COMMON_HEADERS})
  list(JOIN ARG_HEADERS "\n#include " includes)
  file(CONFIGURE OUTPUT ${stem}.h CONTENT "#include ${includes}\n")
  file(CONFIGURE OUTPUT ${stem}.cc CONTENT "#include ${includes}\n")
  add_library(${name}_object OBJECT ${stem}.cc)
  target_compile_options(${name}_object PRIVATE -xc++-header ${ARG_OPTIONS}
    $<$<CXX_COMPILER_ID:Clang>:-fpch-instantiate-templates>)
  target_link_libraries(${name}_object PRIVATE rmq_options ${RMQ_FMT} ${ARG_DEPS})
  set_target_properties(${name}_object PROPERTIES
    UNITY_BUILD OFF EXPORT_COMPILE_COMMANDS OFF CXX_COMPILER_LAUNCHER "")
  add_custom_command(OUTPUT ${stem}.h.gch DEPENDS ${name}_object $<TARGET_OBJECTS:${name}_object>
    COMMAND ${CMAKE_COMMAND} -E create_symlink $<TARGET_OBJECTS:${name}_object> ${stem}.h.gch)
  add_custom_target(${name} DEPENDS ${stem}.h.gch)
endfunction()

if(RMQ_PRECOMPILE)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # A source depends on the precompiled headers too. The flag is only valid beside -MD.
    string(APPEND CMAKE_DEPFILE_FLAGS_CXX " -fpch-deps")
  endif()
  rmq_add_precompiled(product)
  if(RMQ_OPTIMIZED_LIBRARIES)
    rmq_add_precompiled(optimized OPTIONS -O1)
  endif()
  if(RMQ_TESTS)
    rmq_add_precompiled(test OPTIONS ${RMQ_TEST_OPTIONS} DEPS GTest::gmock
      HEADERS <gmock/gmock.h> <sim/simulation.h>)
    set_target_properties(precompiled_test_object PROPERTIES RMQ_IS_TEST ON)
  endif()
endif()

# `kind` is product, optimized or test.
function(rmq_precompile target kind)
  if(NOT RMQ_PRECOMPILE)
    return()
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_include_directories(${target} PRIVATE ${RMQ_PRECOMPILED_DIR})
    set(flags "-include precompiled_${kind}.h")
  else()
    set(flags "-Xclang=-include-pch -Xclang=precompiled/precompiled_${kind}.h.gch")
  endif()
  target_compile_options(${target} PRIVATE
    "$<$<NOT:$<BOOL:$<TARGET_PROPERTY:DISABLE_PRECOMPILE_HEADERS>>>:SHELL:${flags}>")
  add_dependencies(${target} precompiled_${kind})
endfunction()
