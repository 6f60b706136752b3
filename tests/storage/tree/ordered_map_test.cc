#include "storage/tree/ordered_map.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "storage/common/varint.h"
#include "storage/types/tree_layout.h"
#include "tests/storage/tree/page_store.h"

namespace torc::storage::tree::ordered_map_test {
namespace {

using Model = std::map<std::string, std::string>;
using Fault = OrderedMap::Fault;

struct Tree {
  explicit Tree(const TreeLimits& limits) : root(fresh_root({}, limits)) {}

  template <typename Change>
  void change(const Change& how) {
    OrderedMap map("k", root, &store);
    how(map);
    root = map.changed_root();
  }
  void put(OrderedMap& map, const std::string& key, const std::string& value) {
    const auto [at, is_new] = model.try_emplace(key);
    is_new ? map.insert(key, value) : map.replace(key, at->second, value);
    at->second = value;
  }
  void erase(OrderedMap& map, Model::iterator at) {
    map.erase(at->first, at->second);
    model.erase(at);
  }
  size_t height() { return OrderedMap("k", root, &store).height(); }

  Model read(std::string_view some_root, size_t begin, size_t end) {
    uint64_t bytes_left = UINT64_MAX;
    Model found;
    for (const Entry& entry : OrderedMap("k", some_root, &store).range(begin, end, bytes_left))
      found.emplace_hint(found.end(), entry.key, entry.value);
    return found;
  }
  bool is_as_model() { return read(root, 0, model.size()) == model; }

  void add_numbers(const Node& node, std::multiset<uint64_t>& numbers) {
    bool is_damaged = false;
    for (size_t i = 0; i < node.children.size(); ++i) {
      const uint64_t number = ChildLink::parse(node.children[i].value, is_damaged).number;
      numbers.insert(number);
      add_numbers(Node::parse(store.pages.at({"k", generation_of(root), number}).bytes, is_damaged),
                  numbers);
    }
  }

  // The former root stays whole, and each stored page is reached once, or free.
  void checked_checkpoint() {
    const std::string base = root;
    store.run_checkpoint("k", root);
    REQUIRE((read(base, 0, model.size()) == model));
    REQUIRE(is_as_model());
    bool is_damaged = false;
    Root parsed = Root::parse(root, is_damaged);
    std::multiset<uint64_t> known;
    add_numbers(parsed.node, known);
    while (const auto number = take_varint(parsed.free_numbers)) known.insert(*number);
    std::multiset<uint64_t> stored;
    for (const auto& [name, page] : store.pages) stored.insert(std::get<2>(name));
    REQUIRE((known == stored));
  }

