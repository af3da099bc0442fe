# RMQ_PROFILE=write builds programs that count their branches into build/profile. RMQ_PROFILE=use
# compiles by those counts, and optimizes the servers that carry messages as a whole. One profile serves
# all build directories and architectures. Neither option changes which processors run the programs.
if(NOT RMQ_PROFILE MATCHES "^(write|use)$" OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  message(FATAL_ERROR "RMQ_PROFILE must be write or use, and needs g++")
endif()

set(profile ${PROJECT_SOURCE_DIR}/build/profile)
set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/relative_paths)
target_compile_options(rmq_options INTERFACE -fprofile-prefix-path=${CMAKE_BINARY_DIR})
# These folders carry no messages. They get no profile and less optimization, which shortens the build.
set(cold_folders sim-tests src/apps/mqadmin src/console)
list(TRANSFORM cold_folders REPLACE ".+" "$<PATH:IS_PREFIX,${PROJECT_SOURCE_DIR}/\\0,$<TARGET_PROPERTY:SOURCE_DIR>>")
list(JOIN cold_folders "," cold_folders)
set(is_cold $<OR:${cold_folders}>)

if(RMQ_PROFILE STREQUAL "write")
  # The simulator has one thread.
  set(with_counters -fprofile-generate=${profile} -fprofile-update=single)
  target_compile_options(rmq_options INTERFACE "$<IF:${is_cold},-O1,${with_counters}>")
  target_link_options(rmq_options INTERFACE -fprofile-generate)
  return()
endif()

if(NOT EXISTS ${profile}/complete.h)
  message(FATAL_ERROR "There is no profile in ${profile}: run tools/dev/train")
endif()
set(by_profile
  -fprofile-use=${profile}
  # The fibers of a killed process never return, so more calls enter their functions than leave them.
  -fprofile-correction
  # A new profile compiles everything again.
  -include${profile}/complete.h
  # What the simulator doesn't run, as sockets, is compiled as ever. So is what differs on arm64.
  -fprofile-partial-training -Wno-missing-profile -Wno-coverage-mismatch
  # Objects also have machine code: for the client library, and for the programs that are only linked.
  -flto -ffat-lto-objects)
target_compile_options(rmq_options INTERFACE "$<IF:${is_cold},-O2,${by_profile}>")
target_link_options(rmq_options INTERFACE
  $<IF:$<IN_LIST:$<TARGET_PROPERTY:NAME>,mqbroker$<SEMICOLON>mqproxy$<SEMICOLON>mqstandalone>,-flto=auto,-fno-lto>
  -Wno-stringop-overflow -Wno-stringop-overread)
set(RMQ_MOLD OFF)  # Debian 12's has only the beginnings of link-time optimization.
