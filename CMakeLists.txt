cmake_minimum_required(VERSION 4.4)
project(torc VERSION 0.3.0 LANGUAGES C CXX)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "torc needs GCC 16 or newer, not ${CMAKE_CXX_COMPILER_VERSION}.")
endif()

# One library per folder: a wall that is broken does not link (docs/ARCHITECTURE.md).
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and the scan would keep sources out of their units
# A project that includes this one decides these itself.
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE RelWithDebInfo)
  endif()
  # With assertions, and with the names of functions. Line numbers take longer to build: -DCMAKE_CXX_FLAGS=-g1 adds them.
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO -O2)
endif()

option(TORC_PROGRAMS "The programs and their tests, besides torc::membership and torc::placement" ${PROJECT_IS_TOP_LEVEL})
option(TORC_INSTALL "Rules for cmake --install" ${PROJECT_IS_TOP_LEVEL})
option(TORC_WERROR "Warnings in torc's own code are errors, as in CI" OFF)
option(TORC_ASAN "AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(TORC_TSAN "ThreadSanitizer" OFF)
option(TORC_FUZZ "libFuzzer targets (clang only)" OFF)

include(scripts/cmake/build.cmake)

add_subdirectory(membership)
add_subdirectory(placement)
if(TORC_PROGRAMS)
  include(scripts/cmake/program_packages.cmake)
  include(scripts/cmake/headers.cmake)
  add_subdirectory(storage)
  add_subdirectory(daemon)
  add_subdirectory(tests)
endif()
if(TORC_INSTALL)
  include(scripts/cmake/install.cmake)
endif()
