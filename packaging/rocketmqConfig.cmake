# find_package(rocketmq) defines rocketmq::rocketmq: the client library, with all that it needs.
if(TARGET rocketmq::rocketmq)
  return()
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  set(rocketmq_NOT_FOUND_MESSAGE
      "it needs g++ 16 or later, but ${CMAKE_CXX_COMPILER} has version ${CMAKE_CXX_COMPILER_VERSION}")
  set(rocketmq_FOUND FALSE)
  return()
endif()

include(CMakeFindDependencyMacro)
find_dependency(Threads)

get_filename_component(rocketmq_PREFIX "${CMAKE_CURRENT_LIST_DIR}/../../.." ABSOLUTE)
set(rocketmq_ARCHIVE "${rocketmq_PREFIX}/lib/librocketmq.a")
if(NOT EXISTS "${rocketmq_ARCHIVE}")
  set(rocketmq_NOT_FOUND_MESSAGE "${rocketmq_ARCHIVE} is missing: build the target librocketmq, and install again")
  set(rocketmq_FOUND FALSE)
  return()
endif()

set(rocketmq_NEEDS Threads::Threads)
foreach(rocketmq_NAME IN ITEMS fmt boost_context uring isal z lz4 zstd ssl crypto)
  find_library(rocketmq_${rocketmq_NAME}_LIBRARY ${rocketmq_NAME})
  if(NOT rocketmq_${rocketmq_NAME}_LIBRARY)
    set(rocketmq_NOT_FOUND_MESSAGE "it needs lib${rocketmq_NAME}, whose development package is not installed")
    set(rocketmq_FOUND FALSE)
    return()
  endif()
  list(APPEND rocketmq_NEEDS "${rocketmq_${rocketmq_NAME}_LIBRARY}")
endforeach()

add_library(rocketmq::rocketmq STATIC IMPORTED)
set_target_properties(rocketmq::rocketmq PROPERTIES
  IMPORTED_LOCATION "${rocketmq_ARCHIVE}"
  INTERFACE_INCLUDE_DIRECTORIES "${rocketmq_PREFIX}/include"
  INTERFACE_COMPILE_FEATURES cxx_std_20
  INTERFACE_LINK_LIBRARIES "${rocketmq_NEEDS}")
