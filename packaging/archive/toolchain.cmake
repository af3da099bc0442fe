# Builds static programs for the architecture RMQ_ARCHIVE, against the sysroot that
# packaging/archive/sysroot has made in the build directory.
set(CMAKE_TRY_COMPILE_PLATFORM_VARIABLES RMQ_ARCHIVE RMQ_SYSROOT)
if(NOT RMQ_SYSROOT)
  set(RMQ_SYSROOT ${CMAKE_BINARY_DIR}/sysroot)
endif()

set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR ${RMQ_ARCHIVE})
# The rule of compiler.sh.
if(RMQ_ARCHIVE STREQUAL CMAKE_HOST_SYSTEM_PROCESSOR)
  set(CMAKE_CXX_COMPILER g++)
else()
  set(CMAKE_CXX_COMPILER ${RMQ_ARCHIVE}-linux-gnu-g++)
endif()
set(CMAKE_SYSROOT ${RMQ_SYSROOT})
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)

# With a section for each function, the linker drops what a program does not call.
set(CMAKE_CXX_FLAGS_INIT "-ffunction-sections -fdata-sections")
# -B: a cross compiler has a glibc of its own, which gets no security updates.
set(CMAKE_EXE_LINKER_FLAGS_INIT
    "-static-pie -Wl,--gc-sections -B\"${RMQ_SYSROOT}/usr/lib/${RMQ_ARCHIVE}-linux-gnu\"")
# On Debian 13, liblz4.a and libcrypto.a need these.
set(CMAKE_CXX_STANDARD_LIBRARIES_INIT "-lxxhash -lzstd -lz")
set(RMQ_MOLD OFF CACHE FILEPATH "The cross compiler comes with GNU ld")
