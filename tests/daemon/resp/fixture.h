// FakeNode and Talk: a Session whose Node is a map, for tests that read like a conversation. A test
// decides which request of a batch is answered when; they run in their order all the same. Used by
// the resp tests.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/operators/config_reply.h"
#include "daemon/node/values/steps.h"
#include "daemon/resp/session.h"
#include "tests/sim/calls.h"

namespace torc::resp {

inline std::vector<std::string> only(const node::VisibleKeys& visible,
                                     std::vector<std::string> keys) {
  uint64_t steps = 0;
  std::erase_if(
      keys, [&](const std::string& key) { return visible && !any_matches(*visible, key, steps); });
  return keys;
}

struct FakeNode : SessionEnv {
  struct Running {
    node::RequestId id;
    node::Request request;
    std::optional<node::Reply> reply{};  // it has run
  };
  struct Stored {
    std::string value;
    int64_t expires_at_ms = 0;
    uint64_t version = 0;
  };

  void submit(node::RequestId id, node::Request&& request) override {
    const node::Chain* const chain = node::chain_of(request);
    if (has_next && chain == nullptr) throw std::logic_error("it cannot be in a chain");
    if (!has_next) {
      const bool publishes = node::is_one_of<node::PublishRequest>(request);
      if (!running.empty() && !(publishes && request.index() == running.back().request.index()))
        throw std::logic_error("two batches at once");
      chain_left = chain_max;
    }
    has_next = chain != nullptr && chain->has_next;
    running.push_back({id, std::move(request)});
    ++submitted;
    submitted_max = std::max(submitted_max, running.size());
  }

  bool has_unread_bytes() override { return is_socket_unread; }

  // A test answers a login of user "slow" by itself.
  std::optional<LoginResult> log_in(const std::string& user, const std::string& password) override {
    logins.push_back(user + ":" + password);
    if (user == "slow") return std::nullopt;
    const auto found = users.find(user);
    if (found == users.end() || found->second->password != password) {
      return std::unexpected("WRONGPASS no");
    }
    return found->second;
  }

  // Removes the running request number `index`, with its reply. Those before it run first.
  Running take(size_t index) {
    if (has_next) throw std::logic_error("the chain has no end");
    size_t next = index + 1;
    while (next > 0 && !running.at(next - 1).reply) --next;
    for (; next <= index; ++next) running[next].reply = run_in_chain(running[next].request);
    Running taken = std::move(running[index]);
    running.erase(running.begin() + static_cast<std::ptrdiff_t>(index));
    return taken;
  }

  node::Reply run_in_chain(const node::Request& request) {
    if (node::chain_of(request) == nullptr) return execute(request);
    if (chain_left > 0 || node::is_one_of<node::RecordRequest>(request)) {
      node::Reply reply = execute(request);
      if (std::holds_alternative<node::LargeReply>(reply)) {
        chain_left = 0;
        return reply;
      }
      if (chain_left > 0) {
        --chain_left;
        return reply;
      }
    }
    return node::ReturnedReply{std::make_shared<node::Request>(request)};
  }

  // Commands on several keys then go key by key.
  void refuse_transactions(node::ErrorReply::Code code = node::ErrorReply::kTooBig) {
    transaction_error = {code, "no transaction"};
  }

