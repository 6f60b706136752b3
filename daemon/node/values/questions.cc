#include "daemon/node/values/questions.h"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/input/number.h"
#include "daemon/node/values/other_keys.h"

namespace torc::node {
namespace questions {
namespace {

using Names = std::vector<std::string>;

// Returns the daemon's answer, or null if the call has failed. `round` tells the questions of one
// call apart.
template <typename Answer>
const Answer* ask(Call& call, Request question, uint64_t round = 0) {
  call.reveal();
  if (call.keyspace.is_hurried) call.cut_short();
  if (call.failed()) return nullptr;
  CollectionWriter words;
  words.add(std::to_string(call.database()) + " " + std::to_string(round));
  for (size_t i = 0; i < call.size(); ++i) words.add(call[i]);
  Waiter* const waiter = call.keyspace.waiter;
  const Reply* const reply =
      waiter != nullptr ? waiter->await_answer(words.take(), std::move(question)) : nullptr;
  if (reply == nullptr) call.fail("UNAVAILABLE the question has no answer");
  return std::get_if<Answer>(reply);
}

VisibleKeys visible_keys(Call& call) {
  const pb::Step* const step = call.caller().step;
  if (step == nullptr || !step->denies_channels()) return nullptr;
  auto patterns = std::make_shared<std::vector<Glob>>();
  for (const std::string& pattern : step->key_patterns()) patterns->emplace_back(pattern);
  return patterns;
}

std::string pattern_at(Call& call, size_t i) {
  if (call[i].size() <= kPatternBytesMax) return std::string(call[i]);
  call.fail("TOOBIG a pattern has at most " + std::to_string(kPatternBytesMax) + " bytes");
  return {};
}

// Visits the keys of the caller's database that the steps have written.
template <typename Visit>
void for_each_written(Call& call, Visit visit) {
  Keyspace& keyspace = call.keyspace;
  const auto if_written = [&](const Key& key) {
    if (key.is_written && storage::database_of(key.name) == call.database()) visit(key);
  };
  std::ranges::for_each(keyspace.keys, if_written);
  for (const auto& [name, key] : keyspace.lacking) if_written(key);
  keyspace.work += keyspace.keys.size() + keyspace.lacking.size();
}

// Listing has the keys that a scan finds, corrected by the writes of the steps.
class Listing {
 public:
  Listing(Call& call, std::string_view pattern, std::optional<ValueType> type = {})
      : call_(call), pattern_(pattern), type_(type) {}

  void add(const ScanReply& found) {
    for (const std::string& name : found.keys) add(name);
    // Only a read tells whether a key with an intent exists, and that read could wait for the locks
    // of this very run. So these keys become keys of the run.
    for (const std::string& name : found.locked) {
      call_.fail(
          reach_key(call_.database(), storage::plain_name(name), call_.caller(), call_.keyspace));
      add(name);
    }
  }

  // Adds the keys that the steps have created, which no owner lists yet. Called at the end of the
  // scan.
  void add_new() {
    const VisibleKeys visible = visible_keys(call_);
    for_each_written(call_, [&](const Key& key) {
      if (!is_wanted(key.type()) || is_wanted(key.former_type)) return;
      const std::string_view name = storage::plain_name(key.name);
      uint64_t& work = call_.keyspace.work;
      if ((!visible || any_matches(*visible, name, work)) && pattern_.matches(name, work))
        names.emplace_back(name);
    });
  }

  void show() const {
    call_.reply.array(names.size());
    for (const std::string& name : names) call_.show(name);
  }

  Names names;

 private:
  bool is_wanted(std::optional<ValueType> type) const { return type && (!type_ || type == type_); }

  void add(std::string_view name) {
    const Key* const own = call_.keyspace.find_named(name);
    if (own == nullptr || (is_wanted(own->type()) && is_wanted(own->former_type)))
      names.emplace_back(storage::plain_name(name));
  }

