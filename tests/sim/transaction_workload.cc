#include "tests/sim/transaction_workload.h"

#include <map>
#include <tuple>
#include <utility>

#include "storage/keys/placed_keys.h"
#include "storage/records/reconcile.h"
#include "storage/transactions/open_transactions.h"

namespace torc::sim {
namespace {

constexpr const char* kTransfers = "transfers";
constexpr const char* kTransferScript =
    "if tonumber(redis.call('GET', KEYS[1]) or 0) < -50 then return 0 end "
    "redis.call('DECRBY', KEYS[1], ARGV[1]) return redis.call('INCRBY', KEYS[2], ARGV[1])";

const pb::StepListOutcome& outcome_in(const node::Reply& reply) {
  return std::get<node::StepsReply>(reply).outcome;
}

std::string list_named(uint64_t number) {
  return "list" + std::to_string(number);
}

}  // namespace

void TransactionWorkload::start() {
  for (size_t client = 0; client < clients_; ++client) think();
}

void TransactionWorkload::think() {
  const Duration pause = random_.coin() ? Duration(random_.range(0, 2000))
                                        : std::chrono::milliseconds(random_.range(1, 200));
  cluster_.queue().after(pause, [this] {
    if (is_stopped_) return;
    const size_t i = random_.below(cluster_.size());
    if (!cluster_.node(i).running()) return think();
    const uint64_t dice = random_.below(100);
    dice < 10   ? transfer(i)
    : dice < 15 ? audit(i)
    : dice < 30 ? append_and_read(i)
    : dice < 55 ? append_in_pipeline(i)
    : dice < 70 ? (!is_flag_busy_ && random_.coin() ? set_flag(i) : read_flag(i))
    : dice < 85 ? read_list(i, some_list())
                : use_lease(i);
  });
}

void TransactionWorkload::send(size_t i, node::Request request, Then then) {
  ++running_;
  cluster_.submit(i, std::move(request), [this, then = std::move(then)](const node::Reply* reply) {
    --running_;
    const auto* const error = reply != nullptr ? std::get_if<node::ErrorReply>(reply) : nullptr;
    const bool is_refused = error != nullptr && error->code == node::ErrorReply::kUnavailable;
    if (error != nullptr && !is_refused && error->code != node::ErrorReply::kTimeout)
      fail(error->message);
    ++(reply != nullptr && error == nullptr ? figures_.done : figures_.refused);
    then(error == nullptr ? reply : nullptr, is_refused);
    if (!is_stopped_) think();
  });
}

Words TransactionWorkload::accounts() {
  Words names;
  for (size_t i = 0; i < kAccounts; ++i) names.push_back("account" + std::to_string(i));
  return names;
}

void TransactionWorkload::transfer(size_t i) {
  const size_t first = random_.below(kAccounts);
  Words keys{accounts()[first], accounts()[(first + 1 + random_.below(kAccounts - 1)) % kAccounts]};
  const std::string amount = std::to_string(random_.range(1, 20));
  std::vector<pb::Step> steps = random_.coin()
                                    ? std::vector{script_step(kTransferScript, keys, {amount})}
                                    : std::vector{call_step({"DECRBY", keys[0], amount}),
                                                  call_step({"INCRBY", keys[1], amount})};
  const bool is_counted = random_.coin();
  if (is_counted) steps.push_back(call_step({"INCR", keys.emplace_back(kTransfers)}));
  send(i, request_on(keys, steps), [this, is_counted](const node::Reply* reply, bool) {
    if (reply == nullptr) return;
    if (!outcome_in(*reply).steps(0).error().empty()) fail(outcome_in(*reply).steps(0).error());
    counted_transfers_ += is_counted ? 1 : 0;
    if (random_.chance(300'000))
      cluster_.queue().after(Duration(random_.range(0, 10'000)), [this] { audit_backup(); });
  });
}

// Of all disks at this moment.
void TransactionWorkload::audit_backup() {
  std::map<std::string, std::string> joined;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    for (const storage::Mutation& stored : cluster_.node(i).disk().copy()) {
      const auto name = storage::decode_data_key(stored.key);
      if (name && !storage::is_page_key(name->key))
        std::ignore = storage::join_into(joined[std::string(name->key)], *stored.value);
    }
  }
  int64_t sum = 0;
  int64_t transfers = 0;
  const auto visit = [&](std::string_view key, const storage::RecordView& record, uint32_t) {
    if (key == kTransfers && is_key(record)) transfers = std::stoll(std::string(record.value));
    if (key.starts_with("account") && is_key(record)) sum += std::stoll(std::string(record.value));
    return true;
  };
  storage::OpenTransactions open;
  for (const auto& [key, encoded] : joined) {
    const storage::RecordView record = *storage::RecordView::parse(encoded);
    if (!open.add(key, record, 0)) visit(key, record, 0);
  }
  open.resolve({}, visit);
  if (sum != 0) fail("a backup has the sum " + std::to_string(sum));
  if (transfers < counted_transfers_) fail("a backup lacks a transfer that was acknowledged");
}

void TransactionWorkload::audit(size_t i) {
  Words words = accounts();
  words.insert(words.begin(), "MGET");
  send(i, request_on(accounts(), {call_step(words)}), [this](const node::Reply* reply, bool) {
    if (reply == nullptr) return;
    int64_t sum = 0;
    for (const std::string& balance : words_in(outcome_in(*reply).steps(0).value()))
      sum += balance == "nil" ? 0 : std::stoll(balance);
    if (sum != 0) fail("an audit finds the sum " + std::to_string(sum));
  });
}

std::string TransactionWorkload::some_list() {
  return list_named(appends_ / kAppendsPerList + random_.below(kListsAtOnce));
}

pb::Step TransactionWorkload::list_step(const AppendHistory::Step& step, Words& keys) {
  const Words words = step.words();
  if (random_.chance(850'000)) {
    keys.push_back(step.key);
    return call_step(words);
  }
  pb::Step script = script_step(kCallScript, {}, words);
  script.set_is_read_only(step.appended.empty() && random_.coin());
  return script;
}

// The list stays as it is, in other pages.
void TransactionWorkload::add_detour(const std::string& key, Words& keys,
                                     std::vector<pb::Step>& steps) {
  const std::string spare = "spare" + std::to_string(random_.below(2));
  keys.insert(keys.end(), {key, spare});
  steps.push_back(call_step({random_.coin() ? "RENAME" : "COPY", key, spare}));
  steps.push_back(call_step({"RENAME", spare, key}));
}

void TransactionWorkload::append_and_read(size_t i) {
  std::vector<AppendHistory::Step> asked;
  std::vector<pb::Step> steps;
  Words keys;
  for (uint64_t count = 1 + random_.below(4); count > 0; --count) {
    asked.push_back({some_list(), random_.chance(600'000) ? std::to_string(++appends_) : ""});
    steps.push_back(list_step(asked.back(), keys));
  }
  if (random_.chance(200'000)) add_detour(some_list(), keys, steps);
  const size_t id = history_.begin(asked);
  send(i, request_on(keys, steps),
       [this, id, asked](const node::Reply* reply, bool is_refused) mutable {
         if (is_refused) history_.refuse(id);
         if (reply == nullptr) return;
         for (size_t step = 0; step < asked.size(); ++step) {
           if (asked[step].appended.empty()) asked[step].read = list_in(*reply, step);
         }
         history_.end(id, std::move(asked));
       });
}

void TransactionWorkload::read_list(size_t i, const std::string& key) {
  const size_t id = history_.begin({{key}});
  send(i, request_on({key}, {call_step({"LRANGE", key, "0", "-1"})}),
       [this, id, key](const node::Reply* reply, bool) {
         if (reply != nullptr) history_.end(id, {{key, "", list_in(*reply, 0)}});
       });
}

Words TransactionWorkload::list_in(const node::Reply& reply, size_t step) {
  const pb::StepOutcome& outcome = outcome_in(reply).steps(static_cast<int>(step));
  if (!outcome.error().empty()) fail(outcome.error());
  return words_in(outcome.value());
}

void TransactionWorkload::use_lease(size_t i) {
  if (leases_.empty() || random_.chance(100'000)) {
    Lease& lease = leases_.emplace_back("lease" + std::to_string(leases_.size()));
    const Words set{"SET", lease.key, "v", "PX", std::to_string(random_.range(50, 600))};
    return send(i, request_on({lease.key}, {call_step(set)}),
                [&lease](const node::Reply* reply, bool) { lease.is_written = reply != nullptr; });
  }
  Lease& lease = leases_.back();
  if (random_.chance(200'000)) {
    const Words keys{lease.key, accounts()[random_.below(kAccounts)]};
    return send(i, request_on(keys, {call_step({"PEXPIRE", lease.key, "400"})}),
                [](const node::Reply*, bool) {});
  }
  send(i, get_request(lease.key), [this, &lease, before = lease](const node::Reply* reply, bool) {
    if (reply == nullptr) return;
    const bool is_found = std::get<node::RecordReply>(*reply).found;
    if (is_found && before.was_missed) fail(lease.key + " has expired, and is back");
    lease.was_missed |= !is_found && before.is_written;
  });
}

void TransactionWorkload::read_all(size_t i) {
  if (clients_ == 0) return;
  audit(i);
  for (const char* const key : {"job", "ready", kTransfers})
    send(i, get_request(key), [](const node::Reply*, bool) {});
  for (uint64_t number = 0; number < appends_ / kAppendsPerList + kListsAtOnce; ++number)
    read_list(i, list_named(number));
}

void TransactionWorkload::check() {
  if (!cluster_.verdict().clean()) return;
  if (const std::string wrong = history_.check(); !wrong.empty()) fail(wrong);
  for (const int64_t number : flags_without_job_) {
    if (flags_set_.contains(number))
      fail("flag " + std::to_string(number) + " came before its job");
  }
}

Words TransactionWorkload::keys() const {
  if (clients_ == 0) return {};
  Words names = accounts();
  names.insert(names.end(), {"job", "ready", kTransfers});
  for (uint64_t number = 0; number < appends_ / kAppendsPerList + kListsAtOnce; ++number)
    names.push_back(list_named(number));
  return names;
}

}  // namespace torc::sim
