// copy_bench FROM TO: copies a data directory into a new one by iterator and batch write, and
// prints the bytes and the milliseconds: what moving data between daemons is held against.
#include <chrono>
#include <cstdio>
#include <vector>

#include "storage/rocks/rocks_engine.h"

namespace {

using torc::Status;
using torc::storage::Mutation;
using torc::storage::RocksEngine;

constexpr size_t kBatchBytes = 1 << 20;  // as the blocks that daemons send

int fail(const Status& status) {
  std::fprintf(stderr, "copy_bench: %s\n", status.message().c_str());
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::fputs("copy_bench FROM TO\n", stderr);
    return 2;
  }
  auto from = RocksEngine::open(argv[1]);
  if (!from) return fail(from.error());
  auto to = RocksEngine::open(argv[2]);
  if (!to) return fail(to.error());

  const auto start = std::chrono::steady_clock::now();
  size_t bytes = 0;
  size_t batch_bytes = 0;
  std::vector<Mutation> batch;
  Status written;
  const auto write = [&] {
    written = (*to)->write(batch, false);
    batch.clear();
    batch_bytes = 0;
    return written.ok();
  };
  const Status scanned = (*from)->scan("", "", [&](std::string_view key, std::string_view value) {
    batch.push_back({std::string(key), std::string(value)});
    batch_bytes += key.size() + value.size();
    bytes += key.size() + value.size();
    return batch_bytes < kBatchBytes || write();
  });
  if (!scanned.ok()) return fail(scanned);
  if (!written.ok() || !write()) return fail(written);
  if (const Status synced = (*to)->sync(); !synced.ok()) return fail(synced);
  const auto time = std::chrono::steady_clock::now() - start;
  std::printf(
      "%zu %lld\n", bytes,
      static_cast<long long>(std::chrono::duration_cast<std::chrono::milliseconds>(time).count()));
  return 0;
}