  Call& call_;
  const Glob pattern_;
  const std::optional<ValueType> type_;
};

ScanRequest scan_of(Call& call) {
  return {.level = {},
          .visible = visible_keys(call),
          .database = call.database(),
          .leaves_locked = true};
}

void keys(Call& call) {
  const std::string pattern = pattern_at(call, 1);
  const auto* const found =
      ask<ScanReply>(call, KeysRequest{pattern, {}, visible_keys(call), call.database(), true});
  if (found == nullptr) return;
  Listing listing(call, pattern);
  listing.add(*found);
  listing.add_new();
  listing.show();
}

void scan(Call& call) {
  const auto cursor = input::to_number<uint64_t>(call[1]);
  if (!cursor) return call.fail("ERR invalid cursor");
  ScanRequest request = scan_of(call);
  request.cursor = *cursor;
  std::optional<ValueType> type;
  for (size_t i = 2; i < call.size() && !call.failed(); i += 2) {
    if (call.is_option(i, "COUNT")) {
      call.integer(i + 1);
      request.count = static_cast<uint32_t>(
          std::min<size_t>(call.at_least(i + 1, 1, kSyntaxError), UINT32_MAX));
    } else if (call.is_option(i, "MATCH")) {
      request.pattern = pattern_at(call, i + 1);
    } else if (call.is_option(i, "TYPE")) {
      const bool is_causal = call.is(i + 1, "CAUSAL");
      request.type = storage::type_named(lower_case(call[i + 1]));
      request.wanted = is_causal ? ValueKind::kCausal : ValueKind::kPlain;
      type = is_causal ? ValueType::kCausal : request.type;
      if (!type) call.fail("ERR unknown type name '" + escaped(call[i + 1], 64) + "'");
    } else {
      call.fail(kSyntaxError);
    }
  }
  Listing listing(call, request.pattern, type);
  const auto* const found = ask<ScanReply>(call, std::move(request));
  if (found == nullptr) return;
  listing.add(*found);
  if (found->cursor == 0) listing.add_new();
  call.reply.array(2);
  call.reply.bulk(std::to_string(found->cursor));
  listing.show();
}

void random_key(Call& call) {
  const auto* found =
      ask<ScanReply>(call, RandomKeyRequest{{}, visible_keys(call), call.database(), true});
  if (found == nullptr) return;
  Listing listing(call, "*");
  listing.add(*found);
  // The steps may have deleted the key that was found, or have created the only keys, so a scan
  // follows if necessary.
  ScanRequest next = scan_of(call);
  next.count = 1000;
  for (uint64_t round = 1; listing.names.empty(); ++round) {
    found = ask<ScanReply>(call, next, round);
    if (found == nullptr) return;
    listing.add(*found);
    next.cursor = found->cursor;
    if (next.cursor != 0) continue;
    listing.add_new();
    if (listing.names.empty()) return call.reply.null();
  }
  call.show(listing.names[call.random() % listing.names.size()]);
}

void count_keys(Call& call) {
  const auto* const stored = ask<IntegerReply>(call, SizeRequest{call.database()});
  if (stored == nullptr) return;
  int64_t count = stored->value;
  for_each_written(
      call, [&](const Key& key) { count += (key.type() ? 1 : 0) - (key.former_type ? 1 : 0); });
  call.reply.integer(std::max<int64_t>(count, 0));
}

void info(Call& call) {
  constexpr size_t kWordsMax = 64;
  if (call.size() > kWordsMax) return call.fail(kSyntaxError);
  InfoRequest request;
  for (size_t i = 1; i < call.size(); ++i)
    request.sections.push_back(lower_case(call[i].substr(0, 64)));
  if (const auto* const answer = ask<TextReply>(call, std::move(request)))
    call.reply.verbatim(answer->text);
}

void pubsub(Call& call) {
  using Verb = TopicsRequest::Verb;
  const std::string what = lower_case(call[1].substr(0, 64));
  TopicsRequest request{Verb::kList,
                        what.starts_with("shard") ? TopicKind::kShardChannel : TopicKind::kChannel,
                        {},
                        visible_keys(call)};
  size_t words_max = 3;
  if (what == "numsub" || what == "shardnumsub") {
    request.verb = Verb::kCountSubscribers;
    words_max = call.size();
  } else if (what == "numpat") {
    request = {Verb::kCountPatterns, TopicKind::kPattern};
    words_max = 2;
  } else if (what != "channels" && what != "shardchannels") {
    return call.fail("ERR unknown subcommand '" + escaped(call[1], 64) + "'");
  }
  if (call.size() > words_max)
    return call.fail("ERR wrong number of arguments for 'pubsub|" + what + "' command");
  for (size_t i = 2; i < call.size(); ++i) {
    request.words.push_back(pattern_at(call, i));
    if (request.verb == Verb::kCountSubscribers && request.visible &&
        !any_matches(*request.visible, call[i], call.keyspace.work)) {
      return call.fail("NOPERM this user may not use the channel '" + escaped(call[i], 64) + "'");
    }
  }
  const auto* const answer = ask<TextReply>(call, std::move(request));
  if (answer == nullptr) return;
  answer->text.size() > call.keyspace.room ? call.fail(kTooMuch) : call.reply.raw(answer->text);
}

// resp/commands.cc has what COMMAND reports about these commands.
constexpr auto kQuestions = std::to_array<ValueCommand>({
    {{"DBSIZE", 1, "readonly", {}, {}, {}}, count_keys},
    {{"INFO", -1, "readonly", {}, {}, {}}, info},
    {{"KEYS", 2, "readonly", {}, {}, {}}, keys},
    {{"PUBSUB", -2, "readonly", {}, {}, {}}, pubsub},
    {{"RANDOMKEY", 1, "readonly", {}, {}, {}}, random_key},
    {{"SCAN", -2, "readonly", {}, {}, {}}, scan},
});

}  // namespace
}  // namespace questions

const ValueCommand* find_question(std::string_view name) {
  for (const ValueCommand& command : questions::kQuestions) {
    if (equals_word(name, command.name)) return &command;
  }
  return nullptr;
}

}  // namespace torc::node
