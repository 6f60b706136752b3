#include "daemon/node/repair/sweeper.h"

#include <algorithm>
#include <utility>

#include "storage/collection.h"
#include "storage/decision.h"
#include "storage/hlc.h"

namespace torc::node {

void Sweeper::note(uint32_t partition, storage::Leftovers found) {
  std::erase_if(found, [](const auto& one) { return one.second == storage::kInUse; });
  if (found.empty()) {
    found_.erase(partition);
    return;
  }
  found_[partition] = std::move(found);
  if (!is_due_) look_later();
}

void Sweeper::look_later() {
  is_due_ = true;
  runtime_.deadlines.set(runtime_.now.at + std::chrono::seconds(2), *this, 0);
}

void Sweeper::on_deadline(uint64_t /*cookie*/) {
  partition_ = 0;
  leftover_.reset();
  sweep_next();
}

void Sweeper::sweep_next() {
  if (const auto at = found_.find(partition_); at != found_.end() && !has_failed_) {
    for (const std::string& key : swept_) at->second.erase(key);
  }
  swept_.clear();
  dead_.clear();
  has_failed_ = false;
  // What is younger, its coordinator is likely to finish.
  const auto age_ms = request_timeout(*cluster_.view) / std::chrono::milliseconds(1);
  const uint64_t old = runtime_.clock() - storage::Hlc::from_ms(age_ms);
  for (auto at = found_.lower_bound(partition_); at != found_.end();) {
    const auto& [partition, leftovers] = *at;
    if (std::exchange(partition_, partition) != partition) leftover_.reset();
    const auto owners = cluster_.view->owners(partition);
    if (leftovers.empty() || !contains(owners, cluster_.self)) {
      at = found_.erase(at);
      continue;
    }
    const auto first =
        std::ranges::find_if(owners, [this](NodeId owner) { return cluster_.is_live(owner); });
    const auto next =
        std::find_if(leftover_ ? leftovers.upper_bound(*leftover_) : leftovers.begin(),
                     leftovers.end(), [old](const auto& one) { return one.second <= old; });
    if (first == owners.end() || *first != cluster_.self || next == leftovers.end()) {
      ++at;
      continue;
    }
    const std::string& key = leftover_.emplace(next->first);
    if (storage::is_page_key(key)) return sweep_generations(leftovers, old);
    if (!storage::is_decision_key(key)) return rewrite_keys(leftovers, old);
    swept_.push_back(key);
    return finish_decision(key);
  }
  is_due_ = false;
  if (!found_.empty()) look_later();
}

void Sweeper::rewrite_keys(const storage::Leftovers& leftovers, uint64_t old) {
  std::vector<Task> tasks;
  for (auto at = leftovers.find(*leftover_); at != leftovers.end(); ++at) {
    const auto& [key, hlc] = *at;
    if (storage::is_page_key(key) || storage::is_decision_key(key)) break;
    leftover_ = key;
    if (hlc <= old) tasks.push_back({rewrite(swept_.emplace_back(key))});
  }
  run_all(std::move(tasks), {});
  ++running_;
  go_on();
}

void Sweeper::finish_decision(const std::string& key) {
  const auto resolve_all = [this, key](const GetReply& decision) {
    if (!decision.found) return;
    if (storage::is_undecided(key, decision.value())) {
      ++running_;
      return coordinator_.recovery().decide(key, false, [this, key](Reply& reply) {
        has_failed_ |= std::holds_alternative<ErrorReply>(reply);
        if (!has_failed_) finish_decision(key);
        go_on();
      });
    }
    std::vector<Task> resolving;
    for (const std::string_view name : storage::keys_of_decision(decision.value())) {
      if (runtime_.keeps(Rule::kKeepDecision)) resolving.push_back({rewrite(std::string(name))});
    }
    run_all(std::move(resolving), [this, key] { run({deletion(key)}); });
  };
  run({rewrite(key), resolve_all});
}

// Their pages were stored under ballots that this daemon has seen. So behind a fence no root that
// names them can win any more, unless it is the one that was found.
void Sweeper::sweep_generations(const storage::Leftovers& leftovers, uint64_t old) {
  const auto how =
      runtime_.keeps(Rule::kFenceGeneration) ? Command::Rewrite::kFence : Command::Rewrite::kNone;
  std::vector<Task> fences;
  for (const auto& [key, hlc] : leftovers) {
    if (hlc > old || !storage::is_page_key(key)) continue;
    leftover_ = swept_.emplace_back(key);
    const storage::Generation generation = storage::generation_of_page(key);
    const auto judge = [this, generation](const GetReply& root) {
      if (!root.found || !storage::is_collection(root.type) ||
          storage::generation_of(root.value()) != generation.id) {
        dead_.insert(generation);
      }
    };
    fences.push_back({rewrite(generation.key, how), judge});
  }
  run_all(std::move(fences), [this] { delete_pages(0); });
  ++running_;
  go_on();
}

void Sweeper::delete_pages(uint64_t from, std::optional<std::string> after) {
  constexpr uint32_t kKeysAtOnce = 1000;
  if (from >= storage::kPositionsEnd || dead_.empty()) return;
  ++running_;
  runtime_.submit(*this, 0,
                  storage::ReadPage{partition_, static_cast<uint32_t>(from), kKeysAtOnce,
                                    UINT32_MAX, std::move(after)});
}

void Sweeper::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  has_failed_ |= !result.status.ok();
  if (const auto* const page = std::get_if<storage::ReadPageResult>(&result.value);
      page != nullptr && !has_failed_) {
    std::vector<Task> deleting;
    for (const auto& [key, record] : page->keys) {
      if (storage::is_page_key(key) && dead_.contains(storage::generation_of_page(key)) &&
          is_key(*storage::RecordView::parse(record))) {
        deleting.push_back({deletion(std::string(key), {Level::kOne})});
      }
    }
    const auto after = page->is_cut ? std::optional(page->keys.last_key()) : std::nullopt;
    const uint64_t next = after ? storage::position_of(*after) : page->next;
    run_all(std::move(deleting), [this, next, after] { delete_pages(next, after); });
  }
  go_on();
}

void Sweeper::run(Task task) {
  ++running_;
  task.command.id = runtime_.inner.expect([this, then = std::move(task.then)](Reply& reply) {
    has_failed_ |= std::holds_alternative<ErrorReply>(reply);
    if (const auto* const read = std::get_if<GetReply>(&reply); read != nullptr && then)
      then(*read);
    go_on();
  });
  coordinator_.run(std::move(task.command));
}

void Sweeper::run_all(std::vector<Task> tasks, std::function<void()> then) {
  waiting_ = std::move(tasks);
  then_ = std::move(then);
}

// After each step that has ended.
void Sweeper::go_on() {
  constexpr size_t kRunningMax = 128;
  --running_;
  if (has_failed_) waiting_.clear();
  for (; running_ < kRunningMax && !waiting_.empty(); waiting_.pop_back())
    run(std::move(waiting_.back()));
  if (running_ > 0) return;
  if (const auto then = std::exchange(then_, {}); then && !has_failed_) then();
  if (running_ == 0) sweep_next();
}

}  // namespace torc::node
