file(GLOB sources CONFIGURE_DEPENDS *.cc)
torc_protobuf(torc_membership_proto PROTOS agreement.proto gossip.proto topology.proto)
torc_library(torc_membership WARM SOURCES ${sources} LINK torc_membership_proto PkgConfig::XXHASH absl::strings)
torc_public(membership)
