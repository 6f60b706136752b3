#include "daemon/ctl/transfer/stream_builder.h"

#include <algorithm>
#include <iterator>

#include "daemon/input/number.h"

namespace torc::ctl {
namespace {

// A count can be set to this, and then grow further; but no command takes a higher one.
std::string count_text(uint64_t count) {
  return std::to_string(std::min<uint64_t>(count, INT64_MAX));
}

}  // namespace

storage::StreamId stream_id_in(std::string_view text) {
  const uint64_t ms = input::take_number<uint64_t>(text).value_or(0);
  return {ms, input::take_number<uint64_t>(text, "-").value_or(0)};
}

std::vector<Words> commands_to_mark(const std::string& key, const StreamMarks& marks) {
  // One XSETID does not take a last id below the deleted one, but a second one does.
  const bool is_below = stream_id_in(marks.last_id) < stream_id_in(marks.max_deleted_id);
  std::vector<Words> commands = {{"XSETID", key, is_below ? marks.max_deleted_id : marks.last_id,
                                  "ENTRIESADDED", count_text(marks.entries_added), "MAXDELETEDID",
                                  marks.max_deleted_id}};
  if (is_below) commands.push_back({"XSETID", key, marks.last_id});
  return commands;
}

Words command_to_position(const std::string& key, const std::string& group,
                          const GroupPosition& position) {
  const std::string read = std::to_string(std::max<int64_t>(position.entries_read, -1));
  return {"XGROUP", "SETID", key, group, position.last_id, "ENTRIESREAD", read};
}

Words command_to_deliver(const std::string& key, const std::string& group,
                         const Delivery& delivery) {
  Words command = command_to_see(key, group, delivery.consumer, delivery.at_ms);
  command[kClaimTimePosition - 2] = delivery.id;
  command.insert(command.end(), {"RETRYCOUNT", count_text(delivery.count), "FORCE", "JUSTID"});
  return command;
}

Words command_to_see(const std::string& key, const std::string& group, const std::string& consumer,
                     uint64_t seen_ms) {
  return {"XCLAIM", key, group, consumer, "0", kNoStreamId, "TIME", std::to_string(seen_ms)};
}

void StreamBuilder::add_group(const std::string& name, GroupPosition position) {
  groups_[name].position = std::move(position);
  add({"XGROUP", "CREATE", key_, name, "0", "MKSTREAM"});
}

void StreamBuilder::add_consumer(const std::string& group, const std::string& name,
                                 uint64_t seen_ms) {
  groups_[group].seen_ms[name] = seen_ms;
}

void StreamBuilder::add_delivery(const std::string& group, const Delivery& delivery) {
  if (placeholder_of_ != group) remove_placeholder();
  placeholder_of_ = group;
  groups_[group].seen_ms.try_emplace(delivery.consumer, delivery.at_ms);
  add({"XADD", key_, "MAXLEN", "1", delivery.id, "x", "y"});
  add(command_to_deliver(key_, group, delivery));
}

void StreamBuilder::add_entry(const std::string& id, Words fields) {
  remove_placeholder();
  Words command = {"XADD", key_, id};
  std::ranges::move(fields, std::back_inserter(command));
  add(std::move(command));
}

void StreamBuilder::finish(const StreamMarks& marks) {
  remove_placeholder();
  // As Redis makes an empty stream in its own log.
  if (!exists_) add({"XADD", key_, "MAXLEN", "0", "0-1", "x", "y"});
  for (Words& command : commands_to_mark(key_, marks)) add(std::move(command));
  // Only now: Redis 8 lets no group have read more than was added, and a claim sees its consumer.
  for (const auto& [name, group] : groups_) {
    add(command_to_position(key_, name, group.position));
    for (const auto& [consumer, seen_ms] : group.seen_ms) {
      add({"XGROUP", "CREATECONSUMER", key_, name, consumer});
      add(command_to_see(key_, name, consumer, seen_ms));
    }
  }
}

// Unlike XDEL, this leaves no trace that XSETID could not undo.
void StreamBuilder::remove_placeholder() {
  if (!std::exchange(placeholder_of_, std::nullopt)) return;
  add({"XTRIM", key_, "MAXLEN", "0"});
  add({"XSETID", key_, kNoStreamId});
}

void StreamBuilder::add(Words command) {
  exists_ = true;
  if (outcome_) outcome_ = cutter_.add_command(std::move(command));
}

}  // namespace torc::ctl
