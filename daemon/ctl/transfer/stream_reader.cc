#include "daemon/ctl/transfer/stream_reader.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "daemon/ctl/transfer/page_size.h"
#include "daemon/ctl/transfer/pending_cursor.h"
#include "daemon/ctl/transfer/stream_builder.h"
#include "daemon/ctl/transfer/stream_replies.h"

namespace torc::ctl {
namespace {

// Each step returns false if the reading is over: for a failure, or for what `end_` says.
class StreamReader {
 public:
  StreamReader(Dialect& server, const std::string& key, PieceCutter& cutter)
      : server_(server), key_(key), builder_(key, cutter) {}

  std::expected<PagesEnd, std::string> read() {
    read_pages();
    if (failure_) failure_ = builder_.outcome();
    if (!failure_) return std::unexpected(failure_.error());
    return end_;
  }

 private:
  // Each page comes with the marks of the stream, which so fit the last one.
  bool read_pages() {
    PageSize size;
    bool has_read_groups = false;
    for (std::string from = "-";;) {
      const size_t count = size.count();
      const std::string count_text = std::to_string(count);
      std::vector<Reply> replies;
      if (!ask({{"XRANGE", key_, from, "+", "COUNT", count_text},
                {"XINFO", "STREAM", key_},
                WordViews{"PEXPIRETIME", key_}},
               replies)) {
        return false;
      }
      const redisReply& page = *replies.front();
      const redisReply& stream = *replies[1];
      if (size.shrinks_for(page)) continue;
      end_.expires_at_ms = replies.back()->integer;
      if (!are_answers(replies) || !is_known(stream)) return false;
      if (!std::exchange(has_read_groups, true) && word_named(stream, "groups") != "0") {
        if (!read_groups()) return false;
        continue;
      }
      for (const redisReply* const entry : parts_of(page)) add_entry(*entry);
      const StreamMarks marks = marks_of(stream);
      const std::string id =
          page.elements < count ? marks.last_id : word_at(*page.element[page.elements - 1], 0);
      if (id == marks.last_id) {
        builder_.finish(marks);
        return true;
      }
      from = "(" + id;
      size.adapt_to(page);
    }
  }

  void add_entry(const redisReply& entry) {
    Words fields;
    if (entry.elements == 2) {
      for (const redisReply* const word : parts_of(*entry.element[1]))
        fields.emplace_back(text_of(*word));
    }
    builder_.add_entry(word_at(entry, 0), std::move(fields));
  }

  bool read_groups() {
    std::vector<Reply> replies;
    if (!ask({{"XINFO", "GROUPS", key_}}, replies) || !are_answers(replies)) return false;
    return std::ranges::all_of(parts_of(*replies.front()),
                               [this](const redisReply* group) { return read_group(*group); });
  }

  bool read_group(const redisReply& group) {
    const std::string name = word_named(group, "name");
    std::vector<Reply> replies;
    if (!is_known(group) || !ask({{"XINFO", "CONSUMERS", key_, name}}, replies) ||
        !are_answers(replies)) {
      return false;
    }
    builder_.add_group(name, position_of(group));
    for (const redisReply* const consumer : parts_of(*replies.front())) {
      if (!is_known(*consumer)) return false;
      builder_.add_consumer(name, word_named(*consumer, "name"), seen_ms_of(*consumer));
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
      if (!page) {
        end_.error = page.error();
        return false;
      }
      for (const Delivery& delivery : *page) builder_.add_delivery(group, delivery);
      size.adapt_to(*replies.front());
    }
    return true;
  }

  bool ask(const std::vector<WordViews>& commands, std::vector<Reply>& replies) {
    if (!builder_.outcome()) return false;
    auto answered = server_.ask(commands);
    if (answered) {
      replies = *std::move(answered);
    } else {
      failure_ = std::unexpected(answered.error());
    }
    return failure_.has_value();
  }

  bool are_answers(const std::vector<Reply>& replies) {
    const redisReply* const error = first_error(replies);
    if (error == nullptr) return true;
    const std::string_view why = text_of(*error);
    end_.has_changed = why.starts_with("NOGROUP") || why.starts_with("ERR no such key");
    if (!end_.has_changed) end_.error = why;
    return false;
  }

  bool is_known(const redisReply& info) {
    end_.error = flaw_of_info(info);
    return end_.error.empty();
  }

  Dialect& server_;
  const std::string& key_;
  StreamBuilder builder_;
  PagesEnd end_;
  Outcome failure_;  // of the server
};

}  // namespace

std::expected<PagesEnd, std::string> read_stream(Dialect& server, const std::string& key,
                                                 PieceCutter& cutter) {
  return StreamReader(server, key, cutter).read();
}

}  // namespace torc::ctl
