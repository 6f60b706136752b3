// History: checks the results that clients saw against the guarantees at level quorum, as
// operations begin and end. An operation's version must be at least the newest one acknowledged or
// read before it began, a version always has the same value, a value that was overwritten or has
// ended is not read again, and none goes without a cause. Pure; it uses only the order of the
// calls.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "storage/common/version.h"

namespace torc::sim {

class History {
 public:
  using OperationId = uint64_t;

  // An operation that is never ended has an unknown outcome: it may have taken effect, now or
  // later. REQUIRES: `value` was never put before.
  OperationId begin_put(std::string_view key, std::string_view value, bool expires = false);
  // A weak write can be undone by whatever runs beside it, until its owner has handed it over.
  void begin_weak_put(std::string_view key, std::string_view value) {
    operations_[begin_put(key, value)].is_weak = true;
  }
  OperationId begin_delete(std::string_view key);
  OperationId begin_get(std::string_view key);
  // EXPIRE or PERSIST: from now on any value of the key may end.
  OperationId begin_expire(std::string_view key);

  // The put or deletion was acknowledged under this version, which others may share.
  void acknowledge(OperationId id, storage::Version version);
  // The write was refused in words that say it never takes effect.
  void refuse(OperationId id);
  // The get found a record of this version, whose last change was at `changed` (HLC). No value: it
  // is a tombstone, has expired, or with the zero version is not there.
  void read(OperationId id, storage::Version version, uint64_t changed,
            std::optional<std::string_view> value);

  bool is_get(OperationId id) const { return operations_[id].kind == Kind::kGet; }
  bool is_delete(OperationId id) const { return operations_[id].kind == Kind::kDelete; }

  bool ok() const { return violation_.empty(); }
  // The first violation in words; empty while ok().
  const std::string& violation() const { return violation_; }

  // Every key ever begun with, in order.
  std::vector<std::string> keys() const;

 private:
  enum class Kind { kPut, kDelete, kGet, kExpire };

  // How far clients have seen a key come. All but the version are HLCs.
  struct Progress {
    storage::Version version{};
    uint64_t fresh_from = 0;  // a value that was last changed before is gone
    uint64_t value = 0;       // the last put that is known to have happened
  };

  struct Key {
    std::string name;
    Progress seen{};
    std::map<storage::Version, OperationId> writers{};  // of the values that were read
    uint64_t last_end = 0;   // the newest deletion, or value that expires, that was acknowledged
    uint32_t open_ends = 0;  // those that may still take effect
  };

  struct Operation {
    Kind kind;
    Key* key;
    Progress floor;  // of the key when it began
    bool ends = false;
    bool refused = false;
    bool was_read = false;
    bool is_weak = false;
  };

  OperationId begin(Kind kind, std::string_view key, bool ends);
  void check_value(OperationId get, storage::Version version, std::string_view value);
  std::string describe(OperationId id) const;
  void fail(std::string violation);

  std::string violation_;
  std::map<std::string, Key, std::less<>> keys_;
  std::vector<Operation> operations_;
  std::unordered_map<std::string, OperationId> writers_;  // by value
};

}  // namespace torc::sim
