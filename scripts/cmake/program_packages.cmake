# The packages that the programs and the tests need, and the two public libraries do not.

find_package(RocksDB REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(CLI11 REQUIRED)
find_package(spdlog REQUIRED)
find_package(tomlplusplus REQUIRED)
find_package(prometheus-cpp REQUIRED)
find_package(doctest REQUIRED)
pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)
# Its one option, _FILE_OFFSET_BITS=64, changes nothing on 64 bits, but would void the precompiled headers.
set_property(TARGET PkgConfig::HIREDIS PROPERTY INTERFACE_COMPILE_OPTIONS)
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
pkg_check_modules(LUA REQUIRED IMPORTED_TARGET lua5.1 lua5.1-cjson lua5.1-bitop)
pkg_check_modules(RDB_CODECS REQUIRED IMPORTED_TARGET liblzf libisal liblz4 libzstd)
find_library(RAPIDCHECK rapidcheck REQUIRED)

# RocksDB counts each comparison of keys in a thread-local variable, which a shared library has to look up: a fifth of the
# instructions of a SET. So the system's static library is taken if it links with the usual compression libraries.
include(CheckCXXSourceCompiles)
find_library(ROCKSDB_STATIC librocksdb.a)
set(rocksdb_static_libraries ${ROCKSDB_STATIC} snappy lz4 zstd bz2 ZLIB::ZLIB Threads::Threads)
if(ROCKSDB_STATIC MATCHES "^/usr/")
  set(CMAKE_REQUIRED_LIBRARIES ${rocksdb_static_libraries})
  check_cxx_source_compiles("#include <rocksdb/db.h>
    int main() { return rocksdb::DestroyDB({}, {}).ok(); }" ROCKSDB_STATIC_LINKS)
  unset(CMAKE_REQUIRED_LIBRARIES)
endif()
add_library(torc_rocksdb INTERFACE)
if(ROCKSDB_STATIC_LINKS)
  target_link_libraries(torc_rocksdb INTERFACE ${rocksdb_static_libraries})
else()
  target_link_libraries(torc_rocksdb INTERFACE RocksDB::rocksdb-shared)
endif()
