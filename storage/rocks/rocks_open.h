// Opens a RocksDB. Every open goes through here. For the parts of RocksEngine and
// CheckpointReader.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <memory>
#include <string>

namespace torc::storage {

inline rocksdb::Status open_rocks(const rocksdb::Options& options, const std::string& dir,
                                  std::unique_ptr<rocksdb::DB>& db) {
  rocksdb::DB* opened = nullptr;
  const rocksdb::Status status = rocksdb::DB::Open(options, dir, &opened);
  db.reset(opened);
  return status;
}

// A store that is only read. Tables that the manifest does not list may be the only copy of their
// writes, so it can delete no file.
class ReadOnlyRocks {
 public:
  // REQUIRES: it is not open. After a failure it can be called again.
  rocksdb::Status open(rocksdb::Options options, const std::string& dir) {
    env_ = rocksdb::NewCompositeEnv(std::make_shared<KeptFiles>(options.env->GetFileSystem()));
    options.env = env_.get();
    rocksdb::DB* opened = nullptr;
    const rocksdb::Status status = rocksdb::DB::OpenForReadOnly(options, dir, &opened);
    db_.reset(opened);
    return status;
  }

  // REQUIRES: open() has succeeded.
  rocksdb::DB& db() const { return *db_; }

 private:
  struct KeptFiles : rocksdb::FileSystemWrapper {
    using FileSystemWrapper::FileSystemWrapper;
    const char* Name() const override { return "torc.KeptFiles"; }
    rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& /*options*/,
                                 rocksdb::IODebugContext* /*debug*/) override {
      return rocksdb::IOStatus::NotSupported("the store is only read", path);
    }
    // RocksDB can also delete a file by moving it to its trash.
    rocksdb::IOStatus RenameFile(const std::string& path, const std::string& /*target*/,
                                 const rocksdb::IOOptions& options,
                                 rocksdb::IODebugContext* debug) override {
      return DeleteFile(path, options, debug);
    }
  };

  std::unique_ptr<rocksdb::Env> env_;  // outlives the store
  std::unique_ptr<rocksdb::DB> db_;
};

// Takes back one DisableFileDeletions(), and leaves those of other threads in force.
inline rocksdb::Status resume_file_deletions(rocksdb::DB& db) {
  return db.EnableFileDeletions(/*force=*/false);
}

}  // namespace torc::storage
