#include "daemon/node/epochs/flusher.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "daemon/node/epochs/join_desk.h"
#include "daemon/node/health/availability.h"

namespace torc::node {

// ---- For clients

void Flusher::on_request(RequestId id, const FlushRequest& request, bool needs_all) {
  next_.clients.push_back(id);
  next_.databases |= request.database ? 1u << *request.database : (1u << storage::kDatabases) - 1;
  next_.needs_all |= needs_all;
  if (flush_.clients.empty()) begin();
}

void Flusher::set_event_classes(RequestId id, uint32_t classes) {
  next_.clients.push_back(id);
  next_.event_classes = classes;
  if (flush_.clients.empty()) begin();
}

void Flusher::set_limit(RequestId id, const LimitRequest& request) {
  if (cluster_.view->version() < 12) {
    return runtime_.answer(id, ErrorReply{ErrorReply::kError,
                                          "the previous release knows no limits of databases: run "
                                          "torc upgrade finalize first"});
  }
  next_.clients.push_back(id);
  pb::DatabaseLimit& limit = next_.limits.emplace_back();
  limit.set_database(request.database);
  limit.set_max_bytes(request.max_bytes);
  limit.set_evicts(request.evicts);
  if (flush_.clients.empty()) begin();
}

void Flusher::begin() {
  flush_ = std::exchange(next_, {});
  flush_.id = runtime_.env.random();
  flush_.began = runtime_.now.at;
  advance();
}

void Flusher::advance() {
  runtime_.deadlines.cancel(timer_);
  timer_ = runtime_.deadlines.set(runtime_.now.at + kRepeatAfter, *this, 0);
  const auto& decided = cluster_.view->topology().body().flush_ids();
  if (flush_.epoch == 0 && std::ranges::count(decided, flush_.id) != 0) {
    const bool has_settings = flush_.event_classes || !flush_.limits.empty();
    flush_.epoch = has_settings ? cluster_.view->epoch() : cluster_.view->last_flush();
    flush_.decided_at = runtime_.now.at;
  }
  if (flush_.epoch != 0 && is_held_enough()) return end(PutReply{});
  const std::string what = flush_.databases != 0 ? "flush" : "setting";
  const Duration spent = runtime_.now.at - flush_.began;
  if (flush_.ordered_in == 0 && spent >= kPatience) {
    return end(ErrorReply{ErrorReply::kUnavailable,
                          cluster_.is_forked
                              ? kForkedWords
                              : "nothing has happened: a " + what +
                                    " needs a majority of the members, "
                                    "and of the owners of each partition (see torc status)"});
  }
  const bool may_be_forgotten =
      flush_.epoch == 0 && flush_.ordered_in != 0 &&
      cluster_.view->epoch() > flush_.ordered_in + EpochChange::Flush::kIdsMax;
  if (spent >= request_timeout(*cluster_.view) || may_be_forgotten) {
    return end(ErrorReply{
        ErrorReply::kTimeout,
        flush_.epoch != 0 ? "the " + what + " is agreed, but too few owners are known to have it"
                          : "outcome unknown: no majority is known to have agreed to the " + what});
  }
  flush_.epoch != 0 ? send(flush_.epoch) : order();
}

// It counts only for the next epoch, so however often it is sent, the flush happens once.
void Flusher::order() {
  const ClusterView& view = *cluster_.view;
  const auto lives = [this](NodeId member) { return cluster_.is_live(member); };
  if (cluster_.is_forked || !membership::holds_for_most_voters(view.topology(), lives) ||
      availability_of(view, lives).unavailable != 0) {
    return;
  }
  std::vector<NodeId> proposers = membership::voters(view.topology());
  std::erase_if(proposers, std::not_fn(lives));
  // All daemons begin with the same one, so that proposers do not outbid each other.
  const auto turn = static_cast<size_t>((runtime_.now.at - flush_.began) / kPatience);
  send(view.epoch(), proposers[turn % proposers.size()]);
  flush_.ordered_in = view.epoch();
}

void Flusher::send(uint64_t epoch, NodeId proposer) {
  const Duration left = flush_.began + request_timeout(*cluster_.view) - runtime_.now.at;
  for (const pb::TopologyMember& named : cluster_.view->topology().body().members()) {
    const NodeId member{named.id()};
    if (flush_.holders.contains(member)) continue;
    pb::Envelope message;
    pb::FlushOrder& order = *message.mutable_flush_order();
    order.set_epoch(epoch);
    if (proposer) order.set_databases(flush_.databases);
    if (proposer && flush_.event_classes) order.set_event_classes(*flush_.event_classes);
    if (proposer) order.mutable_limits()->Add(flush_.limits.begin(), flush_.limits.end());
    order.set_id(flush_.id);
    order.set_proposer(proposer.value);
    order.set_patience_ms(static_cast<uint32_t>(left / std::chrono::milliseconds(1)));
    runtime_.send_to(member, cluster_.address_of(member), Channel::kStream, message);
  }
}

void Flusher::on_reply(const pb::Envelope& message) {
  if (flush_.epoch == 0 || message.flush_reply().last_flush() < flush_.epoch) return;
  if (flush_.holders.insert({message.from()}).second && is_held_enough()) end(PutReply{});
}

bool Flusher::is_held_enough() const {
  if (!runtime_.keeps(Rule::kFlushIsHeld)) return true;
  const ClusterView& view = *cluster_.view;
  const auto holds = [this](NodeId member) { return flush_.holders.contains(member); };
  // Any other member could still serve the old keys at a weak level.
  const bool is_patient = runtime_.now.at < flush_.decided_at + kPatience;
  const auto is_awaited = [&](const pb::TopologyMember& member) {
    const NodeId id{member.id()};
    return !holds(id) &&
           ((is_patient && cluster_.is_live(id)) || (flush_.needs_all && view.counts(id)));
  };
  return std::ranges::none_of(view.topology().body().members(), is_awaited) &&
         availability_of(view, holds).unavailable == 0;
}

void Flusher::end(const Reply& reply) {
  runtime_.deadlines.cancel(std::exchange(timer_, 0));
  for (const RequestId client : std::exchange(flush_, {}).clients)
    runtime_.answer(client, Reply(reply));
  if (!next_.clients.empty()) begin();
}

void Flusher::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  advance();
}

