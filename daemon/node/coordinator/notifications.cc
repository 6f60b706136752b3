#include "daemon/node/coordinator/notifications.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "daemon/node/base/shared/key_log.h"
#include "storage/common/fixed_bytes.h"
#include "storage/transactions/intent.h"

namespace torc::node {
namespace {

// A key in the notifications of one outcome.
struct NotifiedKey {
  pb::KeyEvents* events = nullptr;
  uint32_t index = 0;

  void add(uint8_t event) const { events->add_events(index << 8 | event); }
};

// Returns the version of the key's last write that had an effect. Neither source is enough alone:
// an intent leaves no entry in the log, and an expiry does not move `changed`, since it ends no
// WATCH.
uint64_t last_write_of(const storage::RecordView& record) {
  const KeyLog log = KeyLog::of(record);
  if (log.entries.empty()) return log.changed;
  return std::max(log.changed, storage::FixedReader(log.entries).take<storage::Version>().hlc);
}

bool is_changed(const KeyRun& key) {
  return key.has_effect ||
         (key.is_intent && !storage::changes_nothing(*storage::RecordView::parse(key.record)));
}

NotifiedKey add_notified(const KeyRun& key, EventClasses classes, Outcome& outcome) {
  if (outcome.events == nullptr) outcome.events = std::make_shared<pb::KeyEvents>();
  const NotifiedKey added{outcome.events.get(), static_cast<uint32_t>(outcome.events->keys_size())};
  pb::KeyEvents::Key& named = *outcome.events->add_keys();
  named.set_name(key.name);
  if (!is_changed(key)) return added;
  named.set_version(key.ballot.hlc);
  named.set_previous(last_write_of(key.base.view()));
  if (key.notifies_end() && (classes & kExpiredEvents) != 0)
    added.add(event_number(key.has_lost_fields ? "hexpired by time" : "expired"));
  if (key.has_expired && key.has_lost_fields && (classes & event_class('g')) != 0)
    added.add(event_number("del"));
  return added;
}

// A plain GET runs no command function, so its miss is notified here.
void add_misses_of_gets(std::span<const Command> commands, Run& run) {
  for (uint32_t i = 0; i < run.outcomes.size(); ++i) {
    const auto* const get = commands[i].as<RecordRequest>();
    const std::optional<Reply>& reply = run.outcomes[i].reply;
    const auto* const got = reply ? std::get_if<RecordReply>(&*reply) : nullptr;
    if (get == nullptr || got == nullptr || got->found || get->is_watch ||
        connection_of(commands[i].id) == kInnerConnection) {
      continue;
    }
    for (uint32_t n = 0; n < get->commands; ++n) run.notified.add(get->key, "keymiss", i);
  }
}

}  // namespace

void attach_notifications(std::span<const Command> commands, Run& run) {
  if (run.outcomes.empty()) return;
  const bool are_transactions = commands.front().transaction() != nullptr;
  std::vector<NotifiedKey> written(run.keys.size());
  const auto add_written = [&](size_t row, Outcome& outcome) {
    const KeyRun& key = run.keys[row];
    if (is_changed(key) && written[row].events == nullptr && !storage::is_internal(key.name)) {
      written[row] = add_notified(key, run.notified.classes, outcome);
    }
  };
  for (size_t i = 0; i < (are_transactions ? run.keys.size() : run.outcomes.size()); ++i) {
    if (are_transactions) {
      add_written(i, run.outcomes.front());
    } else if (run.keys.size() == 1 || !run.outcomes[i].is_obstructed()) {
      // A pipeline stores no key of an obstructed command, or of the commands behind it.
      add_written(commands[i].row, run.outcomes[i]);
    }
  }
  if ((run.notified.classes & kMissEvents) != 0) add_misses_of_gets(commands, run);

  // The events of a key that is not written stay with their own commands, since these may run again
  // apart from each other.
  std::vector<NotifiedKey> read(run.keys.size());
  for (const KeyEvent& event : run.notified.events) {
    if (storage::is_internal(event.key)) continue;
    const size_t row =
        are_transactions
            ? std::ranges::lower_bound(run.keys, event.key, {}, &KeyRun::name) - run.keys.begin()
            : commands[event.command].row;
    Outcome& outcome = run.outcomes[are_transactions ? 0 : event.command];
    NotifiedKey& key = written[row].events != nullptr ? written[row] : read[row];
    if (&key == &read[row] && (key.events == nullptr || key.events != outcome.events.get()))
      key = add_notified(run.keys[row], run.notified.classes, outcome);
    key.add(event.number);
  }
}

}  // namespace torc::node
