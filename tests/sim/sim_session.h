// SimSession: a client's connection to a simulated daemon: a real resp::Session, in place of whose
// socket and thread stands the event queue. It sends its bytes once, and ends with the last reply
// or with the daemon. It lives as long as an event or a request refers to it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/resp/session.h"
#include "tests/sim/cluster.h"

namespace torc::sim {

// How the bytes of a client arrive, and what its session may do at once.
struct SessionShape {
  size_t piece_bytes = SIZE_MAX;
  Duration piece_gap{};
  resp::SessionLimits limits{};
};

struct SessionFigures {
  uint64_t returned = 0;  // requests that the Node gave back unrun
  uint64_t large = 0;     // or because their reply needed a permit
  uint64_t died = 0;      // sessions that ended with their daemon
};

class SimSession : public std::enable_shared_from_this<SimSession>, private resp::SessionEnv {
 public:
  struct World {
    Cluster& cluster;
    SessionFigures& figures;
  };
  struct Client {
    std::string bytes;                                     // whole commands
    std::function<void(std::string_view reply)> on_reply;  // in RESP2
    std::function<void(bool has_died)> on_end;
  };

  // REQUIRES: no other session has this id.
  SimSession(World world, size_t node, uint32_t id, const SessionShape& shape, Client client);

  // The client is not called before this returns. REQUIRES: a shared_ptr owns it.
  void start() { send_piece_after({}); }

 private:
  void submit(node::RequestId id, node::Request&& request) override;
  std::optional<resp::LoginResult> log_in(const std::string& user,
                                          const std::string& password) override;

  void send_piece_after(Duration delay);
  // One turn of the daemon's loop, if that still runs: `input`, and all that follows from it.
  void turn_after(Duration delay, std::function<void()> input);
  void pass_output_on();
  void end(bool has_died);

  World world_;
  const size_t node_;
  const uint64_t life_;
  const SessionShape shape_;
  Client client_;
  resp::Budget budget_;
  resp::Session session_;
  size_t sent_bytes_ = 0;
  bool has_ended_ = false;
};

}  // namespace torc::sim
