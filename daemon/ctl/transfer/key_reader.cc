#include "daemon/ctl/transfer/key_reader.h"

#include <algorithm>
#include <array>
#include <deque>
#include <format>
#include <utility>

#include "daemon/ctl/command_reader.h"
#include "daemon/ctl/transfer/page_size.h"
#include "daemon/rdb/value_reader.h"
#include "daemon/rdb/writer.h"
#include "storage/types/collection.h"

namespace torc::ctl {
namespace {

constexpr long long kNoKey = -2;  // says PEXPIRETIME
// Of one key, which changes each time while it is read.
constexpr int kReadsMax = 100;
constexpr int kPagedReadsMax = 3;
// The keys of a group are in memory together. A larger collection is read in pages.
constexpr size_t kGroupBytesMax = 8 << 20;
// Of the memory of a string, which is up to twice its length. One that SET can take is read whole,
// so that it comes in the same commands from any server.
constexpr size_t kWholeStringBytesMax = 3 * storage::kValueBytesMax;
// Where the server has not told a size.
constexpr size_t kAssumedKeyBytes = kGroupBytesMax / 16;
constexpr const char* kNotUnderstood = "an answer is not understood";

using KeyState = KeyContent::State;

// How a Redis tells when the elements of a type expire: hashes since 7.4, sets since 8.12.
struct ElementExpiry {
  std::string_view type;
  std::string_view command;
  std::string_view keyword;
  std::string_view noun;
};
constexpr std::array<ElementExpiry, 2> kElementExpiries = {
    {{"hash", "HPEXPIRETIME", "FIELDS", "field"}, {"set", "SPEXPIRETIME", "MEMBERS", "member"}}};

template <typename Predicate>
std::vector<KeyContent*> keys_where(std::span<KeyContent> contents, Predicate holds) {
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
  } else if (error.starts_with("TOOBIG") &&
             (content.type == "string" || collection_type_named(content.type) != nullptr)) {
    content.state = KeyState::kPaged;
  } else {
    fail_key(content, error);
  }
}

// False if they are no whole entries.
bool take_elements(const redisReply& array, const CollectionType& type, Words& elements) {
  if (array.type != REDIS_REPLY_ARRAY || array.elements % type.words_per_entry != 0) return false;
  // ZRANGE and ZSCAN have the score behind its member, and ZADD before it.
  const size_t swap = type.name == "zset" ? 1 : 0;
  for (size_t i = 0; i < array.elements; ++i)
    elements.emplace_back(text_of(*array.element[i ^ swap]));
  return true;
}

// Of what DUMP has answered for a hash. False if it has another type.
bool take_fields(std::string_view dumped, KeyContent& content) {
  const std::optional<rdb::Payload> payload = rdb::open_payload(dumped);
  if (!payload) return false;
  rdb::Input input(payload->value, [](size_t) { return true; });
  input.version = payload->version;
  const auto code = rdb::code_in(input.fixed<uint8_t>(), input.version);
  if (rdb::type_of(code) != rdb::ValueType::kHash) return false;
  const auto add = [&content](const rdb::Element& field) {
    content.elements.emplace_back(field.name);
    content.elements.emplace_back(field.value);
    content.expiries.push_back(field.expiry_ms);
  };
  rdb::StreamWriter unused;
  return rdb::read_value(input, code, add, unused).empty() && !input.failed();
}

// REQUIRES: neither answer is an error.
void take_value(const redisReply& value, const redisReply& expiry, KeyContent& content) {
  if (expiry.type != REDIS_REPLY_INTEGER) return fail_key(content, kNotUnderstood);
  if (content.type == "hash" && value.type != REDIS_REPLY_ARRAY) {
    content.state = KeyState::kOtherType;
    if (value.type != REDIS_REPLY_NIL && !take_fields(text_of(value), content)) return;
  } else if (const CollectionType* const type = collection_type_named(content.type)) {
    if (!take_elements(value, *type, content.elements)) return fail_key(content, kNotUnderstood);
  } else if (value.type != REDIS_REPLY_NIL) {
    content.elements.emplace_back(text_of(value));
  }
  content.expires_at_ms = expiry.integer;
  const bool is_gone = content.elements.empty() || expiry.integer == kNoKey;
  content.state = is_gone ? KeyState::kGone : KeyState::kFound;
}

void take_type(const redisReply& reply, bool strings_only, KeyContent& content) {
  const std::string type(text_of(reply));
  content = {.key = content.key, .type = type, .bytes = content.bytes};
  const bool is_collection = collection_type_named(type) != nullptr;
  if (reply.type == REDIS_REPLY_ERROR) {
    fail_key(content, type);
  } else if (type == "none") {
    content.state = KeyState::kGone;
  } else if (strings_only && type != "string") {
    content.state = KeyState::kOtherType;
  } else if (type == "stream" || (is_collection && content.bytes > kGroupBytesMax) ||
             (type == "string" && content.bytes > kWholeStringBytesMax)) {
    content.state = KeyState::kPaged;
  } else if (type != "string" && type != "causal" && !is_collection) {
    fail_key(content, "torc cannot store the type " + type);
  }
}

// An element that is gone since it was read may have had a lifetime, and must not be copied. A key
// that was read as of one moment is read again for that.
void take_expiries(std::span<redisReply* const> times, KeyContent& content) {
  const size_t step = content.elements.size() / times.size();
  for (const redisReply* const time : times) {
    if (step == 2 && time->integer != kNoKey)
      content.expiries.push_back(time->integer < 0 ? 0 : std::max(time->integer, 1LL));
  }
  const auto is_gone = [](const redisReply* time) { return time->integer == kNoKey; };
  if (std::ranges::none_of(times, is_gone)) return;
  Words kept;
  for (size_t i = 0; i < content.elements.size(); ++i) {
    if (!is_gone(times[i / step])) kept.push_back(std::move(content.elements[i]));
  }
  content.elements = std::move(kept);
  content.state = KeyState::kPaged;
}

// `at` is a cursor, or the index in a list.
Words command_for_page(const KeyContent& content, const std::string& at, size_t count) {
  const std::string key(content.key);
  if (content.type == "list")
    return {"LRANGE", key, at, std::to_string(std::stoull(at) + count - 1)};
  const char* const scan = content.type == "hash"  ? "HSCAN"
                           : content.type == "set" ? "SSCAN"
                                                   : "ZSCAN";
  return {scan, key, at, "COUNT", std::to_string(count)};
}

// Takes the elements of an answer to command_for_page(), and returns the next `at`: "0" at the end,
// and empty if the answer is not understood.
std::string take_page(const redisReply& page, const std::string& at, size_t count,
                      KeyContent& content) {
  const CollectionType& type = *collection_type_named(content.type);
  content.elements.clear();
  content.expiries.clear();
  if (type.name == "list") {
    if (!take_elements(page, type, content.elements)) return {};
    return page.elements < count ? "0" : std::to_string(std::stoull(at) + count);
  }
  if (page.elements != 2 || !take_elements(*page.element[1], type, content.elements)) return {};
  return std::string(text_of(*page.element[0]));
}

}  // namespace

