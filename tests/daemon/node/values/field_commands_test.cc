// Lifetimes of fields while the time passes, which tests/integration/compare_test cannot compare.
#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <utility>

#include "storage/types/field_lifetimes.h"
#include "tests/sim/calls.h"
#include "tests/storage/tree/page_store.h"

namespace torc::node::field_commands_test {
namespace {

using sim::Words;
using storage::TreeLimits;

// One key, as a coordinator keeps it.
struct KeptHash {
  Words ask(const Words& words) {
    for (;; store.fetch()) {
      Key changed = key;
      Keyspace keyspace{.keys = {&changed, 1}, .now_ms = now_ms, .pages = &store, .limits = limits};
      const pb::StepListOutcome outcome = apply(sim::command_from({words}), keyspace);
      if (keyspace.lacks_pages) continue;
      REQUIRE(outcome.steps(0).error() == "");
      key = std::move(changed);
      return sim::words_in(outcome.steps(0).value());
    }
  }
  void run_checkpoints() {
    if (key.state.value) store.run_checkpoints("h", *key.state.value);
  }
  uint64_t gone_at_ms() {
    return key.state.value ? storage::stamp_expiry(*key.state.value, key.state.expires_at_ms) : 0;
  }
  storage::tree::Lifetimes lifetimes() const {
    return storage::tree::lifetimes_in(key.state.value.value_or(""));
  }
  void pass_time(uint64_t ms, bool may_remove) {
    now_ms += ms;
    if (gone_at_ms() != 0 && gone_at_ms() <= now_ms) key.state = {};
    for (; lifetimes().count != 0; store.fetch()) {
      auto ended = storage::end_fields("h", *key.state.value, now_ms, may_remove, store);
      REQUIRE((ended || ended.error().code() == StatusCode::kBusy));
      if (!ended) continue;
      key.state.value = std::move(ended->root);
      return;
    }
  }
  void forget_pages() {
    store.has_all = false;
    store.fetched.clear();
  }

