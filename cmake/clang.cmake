# RMQ_CLANG chooses the compiler of a new build directory: the oldest clang from 22 on. Without such a
# clang, `preferred` leaves the choice to CMake, and `required` fails.

function(rmq_check_clang_version result program)
  execute_process(COMMAND ${program} -dumpversion OUTPUT_VARIABLE version ERROR_QUIET)
  if(NOT version VERSION_GREATER_EQUAL 22)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

if(RMQ_CLANG AND NOT CMAKE_CXX_COMPILER)
  set(names "")
  foreach(version RANGE 22 40)
    list(APPEND names clang++-${version})
  endforeach()
  find_program(clang NAMES ${names} clang++ VALIDATOR rmq_check_clang_version NO_CACHE)
  if(clang)
    set(CMAKE_CXX_COMPILER ${clang} CACHE FILEPATH "The C++ compiler")
    # By itself, clang takes the standard library of the system's g++, which may be an older one.
    execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc ERROR_QUIET)
    if(IS_ABSOLUTE "${libgcc}")
      cmake_path(GET libgcc PARENT_PATH gcc_dir)
      cmake_path(NORMAL_PATH gcc_dir)
      set(CMAKE_CXX_FLAGS_INIT "--gcc-install-dir=${gcc_dir}")
    endif()
  elseif(RMQ_CLANG STREQUAL "required")
    message(FATAL_ERROR "This preset needs clang 22 or later. tools/setup installs it where apt offers it.")
  endif()
endif()
