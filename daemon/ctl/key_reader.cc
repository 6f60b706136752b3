#include "daemon/ctl/key_reader.h"

#include <algorithm>
#include <utility>

#include "daemon/ctl/collection_type.h"
#include "daemon/ctl/counted.h"

namespace torc::ctl {
namespace {

constexpr long long kNoKey = -2;  // says PEXPIRETIME
// Of one key, which changes each time while it is read.
constexpr int kReadsMax = 100;
constexpr const char* kNotUnderstood = "an answer is not understood";

using KeyState = KeyContent::State;

std::span<redisReply* const> parts_of(const redisReply& reply) {
  return {reply.element, reply.elements};
}

bool is_unknown_command(const Reply& reply) {
  return reply->type == REDIS_REPLY_ERROR && text_of(*reply).starts_with("ERR unknown command");
}

template <typename Predicate>
std::vector<KeyContent*> keys_where(std::vector<KeyContent>& contents, Predicate holds) {
  std::vector<KeyContent*> keys;
  for (KeyContent& content : contents) {
    if (holds(content)) keys.push_back(&content);
  }
  return keys;
}

std::vector<std::string_view> command_to_read(std::string_view key, std::string_view type) {
  if (type == "hash") return {"HGETALL", key};
  if (type == "set") return {"SMEMBERS", key};
  if (type == "zset") return {"ZRANGE", key, "0", "-1", "WITHSCORES"};
  if (type == "list") return {"LRANGE", key, "0", "-1"};
  return {"GET", key};
}

void fail_key(KeyContent& content, std::string_view why) {
  content.state = KeyState::kFailed;
  content.flaw = why;
}

void take_error(std::string_view error, KeyContent& content) {
  if (error.starts_with("WRONGTYPE")) {
    content.state = KeyState::kOtherType;
  } else if (error.starts_with("TOOBIG") && content.type == "list" && !content.is_long_list) {
    content.is_long_list = true;
  } else {
    fail_key(content, error);
  }
}

void take_value(const redisReply& value, const redisReply& expiry, KeyContent& content) {
  if (value.type == REDIS_REPLY_ERROR) return take_error(text_of(value), content);
  if (expiry.type == REDIS_REPLY_ERROR) return take_error(text_of(expiry), content);
  if (expiry.type != REDIS_REPLY_INTEGER) return fail_key(content, kNotUnderstood);
  if (const CollectionType* const type = collection_type_named(content.type)) {
    if (value.type != REDIS_REPLY_ARRAY || value.elements % type->words_per_entry != 0) {
      return fail_key(content, kNotUnderstood);
    }
    // ZRANGE has the score behind its member, and ZADD before it.
    const size_t swap = type->name == "zset" ? 1 : 0;
    for (size_t i = 0; i < value.elements; ++i) {
      content.elements.emplace_back(text_of(*value.element[i ^ swap]));
    }
  } else if (value.type != REDIS_REPLY_NIL) {
    content.elements.emplace_back(text_of(value));
  }
  content.expires_at_ms = expiry.integer;
  const bool is_gone = content.elements.empty() || expiry.integer == kNoKey;
  content.state = is_gone ? KeyState::kGone : KeyState::kFound;
}

}  // namespace

std::expected<std::vector<KeyContent>, std::string> KeyReader::read(
    const std::vector<std::string_view>& keys) {
  // Each is first read as a string, which then needs no TYPE, and no transaction of a daemon.
  std::vector<KeyContent> contents;
  contents.reserve(keys.size());
  for (const std::string_view key : keys) contents.push_back({key});
  const auto is_open = [](const KeyContent& one) { return one.state == KeyState::kChanged; };
  const auto needs_type = [this](const KeyContent& one) {
    return one.state == KeyState::kOtherType && !strings_only_;
  };
  for (int tries = 0; tries < kReadsMax && std::ranges::any_of(contents, is_open); ++tries) {
    Outcome done = read_contents(keys_where(contents, is_open));
    if (done) done = read_types(keys_where(contents, needs_type));
    if (!done) return std::unexpected(done.error());
  }
  for (KeyContent* const open : keys_where(contents, is_open)) fail_key(*open, "it keeps changing");
  const auto may_lack_lifetimes = [this](const KeyContent& one) {
    return may_expire_fields_ && one.state == KeyState::kFound && one.type == "hash";
  };
  const Outcome found = find_field_lifetimes(keys_where(contents, may_lack_lifetimes));
  if (!found) return std::unexpected(found.error());
  return contents;
}

KeyReader::Outcome KeyReader::read_types(const std::vector<KeyContent*>& keys) {
  Commands commands;
  for (const KeyContent* const content : keys) commands.push_back({"TYPE", content->key});
  const auto replies = ask_with_retries(client_, commands);
  if (!replies) return std::unexpected(replies.error());
  for (size_t i = 0; i < keys.size(); ++i) {
    KeyContent& content = *keys[i];
    const std::string type(text_of(*(*replies)[i]));
    if ((*replies)[i]->type == REDIS_REPLY_ERROR) {
      fail_key(content, type);
    } else if (type == "none") {
      content.state = KeyState::kGone;
    } else if (type == "string" || type == "causal" || collection_type_named(type) != nullptr) {
      content = {.key = content.key, .type = type};
    } else {
      fail_key(content, "torc cannot store the type " + type +
                            "; --strings-only accepts that, but exports no collections");
    }
  }
  return {};
}

KeyReader::Outcome KeyReader::read_contents(const std::vector<KeyContent*>& keys) {
  Commands commands;
  std::vector<size_t> starts = {0};  // of each key's commands, and their end
  for (const KeyContent* const content : keys) {
    for (auto& command : commands_for(*content)) commands.push_back(std::move(command));
    starts.push_back(commands.size());
  }
  const auto replies = ask_with_retries(client_, commands);
  if (!replies) return std::unexpected(replies.error());
  if (is_unknown_command(replies->front())) {
    return std::unexpected(std::string(text_of(*replies->front())) +
                           " (an export needs Redis 7 or later)");
  }
  for (size_t i = 0; i < keys.size(); ++i) {
    take(std::span(*replies).subspan(starts[i], starts[i + 1] - starts[i]), *keys[i]);
  }
  return {};
}

KeyReader::Commands KeyReader::commands_for(const KeyContent& content) const {
  const std::string_view key = content.key;
  const std::vector<std::string_view> expiry = {"PEXPIRETIME", key};
  // MULTI is not among the rights of a reader. But Redis runs the commands of one packet without
  // a break, so the content is of one moment with one of these expiries, and both must agree.
  if (server_ == Server::kRedis) return {expiry, command_to_read(key, content.type), expiry};
  if (content.type == "string") return {{"TORC.GET", key, "WITHEXPIRY"}};
  if (content.type == "causal") return {{"TORC.GETV", key}};
  if (!content.is_long_list) {
    return {{"MULTI"}, command_to_read(key, content.type), expiry, {"EXEC"}};
  }
  // An element takes 1 byte or more of the 4 MiB, and 6 or more of the 16 MiB of an answer.
  return {{"WATCH", key}, {"LRANGE", key, "0", "2099999"},
          {"MULTI"},      {"LRANGE", key, "2100000", "-1"},
          expiry,         {"EXEC"}};
}

void KeyReader::take(std::span<const Reply> replies, KeyContent& content) const {
  // The first error, since EXEC only says that a command before it was refused.
  for (const Reply& reply : replies) {
    if (reply->type == REDIS_REPLY_ERROR) return take_error(text_of(*reply), content);
  }
  const redisReply& last = *replies.back();
  content.elements.clear();
  if (server_ == Server::kRedis) {
    if (replies.front()->integer == last.integer) take_value(*replies[1], last, content);
  } else if (content.type == "causal") {
    for (size_t i = 1; i < last.elements; ++i) {  // behind the context
      content.elements.emplace_back(text_of(*last.element[i]));
    }
    content.state = content.elements.empty() ? KeyState::kGone : KeyState::kFound;
  } else if (last.elements == 2) {
    if (content.is_long_list) {
      for (const redisReply* const element : parts_of(*replies[1])) {
        content.elements.emplace_back(text_of(*element));
      }
    }
    take_value(*last.element[0], *last.element[1], content);
  } else if (last.type != REDIS_REPLY_NIL) {  // null: the watched list was written
    fail_key(content, kNotUnderstood);
  }
}

KeyReader::Outcome KeyReader::find_field_lifetimes(const std::vector<KeyContent*>& hashes) {
  std::vector<std::string> counts(hashes.size());
  Commands commands;
  for (size_t i = 0; i < hashes.size(); ++i) {
    const std::vector<std::string>& elements = hashes[i]->elements;
    counts[i] = std::to_string(elements.size() / 2);
    commands.push_back({"HPEXPIRETIME", hashes[i]->key, "FIELDS", counts[i]});
    for (size_t at = 0; at < elements.size(); at += 2) commands.back().emplace_back(elements[at]);
  }
  const auto replies = ask_with_retries(client_, commands);
  if (!replies) return std::unexpected(replies.error());
  for (size_t i = 0; i < hashes.size(); ++i) {
    const redisReply& reply = *(*replies)[i];
    const auto expiring = static_cast<uint64_t>(std::ranges::count_if(
        parts_of(reply), [](const redisReply* time) { return time->integer >= 0; }));
    if (is_unknown_command((*replies)[i])) {
      may_expire_fields_ = false;
    } else if (reply.type == REDIS_REPLY_ERROR) {
      hashes[i]->flaw = "any lifetimes of its fields: " + std::string(text_of(reply));
    } else if (expiring > 0) {
      hashes[i]->flaw =
          "the lifetime of " + counted(expiring, "field") + ", which torc cannot store";
    }
  }
  return {};
}

bool is_unreadable(std::string_view error) {
  return error.starts_with("ERR storage failed");
}

}  // namespace torc::ctl
