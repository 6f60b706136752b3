// Copier: takes the pieces of any source, and stores them at a daemon or a Redis by one rule for
// conflicts. Full groups of small keys are written side by side; the writes of one key keep their
// order, and the tally gets all keys in their order. One thread.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/group_writer.h"
#include "daemon/ctl/transfer/key_piece.h"
#include "daemon/ctl/transfer/tally.h"
#include "daemon/ctl/write_pool.h"

namespace torc::ctl {

// Each call may leave the client in any database, and fails if the tally's judge does.
class Copier {
 public:
  using Source = std::function<Outcome(const KeySink&)>;

  // The client and the tally must outlive it.
  Copier(Client& client, CopyRule rule, Tally& tally)
      : client_(client), rule_(rule), tally_(tally) {}

  // Stores all that the source gives, also if that then fails.
  Outcome copy(const Source& source);
  // The piece may wait for others, until flush(), unless its key has several.
  Outcome add(KeyPiece piece);
  Outcome flush();

 private:
  using Group = std::vector<PieceWrite>;
  // By the hash of a key: whether it may end after its group. A collision only makes one wait.
  using GroupKeys = absl::flat_hash_map<size_t, bool>;

  Outcome await_earlier_writes(const KeyPiece& piece, size_t name);
  Verdict verdict_before(const KeyPiece& piece, size_t bytes);
  Group take_group();
  Outcome send_group();
  Outcome write_in_order();
  Outcome report(const Group& group, const Outcome& written);

  Client& client_;
  const CopyRule rule_;
  Tally& tally_;
  Group waiting_;
  GroupKeys waiting_keys_;
  absl::flat_hash_set<size_t> sent_keys_;  // the hashes of the keys in the pool
  size_t bytes_ = 0;                       // of those that wait
  size_t staged_bytes_ = 0;                // of the keys that the next group renames
  Verdict earlier_verdict_;                // of the key whose last piece is still to come
  std::optional<bool> is_redis_;
  WritePool pool_{client_, rule_.connections_max};
};

}  // namespace torc::ctl
