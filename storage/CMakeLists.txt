file(GLOB sources CONFIGURE_DEPENDS common/*.cc keys/*.cc records/*.cc tree/*.cc types/*.cc transactions/*.cc
     engine/*.cc requests/*.cc partitions/*.cc executor/*.cc upgrade/old_*.cc)
torc_protobuf(torc_storage_proto PROTOS records/record.proto upgrade/old_record.proto)
torc_library(torc_storage HOT SOURCES ${sources} LINK torc_storage_proto PkgConfig::XXHASH)

# torc_rocks is the only library that links RocksDB; everything else sees the Engine interface.
file(GLOB rocks_sources CONFIGURE_DEPENDS rocks/*.cc recovery/*.cc upgrade/format_migration.cc)
torc_library(torc_rocks HOT SOURCES ${rocks_sources} LINK torc_storage PkgConfig::XXHASH)
target_link_libraries(torc_rocks PRIVATE torc_rocksdb)
