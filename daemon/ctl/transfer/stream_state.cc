#include "daemon/ctl/transfer/stream_state.h"

#include <functional>
#include <utility>

#include "daemon/ctl/transfer/pending_cursor.h"
#include "daemon/ctl/transfer/stream_reader.h"

namespace torc::ctl {
namespace {

constexpr size_t kPendingPerPage = 5000;
constexpr std::chrono::seconds kDeliveryTolerance(1);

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

Outcome read_consumers(Client& client, const std::vector<GroupCursor>& cursors) {
  std::vector<WordViews> questions;
  questions.reserve(cursors.size());
  for (const GroupCursor& cursor : cursors)
    questions.push_back({"XINFO", "CONSUMERS", cursor.key, cursor.name});
  const auto replies = ask_with_retries(client, questions);
  if (!replies) return std::unexpected(replies.error());
  for (size_t i = 0; i < cursors.size(); ++i) {
    if (!is_answer_for(*(*replies)[i], *cursors[i].stream)) continue;
    for (const redisReply* const consumer : parts_of(*(*replies)[i]))
      cursors[i].group->consumers.insert(word_named(*consumer, "name"));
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
  const auto now = std::chrono::steady_clock::now();
  std::vector<GroupCursor> open;
  for (size_t i = 0; i < cursors.size(); ++i) {
    const redisReply& page = *(*replies)[i];
    if (!is_answer_for(page, *cursors[i].stream)) continue;
    const auto entries = cursors[i].pending.take(page);
    if (!entries) return std::unexpected(entries.error());
    for (const PendingEntry& entry : *entries) {
      cursors[i].group->pending[entry.id] = {entry.consumer, entry.deliveries,
                                             now - std::chrono::milliseconds(entry.idle_ms)};
    }
    if (!cursors[i].pending.is_at_end()) open.push_back(std::move(cursors[i]));
  }
  cursors = std::move(open);
  return {};
}

bool is_same_delivery(const StreamState::Pending& one, const StreamState::Pending& other) {
  return one.consumer == other.consumer && one.deliveries == other.deliveries &&
         std::chrono::abs(one.delivered_at - other.delivered_at) < kDeliveryTolerance;
}

void add_group_changes(const std::string& key, const std::string& name,
                       const StreamState::Group& found, const StreamState::Group& wanted,
                       std::vector<Words>& commands) {
  if (found.position != wanted.position) {
    commands.push_back(joined({"XGROUP", found.position.empty() ? "CREATE" : "SETID", key, name},
                              wanted.position));
  }
  for (const std::string& consumer : wanted.consumers) {
    if (!found.consumers.contains(consumer))
      commands.push_back({"XGROUP", "CREATECONSUMER", key, name, consumer});
  }
  for (const auto& [id, pending] : found.pending) {
    if (!wanted.pending.contains(id)) commands.push_back({"XACK", key, name, id});
  }
  const auto now = std::chrono::steady_clock::now();
  for (const auto& [id, pending] : wanted.pending) {
    const auto there = found.pending.find(id);
    if (there != found.pending.end() && is_same_delivery(there->second, pending)) continue;
    const auto idle = std::chrono::floor<std::chrono::milliseconds>(now - pending.delivered_at);
    commands.push_back({"XCLAIM", key, name, pending.consumer, "0", id, "IDLE",
                        std::to_string(idle.count()), "RETRYCOUNT",
                        std::to_string(pending.deliveries), "FORCE", "JUSTID"});
  }
  for (const std::string& consumer : found.consumers) {
    if (!wanted.consumers.contains(consumer))
      commands.push_back({"XGROUP", "DELCONSUMER", key, name, consumer});
  }
}

}  // namespace

uint64_t StreamState::digest() const {
  std::string text;
  const auto add = [&text](const Words& words) {
    for (const std::string& word : words)
      text.append(std::to_string(word.size())).append(":").append(word);
    text += '\n';
  };
  add(last_id);
  for (const auto& [name, group] : groups) {
    add(joined({name}, group.position));
    add(Words(group.consumers.begin(), group.consumers.end()));
    for (const auto& [id, pending] : group.pending) {
      add({id, pending.consumer, std::to_string(pending.deliveries),
           std::to_string(pending.delivered_at.time_since_epoch() / kDeliveryTolerance)});
    }
  }
  return std::hash<std::string>()(text);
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
    stream.last_id = last_id_words(head);
    for (const redisReply* const told : parts_of(groups)) {
      auto& [name, group] = *stream.groups.try_emplace(word_named(*told, "name")).first;
      group.position = position_words(*told);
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
  if (found.last_id != wanted.last_id) commands.push_back(joined({"XSETID", key}, wanted.last_id));
  for (const auto& [name, group] : found.groups) {
    if (!wanted.groups.contains(name)) commands.push_back({"XGROUP", "DESTROY", key, name});
  }
  const StreamState::Group none;
  for (const auto& [name, group] : wanted.groups) {
    const auto there = found.groups.find(name);
    add_group_changes(key, name, there == found.groups.end() ? none : there->second, group,
                      commands);
  }
  return commands;
}

}  // namespace torc::ctl
