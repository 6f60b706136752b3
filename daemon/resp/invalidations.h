// Invalidations: the messages of client-side caching for one connection. A message does not wait
// for answers. But it may concern one that has come and waits for its turn, which the client would
// then cache for ever; so it is sent again behind that. Owned by a Session.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "daemon/resp/connection.h"
#include "daemon/resp/pipeline.h"

namespace torc::resp {

class Invalidations {
 public:
  Invalidations(Connection& connection, Pipeline& pipeline)
      : connection_(connection), pipeline_(pipeline) {}

  void on_message(const pb::Invalidation& invalidation);
  // While the connection tracks: after the pipeline has taken a reply, or the end of a command.
  void on_reply(node::RequestId id);
  void on_progress();

  size_t held_bytes() const { return kept_bytes_; }

 private:
  static constexpr size_t kKeptBytesMax = 64 << 10;  // more become one message for all keys

  struct Kept {
    std::string text;
    uint32_t until;  // it is sent for the last time when so many entries are written
  };

  // Empty: it has nothing for this connection.
  std::string text_of(const pb::Invalidation& invalidation) const;
  bool is_written(uint32_t until) const;
  void send(std::string text);

  Connection& connection_;
  Pipeline& pipeline_;
  std::vector<Kept> kept_;
  size_t kept_bytes_ = 0;
  bool has_waiting_ = false;  // an answer is not written yet
  uint32_t answered_ = 0;     // then: behind the last entry with an answer
  uint32_t written_ = 0;      // as the pipeline said last
};

}  // namespace torc::resp
