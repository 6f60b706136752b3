#include "daemon/node/scans/locked_keys.h"

#include <memory>
#include <utility>

#include "daemon/node/values/steps.h"
#include "storage/types/collection.h"

namespace torc::node {
namespace {

// By the reply to TYPE.
bool is_wanted_type(std::string_view reply, std::optional<ValueType> wanted) {
  if (!wanted) return reply != "+none\r\n";
  return reply == "+" + std::string(storage::name_of(*wanted)) + "\r\n";
}

}  // namespace

void answer_with_locked(Runtime& runtime, RequestId client, ScanReply found,
                        const std::vector<std::string>& locked, std::optional<ValueType> type) {
  struct Progress {
    Reply reply;
    size_t awaited;
  };
  const auto progress = std::make_shared<Progress>(std::move(found), locked.size());
  for (const std::string& key : locked) {
    StepsRequest read{.key = key, .command = {}};
    add_call(read.command, {"TYPE", key});
    runtime.inner.ask(std::move(read), {}, [&runtime, client, progress, key, type](Reply& reply) {
      const auto* const done = std::get_if<StepsReply>(&reply);
      auto* const scan = std::get_if<ScanReply>(&progress->reply);
      if (done == nullptr) {
        progress->reply = std::move(reply);
      } else if (scan != nullptr && is_wanted_type(done->outcome.steps(0).value(), type)) {
        scan->keys.push_back(key);
      }
      if (--progress->awaited == 0) runtime.reply(client, std::move(progress->reply));
    });
  }
}

}  // namespace torc::node
