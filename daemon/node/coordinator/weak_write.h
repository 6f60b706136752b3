// WeakWrite: one unconditional write at a level below a majority. It skips the ask and passes all
// promises, so the last writer wins. If an owner holds a record that must be read first, the
// command goes on as an ordinary write.
#pragma once

#include <utility>

#include "daemon/node/coordinator/answers.h"
#include "daemon/node/coordinator/key_batch.h"

namespace torc::node {

class WeakWrite final : public KeyBatch {
 public:
  WeakWrite(Coordinator& coordinator, std::vector<Command> one_command, Attempts earlier)
      : KeyBatch(coordinator, std::move(one_command), Mode::kWeak, std::move(earlier)) {}

 private:
  Task<> go() override;
  News judge(Row& row) override;
  Task<> store();
  void send(Row& row);
  void on_stored(Row& row, News news);
  void hand_off(Row& row);
  void finish(Row& row);
  // An update of a causal key is added to the key's log, in place of replacing the record.
  bool is_causal_update() const { return commands.front().as<CausalPutRequest>() != nullptr; }

  KeyTimes times_{context_};
};

}  // namespace torc::node
