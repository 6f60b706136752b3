# torc_tests holds every doctest case; NAME_tests (not built by default) holds one folder's, and links
# only what that folder may use.

add_library(torc_test_main OBJECT main.cc)
torc_unit(torc_test_main)
target_compile_options(torc_test_main PRIVATE ${options_COLD})

torc_library(torc_source_dir COLD SOURCES source_dir.cc)
target_compile_definitions(torc_source_dir PRIVATE TORC_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

set(test_libraries)
function(torc_tests folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folder}/*.cc)
  list(FILTER sources EXCLUDE REGEX "_main\\.cc$")
  if(NOT sources)
    return()
  endif()
  add_library(${folder}_cases OBJECT ${sources})
  torc_unit(${folder}_cases COLD)
  # An assertion is then one call, without a lambda and a try block of its own. An exception still fails its case.
  target_compile_definitions(${folder}_cases PRIVATE DOCTEST_CONFIG_SUPER_FAST_ASSERTS)
  target_link_libraries(${folder}_cases PUBLIC ${ARGN} doctest::doctest ${RAPIDCHECK})
  # Each file has a namespace of its own, so any of them can share a unit. All at once would take too much memory.
  set_target_properties(${folder}_cases PROPERTIES UNITY_BUILD_BATCH_SIZE 48)
  add_executable(${folder}_tests EXCLUDE_FROM_ALL $<TARGET_OBJECTS:torc_test_main>)
  target_link_libraries(${folder}_tests PRIVATE torc_flags ${folder}_cases)
  set(test_libraries ${test_libraries} ${folder}_cases PARENT_SCOPE)
endfunction()

# The simulator: whole clusters of Node under one virtual clock.
file(GLOB sim_sources CONFIGURE_DEPENDS sim/*.cc)
list(FILTER sim_sources EXCLUDE REGEX "_(main|test)\\.cc$")
torc_library(torc_simulator WARM SOURCES ${sim_sources} LINK torc_resp)
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/sim/sim_main.cc)
  add_executable(torc_sim sim/sim_main.cc)
  torc_unit(torc_sim COLD)
  target_link_libraries(torc_sim PRIVATE torc_simulator CLI11::CLI11)
endif()

# Liveness alone: thousands of bare Gossips and the experiments on them.
file(GLOB gossip_sim_sources CONFIGURE_DEPENDS gossip_sim/*.cc)
list(FILTER gossip_sim_sources EXCLUDE REGEX "_main\\.cc$")
torc_library(torc_gossip_simulator WARM SOURCES ${gossip_sim_sources} LINK torc_simulator)
add_executable(torc_gossip_sim gossip_sim/gossip_sim_main.cc)
torc_unit(torc_gossip_sim COLD)
target_link_libraries(torc_gossip_sim PRIVATE torc_gossip_simulator CLI11::CLI11)

torc_tests(membership torc_membership)
# The agreement on epochs under random faults, for as long as one likes.
add_executable(agreement_soak membership/agreement_soak_main.cc membership/agreement_figures.cc
               membership/agreement_machine.cc membership/agreement_world.cc
               membership/agreement_world_changes.cc)
torc_unit(agreement_soak WARM)
target_link_libraries(agreement_soak PRIVATE torc_membership)
torc_tests(placement torc_placement)
torc_tests(storage torc_storage torc_rocks torc_rocksdb)
torc_tests(daemon torc_start torc_ctl torc_source_dir)
torc_tests(scenarios torc_resp torc_simulator torc_gossip_simulator torc_ctl torc_source_dir)

add_executable(torc_tests $<TARGET_OBJECTS:torc_test_main>)
target_link_libraries(torc_tests PRIVATE torc_flags ${test_libraries})

# For scripts/lint and editors; install_test builds it as another project would.
add_executable(failover EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/examples/failover.cc)
target_link_libraries(failover PRIVATE torc_flags torc::membership torc::placement)

# Preloaded, they move the wall clock of one daemon (scripts/cluster skew), or slow its disk down (scripts/chaos).
foreach(name skew slow_disk)
  add_library(torc_${name} MODULE preload/${name}.cc)
  target_link_libraries(torc_${name} PRIVATE torc_flags)
  set_target_properties(torc_${name} PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
endforeach()

if(TORC_FUZZ)
  add_subdirectory(fuzz)
endif()

# Benchmarks. Those of placement and the golden tables as a program are not built by default.
add_executable(copy_bench bench/copy_bench.cc)
target_link_libraries(copy_bench PRIVATE torc_flags torc_rocks)
add_executable(memtable_bench EXCLUDE_FROM_ALL bench/memtable_bench.cc)
target_link_libraries(memtable_bench PRIVATE torc_flags torc_rocks torc_rocksdb PkgConfig::JEMALLOC)
add_executable(size_fill EXCLUDE_FROM_ALL bench/size_fill.cc)
target_link_libraries(size_fill PRIVATE torc_flags torc_placement torc_rocks torc_rocksdb PkgConfig::JEMALLOC)
add_executable(load_bench EXCLUDE_FROM_ALL bench/load_bench.cc)
target_link_libraries(load_bench PRIVATE torc_flags torc_placement torc_shell PkgConfig::HIREDIS)
add_executable(hot_path EXCLUDE_FROM_ALL bench/hot_path.cc)
torc_unit(hot_path)
torc_link_hot_first(hot_path)
target_link_libraries(hot_path PRIVATE torc_resp torc_rocks)
if(NOT TORC_ASAN AND NOT TORC_TSAN)
  target_link_libraries(hot_path PRIVATE PkgConfig::JEMALLOC)  # as torcd
endif()
find_package(benchmark QUIET)
if(benchmark_FOUND)
  add_executable(placement_bench EXCLUDE_FROM_ALL bench/placement_bench.cc)
  target_link_libraries(placement_bench PRIVATE torc_flags torc_placement benchmark::benchmark)
  add_executable(hash_ring_bench EXCLUDE_FROM_ALL bench/hash_ring_bench.cc)
  target_link_libraries(hash_ring_bench PRIVATE torc_flags torc_placement benchmark::benchmark)
endif()
add_executable(placement_golden EXCLUDE_FROM_ALL placement/golden_main.cc)
target_link_libraries(placement_golden PRIVATE torc_flags torc_placement)

# The same program by clang++ without optimization: placement must not depend on the compiler. Running
# it exits 1 if it does.
find_program(TORC_CLANG clang++-22)
if(TORC_CLANG)
  file(GLOB placement_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/placement/*.cc
       ${PROJECT_SOURCE_DIR}/placement/compat/redis_slots.cc)
  # It would take the standard library of Debian's GCC.
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  set(golden_objects)
  set(golden_libraries protobuf::libprotobuf PkgConfig::XXHASH absl::strings OpenSSL::Crypto ZLIB::ZLIB)
  # Where the build has found them; the compiler's own folders must keep their order.
  set(golden_includes "$<FILTER:$<TARGET_PROPERTY:torc_placement,INTERFACE_INCLUDE_DIRECTORIES>,EXCLUDE,^/usr/include$>")
  # The generated messages too: the library of them may hold another compiler's sanitizers.
  foreach(source ${placement_sources} ${PROJECT_BINARY_DIR}/gen/placement/ring.pb.cc
          ${CMAKE_CURRENT_SOURCE_DIR}/placement/golden_main.cc)
    get_filename_component(stem ${source} NAME_WE)
    set(object ${CMAKE_CURRENT_BINARY_DIR}/golden_clang/${stem}.o)
    add_custom_command(
      OUTPUT ${object}
      COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_CURRENT_BINARY_DIR}/golden_clang
      COMMAND ${TORC_CLANG} --gcc-install-dir=${gcc_folder} -std=c++23 -O0 -I${PROJECT_SOURCE_DIR} "-isystem$<JOIN:${golden_includes},;-isystem>"
              -MD -MF ${object}.d -c ${source} -o ${object}
      DEPENDS ${source} torc_placement_proto
      DEPFILE ${object}.d
      COMMAND_EXPAND_LISTS
      COMMENT "clang++ -O0 ${stem}")
    list(APPEND golden_objects ${object})
  endforeach()
  add_executable(placement_golden_clang EXCLUDE_FROM_ALL ${golden_objects})
  set_target_properties(placement_golden_clang PROPERTIES LINKER_LANGUAGE CXX)
  target_link_libraries(placement_golden_clang PRIVATE ${golden_libraries})
endif()
