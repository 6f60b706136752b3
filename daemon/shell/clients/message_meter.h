// MessageMeter: counts the memory of published messages among that of the clients. A message counts
// once, until the last subscriber has let go of it, on whichever thread. Used by the ClientPool, on
// the loop's thread.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "daemon/node/base/interface/request.h"
#include "daemon/shell/clients/client_server.h"

namespace torc::shell {

class MessageMeter {
 public:
  // `totals` must outlive all messages.
  explicit MessageMeter(ClientTotals& totals) : totals_(totals) {}

  // The Node hands a message to all its subscribers in a row, so only the last one is remembered.
  void count(node::MessageReply& message) {
    std::shared_ptr<const pb::Publication> counted = last_.lock();
    if (counted != message.publication) {
      const pb::Publication* const publication = message.publication.get();
      const size_t bytes =
          sizeof *publication + publication->channel().size() + publication->payload().size();
      totals_.held_bytes += bytes;
      totals_.buffer_bytes += bytes;
      auto release = [kept = std::move(message.publication), bytes,
                      &totals = totals_](const pb::Publication*) mutable {
        kept.reset();  // `last_` keeps this function alive
        totals.held_bytes -= bytes;
        totals.buffer_bytes -= bytes;
      };
      last_ = counted = {publication, std::move(release)};
    }
    message.publication = std::move(counted);
  }

 private:
  ClientTotals& totals_;
  std::weak_ptr<const pb::Publication> last_;
};

}  // namespace torc::shell