Outcome KeyReader::read(const WordViews& keys, const KeySink& sink) {
  std::vector<KeyContent> contents;
  contents.reserve(keys.size());
  for (const std::string_view key : keys) contents.push_back({key});
  // Of a daemon each is first read as a string, which then needs no TYPE, and no transaction.
  if (server_ == Server::kRedis) {
    const auto any = [](const KeyContent&) { return true; };
    if (Outcome typed = read_types(keys_where(contents, any)); !typed) return typed;
  }
  size_t begin = 0;
  size_t bytes = 0;
  for (size_t i = 0; i < contents.size(); ++i) {
    const KeyContent& content = contents[i];
    if (content.state == KeyState::kChanged)
      bytes += content.bytes > 0 ? content.bytes : assumed_bytes_.value_or(kAssumedKeyBytes);
    if (bytes < kGroupBytesMax && i + 1 < contents.size()) continue;
    if (Outcome done = read_group(std::span(contents).subspan(begin, i + 1 - begin), sink); !done)
      return done;
    begin = i + 1;
    bytes = 0;
  }
  return {};
}

Outcome KeyReader::read_group(std::span<KeyContent> contents, const KeySink& sink) {
  const auto is_open = [](const KeyContent& one) { return one.state == KeyState::kChanged; };
  const auto needs_type = [this](const KeyContent& one) {
    return one.state == KeyState::kOtherType && !strings_only_;
  };
  for (int tries = 0; tries < kReadsMax && std::ranges::any_of(contents, is_open); ++tries) {
    Outcome done = read_contents(keys_where(contents, is_open));
    if (done) done = read_types(keys_where(contents, needs_type));
    if (!done) return done;
  }
  for (KeyContent* const open : keys_where(contents, is_open)) fail_key(*open, kKeepsChanging);
  const auto is_found = [this](const KeyContent& one) {
    return one.state == KeyState::kFound && server_ == Server::kRedis;
  };
  if (Outcome checked = check_elements(keys_where(contents, is_found)); !checked) return checked;
  size_t largest = 0;
  for (const KeyContent& content : contents) {
    size_t bytes = content.state == KeyState::kPaged ? kAssumedKeyBytes : 0;
    for (const std::string& element : content.elements) bytes += element.size();
    largest = std::max(largest, bytes);
  }
  assumed_bytes_ = std::clamp(4 * largest, kAssumedKeyBytes / 16, kAssumedKeyBytes);
  for (KeyContent& content : contents) {
    if (Outcome given = give(content, sink); !given) return given;
  }
  return {};
}