  node::Reply execute(const node::Request& request) {
    if (const auto* get = std::get_if<node::RecordRequest>(&request)) {
      if (broken.contains(get->key)) return broken[get->key];
      const auto found = store.find(get->key);
      if (get->wanted == node::ValueKind::kCausal) {
        if (found == store.end()) return node::CausalReply{};
        return node::CausalReply{"context", {found->second.value}};
      }
      if (found == store.end()) return node::RecordReply{};
      const size_t bytes = 4 + found->second.value.size();
      if (bytes > get->bytes_max) return node::LargeReply{bytes};
      return node::RecordReply{.found = true,
                               .record = "head" + found->second.value,
                               .value_offset = 4,
                               .expires_at_ms = found->second.expires_at_ms,
                               .now_ms = now_ms,
                               .version = {found->second.version, NodeId{1}},
                               .changed = found->second.version};
    }
    if (const auto* put = std::get_if<node::PutRequest>(&request)) {
      if (broken.contains(put->key)) return broken[put->key];
      const bool existed = store.contains(put->key);
      const int64_t expires_at_ms =
          put->expires_in_ms ? now_ms + *put->expires_in_ms : put->expires_at_ms.value_or(0);
      if (put->tombstone) {
        store.erase(put->key);
      } else {
        store[put->key] = {put->value, expires_at_ms, ++version};
      }
      return node::PutReply{existed};
    }
    if (const auto* put = std::get_if<node::CausalPutRequest>(&request)) {
      if (broken.contains(put->key)) return broken[put->key];
      const bool existed = store.erase(put->key) > 0;
      if (!put->values.empty()) store[put->key] = {put->values.back(), 0, ++version};
      return node::PutReply{existed};
    }
    if (const auto* single = std::get_if<node::StepsRequest>(&request)) {
      if (broken.contains(single->key)) return broken[single->key];
      pb::StepListOutcome outcome = execute(single->key, single->command);
      if (outcome.refused_bytes() > 0) return node::LargeReply{outcome.refused_bytes()};
      return node::StepsReply{std::move(outcome)};
    }
    if (const auto* transaction = std::get_if<node::TransactionRequest>(&request))
      return transact(*transaction);
    if (std::holds_alternative<node::PublishRequest>(request)) return node::IntegerReply{0};
    if (std::holds_alternative<node::OwnersRequest>(request)) {
      return node::OwnersReply{7, {{"n1", "a1", "127.0.0.1:7001", "alive"}}, {}};
    }
    if (const auto* scan = std::get_if<node::ScanRequest>(&request)) {
      return node::ScanReply{scan->cursor + scan->count, only(scan->visible, {scan->pattern})};
    }
    if (const auto* keys = std::get_if<node::KeysRequest>(&request)) {
      return node::ScanReply{0, only(keys->visible, {keys->pattern, "k"})};
    }
    if (const auto* clients = std::get_if<node::ClientsRequest>(&request);
        clients != nullptr && clients->order.verb() != pb::ClientsOrder::LIST)
      return node::IntegerReply{0};
    if (std::holds_alternative<node::RandomKeyRequest>(request)) return node::ScanReply{};
    // An estimate: it does not wait for the writes before it.
    if (std::holds_alternative<node::SizeRequest>(request)) return node::IntegerReply{42};
    if (const auto* const config = std::get_if<node::ConfigRequest>(&request))
      return node::config_reply(nullptr, *config);
    if (std::holds_alternative<node::RingRequest>(request)) return node::TextReply{"{\"epoch\":1}"};
    if (std::holds_alternative<node::StatusRequest>(request)) return node::TextReply{"{}"};
    if (std::holds_alternative<node::TimeRequest>(request)) return node::IntegerReply{1234567};
    return node::TextReply{"# Server\r\ntorc_version:1\r\n"};
  }

  pb::StepListOutcome execute(const std::string& key, const pb::StepList& command) {
    const auto found = store.find(key);
    const Stored before = found == store.end() ? Stored{} : found->second;
    pb::StepListOutcome outcome;
    if (command.is_watched() && command.watched_hlc() != before.version) {
      outcome.set_is_changed(true);
      return outcome;
    }
    node::KeyState state;
    if (found != store.end()) {
      state = {before.value, static_cast<uint64_t>(before.expires_at_ms)};
    }
    outcome = sim::apply_to(state, command, static_cast<uint64_t>(now_ms));
    if (state.value) {
      store[key] = {*state.value, static_cast<int64_t>(state.expires_at_ms), ++version};
    } else {
      store.erase(key);
    }
    return outcome;
  }

  node::Reply transact(const node::TransactionRequest& request) {
    if (transaction_error) return *transaction_error;
    transaction_keys.push_back(request.keys.size());
    if (request.keys.size() > transaction_keys_max)
      return node::ErrorReply{node::ErrorReply::kTooBig, "too many"};
    std::vector<node::Key> keys;
    pb::StepListOutcome outcome;
    for (const auto& key : request.keys) {
      if (broken.contains(key.name)) return broken[key.name];
      const auto found = store.find(key.name);
      const uint64_t changed = found == store.end() ? 0 : found->second.version;
      if (key.watch.is_watched() && key.watch.watched_hlc() != changed)
        outcome.set_is_changed(true);
      keys.push_back({.name = key.name});
      if (found == store.end()) continue;
      keys.back().state = {key.needs_value ? found->second.value : "",
                           static_cast<uint64_t>(found->second.expires_at_ms)};
    }
    if (outcome.is_changed()) return node::StepsReply{std::move(outcome)};
    node::Keyspace keyspace{.keys = keys, .now_ms = static_cast<uint64_t>(now_ms)};
    outcome = node::apply(request.command, keyspace);
    if (outcome.refused_bytes() > 0) return node::LargeReply{outcome.refused_bytes()};
    for (const node::Key& key : keys) {
      const auto& [name, state, is_written] = std::tie(key.name, key.state, key.is_written);
      if (!state.value) {
        store.erase(std::string(name));
      } else if (is_written) {
        store[std::string(name)] = {*state.value, static_cast<int64_t>(state.expires_at_ms),
                                    ++version};
      }
    }
    return node::StepsReply{std::move(outcome)};
  }

