#include "tests/sim/causal_workload.h"

#include <optional>
#include <utility>

namespace torc::sim {
namespace {

std::string cart_of(size_t key) {
  return "cart" + std::to_string(key);
}

}  // namespace

void CausalWorkload::start() {
  for (size_t client = 0; client < clients_.size(); ++client) think(client);
}

std::vector<std::string> CausalWorkload::keys() const {
  std::vector<std::string> all;
  for (size_t key = 0; key < kKeys && !clients_.empty(); ++key) all.push_back(cart_of(key));
  return all;
}

void CausalWorkload::read_all(size_t i) {
  history_.heal();
  for (size_t key = 0; key < kKeys && !clients_.empty(); ++key) read(i, key, kNoClient);
}

void CausalWorkload::think(size_t client) {
  const Duration pause = random_.coin() ? Duration(random_.range(0, 2000))
                                        : std::chrono::milliseconds(random_.range(1, 100));
  cluster_.queue().after(pause, [this, client] {
    if (!stopped_) act(client);
  });
}

void CausalWorkload::act(size_t client) {
  const size_t i = random_.below(cluster_.size());
  if (!cluster_.node(i).running()) return think(client);
  const size_t key = random_.below(kKeys);
  // Now and then with the context of long ago, or of none.
  if (random_.chance(200'000)) return write(i, key, client);
  read(i, key, client);
}

void CausalWorkload::read(size_t i, size_t key, size_t client) {
  ++running_;
  node::GetRequest request{cart_of(key), {}, node::ValueKind::kCausal};
  const bool is_weak = client != kNoClient && key >= kFirstWeakKey && random_.coin();
  if (is_weak) request.level.kind = node::Level::kOne;
  const auto hear = [this, key, client,
                     began_at = is_weak ? 0 : history_.begin_read()](const node::Reply* reply) {
    --running_;
    const auto* got = reply == nullptr ? nullptr : std::get_if<node::CausalReply>(reply);
    if (got == nullptr) {
      refused_ += reply != nullptr;
      if (client != kNoClient) think(client);
      return;
    }
    ++reads_;
    history_.read(cart_of(key), began_at, got->values);
    // It may show a majority's write that has yet to try again, under another version.
    for (const std::string& value : got->values) {
      if (began_at == 0 && !weak_values_.contains(value)) history_.let_return(value);
    }
    check();
    if (client == kNoClient) return;
    clients_[client].known[key] = *got;
    if (random_.chance(300'000)) return think(client);
    // Often at another node than the one that was read from.
    cluster_.queue().after(Duration(random_.range(0, 3000)), [this, key, client] {
      const size_t other = random_.below(cluster_.size());
      if (stopped_ || !cluster_.node(other).running()) return think(client);
      write(other, key, client);
    });
  };
  cluster_.submit(i, std::move(request), hear);
}

void CausalWorkload::write(size_t i, size_t key, size_t client) {
  const bool is_blind = random_.chance(100'000);
  const node::CausalReply& known = clients_[client].known[key];
  node::CausalPutRequest request{
      .key = cart_of(key), .values = {}, .context = is_blind ? "" : known.context};
  const auto seen = is_blind ? std::vector<std::string>() : known.values;
  const bool is_weak = key >= kFirstWeakKey && random_.chance(700'000);
  if (is_weak) request.level.kind = random_.coin() ? node::Level::kOne : node::Level::kSloppy;
  std::vector<CausalHistory::Id> ids;
  if (random_.chance(150'000)) {
    ids.push_back(history_.begin_write(request.key, "", seen));
  } else {
    do {
      request.values.push_back("c" + std::to_string(++values_));
      ids.push_back(history_.begin_write(request.key, request.values.back(), seen));
      if (is_weak) weak_values_.insert(request.values.back());
      // Purges wait for a stand-in for seconds here, not for hours.
      if (request.level.kind == node::Level::kSloppy) history_.let_return(request.values.back());
    } while (random_.chance(100'000));
  }
  ++running_;
  cluster_.submit(i, std::move(request), [this, ids, client, is_weak](const node::Reply* reply) {
    --running_;
    for (const CausalHistory::Id id : ids) hear_write(id, is_weak, reply);
    think(client);
  });
}

void CausalWorkload::hear_write(CausalHistory::Id id, bool is_weak, const node::Reply* reply) {
  if (reply == nullptr) return;
  if (std::holds_alternative<node::PutReply>(*reply)) {
    ++writes_;
    if (is_weak && may_lose_weak_) return;
    return is_weak ? history_.acknowledge_weakly(id) : history_.acknowledge(id);
  }
  ++refused_;
  const auto* error = std::get_if<node::ErrorReply>(reply);
  if (error == nullptr || (error->code != node::ErrorReply::kUnavailable &&
                           error->code != node::ErrorReply::kTimeout)) {
    cluster_.verdict().fail(
        Outcome::kWrong, "a causal write was refused: " + (error == nullptr ? "" : error->message));
  } else if (error->code == node::ErrorReply::kUnavailable) {
    history_.refuse(id);
  }
}

void CausalWorkload::check() {
  if (!history_.violation().empty()) {
    cluster_.verdict().fail(Outcome::kWrong, history_.violation());
  }
}

}  // namespace torc::sim
