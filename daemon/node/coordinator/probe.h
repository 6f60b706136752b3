// Probe: finds out for Recovery whether a key has the intent of an undecided transaction, and makes
// that answer final. The probe's promise keeps out an intent that is not there yet, and an intent
// that only a minority holds is stored again.
#pragma once

#include <utility>

#include "daemon/node/coordinator/key_batch.h"
#include "daemon/node/coordinator/proposer.h"

namespace torc::node {

class Probe final : public KeyBatch {
 public:
  Probe(Coordinator& coordinator, std::vector<Command> one_command, Attempts earlier)
      : KeyBatch(coordinator, std::move(one_command), Mode::kWrite, std::move(earlier)) {}

 private:
  Task<> go() override;
  News judge(Row& row) override;
  void look_for_intent(Row& row, const Copy& copy);
  void send(Row& row);
  void on_stored(Row& row, News news);

  Proposer proposer_{*this, context_, rounds_, run_};
};

}  // namespace torc::node
