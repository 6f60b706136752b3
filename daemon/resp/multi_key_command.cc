#include "daemon/resp/multi_key_command.h"

#include <algorithm>
#include <cassert>
#include <functional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "daemon/resp/call_step.h"
#include "daemon/resp/connection.h"
#include "daemon/resp/step_answer.h"
#include "storage/types/collection.h"

namespace torc::resp {
namespace {

// Of a million single keys some are named at a time, or all clients would wait.
constexpr size_t kSinglesAtOnce = 1024;
// Below the limits of a transaction, so that a bulk load or deletion holds no key for long.
constexpr size_t kStepKeysMax = 100'000;
constexpr size_t kStepKeyBytesMax = 8 << 20;

// Of a key that is named several times, only the last value is written. Weak writes to one key run
// one after another, so a thousand of them would take a thousand syncs. The keys are sorted, since
// a table would be slow for those that were chosen for their hashes.
void drop_repeated(const Arguments& arguments, std::vector<size_t>& keys) {
  struct Named {
    size_t hash;  // compared first, since that is quick
    std::string_view key;
    size_t at;
  };
  std::vector<Named> named;
  named.reserve(keys.size());
  for (const size_t i : keys) {
    named.push_back({std::hash<std::string_view>()(arguments[i]), arguments[i], i});
  }
  std::ranges::sort(named, {},
                    [](const Named& one) { return std::tie(one.hash, one.key, one.at); });
  keys.clear();
  for (size_t i = 0; i < named.size(); ++i) {
    const bool is_last = i + 1 == named.size() || named[i].key != named[i + 1].key;
    if (is_last) keys.push_back(named[i].at);
  }
  std::ranges::sort(keys);
}

bool is_too_large(const node::Reply& reply) {
  if (const auto* const error = std::get_if<node::ErrorReply>(&reply))
    return error->code == node::ErrorReply::kTooBig;
  const std::string& error = std::get<node::StepsReply>(reply).outcome.steps(0).error();
  return error == node::kTooMuch || error == node::kTooMuchWork;
}

// Such a level promises no moment, and a transaction would need a majority.
bool is_weak(node::Level level) {
  return level.kind == node::Level::kOne || level.kind == node::Level::kSloppy ||
         (level.kind == node::Level::kCount && level.count == 1);
}

}  // namespace

void MultiKeyCommand::begin(Verb verb, const Arguments& arguments, const Connection& connection) {
  assert(verb != Verb::kWatch);
  verb_ = verb;
  level_ = reads() ? connection.read_level : connection.write_level;
  words_ = arguments.size();
  keys_ = (words_ - 1) / stride();
  next_word_ = 1;
  step_size_ = is_weak(level_) ? 1 : kStepKeysMax;
  step_keys_ = next_single_ = 0;
  singles_.clear();
  if (singles_.capacity() > kSinglesAtOnce) singles_.shrink_to_fit();
}

void MultiKeyCommand::begin_watch(const Arguments& arguments, std::vector<size_t> keys) {
  assert(!keys.empty());
  *this = {};
  verb_ = Verb::kWatch;
  singles_ = std::move(keys);
  drop_repeated(arguments, singles_);
  keys_ = singles_.size();
}

MultiKeyCommand::Part MultiKeyCommand::next(const Arguments& arguments, Connection& connection) {
  assert(has_next());
  if (next_single_ < singles_.size()) return next_single(arguments, connection);
  const size_t end = step_size_ > 1 ? end_of_step(arguments)
                                    : std::min(words_, next_word_ + kSinglesAtOnce * stride());
  // One key needs no transaction, however often it is named.
  for (size_t i = next_word_ + stride(); step_size_ > 1 && i < end; i += stride()) {
    if (arguments[i] != arguments[next_word_]) return next_step(arguments, end, connection);
  }
  name_singles(arguments, end);
  return next_single(arguments, connection);
}

size_t MultiKeyCommand::end_of_step(const Arguments& arguments) const {
  using Limits = node::TransactionRequest;
  static_assert(node::kKeyBytesMax + node::kValueBytesMax <= Limits::kBytesMax);
  const size_t last = std::min(words_, next_word_ + step_size_ * stride());
  size_t key_bytes = 0;
  size_t value_bytes = 0;
  for (size_t i = next_word_; i < last; i += stride()) {
    key_bytes += arguments[i].size();
    if (verb_ == Verb::kSet) value_bytes += arguments[i + 1].size();
    if (key_bytes > kStepKeyBytesMax || key_bytes + value_bytes > Limits::kBytesMax) return i;
  }
  return last;
}

MultiKeyCommand::Part MultiKeyCommand::next_step(const Arguments& arguments, size_t end,
                                                 Connection& connection) {
  const size_t first = std::exchange(next_word_, end);
  step_keys_ = (end - first) / stride();
  std::vector<std::string_view> keys;
  keys.reserve(step_keys_);
  for (size_t i = first; i < end; i += stride()) keys.push_back(arguments[i]);
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  node::TransactionRequest request{.keys = {}, .command = {}, .level = level_};
  request.keys.reserve(keys.size());
  for (const std::string_view key : keys)
    request.keys.push_back({connection.stored_key(key), verb_ == Verb::kGet});

  size_t bytes = arguments[0].size() + 2;
  for (size_t i = first; i < end; ++i) bytes += arguments[i].size() + 2;
  storage::CollectionWriter words(bytes);
  words.add(arguments[0]);
  for (size_t i = first; i < end; ++i) words.add(arguments[i]);
  add_call_step(request.command, caller_of(connection), words.take(), reads());
  return {std::move(request), is_one_step() ? Rendering::kReply : part_rendering(), bytes};
}

void MultiKeyCommand::name_singles(const Arguments& arguments, size_t end) {
  singles_.clear();
  next_single_ = 0;
  for (; next_word_ < end; next_word_ += stride()) singles_.push_back(next_word_);
  if (!reads()) drop_repeated(arguments, singles_);
}

MultiKeyCommand::Part MultiKeyCommand::next_single(const Arguments& arguments,
                                                   const Connection& connection) {
  const size_t i = singles_[next_single_++];
  const std::string_view key = arguments[i];
  if (verb_ != Verb::kSet && verb_ != Verb::kDelete) {
    const bool is_tracked = verb_ != Verb::kWatch && connection.tracking.tracks_reads();
    return {node::RecordRequest{.key = connection.stored_key(key),
                                .level = level_,
                                .wanted = node::ValueKind::kAny,
                                .chain = {.is_tracked = is_tracked},
                                .is_watch = verb_ == Verb::kWatch,
                                .is_mget = verb_ == Verb::kGet},
            part_rendering(), key.size()};
  }
  node::PutRequest put;
  put.key = connection.stored_key(key);
  put.level = level_;
  put.tombstone = verb_ == Verb::kDelete;
  if (!put.tombstone) put.value = arguments[i + 1];
  const size_t bytes = key.size() + put.value.size();
  return {std::move(put), part_rendering(), bytes};
}

bool MultiKeyCommand::retries_after(const node::Reply& reply) {
  const auto* const error = std::get_if<node::ErrorReply>(&reply);
  if (is_too_large(reply)) {
    step_size_ = step_keys_ / 2;
  } else if (verb_ == Verb::kDelete && error != nullptr &&
             error->code == node::ErrorReply::kDiskFull) {
    step_size_ = 1;  // a transaction needs room on the disks, and a deletion is to make some
  } else {
    return false;
  }
  next_word_ -= std::exchange(step_keys_, 0) * stride();
  return true;
}

void MultiKeyCommand::count_reads(const node::Reply& reply, CommandCount& count) const {
  if (!reads() || is_failure(reply)) return;
  const std::string& answer = std::get<node::StepsReply>(reply).outcome.steps(0).value();
  const size_t hits = verb_ == Verb::kGet ? strings_in(answer) : split_header(answer).number;
  count.hits += hits;
  count.misses += step_keys_ - hits;
}

Rendering MultiKeyCommand::part_rendering() const {
  if (verb_ == Verb::kGet) return Rendering::kPartValue;
  if (verb_ == Verb::kExists) return Rendering::kPartFound;
  return verb_ == Verb::kDelete ? Rendering::kPartExisted : Rendering::kPartOk;
}

Rendering MultiKeyCommand::end_rendering() const {
  if (verb_ == Verb::kGet) return Rendering::kEndValues;
  return verb_ == Verb::kExists || verb_ == Verb::kDelete ? Rendering::kEndCount
                                                          : Rendering::kEndOk;
}

}  // namespace torc::resp