  std::string root;
  PageStore store;
  Model model;
};

std::string key_of(uint64_t number) {
  return position_beside({}, static_cast<int64_t>(number));
}

void check_reads(Tree& tree, const std::string& key, size_t count) {
  OrderedMap map("k", tree.root, &tree.store);
  REQUIRE(map.size() == tree.model.size());
  const auto at = tree.model.lower_bound(key);
  const bool is_there = at != tree.model.end() && at->first == key;
  REQUIRE((map.find(key) == (is_there ? std::optional(at->second) : std::nullopt)));
  const auto rank = static_cast<size_t>(std::distance(tree.model.begin(), at));
  REQUIRE(map.rank(key) == rank);
  count = std::min(count, map.size() - rank);
  REQUIRE((tree.read(tree.root, rank, rank + count) == Model(at, std::next(at, count))));
  uint64_t bytes_left = UINT64_MAX;
  auto last = std::next(at, count);
  map.visit(rank, rank + count, true, bytes_left,
            [&](const Entry& entry) { REQUIRE(entry.key == (--last)->first); });
  REQUIRE((last == at));
}

void grow_and_shrink(const TreeLimits& limits, uint64_t seed, size_t keys, size_t value_bytes) {
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  Tree tree(limits);
  constexpr int kRounds = 120;
  for (int round = 0; round < kRounds; ++round) {
    const uint64_t puts_of_ten = round < kRounds / 2 ? 8 : 1;
    tree.change([&](OrderedMap& map) {
      for (size_t left = 1 + random() % (random() % 4 == 0 ? keys / 8 : 4); left > 0; --left) {
        const std::string key = std::to_string(random() % keys);
        const size_t bytes = random() % (random() % 100 == 0 ? 3 * limits.page_bytes : value_bytes);
        if (random() % 10 < puts_of_ten) {
          tree.put(map, key, std::string(bytes, static_cast<char>(round)));
        } else if (const auto at = tree.model.lower_bound(key); at != tree.model.end()) {
          tree.erase(map, at);
        }
      }
    });
    check_reads(tree, std::to_string(random() % keys), random() % 20);
    if (random() % 3 == 0) tree.checked_checkpoint();
  }
}

TEST_CASE("tree: it is an ordered map with ranks, whenever checkpoints come") {
  for (uint64_t seed = 0; seed < 12; ++seed) grow_and_shrink(TreeLimits::tiny(), seed, 200, 8);
  grow_and_shrink({.page_bytes = 2048, .buffer_bytes = 512}, 1, 1500, 200);
  grow_and_shrink({}, 1, 2000, 1000);
}

TEST_CASE("tree: with tiny limits a dozen elements have three levels") {
  Tree tree(TreeLimits::tiny());
  tree.change([&](OrderedMap& map) {
    for (uint64_t i = 0; i < 12; ++i) tree.put(map, key_of(i), "e");
  });
  CHECK(needs_checkpoint(tree.root));
  tree.checked_checkpoint();
  CHECK(tree.height() >= 2);
}

TEST_CASE("tree: many changes take several bounded checkpoints, each of a few runs") {
  Tree tree(TreeLimits::tiny());
  for (const uint64_t first : {0, 1}) {
    tree.change([&](OrderedMap& map) {
      for (uint64_t i = first; i < 6000; i += 2) tree.put(map, key_of(i), "e");
    });
    if (first == 0) tree.checked_checkpoint();
  }
  size_t checkpoints = 0;
  for (tree.store.has_all = false; needs_checkpoint(tree.root); ++checkpoints) {
    tree.store.fetched.clear();
    const size_t written = tree.store.written;
    CHECK(tree.store.run_checkpoint("k", tree.root) <= 2 * tree.height());
    CHECK(tree.store.written - written < 2500);
  }
  CHECK(checkpoints > 1);
  tree.store.has_all = true;
  tree.checked_checkpoint();
  for (const auto& [name, page] : tree.store.pages) REQUIRE(page.bytes.size() < 128);
}

TEST_CASE("tree: a queue keeps few pages, deletes next to none, and gives its space back") {
  for (const size_t value_bytes : {10, 5000}) {
    Tree tree({.page_bytes = 1024, .buffer_bytes = 512});
    const std::string value(value_bytes, 'v');
    const auto pass = [&](uint64_t first, uint64_t count, size_t length) {
      for (uint64_t i = first; i < first + count; ++i) {
        tree.change([&](OrderedMap& map) {
          tree.put(map, key_of(i), value);
          for (int pops = 0; pops < 2 && tree.model.size() > length; ++pops)
            tree.erase(map, tree.model.begin());
        });
        tree.store.run_checkpoints("k", tree.root);
      }
    };
    pass(0, 4000, 500);
    CHECK(tree.store.bytes() < 500 * (value_bytes + 13) * 5 / 4 + 20'000);
    CHECK(tree.store.deleted * 50 < tree.store.written);
    pass(4000, 1000, 3);
    CHECK(tree.store.pages.size() < 50);
    tree.checked_checkpoint();
  }
}

TEST_CASE("tree: a queue that has passed many elements costs what a new one does") {
  constexpr uint64_t kLength = 10'000;
  Tree tree({});
  uint64_t pushed = 0;
  // Returns the bytes of pages that it writes.
  const auto pass = [&](uint64_t count, uint64_t at_once) {
    const size_t before = tree.store.written_bytes;
    for (const uint64_t end = pushed + count; pushed < end;) {
      tree.change([&](OrderedMap& map) {
        for (uint64_t i = 0; i < at_once; ++i, ++pushed) {
          map.insert(key_of(pushed), "job");
          if (pushed >= kLength) map.erase(key_of(pushed - kLength), "job");
        }
      });
      tree.store.run_checkpoints("k", tree.root);
    }
    return tree.store.written_bytes - before;
  };
  pass(kLength, 10);
  const size_t written = pass(3 * kLength, 10);
  const size_t height = tree.height();
  const size_t bytes = tree.store.bytes();
  const char* const is_long = std::getenv("TORC_LONG");
  pass(is_long != nullptr && std::string(is_long) == "1" ? 10'000'000 : 300'000, 2000);
  pass(kLength, 10);
  CHECK(pass(3 * kLength, 10) < written * 5 / 4);
  CHECK(tree.height() <= height);
  CHECK(tree.store.bytes() < bytes * 3 / 2);
  CHECK(OrderedMap("k", tree.root, &tree.store).rank(key_of(pushed)) == kLength);
}

TEST_CASE("tree: a large element has a page of its own, which is written once") {
  constexpr size_t kLarge = 1 << 20;
  Tree tree({.page_bytes = 256, .buffer_bytes = 128});
  std::mt19937_64 random(1);
  for (int i = 0; i < 600; ++i) {
    tree.change([&](OrderedMap& map) {
      tree.put(map, key_of(i == 300 ? 501 : 2 * (random() % 500)),
               std::string(i == 300 ? kLarge : 5, 'v'));
    });
    tree.store.run_checkpoints("k", tree.root);
    REQUIRE(tree.root.size() < 512);
  }
  CHECK(tree.store.written_bytes < 2 * kLarge);
  CHECK(tree.is_as_model());
}

TEST_CASE("tree: keys with a very long common prefix keep all pages small enough") {
  Tree tree({});
  const std::string prefix(kNameBytesMax / 2, 'p');
  tree.change([&](OrderedMap& map) {
    for (char last = 'a'; last < 'm'; ++last) tree.put(map, prefix + last, "");
  });
  tree.checked_checkpoint();
  CHECK(tree.root.size() < 3 * prefix.size());
  for (const auto& [name, page] : tree.store.pages) CHECK(page.bytes.size() < 3 * prefix.size());
}

TEST_CASE("tree: damage is a fault, and no crash") {
  // Serves a page whatever its checksum is.
  struct Trusting : PageSource {
    std::optional<std::string_view> find(std::string_view, const PageId& id) override {
      if (id.number >= pages.size()) return std::nullopt;
      return pages[id.number];
    }
    std::vector<std::string> pages;
  };
  Tree tree(TreeLimits::tiny());
  for (const uint64_t first : {0, 1}) {
    tree.store.run_checkpoints("k", tree.root);
    tree.change([&](OrderedMap& map) {
      for (uint64_t i = first; i < 24; i += 2) tree.put(map, key_of(i), "e");
    });
  }
  std::mt19937_64 random(1);
  size_t found = 0;
  for (int round = 0; round < 3000; ++round) {
    Trusting source;
    for (const auto& [name, page] : tree.store.pages) source.pages.push_back(page.bytes);
    std::string root = tree.root;
    std::string& hit = random() % 3 == 0 ? root : source.pages[random() % source.pages.size()];
    hit[random() % hit.size()] = static_cast<char>(random());
    OrderedMap map("k", root, &source);
    uint64_t bytes_left = 1 << 20;
    const size_t read = map.range(0, map.size(), bytes_left).size();
    REQUIRE(read == (map.fault() == Fault::kNone ? map.size() : 0));
    found += map.fault() == Fault::kDamaged;
    map.find(key_of(5));
    REQUIRE(map.rank(key_of(5)) <= map.size());
    map.insert(key_of(30), "e");
    if (map.fault() == Fault::kNone) map.changed_root();
    found += !checkpoint("k", root, 1, source).has_value();
  }
  CHECK(found > 1000);
}

TEST_CASE("tree: insertions before or behind one element keep positions short") {
  for (const bool is_behind_left : {true, false}) {
    std::string left = key_of(1);
    std::string right = key_of(2);
    for (int i = 0; i < 10'000; ++i) {
      const std::string between = position_between(left, right);
      REQUIRE((left < between && between < right && between.size() <= 16));
      (is_behind_left ? right : left) = between;
    }
  }
}

// Such bytes are in stores and backups. The root has the checksums of all pages below it.
TEST_CASE("tree: the encoding does not change unnoticed") {
  CollectionWriter flat;
  for (int i = 0; i < 12; ++i) flat.add(i - 1.5, "m" + std::to_string(i));
  std::string root = *root_of(ValueType::kSortedSet, flat.take(), TreeLimits::tiny());
  PageStore store;
  store.run_checkpoints("k", root);
  CHECK(page_checksum(root) == 17780376831357569539u);
}

TEST_CASE("ordered map: layers read as the root that they are merged into") {
  std::mt19937_64 random(1);
  Tree tree(TreeLimits::tiny());
  for (int round = 0; round < 3; ++round) {
    LayeredRoot layered{tree.root};
    size_t layers_max = 0;
    for (int i = 0; i < 1500; ++i) {
      OrderedMap map("k", layered.root, &tree.store, layered.layers);
      layers_max = std::max(layers_max, map.layers());
      const std::string key = key_of(random() % 1000);
      auto at = tree.model.lower_bound(key);
      const auto rank = static_cast<size_t>(std::distance(tree.model.begin(), at));
      REQUIRE(map.size() == tree.model.size());
      REQUIRE(map.rank(key) == rank);
      REQUIRE(map.find(key).has_value() == tree.model.contains(key));
      uint64_t unlimited = UINT64_MAX;
      Model found;
      const size_t end = std::min(rank + 9, map.size());
      for (const Entry& entry : map.range(rank, end, unlimited))
        found.emplace(entry.key, entry.value);
      REQUIRE((found == Model(at, std::next(at, static_cast<ptrdiff_t>(end - rank)))));
      int erased = i % 500 == 499 ? 80 : random() % 4 == 0;
      if (erased == 0) tree.put(map, key, std::to_string(i));
      for (; erased > 0 && at != tree.model.end(); --erased) tree.erase(map, at++);
      layered = map.changed_layers();
    }
    CHECK(layers_max >= 2);
    CHECK(layers_max <= 4);
    tree.root = OrderedMap("k", layered.root, nullptr, layered.layers).changed_root();
    REQUIRE(tree.is_as_model());
    if (round > 0) tree.checked_checkpoint();
  }
}

TEST_CASE("ordered map: two roots of one base that no record can hold share no new page") {
  Tree tree({});
  const auto fill = [&](uint64_t count, char filler) {
    tree.change([&](OrderedMap& map) {
      for (uint64_t i = 0; i < count; ++i) tree.put(map, key_of(i), std::string(500, filler));
    });
  };
  for (const char filler : {'a', 'b'}) {
    fill(2000, filler);
    tree.checked_checkpoint();
  }
  const std::string base = tree.root;
  const Model before = tree.model;
  fill(36'000, 'c');
  REQUIRE(needs_paging(tree.root));
  tree.checked_checkpoint();
  CHECK_FALSE(needs_checkpoint(tree.root));
  const std::string first = std::exchange(tree.root, base);
  const Model after = std::exchange(tree.model, before);

  fill(36'000, 'd');
  tree.store.run_checkpoint("k", tree.root);
  CHECK(tree.is_as_model());
  CHECK((tree.read(first, 0, after.size()) == after));
  CHECK((tree.read(base, 0, before.size()) == before));
  CHECK(tree.store.deleted == 0);

  // The pages that such a root replaces go without a further change.
  fill(36'000, 'e');
  tree.store.run_checkpoints("k", tree.root);
  CHECK(tree.store.deleted > 1000);
  CHECK(tree.is_as_model());
}

}  // namespace
}  // namespace torc::storage::tree::ordered_map_test
