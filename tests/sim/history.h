// History: checks the results that clients saw against the guarantees at level quorum, as
// operations begin and end. An operation's version must be at least the newest one acknowledged or
// read before it began, a version always has the same value, and a value once read as expired is
// not read again unless its expiry was written anew. Pure; it uses only the order of the calls.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "storage/version.h"

namespace torc::sim {

class History {
 public:
  using OperationId = uint64_t;

  // An operation that is never ended has an unknown outcome: it may have taken effect, now or
  // later. REQUIRES: `value` was never put before.
  OperationId begin_put(std::string_view key, std::string_view value, bool expires = false);
  OperationId begin_delete(std::string_view key);
  OperationId begin_get(std::string_view key);
  // EXPIRE or PERSIST, from the read that it begins with.
  OperationId begin_expire(std::string_view key);

  // The put or deletion was acknowledged under this version.
  void acknowledge(OperationId id, storage::Version version);
  // The put was acknowledged as overwritten at once by the put of this version: nobody reads it.
  void acknowledge_collapsed(OperationId id, storage::Version version);
  // The EXPIRE has found this version of the value, and is to write when it expires.
  void note_expiry(OperationId id, storage::Version of) { operations_[id].expiry_of = of; }
  // It was acknowledged under a version of its own.
  void acknowledge_expiry(OperationId id, storage::Version version);
  // The put or deletion was refused in words that say it never takes effect.
  void refuse(OperationId id);
  // The get found a value under this version; `expiry` is the version of its expiry, zero without
  // one.
  void found(OperationId id, storage::Version version, std::string_view value,
             storage::Version expiry = {});
  // The get found nothing: a tombstone, or with the zero version, no write at all, or what has been
  // purged since: a deletion, or a value that had expired.
  void absent(OperationId id, storage::Version version);
  // The get found nothing, for the value of this version has expired.
  void expired(OperationId id, storage::Version version, std::string_view value,
               storage::Version expiry);
  // Likewise, but its bytes are gone.
  void shed(OperationId id, storage::Version version, storage::Version expiry);

  bool is_get(OperationId id) const { return operations_[id].kind == Kind::kGet; }
  bool is_delete(OperationId id) const { return operations_[id].kind == Kind::kDelete; }
  bool is_expire(OperationId id) const { return operations_[id].kind == Kind::kExpire; }

  bool ok() const { return violation_.empty(); }
  // The first violation in words; empty while ok().
  const std::string& violation() const { return violation_; }

  // Every key ever begun with, in order.
  std::vector<std::string> keys() const;
  // The newest version acknowledged or read so far; zero when none.
  storage::Version newest(std::string_view key) const;

 private:
  static constexpr OperationId kNoWriter = UINT64_MAX;

  enum class Kind { kPut, kDelete, kGet, kExpire };

  // What a version turned out to be.
  struct Content {
    bool tombstone;
    OperationId writer;  // of the value; kNoWriter for a tombstone
  };

  // How far a key has come: a value that has expired is past the same one alive, but not past one
  // with a newer expiry.
  struct State {
    storage::Version version;
    storage::Version expiry;
    bool expired = false;

    auto operator<=>(const State&) const = default;
  };

  struct Key {
    std::string name;
    State newest;                         // acknowledged or read
    OperationId newest_from = kNoWriter;  // who saw it
    std::map<storage::Version, Content> contents;
    bool has_expires = false;  // some EXPIRE began
    // Deletions, and values that expire, which may still take effect.
    uint32_t open_ends = 0;
  };

  struct Operation {
    Kind kind;
    Key* key;
    State floor;  // the key's newest when it began
    OperationId floor_from;
    bool expires = false;
    storage::Version expiry_of{};
    bool refused = false;
    bool was_read = false;
  };

  OperationId begin(Kind kind, std::string_view key);
  // The put of the value that the get came upon; kNoWriter after a violation.
  OperationId find_writer(OperationId get, storage::Version version, std::string_view value);
  // The get found neither a record nor a tombstone, where there had been one.
  void purged(OperationId id);
  static bool is_deleted(const Key& key, const State& state);
  bool may_expire(const Key& key, const State& state) const;
  // The operation ended with this state of its key.
  void see(OperationId id, const State& state);
  void see(OperationId id, const State& state, const Content& content);
  std::string describe(OperationId id) const;
  void fail(std::string violation);

  std::string violation_;
  std::map<std::string, Key, std::less<>> keys_;
  std::vector<Operation> operations_;
  std::unordered_map<std::string, OperationId> writers_;  // by value
};

}  // namespace torc::sim