KeyPiece KeyReader::head_of(const KeyContent& content) const {
  return {.database = client_.database(), .key = std::string(content.key), .type = content.type};
}

std::expected<std::optional<long long>, std::string> KeyReader::expiry_of(long long at_ms) {
  if (at_ms < 0) return std::nullopt;
  if (server_ == Server::kRedis) return at_ms;
  const auto by_clocks = lead_.taken_from(at_ms);
  if (!by_clocks) return std::unexpected(by_clocks.error());
  return *by_clocks;
}

Outcome KeyReader::take_lead_from_fields(KeyContent& content) {
  for (uint64_t& expiry_ms : content.expiries) {
    if (expiry_ms == 0) continue;
    const auto at_ms = expiry_of(static_cast<long long>(expiry_ms));
    if (!at_ms) return std::unexpected(at_ms.error());
    expiry_ms = static_cast<uint64_t>(**at_ms);
  }
  return {};
}

Outcome KeyReader::give(KeyContent& content, const KeySink& sink) {
  const bool is_there = content.state == KeyState::kFound || content.state == KeyState::kPaged;
  if (is_there && is_staging_key(content.key)) fail_key(content, kIsStagingKey);
  if (content.state == KeyState::kPaged) {
    if (Outcome given = give_paged(content, sink); !given || content.state == KeyState::kPaged)
      return given;
  }
  KeyPiece head = head_of(content);
  if (content.state == KeyState::kOtherType) {
    ++left_out_;
    return {};
  }
  if (content.state == KeyState::kFound) {
    const auto at_ms = expiry_of(content.expires_at_ms);
    if (!at_ms) return std::unexpected(at_ms.error());
    if (Outcome taken = take_lead_from_fields(content); !taken) return taken;
    return give_key(std::move(head), std::move(content.elements), *at_ms, sink, content.expiries);
  }
  head.is_abandoned = content.state == KeyState::kFailed;
  head.type = head.is_abandoned ? "" : "none";
  if (head.is_abandoned) head.flaw = content.flaw;
  return sink(std::move(head));
}

Outcome KeyReader::give_paged(KeyContent& content, const KeySink& sink) {
  const std::string key(content.key);
  for (int tries = 0; tries < kPagedReadsMax; ++tries) {
    KeyPiece head = head_of(content);
    head.is_in_parts = content.type == "string";
    PieceCutter cutter(std::move(head), sink);
    const auto end = content.type == "stream"   ? read_stream(dialect_, key, cutter)
                     : content.type == "string" ? read_string(key, cutter)
                     : content.type == "list"   ? read_list(content, cutter)
                                                : read_pages(content, cutter);
    if (!end) return std::unexpected(end.error());
    if (end->error.empty() && !end->has_changed && end->expires_at_ms != kNoKey) {
      const auto at_ms = expiry_of(end->expires_at_ms);
      if (!at_ms) return std::unexpected(at_ms.error());
      return cutter.finish(*at_ms);
    }
    if (Outcome abandoned = cutter.abandon(); !abandoned) return abandoned;
    if (!end->error.empty()) {
      fail_key(content,
               end->error.starts_with("WRONGTYPE") ? kKeepsChanging : std::string_view(end->error));
      return {};
    }
    if (end->expires_at_ms == kNoKey) {
      content.state = KeyState::kGone;
      return {};
    }
  }
  fail_key(content, kKeepsChanging);
  return {};
}

