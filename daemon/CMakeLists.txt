# The core: pure protocol logic. It links neither libuv nor RocksDB.
file(GLOB_RECURSE node_sources CONFIGURE_DEPENDS node/*.cc)
torc_protobuf(torc_node_proto PROTOS node/base/atomic.proto node/base/copies.proto node/base/health.proto
                      node/base/peer.proto node/base/plan.proto node/base/pubsub.proto
                      node/base/transition.proto node/identity/identity.proto node/moves/copy_state.proto node/repair/hints.proto
               LINK torc_membership_proto)
torc_library(torc_node SOURCES ${node_sources}
             LINK torc_input torc_membership torc_placement torc_storage torc_node_proto
                  nlohmann_json::nlohmann_json OpenSSL::Crypto PkgConfig::LUA)

# Readers for what people type and save, for the daemon and the tool.
file(GLOB input_sources CONFIGURE_DEPENDS input/*.cc)
list(FILTER input_sources EXCLUDE REGEX "/toml_text\\.cc$")
torc_library(torc_input SOURCES ${input_sources})

# The Redis protocol: bytes to typed requests and back, also without I/O.
file(GLOB_RECURSE resp_sources CONFIGURE_DEPENDS resp/*.cc)
torc_library(torc_resp SOURCES ${resp_sources} LINK torc_input torc_node)

# The version is a source of its own, so that a new commit recompiles nothing else.
add_custom_target(torc_version_source
                  COMMAND ${PROJECT_SOURCE_DIR}/scripts/version --source ${CMAKE_CURRENT_BINARY_DIR}/version.cc
                  BYPRODUCTS version.cc)
torc_library(torc_version SOURCES ${CMAKE_CURRENT_BINARY_DIR}/version.cc)

# Hashes of passwords, for the daemon and the tool.
torc_library(torc_password SOURCES password.cc LINK OpenSSL::Crypto absl::strings)

# The files of settings and of users.
torc_library(torc_toml SOURCES input/toml_text.cc LINK torc_input tomlplusplus::tomlplusplus)

# The shell: sockets, threads, clocks and files.
file(GLOB_RECURSE shell_sources CONFIGURE_DEPENDS shell/*.cc)
# The live page is a file of its own, and a part of the program.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS shell/http/page.html)
file(READ shell/http/page.html page_html)
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/page.cc @ONLY CONTENT
"#include \"daemon/shell/http/page.h\"

namespace torc::shell {
const std::string_view kPage = R\"html(@page_html@)html\";
}
")
torc_library(torc_shell SOURCES ${shell_sources} ${CMAKE_CURRENT_BINARY_DIR}/page.cc
             LINK torc_input torc_resp torc_rocks torc_password torc_toml PkgConfig::LIBUV OpenSSL::SSL spdlog::spdlog prometheus-cpp::core
                  PkgConfig::MICROHTTPD Threads::Threads)

# Flags and the config file, apart from the program so that tests can reach them.
torc_library(torc_config SOURCES main/config.cc main/expansion.cc main/settings.cc
             LINK torc_input torc_placement torc_membership torc_toml torc_version CLI11::CLI11)

# The files that the settings name: opened for a start, checked, and watched.
torc_library(torc_start_files SOURCES main/check_command.cc main/secrets.cc main/start_watch.cc LINK torc_config torc_shell)

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/main/main.cc)
  add_executable(torcd main/loop_config.cc main/main.cc main/open_store.cc)
  target_link_libraries(torcd PRIVATE torc_flags torc_shell torc_config torc_start_files)
  # Most of what a daemon allocates is small and freed soon; sanitizers bring their own allocator.
  if(NOT TORC_ASAN AND NOT TORC_TSAN)
    target_link_libraries(torcd PRIVATE PkgConfig::JEMALLOC)
  endif()
endif()

# What the torc tool can do without a cluster, apart from the program so that tests can reach it.
file(GLOB ctl_placement_sources CONFIGURE_DEPENDS ctl/placement/*.cc)
torc_library(torc_ctl_placement
             SOURCES ${ctl_placement_sources} ctl/backup/backup_parts.cc ctl/command_reader.cc ctl/endpoint.cc ctl/files.cc ctl/migration_text.cc ctl/plan_words.cc
                     ctl/redis_layout.cc ctl/ring_check.cc ctl/table.cc ctl/terminal.cc ctl/top_text.cc
             LINK torc_input torc_placement nlohmann_json::nlohmann_json)

torc_library(torc_stored_keys SOURCES ctl/backup/stored_keys.cc LINK torc_storage nlohmann_json::nlohmann_json)

file(GLOB_RECURSE ctl_sources CONFIGURE_DEPENDS ctl/*.cc)
list(FILTER ctl_sources EXCLUDE REGEX "/(placement_[a-z]+|backup_parts|command_reader|endpoint|files|migration_text|plan_words|redis_layout|ring_check|stored_keys|table|terminal|top_text)\\.cc$")
if(ctl_sources)
  add_executable(torc ${ctl_sources} node/base/glob.cc)
  torc_unit_per_folder(torc)
  target_link_libraries(torc PRIVATE torc_flags torc_ctl_placement torc_password torc_rocks torc_stored_keys torc_node_proto torc_toml torc_version
                                     PkgConfig::HIREDIS OpenSSL::SSL CLI11::CLI11 Threads::Threads
                                     nlohmann_json::nlohmann_json)
endif()
