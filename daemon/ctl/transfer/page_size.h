// PageSize: how many elements of a large key to ask for next, so that an answer has about the size
// of a piece. It goes by the last answer. Pure.
#pragma once

#include <algorithm>
#include <cstddef>

#include "daemon/ctl/client.h"
#include "daemon/ctl/transfer/key_piece.h"

namespace torc::ctl {

class PageSize {
 public:
  size_t count() const { return count_; }

  void adapt_to(const redisReply& page) {
    const size_t fitting = count_ * kPieceBytesMax / std::max<size_t>(bytes_in(page), 1);
    count_ = std::clamp<size_t>(fitting, 1, std::min(count_ * kGrowthMax, kCountMax));
  }

  // Whether the answer is a refusal of this size, and a smaller page is to be asked for.
  bool shrinks_for(const redisReply& page) {
    if (page.type != REDIS_REPLY_ERROR || !text_of(page).starts_with("TOOBIG") || count_ == 1)
      return false;
    count_ = 1;
    return true;
  }

 private:
  static constexpr size_t kGrowthMax = 8;
  static constexpr size_t kCountMax = 10'000;

  static size_t bytes_in(const redisReply& page) {
    size_t bytes = 0;
    for (std::vector<const redisReply*> open = {&page}; !open.empty();) {
      const redisReply& reply = *open.back();
      open.pop_back();
      bytes += reply.len;
      for (const redisReply* const part : parts_of(reply)) open.push_back(part);
    }
    return bytes;
  }

  size_t count_ = kGrowthMax;
};

}  // namespace torc::ctl
