#include "daemon/resp/transaction.h"

#include <algorithm>
#include <climits>
#include <utility>

#include "daemon/node/values/steps.h"
#include "daemon/resp/wire.h"

namespace torc::resp {
namespace {

// The name, key and options of a command count only beyond this.
constexpr size_t kShortWordsBytes = 256;

// By which levels are compared: 0 for those that need a majority at most.
unsigned owners_of(node::Level level) {
  if (level.kind == node::Level::kAll) return UINT_MAX;
  return level.kind == node::Level::kCount ? level.count : 0;
}

}  // namespace

bool Transaction::watches(std::string_view key) const {
  const auto found = keys.find(key);
  return found != keys.end() && found->second.watch.is_watched();
}

bool Transaction::watches_any() const {
  return std::ranges::any_of(keys, [](const auto& key) { return key.second.watch.is_watched(); });
}

Transaction::Key* Transaction::add_key(std::string_view name) {
  if (const auto found = keys.find(name); found != keys.end()) return &found->second;
  if (keys.size() == node::TransactionRequest::kKeysMax) {
    refuse(": it has more than " + std::to_string(keys.size()) + " keys");
  } else if (key_bytes + name.size() > kKeyBytesMax) {
    refuse(": its keys have more than " + std::to_string(kKeyBytesMax >> 20) + " MiB");
  }
  if (!refusal.empty()) return nullptr;
  key_bytes += name.size();
  return &keys[std::string(name)];
}

void Transaction::use_key(std::string_view name, bool needs_value) {
  Key* const key = add_key(name);
  if (key != nullptr && !key->needs_value) key->needs_value = needs_value;
}

void Transaction::add(node::Request request, Rendering rendering, const StepFacts& facts) {
  auto& steps = *node::command_of(request)->mutable_steps();
  node::Level asked;
  if (const auto* const single = std::get_if<node::StepsRequest>(&request)) {
    use_key(single->key, !facts.replaces);
    asked = single->level;
  } else {
    const auto& several = std::get<node::TransactionRequest>(request);
    for (const node::TransactionRequest::Key& key : several.keys)
      use_key(key.name, key.needs_value);
    asked = several.level;
  }
  size_t all_bytes = 0;
  for (const pb::Step& step : steps)
    all_bytes +=
        step.key().size() + step.value().size() + step.script().size() + step.function().size();
  const bool is_short = all_bytes <= facts.value_bytes + kShortWordsBytes;
  if (!takes_command(is_short ? facts.value_bytes : all_bytes)) return;
  if (owners_of(asked) > owners_of(level)) level = asked;
  for (pb::Step& step : steps) *command.add_steps() = std::move(step);
  answers.push_back({.rendering = rendering});
}

std::optional<node::Request> Transaction::take_request() {
  if (keys.empty() && command.steps().empty()) return std::nullopt;
  // A request on one key counts among the hot keys, whose names operators see.
  if (keys.size() == 1 && !storage::is_internal(keys.begin()->first)) {
    node::StepsRequest request{keys.begin()->first, std::move(keys.begin()->second.watch), level};
    request.command.mutable_steps()->Swap(command.mutable_steps());
    // Whether the watched key has changed is to be told in any case.
    if (request.command.steps().empty()) node::add_call(request.command, {"PING"});
    return request;
  }
  node::TransactionRequest request{.keys = {}, .command = std::move(command), .level = level};
  for (auto& [name, key] : keys)
    request.keys.push_back({name, key.needs_value.value_or(false), std::move(key.watch)});
  return request;
}

void Transaction::add_text(std::string text) {
  if (takes_command(text.size())) answers.push_back({.text = std::move(text)});
}

void Transaction::add_question(node::Request question, Rendering rendering) {
  if (questions.size() == kQuestionsMax) {
    refuse(": it has more than " + std::to_string(kQuestionsMax) +
           " of TIME, INFO, DBSIZE, WAIT and their kin");
  }
  size_t words = 0;
  if (const auto* const info = std::get_if<node::InfoRequest>(&question)) {
    for (const std::string& section : info->sections) words += sizeof section + section.size();
  }
  if (const auto* const clients = std::get_if<node::ClientsRequest>(&question))
    words = clients->order.SpaceUsedLong();
  if (const auto* const script = std::get_if<node::ScriptRequest>(&question)) {
    for (const std::string& word : script->words) words += sizeof word + word.size();
  }
  if (const auto* const track = std::get_if<node::TrackRequest>(&question)) {
    for (const std::string& prefix : track->prefixes) words += sizeof prefix + prefix.size();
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
  command = pb::StepList();
  std::vector<QueuedAnswer>().swap(answers);
  questions.clear();
  bytes = 0;
}

void Transaction::on_watched(std::string_view key, const node::RecordReply& read) {
  Key* const watched = add_key(key);
  if (watched == nullptr || watched->watch.is_watched()) return;
  pb::StepList& watch = watched->watch;
  watch.set_is_watched(true);
  watch.set_watched_hlc(read.changed);
  watch.set_watched_at(read.read_at);
  watch.set_watched_flush(read.flush);
  watch.set_had_value(read.found);
}

void Transaction::on_watch_refused(std::string_view first_key, size_t count) {
  // Only a WATCH of the same key is a new try, and none may forget what an earlier one has read.
  if (refusal.empty())
    unread = first_key.substr(0, storage::kDatabasePrefixBytes + node::kKeyBytesMax + 1);
  if (refusal == kUnreadWords && (count > 1 || unread != first_key)) refusal.clear();
  if (!refusal.empty()) return;  // watches_any() can take long
  refuse(watches_any() || count > 1 || unread != first_key ? kPreviousErrorsWords : kUnreadWords);
}

}  // namespace torc::resp
