file(GLOB sources CONFIGURE_DEPENDS *.cc compat/*.cc)
torc_protobuf(torc_placement_proto PROTOS ring.proto)
torc_library(torc_placement SOURCES ${sources}
             LINK torc_placement_proto PkgConfig::XXHASH absl::strings OpenSSL::Crypto ZLIB::ZLIB)
# Of the little floating point there is (jump, ketama), each step is rounded on every machine alike.
target_compile_options(torc_placement PRIVATE -ffp-contract=off)
torc_public(placement)
