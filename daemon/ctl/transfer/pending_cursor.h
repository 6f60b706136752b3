// PendingCursor: pages through the pending entries of one consumer group. It makes each XPENDING
// and reads its answer; the caller sends it, alone or in a pipeline. An entry that XNACK of
// Redis 8 has released comes as one that the consumer with the empty name got in 1970.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/stream_builder.h"

namespace torc::ctl {

class PendingCursor {
 public:
  // The command for the next page. Its words last until take().
  WordViews question(std::string_view key, std::string_view group, size_t count);
  // REQUIRES: `page` is the answer to the last question, and no error.
  std::expected<std::vector<Delivery>, std::string> take(const redisReply& page);
  bool is_at_end() const { return from_.empty(); }

 private:
  std::string from_ = "-";
  size_t count_ = 0;
  std::string count_text_;
};

}  // namespace torc::ctl
