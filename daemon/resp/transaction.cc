#include "daemon/resp/transaction.h"

#include <climits>
#include <utility>

#include "daemon/resp/words.h"

namespace torc::resp {
namespace {

// By which levels are compared: 0 for those that need a majority at most.
unsigned owners_of(node::Level level) {
  if (level.kind == node::Level::kAll) return UINT_MAX;
  return level.kind == node::Level::kCount ? level.count : 0;
}

}  // namespace

bool Transaction::takes_key(std::string_view name) {
  constexpr size_t kQuotedKeyBytesMax = 64;
  if (!key) key = name;
  if (*key == name) return true;
  refuse(": torc's transactions are on one key, and this one is on '" +
         escaped(*key, kQuotedKeyBytesMax) + "' and '" + escaped(name, kQuotedKeyBytesMax) + "'");
  return false;
}

void Transaction::add(node::AtomicRequest request, Rendering rendering) {
  if (!refusal.empty() || !takes_key(request.key)) return;
  if (owners_of(request.level) > owners_of(level)) level = request.level;
  add_step(std::move(*request.command.mutable_steps(0)), rendering);
}

void Transaction::add_unwatch() {
  if (refusal.empty()) add_step({}, Rendering::kOk);  // reads, and omits what it has read
}

void Transaction::add_step(pb::AtomicStep step, Rendering rendering) {
  bytes += step.value().size() + step.expected().size();
  if (renderings.size() == kStepsMax) {
    return refuse(": it has more than " + std::to_string(kStepsMax) + " commands");
  }
  if (bytes > kBytesMax) {
    return refuse(": its values have more than " + std::to_string(kBytesMax >> 20) + " MiB");
  }
  if (rendering == Rendering::kValue || rendering == Rendering::kOneValue ||
      rendering == Rendering::kValueAndExpiry) {
    step.set_wants_value(true);
  } else {
    step.set_omits_value(true);
  }
  *command.add_steps() = std::move(step);
  renderings.push_back(rendering);
}

void Transaction::refuse(std::string reason) {
  if (!refusal.empty()) return;
  refusal = std::move(reason);
  command = pb::AtomicCommand();
  renderings.clear();
  bytes = 0;
}

void Transaction::on_watched(const node::Reply& reply) {
  const auto* read = std::get_if<node::GetReply>(&reply);
  if (read == nullptr) return refuse(kUnreadWords);
  command.set_is_watched(true);
  command.set_watched_hlc(read->version.hlc);
  command.set_watched_node(read->version.node.value);
  command.set_watched_at(read->read_at);
  command.set_had_value(read->found);
  if (read->found) command.set_watched_expiry(static_cast<uint64_t>(read->expires_at_ms));
}

void Transaction::on_watch_refused(std::string_view first_key, size_t keys) {
  // Only a WATCH of the same key is a new try, and none may forget what an earlier one has read.
  if (!key) key = first_key.substr(0, node::kKeyBytesMax + 1);
  refuse(command.is_watched() || keys > 1 ? kPreviousErrorsWords : kUnreadWords);
}

}  // namespace torc::resp
