# libFuzzer targets, built with the preset `fuzz` only; scripts/fuzz builds and runs them.
foreach(library torc_membership torc_membership_proto torc_node torc_node_coordinator torc_node_requests torc_node_services
                torc_node_values torc_node_proto torc_rdb torc_resp torc_resp_hot torc_storage torc_storage_hot)
  target_compile_options(${library} PRIVATE -fsanitize=fuzzer-no-link)
endforeach()

function(torc_fuzz name)
  add_executable(${name} ${name}.cc)
  target_compile_options(${name} PRIVATE -fsanitize=fuzzer-no-link)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_libraries(${name} PRIVATE torc_flags ${ARGN})
endfunction()

torc_fuzz(resp_fuzz torc_resp)
# Its fixture includes doctest, for a helper that only the unit tests call.
target_compile_definitions(resp_fuzz PRIVATE DOCTEST_CONFIG_DISABLE)
torc_fuzz(datagram_fuzz torc_node)
torc_fuzz(stream_fuzz torc_node)
torc_fuzz(script_fuzz torc_node)
torc_fuzz(collection_fuzz torc_node)
torc_fuzz(rdb_fuzz torc_node)

add_executable(fuzz_seeds fuzz_seeds.cc)
target_link_libraries(fuzz_seeds PRIVATE torc_flags torc_node)
