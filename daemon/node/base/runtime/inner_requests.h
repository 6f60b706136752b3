// InnerRequests: lets a part be a client of its own Node. Scripts and blocked commands are
// made of ordinary requests, and so need no protocol of their own. Nothing is called back before
// the call that has asked for it returns. Part of the Runtime.
#pragma once

#include <functional>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/node/base/interface/time_spent.h"
#include "daemon/node/base/runtime/deadlines.h"
#include "daemon/node/base/runtime/part.h"

namespace torc::node {

class InnerRequests final : public Part {
 public:
  using Then = std::function<void(Reply&)>;
  struct Asked {
    RequestId id;
    Request request;
    Instant deadline;  // Instant(): as usual
  };

  explicit InnerRequests(Deadlines& deadlines) : deadlines_(deadlines) {}

  // `then` gets the reply.
  void ask(Request request, Instant deadline, Then then);
  // The id under which another part is to reply.
  RequestId expect(Then then);
  // Calls `then`, unless the handle is cancelled before.
  Deadlines::Handle at(Instant time, std::function<void()> then);
  void cancel(Deadlines::Handle handle);
  // Keeps where the time of a request has gone. The caller replies to it next.
  void note_time_spent(RequestId id, const TimeSpent& spent);
  // Returns that for the request whose `then` is being called.
  const TimeSpent& time_spent() const { return time_spent_; }

  // For the Node: what it is to run, and what has come of it.
  bool is_idle() const { return asked_.empty() && replies_.empty(); }
  std::vector<Asked> take_asked() { return std::exchange(asked_, {}); }
  void on_reply(RequestId id, Reply reply) { replies_.emplace_back(id, std::move(reply)); }
  void pass_replies_on();
  void on_deadline(uint64_t cookie) override;

 private:
  struct Running {
    Then then;
    TimeSpent spent{};
  };
  struct Timer {
    Deadlines::Handle handle;
    std::function<void()> then;
  };

  Deadlines& deadlines_;
  std::vector<Asked> asked_;
  std::unordered_map<RequestId, Running> running_;
  TimeSpent time_spent_;
  std::vector<std::pair<RequestId, Reply>> replies_;
  std::map<uint64_t, Timer> timers_;
  uint32_t last_request_ = 0;
  uint64_t last_timer_ = 0;
};

}  // namespace torc::node
