#include "daemon/ctl/key_reader.h"

#include <utility>

#include "daemon/ctl/command_reader.h"

namespace torc::ctl {
namespace {

constexpr long long kNoKey = -2;  // says PEXPIRETIME
// Of one key, whose type changes each time between TYPE and the read.
constexpr int kTypeTriesMax = 100;
constexpr const char* kNotUnderstood = "an answer is not understood";

using KeyState = KeyContent::State;
using ReadResult = std::expected<KeyContent, std::string>;

// The answers for the content and the expiry of a key. Either can be an error.
struct Read {
  Reply both;  // or one error

  const redisReply& part(size_t i) const {
    return both->type == REDIS_REPLY_ARRAY && both->elements == 2 ? *both->element[i] : *both;
  }
};

// Of replies to MULTI, two commands and EXEC, again and again: those to EXEC.
std::expected<std::vector<Read>, std::string> reads_of_transactions(std::vector<Reply> replies) {
  constexpr size_t kEach = 4;
  std::vector<Read> reads;
  for (size_t i = 0; i < replies.size(); ++i) {
    if (i % kEach == kEach - 1) {
      reads.push_back({std::move(replies[i])});
    } else if (replies[i]->type == REDIS_REPLY_ERROR) {
      // EXEC only says that a command before it was refused.
      const std::string error(text_of(*replies[i]));
      const bool is_old = error.starts_with("ERR unknown command");
      return std::unexpected(error + (is_old ? " (an export needs Redis 7 or later)" : ""));
    }
  }
  return reads;
}

std::expected<std::vector<Read>, std::string> ask_for_strings(
    Client& client, const std::vector<std::string_view>& keys, Server& server) {
  std::vector<std::vector<std::string_view>> commands;
  for (const std::string_view key : keys) {
    if (server == Server::kTorc) {
      commands.push_back({"TORC.GET", key, "WITHEXPIRY"});
    } else {
      commands.insert(commands.end(), {{"MULTI"}, {"GET", key}, {"PEXPIRETIME", key}, {"EXEC"}});
    }
  }
  auto replies = ask_with_retries(client, commands);
  if (!replies) return std::unexpected(replies.error());
  if (server == Server::kRedis) return reads_of_transactions(*std::move(replies));
  if (replies->front()->type == REDIS_REPLY_ERROR &&
      text_of(*replies->front()).starts_with("ERR unknown command")) {
    server = Server::kRedis;
    return ask_for_strings(client, keys, server);
  }
  std::vector<Read> reads;
  for (Reply& reply : *replies) reads.push_back({std::move(reply)});
  return reads;
}

ReadResult content_of_error(std::string_view error) {
  if (error.starts_with("WRONGTYPE")) return KeyContent{KeyState::kOtherType};
  if (is_unreadable(error)) return KeyContent{KeyState::kUnreadable};
  return std::unexpected(std::string(error));
}

// `type`: what the key was read as; null for a string.
ReadResult content_of(const Read& read, const CollectionType* type) {
  const redisReply& value = read.part(0);
  const redisReply& expiry = read.part(1);
  if (value.type == REDIS_REPLY_NIL) return KeyContent{KeyState::kGone};
  if (value.type == REDIS_REPLY_ERROR) return content_of_error(text_of(value));
  if (expiry.type == REDIS_REPLY_ERROR) return content_of_error(text_of(expiry));
  if (expiry.type != REDIS_REPLY_INTEGER) return std::unexpected(kNotUnderstood);
  if (expiry.integer == kNoKey) return KeyContent{KeyState::kGone};
  KeyContent content{KeyState::kFound, type, {}, expiry.integer};
  if (type == nullptr) {
    content.elements.emplace_back(text_of(value));
    return content;
  }
  if (value.type != REDIS_REPLY_ARRAY || value.elements % type->words_per_entry != 0) {
    return std::unexpected(kNotUnderstood);
  }
  if (value.elements == 0) return KeyContent{KeyState::kGone};
  // ZRANGE has the score behind its member, and ZADD before it.
  const size_t swap = type->name == "zset" ? 1 : 0;
  content.elements.reserve(value.elements);
  for (size_t i = 0; i < value.elements; ++i) {
    content.elements.emplace_back(text_of(*value.element[i ^ swap]));
  }
  return content;
}

std::vector<std::string_view> command_to_read(std::string_view key, std::string_view type) {
  if (type == "hash") return {"HGETALL", key};
  if (type == "set") return {"SMEMBERS", key};
  if (type == "zset") return {"ZRANGE", key, "0", "-1", "WITHSCORES"};
  if (type == "list") return {"LRANGE", key, "0", "-1"};
  return {"GET", key};
}

// A key that is still to be read, and the place for its content.
struct OpenKey {
  std::string_view key;
  KeyContent* content;
};

// Asks for the type of each key, and reads it as that. Returns those whose type changed in between.
std::expected<std::vector<OpenKey>, std::string> read_by_type(Client& client,
                                                              const std::vector<OpenKey>& keys) {
  std::vector<std::vector<std::string_view>> commands;
  commands.reserve(keys.size());
  for (const OpenKey& open : keys) commands.push_back({"TYPE", open.key});
  const auto types = ask_with_retries(client, commands);
  if (!types) return std::unexpected(types.error());

  commands.clear();
  std::vector<std::pair<OpenKey, const CollectionType*>> asked;
  for (size_t i = 0; i < keys.size(); ++i) {
    const auto [key, content] = keys[i];
    const std::string_view name = text_of(*(*types)[i]);
    const CollectionType* const type = collection_type_named(name);
    if ((*types)[i]->type == REDIS_REPLY_ERROR) {
      if (!is_unreadable(name)) return std::unexpected(std::string(name));
      content->state = KeyState::kUnreadable;
    } else if (type == nullptr && name != "string") {
      content->state = name == "none" ? KeyState::kGone : KeyState::kOtherType;
    } else {
      commands.insert(commands.end(),
                      {{"MULTI"}, command_to_read(key, name), {"PEXPIRETIME", key}, {"EXEC"}});
      asked.emplace_back(keys[i], type);
    }
  }
  auto replies = ask_with_retries(client, commands);
  if (!replies) return std::unexpected(replies.error());
  const auto reads = reads_of_transactions(*std::move(replies));
  if (!reads) return std::unexpected(reads.error());

  std::vector<OpenKey> changed;
  for (size_t i = 0; i < asked.size(); ++i) {
    const auto& [open, type] = asked[i];
    auto content = content_of((*reads)[i], type);
    if (!content) return std::unexpected("key " + quoted_word(open.key) + ": " + content.error());
    *open.content = *std::move(content);
    if (open.content->state == KeyState::kOtherType) changed.push_back(open);
  }
  return changed;
}

}  // namespace

std::expected<std::vector<KeyContent>, std::string> read_keys(
    Client& client, const std::vector<std::string_view>& keys, bool strings_only, Server& server) {
  // Strings first, so that they need no TYPE, and no transaction of a daemon.
  const auto reads = ask_for_strings(client, keys, server);
  if (!reads) return std::unexpected(reads.error());
  std::vector<KeyContent> contents(keys.size());
  std::vector<OpenKey> open;
  for (size_t i = 0; i < keys.size(); ++i) {
    auto content = content_of((*reads)[i], nullptr);
    if (!content) return std::unexpected(content.error());
    contents[i] = *std::move(content);
    if (contents[i].state == KeyState::kOtherType) open.push_back({keys[i], &contents[i]});
  }
  if (strings_only) return contents;
  for (int tries = 0; !open.empty(); ++tries) {
    if (tries == kTypeTriesMax) {
      return std::unexpected("key " + quoted_word(open.front().key) + " keeps changing its type");
    }
    auto changed = read_by_type(client, open);
    if (!changed) return std::unexpected(changed.error());
    open = *std::move(changed);
  }
  return contents;
}

bool is_unreadable(std::string_view error) {
  return error.starts_with("ERR storage failed");
}

}  // namespace torc::ctl