  TreeLimits limits{};
  Key key{.name = "h"};
  storage::PageStore store{};
  uint64_t now_ms = 1000;
};

struct ModelField {
  std::string value;
  uint64_t expiry_ms = 0;
};
using Model = std::map<std::string, ModelField>;
using Values = std::map<std::string, std::string>;

Values values_in(const Words& pairs) {
  Values values;
  for (size_t i = 0; i < pairs.size(); i += 2)
    REQUIRE(values.emplace(pairs[i], pairs[i + 1]).second);
  return values;
}

void change_at_random(KeptHash& hash, Model& model, std::mt19937_64& random, bool all_expire) {
  const std::string name = "f" + std::to_string(random() % 40);
  const std::string value = std::to_string(random() >> random() % 64 >> 8);
  const uint64_t at_ms = hash.now_ms + 1 + random() % 60;
  const std::string time = std::to_string(at_ms);
  const bool is_there = model.contains(name);
  switch (random() % (all_expire ? 5 : 9)) {
    case 0:
      REQUIRE(hash.ask({"HDEL", "h", name}) == Words{std::to_string(model.erase(name))});
      break;
    case 1:
      REQUIRE(hash.ask({"HPEXPIREAT", "h", time, "FIELDS", "1", name}) ==
              Words{is_there ? "1" : "-2"});
      if (is_there) model[name].expiry_ms = at_ms;
      break;
    case 5:
      REQUIRE(hash.ask({"HSET", "h", name, value}) == Words{is_there ? "0" : "1"});
      model[name] = {value};
      break;
    case 6:
      model[name].value = std::to_string(1000 + (is_there ? std::stoull(model[name].value) : 0));
      REQUIRE(hash.ask({"HINCRBY", "h", name, "1000"}) == Words{model[name].value});
      break;
    case 7:
      hash.ask({"HSETEX", "h", "KEEPTTL", "FIELDS", "1", name, value});
      model[name].value = value;
      break;
    case 8:
      REQUIRE(hash.ask({"HGETEX", "h", "PERSIST", "FIELDS", "1", name}) ==
              Words{is_there ? model[name].value : "nil"});
      if (is_there) model[name].expiry_ms = 0;
      break;
    default:
      hash.ask({"HSETEX", "h", "PXAT", time, "FIELDS", "1", name, value});
      model[name] = {value, at_ms};
  }
}

void check_shows(KeptHash& hash, const Model& model) {
  Values values;
  uint64_t last_ms = 0;
  for (const auto& [name, field] : model) {
    values[name] = field.value;
    last_ms = std::max(last_ms, field.expiry_ms != 0 ? field.expiry_ms : UINT64_MAX);
  }
  REQUIRE(hash.gone_at_ms() == (last_ms == UINT64_MAX ? 0 : last_ms));
  REQUIRE(hash.key.state.value.has_value() == !model.empty());
  REQUIRE(hash.ask({"HLEN", "h"}) == Words{std::to_string(model.size())});
  REQUIRE(values_in(hash.ask({"HGETALL", "h"})) == values);
  REQUIRE(values_in(hash.ask({"HRANDFIELD", "h", "99", "WITHVALUES"})) == values);
  Words scanned;
  std::string cursor = "0";
  do {
    const Words step = hash.ask({"HSCAN", "h", cursor, "COUNT", "7"});
    scanned.insert(scanned.end(), step.begin() + 1, step.end());
    cursor = step.front();
  } while (cursor != "0");
  REQUIRE(values_in(scanned) == values);
  if (model.empty()) return;
  KeptHash restored{.now_ms = 2};  // when no field had expired
  restored.ask({"RESTORE", "h", "0", hash.ask({"DUMP", "h"}).front()});
  for (int i = 0; i < 40; i += 3) {
    const std::string name = "f" + std::to_string(i);
    const auto at = model.find(name);
    const Words expiry{at == model.end()           ? "-2"
                       : at->second.expiry_ms == 0 ? "-1"
                                                   : std::to_string(at->second.expiry_ms)};
    for (KeptHash* const one : {&hash, &restored}) {
      REQUIRE(one->ask({"HPEXPIRETIME", "h", "FIELDS", "1", name}) == expiry);
      REQUIRE(one->ask({"HGET", "h", name}) == Words{at == model.end() ? "nil" : at->second.value});
    }
  }
  if (hash.lifetimes().count == 0) return;
  hash.store.has_all = true;
  const auto flat =
      storage::flat_of(ValueType::kHash, "h", *hash.key.state.value, hash.store, 1 << 20);
  REQUIRE(storage::is_well_formed(ValueType::kHash, flat.value()));
  restored.key.state.value = storage::root_with_lifetimes(*flat, 2, restored.limits);
  REQUIRE(values_in(restored.ask({"HGETALL", "h"})) == values);
  REQUIRE(restored.gone_at_ms() == hash.gone_at_ms());
}

TEST_CASE("fields: no command shows one that has ended, be it removed or not") {
  for (uint64_t seed = 0; seed < 8; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    KeptHash hash{.limits = seed % 2 == 0 ? TreeLimits::tiny() : TreeLimits()};
    Model model;
    for (int round = 0; round < 60; ++round) {
      hash.forget_pages();
      for (uint64_t left = random() % 8; left > 0; --left)
        change_at_random(hash, model, random, seed % 4 < 2);
      if (random() % 2 == 0) hash.run_checkpoints();
      hash.pass_time(random() % 20 == 0 ? 70 : random() % 9, random() % 4 == 0);
      std::erase_if(model, [&](const auto& one) {
        return one.second.expiry_ms != 0 && one.second.expiry_ms <= hash.now_ms;
      });
      check_shows(hash, model);
    }
  }
}

TEST_CASE("fields: a large hash costs a few pages, also when most of it expires at once") {
  constexpr size_t kFields = 20'000;
  KeptHash hash;
  Words words{"HSET", "h", "lasting", "v"};
  for (size_t i = 0; i < kFields; ++i) words.insert(words.end(), {std::to_string(i), "a value"});
  hash.ask(words);
  hash.run_checkpoints();
  const auto pages_for = [&](const auto& action) {
    hash.forget_pages();
    action();
    return hash.store.fetched.size();
  };
  CHECK(pages_for([&] { hash.ask({"HPEXPIRE", "h", "10", "FIELDS", "1", "7"}); }) <= 2);
  hash.ask({"HPEXPIRE", "h", "9", "FIELDS", "2", "8", "9"});
  hash.pass_time(10, false);
  CHECK(pages_for([&] { hash.ask({"HRANDFIELD", "h"}); }) <= 12);
  const Values picked = values_in(hash.ask({"HRANDFIELD", "h", "30000", "WITHVALUES"}));
  CHECK(picked.size() == kFields - 2);
  CHECK(picked == values_in(hash.ask({"HGETALL", "h"})));
  words.erase(words.begin(), words.begin() + 4);
  words.insert(words.begin(), {"HSETEX", "h", "PX", "10", "FIELDS", std::to_string(kFields)});
  hash.ask(words);
  hash.run_checkpoints();
  REQUIRE(hash.store.pages.size() > 100);
  CHECK(pages_for([&] { hash.ask({"HSETEX", "h", "PX", "9", "FIELDS", "1", "7", "v"}); }) <= 4);
  CHECK(pages_for([&] { hash.pass_time(10, true); }) <= 6);
  CHECK(pages_for([&] { CHECK(hash.ask({"HLEN", "h"}) == Words{"1"}); }) == 0);
  CHECK(pages_for([&] { CHECK(hash.ask({"HGET", "h", "8"}) == Words{"nil"}); }) <= 4);
  for (; hash.lifetimes().ended != 0; hash.run_checkpoints()) hash.pass_time(0, true);
  CHECK(hash.ask({"HGETALL", "h"}) == Words{"lasting", "v"});
  const storage::tree::OrderedMap map("h", *hash.key.state.value, nullptr);
  CHECK(map.size() == 1);
  CHECK(map.value_bytes() == 1);
  CHECK(storage::generation_of(*hash.key.state.value) == 0);
}

TEST_CASE("fields: a hash that never gets a lifetime stays flat") {
  KeptHash hash;
  hash.ask({"HSETEX", "h", "FIELDS", "3", "c", "1", "b", "2", "a", "3"});
  hash.ask({"HEXPIRE", "h", "5", "XX", "FIELDS", "1", "a"});
  hash.ask({"HGETDEL", "h", "FIELDS", "1", "b"});
  CHECK(*hash.key.state.value == sim::packed({"c", "1", "a", "3"}));
}

}  // namespace
}  // namespace torc::node::field_commands_test
