// How the Coordinator runs the commands of a pipeline (README.md, "Pipelines").
#include <algorithm>
#include <set>
#include <string_view>

#include "daemon/node/coordinator/coordinator.h"
#include "daemon/node/coordinator/request_rules.h"

namespace torc::node {

void Coordinator::run_pipeline(std::vector<Command>& commands) {
  std::erase_if(commands, [this](Command& command) { return !admit(command); });
  if (commands.empty()) return;
  const Level level = commands.front().level();
  const auto other_level = std::ranges::find_if(
      commands, [level](const Command& command) { return command.level() != level; });
  const std::span alike(commands.begin(), other_level);
  const bool only_reads = mode_of(commands.front()) == Attempt::Mode::kRead;
  const size_t begun = is_weak(level, *cluster_.view) || alike.size() == 1 ? run_weak(alike)
                       : only_reads                                        ? run_reads(alike)
                                                                           : run_writes(alike);
  for (Command& command : std::span(commands).subspan(begun))
    context_.pass_on(command, {.way = Outcome::Way::kReturned});
}

// Below a majority only the commands on one key keep their order.
size_t Coordinator::run_weak(std::span<Command> commands) {
  const auto reads = [this](const Command& one) { return mode_of(one) == Attempt::Mode::kRead; };
  size_t count = commands.size();
  if (!std::ranges::all_of(commands, reads)) {
    std::set<std::string_view> keys;
    for (count = 0; count < commands.size() && keys.insert(commands[count].key()).second;) ++count;
  }
  for (Command& command : commands.first(count)) {
    const Attempt::Mode mode = mode_of(command);
    add(std::move(command), mode);
  }
  return count;
}

size_t Coordinator::run_reads(std::span<Command> commands) {
  const std::shared_ptr<ReadGroup> group = context_.group_reads();
  uint32_t count = 0;
  for (Command& command : commands) {
    if (mode_of(command) != Attempt::Mode::kRead) break;
    command.place = count++;
    command.reads = group;
    add(std::move(command), Attempt::Mode::kRead);
  }
  return count;
}

size_t Coordinator::run_writes(std::span<Command> commands) {
  if (++last_pipeline_ == 0) ++last_pipeline_;
  const auto group = std::make_shared<WriteGroup>();
  uint32_t first_slot = 0;
  for (Command& command : commands) {
    const uint64_t line = line_of(command);
    const auto found = lines_.find(line);
    const bool is_new = found == lines_.end();
    const bool is_first_key = group->first_key_size == group->size;
    // It waits for no key but its first, and then for that alone.
    const bool joins = !is_new && attempts_[found->second].key() == command.key() &&
                       (attempts_[found->second].is_idle() || group->size == 0 ||
                        (is_first_key && found->second == first_slot && group->slots.empty()));
    if (group->size > 0 && !joins && (!is_new || group->slots.empty())) break;
    const uint32_t slot = joins ? found->second : take_slot();
    if (!joins) group->slots.push_back(slot);
    if (is_new) lines_.emplace(slots_[slot].line = line, slot);
    if (group->size == 0) first_slot = slot;
    group->first_key_size += is_first_key && slot == first_slot ? 1 : 0;
    command.pipeline = last_pipeline_;
    command.place = group->size++;
    attempts_[slot].enqueue(std::move(command));
  }
  const uint32_t count = group->cut = group->size;
  group->members = static_cast<uint32_t>(group->slots.size());
  for (const uint32_t slot : group->slots) {
    attempts_[slot].begin_in(group->slots.size() > 1 ? group : nullptr);
    look_at(slot);
  }
  follow_up();
  return count;
}

void Coordinator::advance(WriteGroup& group) {
  const auto for_members = [&](auto visit) {
    for (const uint32_t slot : group.slots) {
      if (!attempts_[slot].is_in(group)) continue;
      visit(attempts_[slot]);
      look_at(slot);
    }
  };
  if (std::exchange(group.is_impatient, false)) {
    for_members([&](const Attempt& attempt) {
      if (!attempt.is_holding()) group.cut = std::min(group.cut, attempt.first_place());
    });
  }
  while (group.cut < group.size) {
    const bool goes_alone = group.cut == 0;
    const uint32_t size = group.cut = group.size =
        goes_alone ? std::min(group.first_key_size, group.size) : group.cut;
    for_members([&](Attempt& attempt) { attempt.cut_group(size, goes_alone); });
  }
  // Then it stays noted: it has no member left.
  if (group.holding == group.members) return for_members(std::mem_fn(&Attempt::store_held));
  group.is_noted = false;
}

}  // namespace torc::node