  int64_t now_ms = 1'000'000;
  uint64_t version = 0;
  std::map<std::string, UserPtr> users;
  std::vector<std::string> logins;
  std::vector<Running> running;
  std::map<std::string, Stored> store;
  std::map<std::string, node::ErrorReply> broken;  // keys whose requests fail
  std::optional<node::ErrorReply> transaction_error;
  size_t transaction_keys_max = SIZE_MAX;
  std::vector<size_t> transaction_keys;  // of each that was tried
  size_t chain_max = SIZE_MAX;           // the rest of a longer chain is returned
  size_t chain_left = 0;
  bool has_next = false;
  bool is_socket_unread = false;
  size_t submitted = 0;
  size_t submitted_max = 0;  // at once
};

// A command as clients send it.
inline std::string command(std::initializer_list<std::string_view> arguments) {
  std::string out = "*" + std::to_string(arguments.size()) + "\r\n";
  for (const std::string_view argument : arguments) {
    out += "$" + std::to_string(argument.size()) + "\r\n" + std::string(argument) + "\r\n";
  }
  return out;
}

struct Talk {
  // With `shared` it has no budget of its own, and an id that no other has.
  explicit Talk(SessionLimits limits = {}, bool needs_user = false, Budget* shared = nullptr,
                SlowLog* slow_log = nullptr)
      : budget(shared != nullptr ? *shared : own_budget),
        session({.id = shared != nullptr ? ++last_id : 5,
                 .remote = "127.0.0.1:9",
                 .local = "127.0.0.1:7001",
                 .version = "0.1.0+20270104.055300.g9592d9d0",
                 .needs_user = needs_user,
                 .logs = {.slow = slow_log}},
                limits, node, budget) {}

  // Answers the running request number `index`.
  void answer(size_t index) {
    FakeNode::Running running = node.take(index);
    session.on_reply(running.id, *std::move(running.reply));
    budget.grant();
  }
  // Answers all, the newest first, until nothing runs and nothing more is read.
  void answer_all() {
    while (!node.running.empty() || session.is_behind()) {
      if (!node.running.empty()) answer(node.running.size() - 1);
      if (session.wants_bytes()) session.resume();
    }
  }
  // Commands on several keys go key by key from now on.
  void weaken() { REQUIRE(say("TORC.CONSISTENCY READ one WRITE one\r\n").starts_with("+OK")); }
  // No refusal turns it away from now on.
  void stay() { REQUIRE(say("TORC.CONSISTENCY READ quorum\r\n") == "+OK\r\n"); }
  std::string take() {
    std::string taken = std::exchange(session.output(), {});
    session.on_output_taken();
    budget.grant();
    return taken;
  }

  // Sends, lets everything run, and returns what comes back.
  std::string say(std::string_view bytes) {
    session.on_bytes(bytes);
    answer_all();
    return take();
  }
  std::string say(std::initializer_list<std::string_view> arguments) {
    return say(std::string_view(command(arguments)));
  }

  static inline uint32_t last_id = 5;
  FakeNode node;
  Budget own_budget;
  Budget& budget;
  Session session;
};

// What the client reads when the Node answers its command with `reply`.
inline std::string answer_to(std::initializer_list<std::string_view> arguments, node::Reply reply) {
  Talk talk;
  talk.session.on_bytes(command(arguments));
  REQUIRE(talk.node.running.size() == 1);
  talk.session.on_reply(talk.node.running[0].id, std::move(reply));
  return talk.take();
}

}  // namespace torc::resp
