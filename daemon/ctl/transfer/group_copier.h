// GroupCopier: keeps the consumer groups and last ids of the streams of one Redis equal at a
// target, since tracking does not tell of their changes. It writes only what differs, checks the
// result, and never reads the messages; the pending entries of a batch of streams are in memory
// together. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

class GroupCopier {
 public:
  // Some streams of one database.
  struct Batch {
    uint32_t database = 0;
    Words keys{};
  };
  struct Result {
    size_t changed = 0;  // streams
    Words failed{};      // these have to be copied whole
  };

  // The clients must outlive it.
  GroupCopier(Client& source, Client& target) : source_(&source), target_(&target) {}

  // Learns from each piece that goes to the target which keys are streams.
  void note(const KeyPiece& piece);
  std::vector<Batch> batches() const;
  // Leaves both clients in any database. It fails only if the source does.
  // REQUIRES: the target has got the pieces that were noted.
  std::expected<Result, std::string> copy(const Batch& batch);

 private:
  Client* source_;
  Client* target_;
  // By database and key: of the state that the target has, if that is known.
  std::map<uint32_t, std::map<std::string, std::optional<uint64_t>>> digests_;
};

}  // namespace torc::ctl
