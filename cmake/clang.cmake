# RMQ_CLANG chooses the compiler of a new build directory: the oldest clang from 19 on. An older one
# can't use std::expected of libstdc++. Without such a clang, `preferred` leaves the choice to CMake,
# and `required` fails.

function(rmq_check_clang_version result program)
  execute_process(COMMAND ${program} -dumpversion OUTPUT_VARIABLE version ERROR_QUIET)
  if(NOT version VERSION_GREATER_EQUAL 19)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

if(RMQ_CLANG AND NOT CMAKE_CXX_COMPILER)
  set(names "")
  foreach(version RANGE 19 40)
    list(APPEND names clang++-${version})
  endforeach()
  find_program(clang NAMES ${names} clang++ VALIDATOR rmq_check_clang_version NO_CACHE)
  if(clang)
    set(CMAKE_CXX_COMPILER ${clang} CACHE FILEPATH "The C++ compiler")
  elseif(RMQ_CLANG STREQUAL "required")
    message(FATAL_ERROR "This preset needs clang 19 or later. tools/setup installs it where apt offers it.")
  endif()
endif()
