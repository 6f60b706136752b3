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

void Transaction::add(node::AtomicRequest request, Rendering rendering, ByteRange range) {
  pb::AtomicStep& step = *request.command.mutable_steps(0);
  if (!refusal.empty() || !takes_key(request.key)) return;
  if (!takes_command(step.value().size() + step.expected().size())) return;
  if (owners_of(request.level) > owners_of(level)) level = request.level;
  if (rendering == Rendering::kValue || rendering == Rendering::kOneValue ||
      rendering == Rendering::kValueAndExpiry || rendering == Rendering::kRange) {
    step.set_wants_value(true);
  } else {
    step.set_omits_value(true);
  }
  *command.add_steps() = std::move(step);
  answers.push_back({.rendering = rendering, .range = range});
}

void Transaction::add_text(std::string text) {
  if (takes_command(text.size())) answers.push_back({.text = std::move(text)});
}

void Transaction::add_question(node::Request question, Rendering rendering) {
  if (questions.size() == kQuestionsMax) {
    refuse(": it has more than " + std::to_string(kQuestionsMax) + " of TIME, INFO and DBSIZE");
  }
  size_t words = 0;
  if (const auto* const info = std::get_if<node::InfoRequest>(&question)) {
    for (const std::string& section : info->sections) words += sizeof section + section.size();
  }
  if (!takes_command(words)) return;
  questions.push_back(std::move(question));
  answers.push_back({.rendering = rendering, .is_question = true});
}

bool Transaction::takes_command(size_t more_bytes) {
  if (!refusal.empty()) return false;
  bytes += more_bytes;
  if (answers.size() == kStepsMax) {
    refuse(": it has more than " + std::to_string(kStepsMax) + " commands");
  } else if (bytes > kBytesMax) {
    refuse(": its values have more than " + std::to_string(kBytesMax >> 20) + " MiB");
  }
  return refusal.empty();
}

void Transaction::refuse(std::string reason) {
  if (!refusal.empty()) return;
  refusal = std::move(reason);
  command = pb::AtomicCommand();
  answers.clear();
  questions.clear();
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
