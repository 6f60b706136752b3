#include "daemon/node/atomic/atomic_leader.h"

#include <algorithm>
#include <iterator>

namespace torc::node {

namespace {

std::string source_of(const Bundle& bundle) {
  return bundle.commands.key() + '/' + std::to_string(bundle.from.value);
}

}  // namespace

bool AtomicLeader::is_new(Bundle& bundle) {
  if (is_stopped_) {
    refuse(bundle);
    return false;
  }
  // If it has been sent again, the sender takes only what a record holds as final.
  if (bundle.from == cluster_.self || bundle.commands.is_repeated()) return true;
  const uint64_t id = bundle.commands.id();
  const uint64_t* const answered = answered_.empty() ? nullptr : answered_.find(source_of(bundle));
  if (answered != nullptr) return id > *answered;
  if (id > forgotten_) return true;
  refuse(bundle);
  return false;
}

void AtomicLeader::refuse(Bundle& bundle) {
  bundle.reply.set_result(pb::AtomicReply::BUSY);
  refused_.push_back(std::move(bundle));
}

void AtomicLeader::note_answered(const Bundle& bundle) {
  const bool is_done = bundle.reply.result() == pb::AtomicReply::DONE;
  if (bundle.from == cluster_.self || bundle.commands.is_repeated() ||
      (is_done && bundle.reply.is_final())) {
    return;
  }
  newest_answered_ = std::max(newest_answered_, bundle.commands.id());
  answered_.put(source_of(bundle), bundle.commands.id());
  if (answered_.take_forgot()) forgotten_ = newest_answered_;
}

void AtomicLeader::add(Bundle bundle) {
  if (!is_new(bundle)) return;
  const std::string& key = bundle.commands.key();
  const auto running = waiting_.find(key);
  if (running == waiting_.end()) {
    const std::string name = key;
    std::vector<Bundle> first;
    first.push_back(std::move(bundle));
    return start(name, std::move(first));
  }
  std::vector<Bundle>& waiting = running->second;
  const auto earlier = std::ranges::find(waiting, bundle.from, &Bundle::from);
  if (earlier == waiting.end()) {
    waiting.push_back(std::move(bundle));
  } else if (earlier->commands.id() <= bundle.commands.id()) {
    *earlier = std::move(bundle);  // nobody waits for the earlier one
  }
}

void AtomicLeader::start(const std::string& key, std::vector<Bundle> bundles) {
  waiting_.try_emplace(key);
  KeyWork work{.key = key, .bundles = std::move(bundles)};
  // An owner that lacks the record may have forgotten its promise, so it is asked for a new one.
  const bool is_rewrite = std::ranges::any_of(work.bundles, &Bundle::has_rewrite);
  if (Lead* lead = leads_.find(key); lead != nullptr && !is_rewrite) work.lead = std::move(*lead);
  leads_.erase(key);
  const uint32_t partition = cluster_.view->partition_of(key);
  size_t bytes = 0;
  for (const Bundle& bundle : work.bundles) bytes += bundle.commands.ByteSizeLong();
  coordinator_.run(
      [&](OperationServices& services) {
        return std::make_unique<AtomicRound>(services, partition, std::move(work), done_);
      },
      bytes);
}

std::vector<Bundle> AtomicLeader::take_done() {
  std::vector<Bundle> replied = std::exchange(refused_, {});
  for (KeyWork& work : std::exchange(done_, {})) {
    if (work.lead && work.lead->record.size() <= kRecordBytesMax) {
      leads_.put(work.key, *std::move(work.lead));
    }
    for (const Bundle& bundle : work.bundles) note_answered(bundle);
    std::ranges::move(work.bundles, std::back_inserter(replied));
    auto waiting = waiting_.extract(work.key);
    std::erase_if(waiting.mapped(), [this](Bundle& bundle) { return !is_new(bundle); });
    if (!waiting.mapped().empty()) start(work.key, std::move(waiting.mapped()));
  }
  return replied;
}

}  // namespace torc::node
