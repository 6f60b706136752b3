#include "daemon/node/repair/leftover_collector.h"

#include <algorithm>
#include <utility>

#include "daemon/node/base/shared/next_range.h"
#include "daemon/node/repair/spill_search.h"
#include "storage/common/hlc.h"
#include "storage/transactions/decision.h"
#include "storage/types/collection.h"

namespace torc::node {
namespace {

bool is_root_of(const storage::Generation& generation, const RecordReply& record) {
  return record.found && storage::is_collection(record.type) &&
         storage::generation_of(record.value()) == generation.id;
}

}  // namespace

void LeftoverCollector::note(uint32_t partition, storage::Leftovers found) {
  std::erase_if(found, [](const auto& one) { return one.second == storage::kInUse; });
  if (const auto won = won_.find(partition); won != won_.end()) {
    std::erase_if(won->second, [&](const std::string& spill) { return !found.contains(spill); });
    for (const std::string& spill : won->second) found.erase(spill);
  }
  if (found.empty()) {
    found_.erase(partition);
    return;
  }
  found_[partition] = std::move(found);
  if (passes_.empty()) passes_.start(make_passes());
}

Task<> LeftoverCollector::make_passes() {
  while (!found_.empty()) {
    co_await wait_for(runtime_, std::chrono::seconds(2));
    Place place;
    for (Keys keys = take_next(place); !keys.empty(); keys = take_next(place)) {
      if (!co_await finish(place.partition, keys)) continue;
      if (const auto at = found_.find(place.partition); at != found_.end()) {
        for (const std::string& key : keys) at->second.erase(key);
      }
    }
  }
}

LeftoverCollector::Keys LeftoverCollector::take_next(Place& place) {
  // What is younger, its coordinator is likely to finish.
  const auto age_ms = request_timeout(*cluster_.view) / std::chrono::milliseconds(1);
  const uint64_t old = runtime_.clock() - storage::Hlc::from_ms(age_ms);
  for (auto at = found_.lower_bound(place.partition); at != found_.end();) {
    const auto& [partition, leftovers] = *at;
    if (partition != place.partition) place = {partition};
    const auto owners = cluster_.view->owners(partition);
    if (leftovers.empty() || !contains(owners, cluster_.self)) {
      at = found_.erase(at);
      continue;
    }
    const auto first =
        std::ranges::find_if(owners, [this](NodeId owner) { return cluster_.is_live(owner); });
    auto next = std::find_if(place.key ? leftovers.upper_bound(*place.key) : leftovers.begin(),
                             leftovers.end(), [old](const auto& one) { return one.second <= old; });
    if (first == owners.end() || *first != cluster_.self || next == leftovers.end()) {
      ++at;
      continue;
    }
    Keys keys;
    if (storage::is_page_key(next->first)) {
      // All generations together, since the partition is read whole to find their pages.
      for (const auto& [key, hlc] : leftovers) {
        if (hlc <= old && storage::is_page_key(key)) keys.push_back(key);
      }
    } else if (storage::is_decision_key(next->first)) {
      keys.push_back(next->first);
    } else {
      for (; next != leftovers.end(); ++next) {
        if (storage::is_page_key(next->first) || storage::is_decision_key(next->first)) break;
        if (next->second <= old) keys.push_back(next->first);
      }
    }
    place.key = keys.back();
    return keys;
  }
  return {};
}

Task<bool> LeftoverCollector::finish(uint32_t partition, Keys keys) {
  if (storage::is_page_key(keys.front())) return finish_pages(partition, std::move(keys));
  if (storage::is_decision_key(keys.front())) return finish_decision(keys.front());
  return rewrite_all(std::move(keys));
}

Task<bool> LeftoverCollector::rewrite_all(Keys keys) {
  Healer::Window rewrites(healer_, kRunningMax);
  for (std::string& key : keys) {
    if (!co_await rewrites.add(rewrite(std::move(key)))) break;
  }
  co_return co_await rewrites.join();
}

Task<bool> LeftoverCollector::finish_decision(std::string key) {
  while (true) {
    const Reply reply = co_await healer_.run(rewrite(key));
    const auto* const decision = std::get_if<RecordReply>(&reply);
    if (decision == nullptr || !decision->found) co_return has_succeeded(reply);
    if (storage::is_undecided(key, decision->value())) {
      if (!has_succeeded(co_await healer_.decide(key))) co_return false;
      continue;
    }
    Keys intents;
    for (const std::string_view name : storage::keys_of_decision(decision->value())) {
      if (runtime_.keeps(Rule::kKeepDecision)) intents.emplace_back(name);
    }
    if (!co_await rewrite_all(std::move(intents))) co_return false;
    co_return has_succeeded(co_await healer_.run(deletion(key)));
  }
}

// Leftover pages were stored under ballots that this daemon has seen. So behind a fence no root
// that names them can win any more, unless it is the one that was found, or comes from that.
Command LeftoverCollector::fence(const std::string& key) const {
  return rewrite(key, runtime_.keeps(Rule::kFenceGeneration) ? Command::Rewrite::kFencingWrite
                                                             : Command::Rewrite::kNone);
}

Task<bool> LeftoverCollector::finish_pages(uint32_t partition, Keys pages) {
  Dead dead;
  std::map<storage::Generation, std::set<uint64_t>> spills;
  Healer::Window fences(healer_, kRunningMax);
  for (const std::string& page : pages) {
    const storage::Generation generation = storage::generation_of_page(page);
    if (const uint64_t spill = storage::number_of_page(page); spill != 0) {
      spills[generation].insert(spill);
      continue;
    }
    const auto judge = [&dead, page, generation](const Reply& reply) {
      const auto* const root = std::get_if<RecordReply>(&reply);
      if (root != nullptr && !is_root_of(generation, *root)) dead.insert(page);
      return has_succeeded(reply);
    };
    if (!co_await fences.add(fence(generation.key), judge)) break;
  }
  if (!co_await fences.join()) co_return false;
  bool has_judged_all = true;
  for (const auto& [generation, numbers] : spills) {
    if (!co_await judge_spills(generation, numbers, dead)) has_judged_all = false;
  }
  const bool has_deleted = co_await delete_pages(partition, std::move(dead));
  co_return has_deleted&& has_judged_all;
}

// A root takes the number of a spilled page only from its own base, where that is a child or free.
// So if the root behind a fence names no page of a spill, no later root does.
Task<bool> LeftoverCollector::judge_spills(storage::Generation generation,
                                           std::set<uint64_t> spills, Dead& dead) {
  constexpr int kRootsMax = 8;
  SpillSearch search(runtime_, generation, spills);
  for (int roots = 0; roots < kRootsMax; ++roots) {
    const Reply reply = co_await healer_.run(fence(generation.key));
    const auto* const root = std::get_if<RecordReply>(&reply);
    if (root == nullptr) co_return false;
    if (!is_root_of(generation, *root)) co_return true;  // the spills go with their generation
    if (!co_await search.search(root->value())) continue;
    for (const uint64_t spill : spills) {
      std::set<std::string>& verdict =
          search.unnamed().contains(spill) ? dead : won_[generation.partition];
      verdict.insert(storage::page_key(generation, spill));
    }
    co_return true;
  }
  co_return false;
}

Task<bool> LeftoverCollector::delete_pages(uint32_t partition, Dead dead) {
  const auto is_dead = [&dead](std::string_view page) {
    const storage::Generation generation = storage::generation_of_page(page);
    const uint64_t spill = storage::spill_of(storage::number_of_page(page));
    return dead.contains(storage::page_key(generation, 0)) ||
           dead.contains(storage::page_key(generation, spill));
  };
  constexpr uint32_t kKeysAtOnce = 1000;
  storage::ReadRange read{partition, 0, kKeysAtOnce, UINT32_MAX};
  for (bool has_more = !dead.empty(); has_more;) {
    const storage::StorageResult result = co_await result_of(runtime_, read);
    if (!result.status.ok()) co_return false;
    const auto& range = std::get<storage::ReadRangeResult>(result.value);
    Healer::Window deletions(healer_, kRunningMax);
    for (const auto& [key, record] : range.keys) {
      if (!storage::is_page_key(key) || !is_dead(key) ||
          !is_key(*storage::RecordView::parse(record))) {
        continue;
      }
      if (!co_await deletions.add(deletion(std::string(key), {Level::kOne}))) break;
    }
    if (!co_await deletions.join()) co_return false;
    has_more = move_behind(range, read);
  }
  co_return true;
}

}  // namespace torc::node
