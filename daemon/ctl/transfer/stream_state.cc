#include "daemon/ctl/transfer/stream_state.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "daemon/ctl/transfer/pending_cursor.h"
#include "daemon/ctl/transfer/stream_replies.h"

namespace torc::ctl {
namespace {

constexpr size_t kPendingPerPage = 5000;
constexpr uint64_t kToleranceMs = 1000;

// A group that is still being read.
struct GroupCursor {
  std::string_view key;
  std::string_view name;
  StreamState* stream;
  StreamState::Group* group;
  PendingCursor pending{};
};

bool is_answer_for(const redisReply& reply, StreamState& stream) {
  if (reply.type == REDIS_REPLY_ERROR && stream.error.empty()) stream.error = text_of(reply);
  return stream.error.empty();
}

void check_info(const redisReply& info, StreamState& stream) {
  if (stream.error.empty()) stream.error = flaw_of_info(info);
}

Outcome read_consumers(Client& client, const std::vector<GroupCursor>& cursors) {
  std::vector<WordViews> questions;
  questions.reserve(cursors.size());
  for (const GroupCursor& cursor : cursors)
    questions.push_back({"XINFO", "CONSUMERS", cursor.key, cursor.name});
  const auto replies = ask_with_retries(client, questions);
  if (!replies) return std::unexpected(replies.error());
  for (size_t i = 0; i < cursors.size(); ++i) {
    if (!is_answer_for(*(*replies)[i], *cursors[i].stream)) continue;
    for (const redisReply* const consumer : parts_of(*(*replies)[i])) {
      check_info(*consumer, *cursors[i].stream);
      cursors[i].group->seen_ms[word_named(*consumer, "name")] = seen_ms_of(*consumer);
    }
  }
  return {};
}

// A page of each. Leaves the cursors that have more.
Outcome read_pending_pages(Client& client, std::vector<GroupCursor>& cursors) {
  std::vector<WordViews> questions;
  questions.reserve(cursors.size());
  for (GroupCursor& cursor : cursors)
    questions.push_back(cursor.pending.question(cursor.key, cursor.name, kPendingPerPage));
  const auto replies = ask_with_retries(client, questions);
  if (!replies) return std::unexpected(replies.error());
  std::vector<GroupCursor> open;
  for (size_t i = 0; i < cursors.size(); ++i) {
    const redisReply& page = *(*replies)[i];
    if (!is_answer_for(page, *cursors[i].stream)) continue;
    const auto entries = cursors[i].pending.take(page);
    if (!entries) return std::unexpected(entries.error());
    for (const Delivery& entry : *entries) {
      cursors[i].group->pending[entry.id] = entry;
      cursors[i].group->seen_ms.try_emplace(entry.consumer, entry.at_ms);
    }
    if (!cursors[i].pending.is_at_end()) open.push_back(std::move(cursors[i]));
  }
  cursors = std::move(open);
  return {};
}

bool is_same_time(uint64_t one_ms, uint64_t other_ms) {
  return std::max(one_ms, other_ms) - std::min(one_ms, other_ms) < kToleranceMs;
}

bool is_same_delivery(const Delivery& one, const Delivery& other) {
  return one.consumer == other.consumer && one.count == other.count &&
         is_same_time(one.at_ms, other.at_ms);
}

void add_group_changes(const std::string& key, const std::string& name,
                       const StreamState::Group& found, const StreamState::Group& wanted,
                       std::vector<Words>& commands) {
  if (found.position != wanted.position)
    commands.push_back(command_to_position(key, name, wanted.position));
  for (const auto& [id, pending] : found.pending) {
    if (!wanted.pending.contains(id)) commands.push_back({"XACK", key, name, id});
  }
  std::set<std::string_view> claimers;  // whom the target has now seen
  for (const auto& [id, pending] : wanted.pending) {
    const auto there = found.pending.find(id);
    if (there != found.pending.end() && is_same_delivery(there->second, pending)) continue;
    commands.push_back(command_to_deliver(key, name, pending));
    claimers.insert(pending.consumer);
  }
  for (const auto& [consumer, seen_ms] : wanted.seen_ms) {
    const auto there = found.seen_ms.find(consumer);
    const bool is_new = there == found.seen_ms.end();
    if (is_new) commands.push_back({"XGROUP", "CREATECONSUMER", key, name, consumer});
    if (is_new || claimers.contains(consumer) || !is_same_time(there->second, seen_ms))
      commands.push_back(command_to_see(key, name, consumer, seen_ms));
  }
  for (const auto& [consumer, seen_ms] : found.seen_ms) {
    if (!wanted.seen_ms.contains(consumer))
      commands.push_back({"XGROUP", "DELCONSUMER", key, name, consumer});
  }
}

// With times in this unit.
std::string stream_text(const StreamState& stream, uint64_t unit_ms) {
  using std::to_string;
  std::string text;
  const auto add = [&text](const Words& words) {
    for (const std::string& word : words)
      text.append(to_string(word.size())).append(":").append(word);
    text += '\n';
  };
  add({stream.marks.last_id, to_string(stream.marks.entries_added), stream.marks.max_deleted_id});
  for (const auto& [name, group] : stream.groups) {
    add({name, group.position.last_id, to_string(group.position.entries_read)});
    for (const auto& [consumer, seen_ms] : group.seen_ms)
      add({consumer, to_string(seen_ms / unit_ms)});
    for (const auto& [id, pending] : group.pending)
      add({id, pending.consumer, to_string(pending.count), to_string(pending.at_ms / unit_ms)});
  }
  return text;
}

}  // namespace

bool StreamState::is_equal_but_for_times(const StreamState& other) const {
  return error == other.error && stream_text(*this, UINT64_MAX) == stream_text(other, UINT64_MAX);
}

uint64_t StreamState::digest() const {
  return std::hash<std::string>()(stream_text(*this, kToleranceMs));
}

std::expected<std::vector<StreamState>, std::string> read_stream_states(Client& client,
                                                                        const Words& keys) {
  std::vector<WordViews> questions;
  for (const std::string& key : keys) {
    questions.push_back({"XINFO", "STREAM", key});
    questions.push_back({"XINFO", "GROUPS", key});
  }
  const auto replies = ask_with_retries(client, questions);
  if (!replies) return std::unexpected(replies.error());
  std::vector<StreamState> streams(keys.size());
  std::vector<GroupCursor> cursors;
  for (size_t i = 0; i < keys.size(); ++i) {
    StreamState& stream = streams[i];
    const redisReply& head = *(*replies)[2 * i];
    const redisReply& groups = *(*replies)[2 * i + 1];
    if (!is_answer_for(head, stream) || !is_answer_for(groups, stream)) continue;
    check_info(head, stream);
    stream.marks = marks_of(head);
    for (const redisReply* const told : parts_of(groups)) {
      auto& [name, group] = *stream.groups.try_emplace(word_named(*told, "name")).first;
      check_info(*told, stream);
      group.position = position_of(*told);
      cursors.push_back({keys[i], name, &stream, &group});
    }
  }
  Outcome done = cursors.empty() ? Outcome() : read_consumers(client, cursors);
  while (done && !cursors.empty()) done = read_pending_pages(client, cursors);
  if (!done) return std::unexpected(done.error());
  return streams;
}

std::vector<Words> commands_between(const std::string& key, const StreamState& found,
                                    const StreamState& wanted) {
  std::vector<Words> commands;
  if (found.marks != wanted.marks) commands = commands_to_mark(key, wanted.marks);
  for (const auto& [name, group] : found.groups) {
    if (!wanted.groups.contains(name)) commands.push_back({"XGROUP", "DESTROY", key, name});
  }
  const StreamState::Group none;
  for (const auto& [name, group] : wanted.groups) {
    const auto there = found.groups.find(name);
    if (there == found.groups.end()) commands.push_back({"XGROUP", "CREATE", key, name, "0"});
    add_group_changes(key, name, there == found.groups.end() ? none : there->second, group,
                      commands);
  }
  return commands;
}

}  // namespace torc::ctl
