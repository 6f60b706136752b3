#include "daemon/node/coordinator/locked_keys.h"

#include <memory>
#include <utility>

namespace torc::node {

void answer_with_locked(Runtime& runtime, RequestId client, ScanReply found,
                        const std::vector<std::string>& locked, std::optional<ValueType> type) {
  struct Progress {
    Reply reply;
    size_t awaited;
  };
  const auto progress = std::make_shared<Progress>(std::move(found), locked.size());
  for (const std::string& key : locked) {
    AtomicRequest read{.key = key, .command = {}};
    read.command.add_steps()->set_omits_value(true);
    runtime.inner.ask(std::move(read), {}, [&runtime, client, progress, key, type](Reply& reply) {
      const auto* const done = std::get_if<AtomicReply>(&reply);
      auto* const scan = std::get_if<ScanReply>(&progress->reply);
      if (done == nullptr) {
        progress->reply = std::move(reply);
      } else if (const pb::StepOutcome& step = done->outcome.steps(0);
                 scan != nullptr && step.existed()) {
        if (!type || std::to_underlying(*type) == step.type()) scan->keys.push_back(key);
      }
      if (--progress->awaited == 0) runtime.reply(client, std::move(progress->reply));
    });
  }
}

}  // namespace torc::node
