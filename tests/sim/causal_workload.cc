#include "tests/sim/causal_workload.h"

#include <optional>
#include <utility>

#include "storage/records/causal.h"
#include "storage/records/record.h"

namespace torc::sim {
namespace {

std::string cart_of(size_t key) {
  return "cart" + std::to_string(key);
}

}  // namespace

void CausalWorkload::start() {
  // Purges wait for a kept write for seconds here, not for hours.
  const auto let_return = [this](const pb::KeptWrite& kept) {
    const auto record = storage::RecordView::parse(kept.record());
    if (!record->is_only_log()) return;
    for (const storage::Update& update : storage::log_of(record->causal).updates) {
      if (update.value) history_.let_return(*update.value);
    }
  };
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.node(i).watch_handoff(let_return);
  for (size_t client = 0; client < clients_.size(); ++client) think(client);
}

std::vector<std::string> CausalWorkload::keys() const {
  std::vector<std::string> all;
  for (size_t key = 0; key < kKeys && !clients_.empty(); ++key) all.push_back(cart_of(key));
  return all;
}

// At level one a single owner has the write, until its coordinator has it kept.
bool CausalWorkload::may_be_lost(const WeakWrite& write) const {
  if (!destroyed_) return false;
  const bool has_stopped = cluster_.node(write.coordinator).life() != write.life;
  return destroyed_() > write.destroyed || (write.level == node::Level::kOne && has_stopped);
}

void CausalWorkload::read_all(size_t i) {
  for (const WeakWrite& write : std::exchange(weak_writes_, {})) {
    if (may_be_lost(write)) continue;
    for (const CausalHistory::Id id : write.ids) history_.acknowledge(id);
  }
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
  node::RecordRequest request{cart_of(key), {}, node::ValueKind::kCausal};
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
    // A weak write that is held up may be refused, and then count once more with a majority.
    for (const std::string& value : got->values) {
      if (open_weak_values_.contains(value)) history_.let_return(value);
    }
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
      if (is_weak) open_weak_values_.insert(request.values.back());
    } while (random_.chance(100'000));
  }
  ++running_;
  const WeakWrite weak{ids, request.level.kind, i, cluster_.node(i).life(),
                       destroyed_ ? destroyed_() : 0};
  cluster_.submit(i, request, [=, this](const node::Reply* reply) {
    --running_;
    for (const std::string& value : request.values) open_weak_values_.erase(value);
    const bool is_done = hear_write(weak.ids, reply);
    if (is_done && is_weak) weak_writes_.push_back(weak);
    if (is_done && !is_weak) {
      for (const CausalHistory::Id id : weak.ids) history_.acknowledge(id);
    }
    think(client);
  });
}

bool CausalWorkload::hear_write(const std::vector<CausalHistory::Id>& ids,
                                const node::Reply* reply) {
  if (reply == nullptr) return false;
  if (std::holds_alternative<node::PutReply>(*reply)) {
    writes_ += ids.size();
    return true;
  }
  ++refused_;
  const auto* error = std::get_if<node::ErrorReply>(reply);
  if (error == nullptr || (error->code != node::ErrorReply::kUnavailable &&
                           error->code != node::ErrorReply::kTimeout)) {
    cluster_.verdict().fail(
        Outcome::kWrong, "a causal write was refused: " + (error == nullptr ? "" : error->message));
  } else if (error->code == node::ErrorReply::kUnavailable) {
    for (const CausalHistory::Id id : ids) history_.refuse(id);
  }
  return false;
}

void CausalWorkload::check() {
  if (!history_.violation().empty()) {
    cluster_.verdict().fail(Outcome::kWrong, history_.violation());
  }
}

}  // namespace torc::sim
