// ScriptDesk: answers SCRIPT and FUNCTION, and runs the requests that hold scripts or PUBLISH. It
// puts each script's text into its step, so that it can run on any thread. What the steps have
// published goes out when they have happened. A transaction that has removed code is answered when
// no copy with that counts any more. Driven by its Node, and by its inner requests.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "daemon/node/base/state/cluster_state.h"
#include "daemon/node/pubsub/broker.h"
#include "daemon/node/scripts/library_cache.h"
#include "daemon/node/scripts/script_cache.h"

namespace torc::node {

class ScriptDesk {
 public:
  ScriptDesk(Runtime& runtime, const ClusterState& cluster, Broker& broker)
      : runtime_(runtime), cluster_(cluster), broker_(broker) {}

  // Gives the request the texts of its scripts, and an id under which its messages are published.
  // False: it has to wait() for them. REQUIRES of all three: the view is set.
  bool prepare(RequestId& id, Request& request);
  void wait(RequestId id, Request request);
  void on_script(RequestId id, ScriptRequest request);
  size_t running() const { return waiting_.size(); }

 private:
  // So long a request waits for the cache, if it can run without.
  static constexpr Duration kCacheWaitMax = std::chrono::seconds(1);

  struct Waiter {
    RequestId id;
    Request request;
    Instant deadline;
    Deadlines::Handle timer = 0;
  };

  // By the copies, whether they count or not; or null.
  const std::string* text_of(const pb::Step& step) const;
  void wait_for_scripts(uint64_t number);
  // Gives the steps their texts. False: some are not known.
  bool complete(pb::StepList& command) const;
  // Makes it known to the cluster, if it compiles. `then` is told of the error, or else why not.
  using Added = std::function<void(const ErrorReply* error, const std::string& flaw)>;
  void add(std::string script, bool is_for_good, Instant deadline, Added then);
  void on_refreshed(uint64_t number, const ErrorReply* error);
  void on_waited(uint64_t number);
  void run_waiter(uint64_t number, const ErrorReply* error);
  void give_up(uint64_t number, const ErrorReply& error);
  void run(Waiter waiter);
  InnerRequests::Then publishing_for(RequestId id);
  // A short digest can stand for a long text.
  bool is_too_long(const pb::StepList& command) const;

  Runtime& runtime_;
  const ClusterState& cluster_;
  Broker& broker_;
  ScriptCache cache_{runtime_};
  LibraryCache libraries_{runtime_};
  std::map<uint64_t, Waiter> waiting_;
  uint64_t last_number_ = 0;
};

}  // namespace torc::node
