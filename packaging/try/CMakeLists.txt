# A project of a user's, for `tools/system_test packages`. With -DROCKETMQ_GIT=URL it fetches the library; else it finds it.
cmake_minimum_required(VERSION 4.4)
project(orders LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # The scan would add flags, which the test compares.
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
enable_testing()

if(ROCKETMQ_GIT)
  include(FetchContent)
  FetchContent_Declare(rocketmq GIT_REPOSITORY ${ROCKETMQ_GIT} GIT_TAG main)
  FetchContent_MakeAvailable(rocketmq)
else()
  find_package(rocketmq 0.1 REQUIRED)
endif()

add_executable(orders orders.cc)
target_link_libraries(orders PRIVATE rocketmq::rocketmq)
install(TARGETS orders)

# Names that the library's own build has for its examples and tests.
add_custom_target(push_consumer)
add_custom_target(client_test)
