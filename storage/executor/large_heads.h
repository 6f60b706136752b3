// LargeHeads: the large records that were last written or loaded, without their values. A merge
// that wins or loses by its version needs no more; else each small write that loses would read up
// to 16 MiB, while all other writes wait. What is here is
// what the engine holds, unless that has shed the value since. Used by the one thread that writes.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <string>

#include "storage/keys/key_codec.h"
#include "storage/records/record.h"

namespace torc::storage {

class LargeHeads {
 public:
  struct Head {
    std::string record;  // encoded, without its values
    size_t bytes = 0;    // of the whole record

    // Whether the join with `incoming` can be made without the value.
    bool is_enough_for(const RecordView& incoming) const;
  };

  // Null: the record is small, or unknown. Valid until the next change.
  const Head* find(const std::string& engine_key) const;
  // The engine holds this now. REQUIRES: the key has no head, or that of this record.
  void note(const std::string& engine_key, const std::string& stored);
  void forget(const std::string& engine_key);
  void forget(const KeyRange& range);
  void forget_all() { *this = {}; }

 private:
  static constexpr size_t kRecordBytesMin = 32 << 10;
  // Of a table, about 15,000 short keys without a log; then it begins anew.
  static constexpr size_t kBytesMax = 4 << 20;
  static constexpr size_t kEntryBytes = 192;  // beside key and head
  static constexpr size_t kShortKeyBytesMax = 256;

  struct Table {
    std::map<std::string, Head> heads;
    size_t bytes = 0;
  };
  // Long keys have a table of their own: a few of them would displace all others.
  static size_t table_of(const std::string& key) { return key.size() > kShortKeyBytesMax ? 1 : 0; }

  std::array<Table, 2> tables_;
};

}  // namespace torc::storage
