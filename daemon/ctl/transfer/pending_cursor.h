// PendingCursor: pages through the pending entries of one consumer group. It makes each XPENDING
// and reads its answer; the caller sends it, alone or in a pipeline. Pure.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

struct PendingEntry {
  std::string id;
  std::string consumer;
  long long idle_ms = 0;
  long long deliveries = 0;
};

class PendingCursor {
 public:
  // The command for the next page. Its words last until take().
  WordViews question(std::string_view key, std::string_view group, size_t count);
  // REQUIRES: `page` is the answer to the last question, and no error.
  std::expected<std::vector<PendingEntry>, std::string> take(const redisReply& page);
  bool is_at_end() const { return from_.empty(); }

 private:
  std::string from_ = "-";
  size_t count_ = 0;
  std::string count_text_;
};

}  // namespace torc::ctl
