torc_protobuf(torc_storage_proto PROTOS records/record.proto upgrade/old_record.proto)
set(storage_libraries torc_storage_proto PkgConfig::XXHASH)
file(GLOB sources CONFIGURE_DEPENDS common/*.cc keys/*.cc records/*.cc tree/*.cc types/*.cc transactions/*.cc
     engine/*.cc requests/*.cc partitions/*.cc executor/*.cc upgrade/old_*.cc)
torc_take(hot_sources sources common/*.cc keys/*.cc executor/*.cc records/record.cc records/reconcile.cc records/garbage.cc
          types/collection.cc transactions/intent.cc engine/swe*.cc)
torc_library(torc_storage WARM SOURCES ${sources} LINK ${storage_libraries})
torc_part(torc_storage hot HOT SOURCES ${hot_sources} LINK ${storage_libraries})

# torc_rocks is the only library that links RocksDB; everything else sees the Engine interface.
file(GLOB sources CONFIGURE_DEPENDS rocks/*.cc recovery/*.cc upgrade/format_migration.cc)
torc_take(hot_sources sources rocks/*memtable*.cc rocks/rocks_engine.cc rocks/value_cache.cc rocks/write_batch.cc)
torc_library(torc_rocks WARM SOURCES ${sources} LINK torc_storage PkgConfig::XXHASH)
torc_part(torc_rocks hot HOT SOURCES ${hot_sources} LINK torc_storage PkgConfig::XXHASH torc_rocksdb)
target_link_libraries(torc_rocks PRIVATE torc_rocksdb)