// Up to the length that it has at first. BITPOS passes its zeros.
std::expected<PagesEnd, std::string> KeyReader::read_string(std::string_view key,
                                                            PieceCutter& cutter) {
  std::optional<size_t> size;
  for (size_t at = 0;;) {
    const std::string first = std::to_string(at);
    const std::string last = std::to_string(at + kPieceBytesMax - 1);
    const std::string behind = std::to_string(at + kPieceBytesMax);
    const auto replies =
        dialect_.ask({WordViews{"STRLEN", key}, WordViews{"GETRANGE", key, first, last},
                      WordViews{"BITPOS", key, "1", behind}, WordViews{"PEXPIRETIME", key}});
    if (!replies) return std::unexpected(replies.error());
    if (const redisReply* const error = first_error(*replies))
      return PagesEnd{.error = std::string(text_of(*error))};
    const auto length = static_cast<size_t>((*replies)[0]->integer);
    size = size.value_or(length);
    const std::string_view bytes = text_of(*(*replies)[1]).substr(0, *size - at);
    const long long next_bit = (*replies)[2]->integer;
    PagesEnd end{.expires_at_ms = replies->back()->integer,
                 .has_changed = length == 0 || length < *size ||
                                bytes.size() < std::min(kPieceBytesMax, *size - at)};
    if (end.has_changed) return end;
    Outcome done = cutter.add_bytes(at, bytes);
    at = next_bit < 0 ? *size : std::max(static_cast<size_t>(next_bit) / 8, at + kPieceBytesMax);
    if (done && at >= *size) done = cutter.end_string(*size);
    if (!done) return std::unexpected(done.error());
    if (at >= *size) return end;
  }
}

// A write may shift the elements between two pages. WATCH tells of it; for a user who may not
// watch, the length does.
std::expected<PagesEnd, std::string> KeyReader::read_list(KeyContent& content,
                                                          PieceCutter& cutter) {
  const WordViews length = {"LLEN", content.key};
  const auto before = ask_with_retries(client_, {WordViews{"WATCH", content.key}, length});
  if (!before) return std::unexpected(before.error());
  auto end = read_pages(content, cutter);
  if (!end) return end;
  const auto after =
      ask_with_retries(client_, {WordViews{"MULTI"}, length, WordViews{"EXEC"}, length});
  if (!after) return std::unexpected(after.error());
  end->has_changed |=
      (*after)[2]->type == REDIS_REPLY_NIL || after->back()->integer != before->back()->integer;
  return end;
}

std::expected<PagesEnd, std::string> KeyReader::read_pages(KeyContent& content,
                                                           PieceCutter& cutter) {
  PageSize size;
  bool is_empty = true;
  for (std::string at = "0";;) {
    const Words command = command_for_page(content, at, size.count());
    const auto replies = dialect_.ask(
        {WordViews(command.begin(), command.end()), WordViews{"PEXPIRETIME", content.key}});
    if (!replies) return std::unexpected(replies.error());
    const redisReply& page = *replies->front();
    if (size.shrinks_for(page)) continue;
    if (const redisReply* const error = first_error(*replies))
      return PagesEnd{.error = std::string(text_of(*error))};
    at = take_page(page, at, size.count(), content);
    if (at.empty()) return PagesEnd{.error = kNotUnderstood};
    Outcome done = check_elements({&content});
    if (content.state == KeyState::kFailed) return PagesEnd{.error = content.flaw};
    is_empty = is_empty && content.elements.empty();
    if (done) done = take_lead_from_fields(content);
    if (done) done = cutter.add_elements(content.elements, content.expiries);
    if (!done) return std::unexpected(done.error());
    if (at == "0")
      return PagesEnd{.expires_at_ms = replies->back()->integer, .has_changed = is_empty};
    size.adapt_to(page);
  }
}

Outcome KeyReader::read_types(const std::vector<KeyContent*>& keys) {
  Commands commands;
  for (const KeyContent* const content : keys) {
    commands.push_back({"TYPE", content->key});
    commands.push_back({"MEMORY", "USAGE", content->key, "SAMPLES", "1000"});
  }
  const auto replies = ask_with_retries(client_, commands);
  if (!replies) return std::unexpected(replies.error());
  auto next = replies->begin();
  for (KeyContent* const content : keys) {
    const redisReply& type = **next++;
    content->bytes = static_cast<size_t>((*next++)->integer);
    take_type(type, strings_only_, *content);
  }
  return {};
}

