// RecordBlock: records with their keys in one byte string, in the engine's order, as they move from
// one daemon's disk to another's. An entry is: length of the engine key, engine key, length of the
// record, record; lengths are LEB128. Its digest is the sum of the hashes of its entries, so blocks
// cut at different places add up to the same. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/common/status.h"

namespace torc::storage {

struct BlockSummary {
  uint64_t records = 0;
  uint64_t digest = 0;

  void add(const BlockSummary& other) {
    records += other.records;
    digest += other.digest;
  }
  bool operator==(const BlockSummary&) const = default;
};

class RecordBlockWriter {
 public:
  void add(std::string_view engine_key, std::string_view record);
  size_t bytes() const { return block_.size(); }
  const BlockSummary& summary() const { return summary_; }
  std::string take() { return std::move(block_); }

 private:
  std::string block_;
  BlockSummary summary_;
};

class RecordBlockReader {
 public:
  // The bytes must outlive the reader and what it returns.
  explicit RecordBlockReader(std::string_view block) : rest_(block) {}

  // The next entry; false at the end, or when the bytes are not a block, which ok() tells.
  bool next(std::string_view& engine_key, std::string_view& record);
  bool ok() const { return ok_; }
  // Of the entries read so far.
  const BlockSummary& summary() const { return summary_; }

 private:
  std::string_view rest_;
  bool ok_ = true;
  BlockSummary summary_;
};

}  // namespace torc::storage
