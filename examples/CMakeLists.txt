# A project of its own that uses torc's libraries; README.md says how to build it.
cmake_minimum_required(VERSION 4.4)
project(failover LANGUAGES CXX)

set(TORC_GIT_URL "" CACHE STRING "Fetch torc from there, instead of using an installed one")
set(TORC_GIT_TAG main CACHE STRING "The branch, tag or commit to fetch")
if(TORC_GIT_URL)
  include(FetchContent)
  FetchContent_Declare(torc GIT_REPOSITORY ${TORC_GIT_URL} GIT_TAG ${TORC_GIT_TAG})
  FetchContent_MakeAvailable(torc)
else()
  find_package(torc 0.2 REQUIRED)
endif()

add_executable(failover failover.cc)
target_link_libraries(failover PRIVATE torc::membership torc::placement)