Outcome KeyReader::read_contents(const std::vector<KeyContent*>& keys) {
  Commands commands;
  std::vector<size_t> starts = {0};  // of each key's commands, and their end
  for (const KeyContent* const content : keys) {
    for (auto& command : commands_for(*content)) commands.push_back(std::move(command));
    starts.push_back(commands.size());
  }
  const auto replies = dialect_.ask(commands);
  if (!replies) return std::unexpected(replies.error());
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
  if (content.type == "causal") return {WordViews{"TORC.GETV", key}, expiry};
  // A payload has the lifetimes of the fields, too.
  if (content.type == "hash") return {{"MULTI"}, WordViews{"DUMP", key}, expiry, {"EXEC"}};
  return {{"MULTI"}, command_to_read(key, content.type), expiry, {"EXEC"}};
}

void KeyReader::take(std::span<const Reply> replies, KeyContent& content) const {
  // The first error, since EXEC only says that a command before it was refused.
  if (const redisReply* const error = first_error(replies))
    return take_error(text_of(*error), content);
  const redisReply& last = *replies.back();
  content.elements.clear();
  content.expiries.clear();
  if (server_ == Server::kRedis) {
    if (replies.front()->integer == last.integer) take_value(*replies[1], last, content);
  } else if (content.type == "causal") {
    for (size_t i = 1; i < replies[0]->elements; ++i) {  // behind the context
      content.elements.emplace_back(text_of(*replies[0]->element[i]));
    }
    content.expires_at_ms = last.integer;
    content.state = content.elements.empty() ? KeyState::kGone : KeyState::kFound;
  } else if (last.elements == 2) {
    take_value(*last.element[0], *last.element[1], content);
  } else {
    fail_key(content, kNotUnderstood);
  }
}

Outcome KeyReader::check_elements(const std::vector<KeyContent*>& keys) {
  constexpr size_t kFirstName = 4;
  std::vector<std::pair<KeyContent*, const ElementExpiry*>> asked;
  std::deque<std::string> counts;
  Commands commands;
  for (KeyContent* const content : keys) {
    const auto* const how =
        std::ranges::find(kElementExpiries, content->type, &ElementExpiry::type);
    const Words& elements = content->elements;
    if (how == kElementExpiries.end() || dialect_.lacks(how->command) || elements.empty()) continue;
    if (server_ == Server::kTorc && how->type != "hash") continue;
    const size_t step = collection_type_named(how->type)->words_per_entry;
    asked.emplace_back(content, how);
    commands.push_back({how->command, content->key, how->keyword,
                        counts.emplace_back(std::to_string(elements.size() / step))});
    for (size_t at = 0; at < elements.size(); at += step)
      commands.back().emplace_back(elements[at]);
  }
  const auto replies = dialect_.ask(commands);
  if (!replies) return std::unexpected(replies.error());
  for (size_t i = 0; i < asked.size(); ++i) {
    const auto [content, how] = asked[i];
    const redisReply& reply = *(*replies)[i];
    if (dialect_.lacks(how->command)) continue;
    const auto times = parts_of(reply);
    const auto expiring =
        std::ranges::find_if(times, [](const redisReply* time) { return time->integer >= 0; });
    if (text_of(reply).starts_with("WRONGTYPE")) {
      fail_key(*content, kKeepsChanging);
    } else if (reply.type == REDIS_REPLY_ERROR || kFirstName + times.size() != commands[i].size()) {
      fail_key(*content, std::format("the lifetimes of its {}s are unknown: {}", how->noun,
                                     reply.len > 0 ? text_of(reply) : kNotUnderstood));
    } else if (expiring != times.end() && how->type != "hash") {
      const std::string_view name =
          commands[i][kFirstName + static_cast<size_t>(expiring - times.begin())];
      fail_key(*content, std::format("torc cannot store the lifetime of its {} {}", how->noun,
                                     quoted_word(name)));
    } else {
      take_expiries(times, *content);
    }
  }
  return {};
}

bool is_unreadable(std::string_view error) {
  return error.starts_with("ERR storage failed");
}

}  // namespace torc::ctl
