#include "daemon/ctl/transfer/stream_reader.h"

#include <chrono>
#include <utility>
#include <vector>

#include "daemon/ctl/transfer/page_size.h"
#include "daemon/ctl/transfer/pending_cursor.h"

namespace torc::ctl {

std::string word_at(const redisReply& array, size_t index) {
  if (index >= array.elements) return {};
  const redisReply& part = *array.element[index];
  return part.type == REDIS_REPLY_INTEGER ? std::to_string(part.integer)
                                          : std::string(text_of(part));
}

std::string word_named(const redisReply& pairs, std::string_view name) {
  for (size_t i = 0; i < pairs.elements; i += 2) {
    if (text_of(*pairs.element[i]) == name) return word_at(pairs, i + 1);
  }
  return {};
}

Words joined(Words first, const Words& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

namespace {

void add_option(Words& command, const char* name, std::string value) {
  if (!value.empty()) command.insert(command.end(), {name, std::move(value)});
}

// Each step returns false if the reading is over: for `failure_`, or for what `end_` says.
class StreamReader {
 public:
  StreamReader(Client& client, const std::string& key, PieceCutter& cutter)
      : client_(client), key_(key), cutter_(cutter) {}

  std::expected<PagesEnd, std::string> read() {
    std::vector<Reply> last;
    if (read_entries(last) && add_last_id(*last[1])) {
      for (const redisReply* const group : parts_of(*last[2])) {
        if (!read_group(*group)) break;
      }
    }
    if (!failure_) return std::unexpected(failure_.error());
    return end_;
  }

 private:
  // The last page comes with the state of the stream and of its groups, which so fit its entries.
  bool read_entries(std::vector<Reply>& replies) {
    PageSize size;
    for (std::string from = "-";;) {
      const size_t count = size.count();
      const std::string count_text = std::to_string(count);
      if (!ask({{"XRANGE", key_, from, "+", "COUNT", count_text},
                {"XINFO", "STREAM", key_},
                {"XINFO", "GROUPS", key_},
                WordViews{"PEXPIRETIME", key_}},
               replies)) {
        return false;
      }
      const redisReply& page = *replies.front();
      if (size.shrinks_for(page)) continue;
      end_.expires_at_ms = replies.back()->integer;
      if (!are_answers(replies)) return false;
      for (const redisReply* const entry : parts_of(page)) {
        if (!add_entry(*entry)) return false;
      }
      if (page.elements < count) return true;
      const std::string id = word_at(*page.element[page.elements - 1], 0);
      if (id == word_named(*replies[1], "last-generated-id")) return true;
      from = "(" + id;
      size.adapt_to(page);
    }
  }

  bool add_entry(const redisReply& entry) {
    Words command = {"XADD", key_, word_at(entry, 0)};
    if (entry.elements == 2) {
      for (const redisReply* const word : parts_of(*entry.element[1]))
        command.emplace_back(text_of(*word));
    }
    has_entries_ = true;
    return add(std::move(command));
  }

  bool add_last_id(const redisReply& stream) {
    // As Redis makes an empty stream in its own log.
    if (!has_entries_ && !add({"XADD", key_, "MAXLEN", "0", "0-1", "x", "y"})) return false;
    return add(joined({"XSETID", key_}, last_id_words(stream)));
  }

  bool read_group(const redisReply& group) {
    const std::string name = word_named(group, "name");
    Words command = joined({"XGROUP", "CREATE", key_, name}, position_words(group));
    std::vector<Reply> replies;
    if (!add(std::move(command)) || !ask({{"XINFO", "CONSUMERS", key_, name}}, replies) ||
        !are_answers(replies)) {
      return false;
    }
    for (const redisReply* const consumer : parts_of(*replies.front())) {
      if (!add({"XGROUP", "CREATECONSUMER", key_, name, word_named(*consumer, "name")}))
        return false;
    }
    return word_named(group, "pending") == "0" || read_pending(name);
  }

  bool read_pending(const std::string& group) {
    PageSize size;
    for (PendingCursor cursor; !cursor.is_at_end();) {
      std::vector<Reply> replies;
      if (!ask({cursor.question(key_, group, size.count())}, replies) || !are_answers(replies))
        return false;
      const auto page = cursor.take(*replies.front());
      if (!page) end_.error = page.error();
      if (!page || !add_pending(group, *page, size)) return false;
    }
    return true;
  }

  bool add_pending(const std::string& group, const std::vector<PendingEntry>& page,
                   PageSize& size) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const long long now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
    std::vector<WordViews> questions;
    questions.reserve(page.size());
    for (const PendingEntry& entry : page)
      questions.push_back({"XRANGE", key_, entry.id, entry.id});
    std::vector<Reply> messages;
    if (!ask(questions, messages) || !are_answers(messages)) return false;
    std::vector<redisReply*> parts;
    for (size_t i = 0; i < page.size(); ++i) {
      parts.push_back(messages[i].get());
      const PendingEntry& entry = page[i];
      if (messages[i]->elements > 0 &&
          !add({"XCLAIM", key_, group, entry.consumer, "0", entry.id, "TIME",
                std::to_string(now_ms - entry.idle_ms), "RETRYCOUNT",
                std::to_string(entry.deliveries), "FORCE", "JUSTID"})) {
        return false;
      }
    }
    // It is the messages that take the memory.
    redisReply all{};
    all.element = parts.data();
    all.elements = parts.size();
    size.adapt_to(all);
    return true;
  }

  bool ask(const std::vector<WordViews>& commands, std::vector<Reply>& replies) {
    auto answered = ask_with_retries(client_, commands);
    if (answered) {
      replies = *std::move(answered);
    } else {
      failure_ = std::unexpected(answered.error());
    }
    return failure_.has_value();
  }

  bool are_answers(const std::vector<Reply>& replies) {
    for (const Reply& reply : replies) {
      if (reply->type != REDIS_REPLY_ERROR) continue;
      const std::string_view error = text_of(*reply);
      end_.has_changed = error.starts_with("NOGROUP") || error.starts_with("ERR no such key");
      if (!end_.has_changed) end_.error = error;
      return false;
    }
    return true;
  }

  bool add(Words command) {
    failure_ = cutter_.add_command(std::move(command));
    return failure_.has_value();
  }

  Client& client_;
  const std::string& key_;
  PieceCutter& cutter_;
  bool has_entries_ = false;
  PagesEnd end_;
  Outcome failure_;
};

}  // namespace

Words last_id_words(const redisReply& stream) {
  Words words = {word_named(stream, "last-generated-id")};
  add_option(words, "ENTRIESADDED", word_named(stream, "entries-added"));
  add_option(words, "MAXDELETEDID", word_named(stream, "max-deleted-entry-id"));
  return words;
}

Words position_words(const redisReply& group) {
  Words words = {word_named(group, "last-delivered-id")};
  add_option(words, "ENTRIESREAD", word_named(group, "entries-read"));
  return words;
}

std::expected<PagesEnd, std::string> read_stream(Client& client, const std::string& key,
                                                 PieceCutter& cutter) {
  return StreamReader(client, key, cutter).read();
}

}  // namespace torc::ctl
