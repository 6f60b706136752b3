# Compiler flags, the packages of the public libraries, and the functions that the folders use.

if(PROJECT_IS_TOP_LEVEL)
  find_program(CCACHE ccache)
  if(CCACHE)
    set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${CCACHE})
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
                                            -Wnon-virtual-dtor -Wno-sign-conversion)
if(TORC_WERROR)
  target_compile_options(torc_flags INTERFACE -Werror)
endif()
if(CMAKE_UNITY_BUILD)
  # GCC takes the sources of a unit for headers, in which a class may have no member of a file-local type.
  target_compile_options(torc_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
endif()
# Clang reports that std::stable_partition of libstdc++ 12 calls a deprecated function.
target_compile_options(torc_flags INTERFACE $<$<CXX_COMPILER_ID:Clang>:-Wno-error=deprecated-declarations>)
target_include_directories(torc_flags INTERFACE ${PROJECT_SOURCE_DIR})
target_include_directories(torc_flags SYSTEM INTERFACE ${PROJECT_BINARY_DIR}/gen ${UTF8CPP_INCLUDE_DIR})

if(TORC_ASAN)
  add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=undefined
                      -fno-omit-frame-pointer)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1")  # compiles in two thirds of the time
  add_link_options(-fsanitize=address,undefined)
endif()
if(TORC_TSAN)
  add_compile_options(-fsanitize=thread -fno-omit-frame-pointer)
  add_link_options(-fsanitize=thread)
endif()

# torc_unit_per_folder(TARGET): in a unity build, its sources of one folder are one translation unit. Most of the time
# of a single source goes into headers and templates that its neighbours need as well. So file-local names must differ
# within a folder. Each source still includes what it uses: the preset debug compiles them one by one.
function(torc_unit_per_folder target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  foreach(source ${sources})
    cmake_path(ABSOLUTE_PATH source)
    cmake_path(GET source PARENT_PATH folder)
    cmake_path(GET folder FILENAME name)
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${name})
  endforeach()
endfunction()

# torc_library(NAME SOURCES ... LINK ...): a static library with the project's flags.
function(torc_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LINK" ${ARGN})
  if(NOT ARG_SOURCES)
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE ${ARG_LINK})
    return()
  endif()
  add_library(${name} STATIC ${ARG_SOURCES})
  torc_unit_per_folder(${name})
  target_link_libraries(${name} PRIVATE $<BUILD_INTERFACE:torc_flags> PUBLIC ${ARG_LINK})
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
  target_include_directories(${name} SYSTEM PUBLIC $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/gen>)
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf ${ARG_LINK})
endfunction()
