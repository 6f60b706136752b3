#include "daemon/node/repair/healer.h"

#include <utility>

namespace torc::node {

Task<bool> Healer::Window::add(Command command, Judge judge) {
  co_await running_.fewer_than(size_);
  if (has_failed_) co_return false;
  running_.start(run(std::move(command), std::move(judge)));
  co_return true;
}

Task<> Healer::Window::run(Command command, Judge judge) {
  const Reply reply = co_await healer_.run(std::move(command));
  has_failed_ |= !judge(reply);
}

Task<bool> Healer::Window::join() {
  co_await running_.join();
  co_return !has_failed_;
}

Task<Reply> Healer::run(Command command) {
  co_return co_await reply_of(runtime_, [&](InnerRequests::Then then) {
    command.id = runtime_.inner.expect(std::move(then));
    coordinator_.run(std::move(command));
  });
}

Task<bool> Healer::heal(std::vector<std::string> keys, std::vector<NodeId> left_out, size_t at_once,
                        Judge judge) {
  Window heals(*this, at_once);
  for (std::string& key : keys) {
    Command heal{.request = HealRequest{.key = std::move(key), .left_out = left_out}};
    if (!co_await heals.add(std::move(heal), judge)) break;
  }
  co_return co_await heals.join();
}

Task<Reply> Healer::find_differences(uint32_t partition, RangeQuery query) {
  query.wants_differences = true;
  co_return co_await reply_of(runtime_, [&](InnerRequests::Then then) {
    ranges_.read(partition, std::move(query), std::move(then));
  });
}

Task<Reply> Healer::decide(std::string name) {
  co_return co_await reply_of(runtime_, [&](const InnerRequests::Then& then) {
    // A copy, since all that wait for the decision get the same reply.
    coordinator_.recovery().decide(name, false, [then](Reply own) { then(own); });
  });
}

Task<Reply> Healer::hand_off(Request request) {
  co_return co_await reply_of(runtime_, [&](InnerRequests::Then then) {
    runtime_.inner.ask(std::move(request), {}, std::move(then));
  });
}

Task<Reply> Healer::relay(pb::KeptWrite write) {
  co_return co_await reply_of(runtime_, [&](InnerRequests::Then then) {
    handoff_sender_.relay(runtime_.inner.expect(std::move(then)), std::move(write));
  });
}

}  // namespace torc::node
