#include "daemon/node/coordinator/page_set.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "daemon/node/values/steps.h"
#include "tests/sim/calls.h"

namespace torc::node::page_set_test {
namespace {

PageBytes page_of(std::string bytes) {
  return std::make_shared<const std::string>(std::move(bytes));
}

// Adds enough to a list to make it need a checkpoint.
void push_many(std::string& root, PageSet& pages) {
  Key key{.name = "k"};
  if (!root.empty()) key.state = {.value = root, .type = ValueType::kList};
  Keyspace keyspace{.keys = {&key, 1}, .pages = &pages, .limits = storage::TreeLimits::tiny()};
  sim::Words words{"RPUSH", "k"};
  words.insert(words.end(), 12, "element");
  pb::StepList command;
  *command.add_steps() = sim::call_step(words);
  REQUIRE(apply(command, keyspace).steps(0).error() == "");
  root = *key.state.value;
  REQUIRE(storage::needs_checkpoint(root));
}

TEST_CASE("page cache: a page replaces its former self, and is known by its checksum") {
  PageCache cache(1 << 20);
  cache.add({1, 2, 3}, page_of("first"));
  CHECK(cache.find({1, 2, 4}) == nullptr);
  cache.add({1, 2, 4}, page_of("second"));
  CHECK(cache.find({1, 2, 3}) == nullptr);
  CHECK(*cache.find({1, 2, 4}) == "second");
}

TEST_CASE("page cache: it keeps what is used, within its bytes") {
  constexpr size_t kBytes = 100'000;
  PageCache cache(kBytes);
  for (uint64_t number = 0; number < 1000; ++number) {
    cache.add({1, number, 0}, page_of(std::string(1000, 'p')));
    REQUIRE(cache.find({1, 0, 0}) != nullptr);
  }
  size_t kept = 0;
  for (uint64_t number = 0; number < 1000; ++number) kept += cache.find({1, number, 0}) ? 1 : 0;
  CHECK(kept * 1000 <= kBytes);
  cache.add({2, 0, 0}, page_of(std::string(kBytes / 2, 'p')));
  CHECK(cache.find({2, 0, 0}) == nullptr);
}

TEST_CASE("page cache: of the pages that an owner stores, it keeps those of collections in use") {
  PageCache cache(1 << 20);
  const uint64_t checksum = storage::page_checksum("page");
  CHECK(cache.find({1, 0, 0}) == nullptr);
  for (const uint64_t generation : {1, 2}) cache.offer(generation, 5, "page");
  CHECK(cache.find({1, 5, checksum}) != nullptr);
  CHECK(cache.find({2, 5, checksum}) == nullptr);
}

TEST_CASE("page set: it notes once each page that it lacks") {
  PageCache cache(1 << 20);
  cache.add({1, 1, 0}, page_of("cached"));
  PageSet pages(&cache);
  CHECK(pages.find("k", {1, 1, 0}).value() == "cached");
  CHECK_FALSE(pages.lacks());
  for (const uint64_t number : {2, 3, 2}) CHECK_FALSE(pages.find("k", {1, number, 0}));
  CHECK(pages.lacks());
  CHECK(pages.take_wanted().size() == 2);
  pages.add({1, 2, 0}, page_of("fetched"));
  pages.prepare(7);
  CHECK(pages.find("k", {1, 2, 0}).value() == "fetched");
}

TEST_CASE("page set: on another thread it holds what the cache drops meanwhile") {
  const auto cache = std::make_shared<PageCache>(1 << 20);
  cache->add({1, 1, 0}, page_of("cached"));
  PageSet pages(cache.get());
  pages.share(cache);
  CHECK(pages.find("k", {1, 1, 0}).value() == "cached");
  cache->add({1, 1, 9}, page_of("replaced"));
  CHECK(pages.find("k", {1, 1, 0}).value() == "cached");
  CHECK_FALSE(pages.lacks());
}

TEST_CASE("page set: only the last run makes a generation, and only the first a checkpoint") {
  PageSet first;
  std::string root;
  push_many(root, first);
  CHECK_FALSE(first.checkpoint("k", root).value());
  CHECK(first.lacks());
  first.prepare(100);
  CHECK(first.checkpoint("k", root).value());
  first.prepare(200);
  root = first.checkpoint("k", root).value().value();
  PageSet second;
  for (const PageSet::Page& page : first.take_changes()) {
    CHECK(page.id.generation == storage::generation_of(root));
    second.add(page.id, page.bytes);
  }

  push_many(root, second);
  const std::string next = second.checkpoint("k", root).value().value();
  CHECK_FALSE(second.take_changes().empty());
  second.prepare(300);
  CHECK(second.checkpoint("k", root).value().value() == next);
  CHECK_FALSE(second.has_changes());
}

}  // namespace
}  // namespace torc::node::page_set_test
