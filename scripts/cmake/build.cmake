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
  set(CMAKE_UNITY_BUILD_RELOCATABLE ON)
  find_program(MOLD mold)
  if(MOLD)
    # The mold of Debian 13 cannot read the script by which GCC adds libatomic, and torc does not use that library.
    add_link_options(-fuse-ld=mold $<$<CXX_COMPILER_ID:GNU>:-fno-link-libatomic>)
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

if(TORC_ASAN)
  add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=undefined
                      -fno-omit-frame-pointer)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-Og -g1")  # the build takes longer than the runs
  add_link_options(-fsanitize=address,undefined)
endif()
if(TORC_TSAN)
  add_compile_options(-fsanitize=thread -fno-omit-frame-pointer)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1")
  add_link_options(-fsanitize=thread)
endif()

# The levels of optimization, of which a unit may name one. Under a sanitizer all units are alike.
#   HOT    The sources that the profiles of hot_path_test name. GCC would stop inlining when a unit has grown by a share
#          of its size, long before it is through the path of a request.
#   WARM   Other code that runs for each key or request. It compiles in half the time of HOT.
#   COLD   Code that runs once for a start, a member or an operator's command, and test cases.
if(NOT TORC_ASAN AND NOT TORC_TSAN)
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_BUILD_TYPE MATCHES "^Rel")
    set(options_HOT --param=inline-unit-growth=200 --param=max-inline-insns-auto=40 --param=max-inline-insns-single=200
                    -fno-plt)
  endif()
  set(options_WARM $<$<CONFIG:RelWithDebInfo>:-O1>)
  set(options_COLD $<$<CONFIG:RelWithDebInfo>:-Og>)
  # Generated messages do without the checks of their own invariants.
  set(options_protobuf ${options_WARM} $<$<CONFIG:RelWithDebInfo>:-DNDEBUG>)
endif()
include(${CMAKE_CURRENT_LIST_DIR}/profile.cmake)

# torc_unit(TARGET [HOT|WARM|COLD]): gives it the project's flags. In a unity build its sources are one translation unit,
# since each unit pays anew for headers and templates: about as much as for 2,000 lines of our own. So file-local names must
# differ within a target. Each source still includes what it uses: the preset debug compiles them one by one.
# A unit without a level has the options of the build type, and no precompiled headers.
function(torc_unit target)
  set(level ${ARGN})
  set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
  target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:torc_flags>)
  target_compile_options(${target} PRIVATE ${options_${level}})
  if(headers_${level})
    target_precompile_headers(${target} REUSE_FROM ${headers_${level}})
  endif()
endfunction()

# torc_library(NAME [LEVEL] SOURCES ... LINK ...): a static library of one unit.
function(torc_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  torc_unit(${name} ${ARG_UNPARSED_ARGUMENTS})
  target_link_libraries(${name} PUBLIC ${ARG_LINK})
endfunction()

# torc_part(LIBRARY NAME LEVEL SOURCES ... LINK ...): a further unit of that library, as the target LIBRARY_NAME. It
# is linked before the library's own.
function(torc_part library name level)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
  add_library(${library}_${name} OBJECT ${ARG_SOURCES})
  torc_unit(${library}_${name} ${level})
  target_link_libraries(${library}_${name} PRIVATE ${ARG_LINK})
  target_link_libraries(${library} PRIVATE ${library}_${name})
  if(level STREQUAL HOT)
    set_property(GLOBAL APPEND PROPERTY torc_hot_objects $<TARGET_OBJECTS:${library}_${name}>)
  endif()
endfunction()

# torc_take(TAKEN FROM PATTERN...): moves the sources that match a pattern from the list FROM into the new list TAKEN.
function(torc_take taken from)
  file(GLOB_RECURSE matches CONFIGURE_DEPENDS ${ARGN})
  set(${taken})
  foreach(source ${matches})
    if(source IN_LIST ${from})
      list(APPEND ${taken} ${source})
      list(REMOVE_ITEM ${from} ${source})
    endif()
  endforeach()
  return(PROPAGATE ${taken} ${from})
endfunction()

# torc_link_hot_first(PROGRAM): of a template that several units have, the linker takes the first copy. So a program that
# serves requests names the HOT parts of its libraries before all others.
function(torc_link_hot_first program)
  get_property(objects GLOBAL PROPERTY torc_hot_objects)
  target_sources(${program} PRIVATE ${objects})
endfunction()

# torc_public(FOLDER): other projects link torc_FOLDER as torc::FOLDER, and include "FOLDER/x.h".
function(torc_public folder)
  add_library(torc::${folder} ALIAS torc_${folder})
  set_target_properties(torc_${folder} PROPERTIES EXPORT_NAME ${folder})
  set_target_properties(torc_${folder}_proto PROPERTIES EXPORT_NAME ${folder}_proto)
  target_include_directories(torc_${folder} INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  target_compile_features(torc_${folder} INTERFACE cxx_std_23)
endfunction()

# torc_protobuf(NAME [HOT ...] PROTOS ... LINK ...): a library of generated messages; include "folder/x.pb.h". The files
# behind HOT are units of their own, at -O2.
function(torc_protobuf name)
  cmake_parse_arguments(ARG "" "" "HOT;PROTOS;LINK" ${ARGN})
  set(generated)
  foreach(proto ${ARG_HOT} ${ARG_PROTOS})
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
    if(proto IN_LIST ARG_HOT AND options_HOT)
      set_source_files_properties(${out}.cc PROPERTIES COMPILE_OPTIONS -O2)
    endif()
  endforeach()
  add_library(${name} STATIC ${generated})
  # In one unit, the file-local names that protoc repeats must differ. They are known only for Debian's version.
  if(Protobuf_VERSION VERSION_LESS 3.22)
    set_target_properties(${name} PROPERTIES UNITY_BUILD_BATCH_SIZE 0 UNITY_BUILD_UNIQUE_ID TORC_SOURCE_ID
                          UNITY_BUILD_CODE_BEFORE_INCLUDE [[
#include <google/protobuf/generated_message_reflection.h>
#define TORC_PASTE(name, id) name##id
#define TORC_LOCAL(name, id) TORC_PASTE(name, id)
#define schemas TORC_LOCAL(schemas_, TORC_SOURCE_ID)
#define file_default_instances TORC_LOCAL(default_instances_, TORC_SOURCE_ID)]])
  else()
    set_target_properties(${name} PROPERTIES UNITY_BUILD OFF)
  endif()
  set_target_properties(${name} PROPERTIES CXX_STANDARD 17)  # all that it needs, with half of the headers
  target_compile_options(${name} PRIVATE -g0 ${options_protobuf})
  target_include_directories(${name} SYSTEM PUBLIC $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/gen>)
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf ${ARG_LINK})
endfunction()