// ---- For other members

void Flusher::on_order(const pb::Envelope& message) {
  const pb::FlushOrder& order = message.flush_order();
  const NodeId from{message.from()};
  if (cluster_.named_in_topology(from) == nullptr) return;
  const uint64_t epoch = cluster_.view->epoch();
  if (order.epoch() > epoch) topology_.behind(cluster_.address_of(from), order.epoch());
  if (order.databases() == 0 && !order.has_event_classes() && order.limits().empty()) {
    askers_[from] = order.epoch();
    return answer_askers();
  }
  if (order.databases() != 0) cluster_.flush_expected_until = runtime_.now.at + kPatience;
  if (order.proposer() != cluster_.self.value) return;
  if (order.epoch() < epoch && from != cluster_.self) topology_.tell(cluster_.address_of(from));
  if (order.epoch() != epoch || !proposed_.insert(order.id()).second) return;
  EpochChange::Flush flush{epoch, order.databases(), order.id()};
  if (order.has_event_classes()) flush.event_classes = order.event_classes();
  flush.limits.assign(order.limits().begin(), order.limits().end());
  propose_(
      {.change = {.flush = flush}, .patience = std::chrono::milliseconds(order.patience_ms())});
}

void Flusher::answer_askers() {
  const ClusterView& view = *cluster_.view;
  const uint64_t held = disk_.last_flush == view.last_flush() ? view.epoch() : disk_.last_flush;
  std::erase_if(askers_, [&](const auto& asker) {
    const auto& [member, epoch] = asker;
    if (epoch > held) return false;
    pb::Envelope message;
    message.mutable_flush_reply()->set_last_flush(held);
    runtime_.send_to(member, cluster_.address_of(member), Channel::kStream, message);
    return true;
  });
}

// ---- For the store

void Flusher::on_view_changed() {
  const ClusterView& view = *cluster_.view;
  proposed_.clear();
  std::erase_if(askers_, [&](const auto& asker) { return !view.topology().find(asker.first); });
  if (std::exchange(marking_, view.last_flush()) != view.last_flush())
    runtime_.submit(*this, marking_, storage::MarkFlushes{view.flushes(), disk_.is_disk_low});
  answer_askers();
  if (!flush_.clients.empty()) advance();
}

// The store hides the records even if it could not write.
void Flusher::on_storage_done(uint64_t cookie, storage::StorageResult& /*result*/) {
  // Until the view has the flush, requests of the epoch before would find nothing.
  assert(disk_.last_flush < cookie && cookie <= cluster_.view->last_flush());
  disk_.last_flush = cookie;
  answer_askers();
}

}  // namespace torc::node
