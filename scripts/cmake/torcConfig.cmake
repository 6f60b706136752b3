# What find_package(torc) reads: it gives torc::membership and torc::placement.
include(CMakeFindDependencyMacro)

find_dependency(PkgConfig)
find_dependency(Threads)
# In the order of the build: only Protobuf's own files know whether it needs Abseil.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  find_dependency(Protobuf)
endif()
find_dependency(absl)
find_dependency(OpenSSL)
find_dependency(ZLIB)
pkg_check_modules(XXHASH QUIET IMPORTED_TARGET libxxhash)
if(NOT XXHASH_FOUND)
  set(torc_FOUND FALSE)
  set(torc_NOT_FOUND_MESSAGE "torc needs xxHash, and pkg-config does not find libxxhash")
  return()
endif()

include(${CMAKE_CURRENT_LIST_DIR}/torcTargets.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/runtime.cmake)
set_property(TARGET torc::membership torc::placement APPEND PROPERTY INTERFACE_LINK_OPTIONS ${TORC_RUNTIME_LINK_OPTIONS})
