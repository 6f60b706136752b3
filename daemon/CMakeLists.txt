# The core: pure protocol logic. It links neither libuv nor RocksDB.
torc_protobuf(torc_node_proto HOT node/base/proto/steps.proto
               PROTOS node/base/proto/clients.proto node/base/proto/copies.proto node/base/proto/limits.proto
                      node/base/proto/health.proto node/base/proto/peer.proto node/base/proto/plan.proto
                      node/base/proto/pubsub.proto node/base/proto/tracking.proto node/base/proto/transition.proto
                      node/identity/identity.proto node/moves/copy_state.proto node/repair/hints.proto
               LINK torc_membership_proto)
set(node_libraries torc_input torc_membership torc_placement torc_storage torc_rdb torc_node_proto
                   nlohmann_json::nlohmann_json OpenSSL::Crypto PkgConfig::LUA absl::flat_hash_map
                   absl::inlined_vector)
# Its rooms are five units. The coordinator has one to itself, so that an edit there is rebuilt soon.
file(GLOB_RECURSE service_sources CONFIGURE_DEPENDS node/*.cc)
torc_take(coordinator_sources service_sources node/coordinator/*.cc)
torc_take(request_sources service_sources node/node.cc node/owners/*.cc node/replica/*.cc node/base/messages/*.cc
          node/base/runtime/deadlines.cc node/base/runtime/runtime.cc node/base/shared/*.cc node/base/state/*.cc
          node/identity/disk_marks.cc node/identity/frame_gate.cc node/operators/hot_keys.cc)
torc_take(value_sources service_sources node/values/*.cc)
torc_take(cluster_sources service_sources node/clients/*.cc node/epochs/*.cc node/health/*.cc node/identity/*.cc
          node/operators/*.cc node/sentinel/*.cc node/slots/*.cc node/base/interface/*.cc)
torc_library(torc_node COLD SOURCES ${cluster_sources} LINK ${node_libraries})
torc_part(torc_node coordinator HOT SOURCES ${coordinator_sources} LINK ${node_libraries})
torc_part(torc_node requests HOT SOURCES ${request_sources} LINK ${node_libraries})
torc_part(torc_node services WARM SOURCES ${service_sources} LINK ${node_libraries})
torc_part(torc_node values WARM SOURCES ${value_sources} LINK ${node_libraries})

# Readers for what people type and save, for the daemon and the tool.
file(GLOB input_sources CONFIGURE_DEPENDS input/*.cc)
list(FILTER input_sources EXCLUDE REGEX "/toml_text\\.cc$")
torc_library(torc_input WARM SOURCES ${input_sources})

# Redis's format of values and files, for the daemon and the tool.
file(GLOB rdb_sources CONFIGURE_DEPENDS rdb/*.cc)
torc_library(torc_rdb WARM SOURCES ${rdb_sources} LINK torc_input torc_storage)
target_link_libraries(torc_rdb PRIVATE PkgConfig::RDB_CODECS)

# The Redis protocol: bytes to typed requests and back, also without I/O.
file(GLOB_RECURSE resp_sources CONFIGURE_DEPENDS resp/*.cc)
torc_take(hot_sources resp_sources resp/parser.cc resp/pipeline*.cc resp/session.cc resp/commands.cc resp/call_step.cc
          resp/multi_key_command.cc resp/request_traits.cc resp/commands/key_commands.cc resp/commands/value_commands.cc)
torc_library(torc_resp WARM SOURCES ${resp_sources} LINK torc_input torc_node)
torc_part(torc_resp hot HOT SOURCES ${hot_sources} LINK torc_input torc_node)

# The version is a source of its own, so that a new commit recompiles nothing else.
add_custom_target(torc_version_source
                  COMMAND ${PROJECT_SOURCE_DIR}/scripts/version --source ${CMAKE_CURRENT_BINARY_DIR}/version.cc
                  BYPRODUCTS version.cc)
torc_library(torc_version SOURCES ${CMAKE_CURRENT_BINARY_DIR}/version.cc)

# Hashes of passwords, for the daemon and the tool.
torc_library(torc_password COLD SOURCES password.cc LINK OpenSSL::Crypto absl::strings)

# The files of settings and of users.
torc_library(torc_toml COLD SOURCES input/toml_text.cc LINK torc_input tomlplusplus::tomlplusplus)

# The tool, apart from its command line so that tests can reach it. Large units stand first, so that the cores end together.
file(GLOB_RECURSE ctl_sources CONFIGURE_DEPENDS ctl/*.cc)
file(GLOB line_sources ctl/help.cc ctl/main.cc ctl/offline_commands.cc)
list(REMOVE_ITEM ctl_sources ${line_sources})
torc_library(torc_ctl WARM SOURCES ${ctl_sources}
             LINK torc_input torc_placement torc_password torc_rdb torc_rocks torc_node_proto torc_toml torc_version
                  PkgConfig::HIREDIS PkgConfig::MICROHTTPD OpenSSL::SSL Threads::Threads nlohmann_json::nlohmann_json absl::flat_hash_map)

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
torc_library(torc_shell WARM SOURCES ${shell_sources} ${CMAKE_CURRENT_BINARY_DIR}/page.cc
             LINK torc_input torc_resp torc_rocks torc_password torc_toml PkgConfig::LIBUV OpenSSL::SSL spdlog::spdlog prometheus-cpp::core
                  PkgConfig::MICROHTTPD Threads::Threads)

# Flags, the config file and the files that they name, apart from the program so that tests can reach them.
file(GLOB start_sources CONFIGURE_DEPENDS main/*.cc)
list(FILTER start_sources EXCLUDE REGEX "/main\\.cc$")
torc_library(torc_start COLD SOURCES ${start_sources} LINK torc_shell torc_toml torc_version CLI11::CLI11)

add_executable(torcd main/main.cc)
torc_unit(torcd WARM)
torc_link_hot_first(torcd)
target_link_libraries(torcd PRIVATE torc_storage torc_rocks torc_node_proto torc_resp torc_shell torc_node torc_start)

# The tool needs one source of the core. The tests link all of that.
add_executable(torc ${line_sources} node/base/util/glob.cc)
torc_unit(torc COLD)
target_link_libraries(torc PRIVATE torc_ctl CLI11::CLI11)

# Most of what a daemon or an import allocates is small and freed soon; sanitizers bring their own allocator.
if(NOT TORC_ASAN AND NOT TORC_TSAN)
  target_link_libraries(torcd PRIVATE PkgConfig::JEMALLOC)
  target_link_libraries(torc PRIVATE PkgConfig::JEMALLOC)
endif()
