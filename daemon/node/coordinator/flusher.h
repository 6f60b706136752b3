// Flusher: runs FLUSHDB and FLUSHALL: scans the keys and deletes them, page by page. So it
// deletes all that was written before it began, and perhaps some of what is written meanwhile. One
// runs at a time; those who ask meanwhile share the next. Driven by its inner requests.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "daemon/node/base/runtime.h"

namespace torc::node {

class Flusher {
 public:
  explicit Flusher(Runtime& runtime) : runtime_(runtime) {}

  void on_request(RequestId id, FlushRequest request);
  size_t running() const { return served_.size() + waiting_.size(); }

 private:
  struct Client {
    RequestId id;
    FlushRequest request;
  };

  void begin();
  // Reads the next page while the keys of the last are deleted, or ends the flush.
  void go_on();
  void scan();
  void remove(std::string key);
  void note_error(Reply& reply);
  void finish(const Reply& reply);

  Runtime& runtime_;
  std::vector<Client> served_;  // all with the same request
  std::vector<Client> waiting_;
  std::optional<ScanReply> page_;  // says where to go on; none: the scan has ended
  bool is_scanning_ = false;
  size_t removing_ = 0;
  std::optional<ErrorReply> error_;
};

}  // namespace torc::node
