cmake_minimum_required(VERSION 3.25)
project(torc VERSION 0.2.0 LANGUAGES C CXX)

# One library per folder: a wall that is broken does not link (docs/ARCHITECTURE.md).
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1")

option(TORC_WERROR "Warnings are errors, as in the presets" OFF)
option(TORC_ASAN "AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(TORC_TSAN "ThreadSanitizer" OFF)
option(TORC_FUZZ "libFuzzer targets (clang only)" OFF)

include(scripts/build.cmake)

add_subdirectory(membership)
add_subdirectory(placement)
add_subdirectory(storage)
add_subdirectory(daemon)
add_subdirectory(tests)
