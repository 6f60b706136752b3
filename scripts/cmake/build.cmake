# Compiler flags, the packages of the public libraries, and the functions that the folders use.

if(PROJECT_IS_TOP_LEVEL)
  find_program(CCACHE ccache)
  if(CCACHE)
    # It keeps precompiled headers only if it knows that "c++" is GCC.
    if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
      set(compiler_type CCACHE_COMPILERTYPE=gcc)
    endif()
    set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1
                                        CCACHE_SLOPPINESS=pch_defines,time_macros ${compiler_type} ${CCACHE})
  endif()
  # No object names the checkout, so all checkouts and worktrees share one cache.
  add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}=..)
  find_program(MOLD mold)
  if(MOLD)
    add_link_options(-fuse-ld=mold)
  endif()
endif()

# torcConfig.cmake finds the same ones for an installed torc.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
# From version 22 on Protobuf needs Abseil, which only its own CMake files know. Debian 12 has none.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  find_package(Protobuf REQUIRED)
endif()
find_package(absl REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(ZLIB REQUIRED)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
# Only headers, which no header of ours includes. The name of its CMake target differs between versions.
find_path(UTF8CPP_INCLUDE_DIR utf8.h REQUIRED)

# Flags of our own code only; generated and third-party code is exempt.
add_library(torc_flags INTERFACE)
target_compile_options(torc_flags INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion
                                            -Wnon-virtual-dtor -Wno-sign-conversion
                                            -Wno-cpp)  # Debian's Abseil and doctest include <ciso646>, which has a #warning
if(TORC_WERROR)
  target_compile_options(torc_flags INTERFACE -Werror)
endif()
if(CMAKE_UNITY_BUILD)
  # GCC takes the sources of a unit for headers, in which a class may have no member of a file-local type.
  target_compile_options(torc_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  # It need not collect its garbage below 1 GiB, which the large units pass anyway.
  target_compile_options(torc_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1048576>)
endif()
include(${CMAKE_CURRENT_LIST_DIR}/runtime.cmake)
target_link_options(torc_flags INTERFACE ${TORC_RUNTIME_LINK_OPTIONS})
target_include_directories(torc_flags INTERFACE ${PROJECT_SOURCE_DIR})
target_include_directories(torc_flags SYSTEM INTERFACE ${PROJECT_BINARY_DIR}/gen ${UTF8CPP_INCLUDE_DIR})

# For code whose speed matters less than that of its build. A sanitizer's report needs the line numbers.
set(cold_options $<$<CONFIG:RelWithDebInfo>:-O1>)
set(test_options $<$<CONFIG:RelWithDebInfo>:-Og>)
if(NOT TORC_ASAN AND NOT TORC_TSAN)
  list(APPEND cold_options $<$<CONFIG:RelWithDebInfo>:-g0>)
  list(APPEND test_options $<$<CONFIG:RelWithDebInfo>:-g0>)
endif()

if(TORC_ASAN)
  add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=undefined
                      -fno-omit-frame-pointer)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-Og -g1")  # the build takes longer than the runs
  add_link_options(-fsanitize=address,undefined)
endif()
if(TORC_TSAN)
  add_compile_options(-fsanitize=thread -fno-omit-frame-pointer)
  add_link_options(-fsanitize=thread)
endif()

# torc_unit(TARGET [COLD|HOT|TEST]): gives it the project's flags. In a unity build its sources are one translation unit, since
# each unit pays anew for headers and templates: about as much as for 2,000 lines of our own. So file-local names must
# differ within a target. Each source still includes what it uses: the preset debug compiles them one by one.
# COLD is for code that runs once for a start, a member or an operator's command, and not for each key.
# TEST is for test cases: they compile in half the time of COLD.
# HOT is for the path of each request. GCC stops inlining when a unit has grown by a share of its size, long before it
# is through that path; and precompiled headers would bring their own limits along.
function(torc_unit target)
  cmake_parse_arguments(ARG "COLD;HOT;TEST" "" "" ${ARGN})
  set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
  target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:torc_flags>)
  set(headers torc_headers)
  if(ARG_COLD)
    target_compile_options(${target} PRIVATE ${cold_options})
    set(headers torc_cold_headers)
  elseif(ARG_TEST)
    target_compile_options(${target} PRIVATE ${test_options})
    set(headers torc_test_headers)
  endif()
  if(ARG_HOT AND CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_BUILD_TYPE MATCHES "^Rel" AND NOT TORC_ASAN AND NOT TORC_TSAN)
    target_compile_options(${target} PRIVATE --param=inline-unit-growth=200 --param=max-inline-insns-auto=40
                                             --param=max-inline-insns-single=200)
  elseif(TARGET ${headers} AND NOT target STREQUAL headers)
    target_precompile_headers(${target} REUSE_FROM ${headers})
  endif()
endfunction()

# torc_library(NAME [COLD] SOURCES ... LINK ...): a static library of one unit.
function(torc_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  torc_unit(${name} ${ARG_UNPARSED_ARGUMENTS})
  target_link_libraries(${name} PUBLIC ${ARG_LINK})
endfunction()

# torc_part(LIBRARY NAME [COLD] SOURCES ... LINK ...): a further unit of that library, as the target LIBRARY_NAME. It
# is linked before the library's own.
function(torc_part library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
  add_library(${library}_${name} OBJECT ${ARG_SOURCES})
  torc_unit(${library}_${name} ${ARG_UNPARSED_ARGUMENTS})
  target_link_libraries(${library}_${name} PRIVATE ${ARG_LINK})
  target_link_libraries(${library} PRIVATE ${library}_${name})
endfunction()

# torc_public(FOLDER): other projects link torc_FOLDER as torc::FOLDER, and include "FOLDER/x.h".
function(torc_public folder)
  add_library(torc::${folder} ALIAS torc_${folder})
  set_target_properties(torc_${folder} PROPERTIES EXPORT_NAME ${folder})
  set_target_properties(torc_${folder}_proto PROPERTIES EXPORT_NAME ${folder}_proto)
  target_include_directories(torc_${folder} INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  target_compile_features(torc_${folder} INTERFACE cxx_std_23)
endfunction()

# torc_protobuf(NAME PROTOS ... LINK ...): a library of generated messages; include "folder/x.pb.h".
function(torc_protobuf name)
  cmake_parse_arguments(ARG "" "" "PROTOS;LINK" ${ARGN})
  set(generated)
  foreach(proto ${ARG_PROTOS})
    file(RELATIVE_PATH rel ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${proto})
    string(REPLACE ".proto" ".pb" stem ${rel})
    set(out ${PROJECT_BINARY_DIR}/gen/${stem})
    add_custom_command(
      OUTPUT ${out}.cc ${out}.h
      COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/gen
      COMMAND protobuf::protoc --cpp_out=${PROJECT_BINARY_DIR}/gen -I${PROJECT_SOURCE_DIR}
              ${PROJECT_SOURCE_DIR}/${rel}
      DEPENDS ${PROJECT_SOURCE_DIR}/${rel} protobuf::protoc
      COMMENT "protoc ${rel}")
    list(APPEND generated ${out}.cc ${out}.h)
  endforeach()
  add_library(${name} STATIC ${generated})
  set_target_properties(${name} PROPERTIES UNITY_BUILD OFF)  # protoc repeats its file-local names
  set_target_properties(${name} PROPERTIES CXX_STANDARD 17)  # all that it needs, with half of the headers
  target_compile_options(${name} PRIVATE -g0)
  target_include_directories(${name} SYSTEM PUBLIC $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/gen>)
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf ${ARG_LINK})
endfunction()
