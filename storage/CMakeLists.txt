# torc_rocks is the only library that links RocksDB; everything else sees the Engine interface.
file(GLOB rocks_sources CONFIGURE_DEPENDS background_jobs.cc bad_sectors.cc checkpoint_reader.cc checkpoints.cc
     damaged_log.cc data_dir.cc format_migration.cc info_log.cc log_format.cc log_holes.cc log_scrubber.cc
     log_stamp.cc logged_keys.cc loose_tables.cc manifest.cc memtables.cc new_logs.cc rocks_engine.cc rocks_options.cc
     rocks_scan.cc space_reclaimer.cc special_files.cc store_files.cc store_opening.cc synced_mark.cc
     table_damage.cc table_footer.cc
     torn_log.cc value_cache.cc)
file(GLOB sources CONFIGURE_DEPENDS *.cc)
list(REMOVE_ITEM sources ${rocks_sources})
torc_protobuf(torc_storage_proto PROTOS record.proto)
torc_library(torc_storage SOURCES ${sources} LINK torc_storage_proto PkgConfig::XXHASH)
torc_library(torc_rocks SOURCES ${rocks_sources} LINK torc_storage PkgConfig::XXHASH)
if(rocks_sources)
  target_link_libraries(torc_rocks PRIVATE RocksDB::rocksdb-shared)
endif()
