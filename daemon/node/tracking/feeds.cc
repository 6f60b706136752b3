#include "daemon/node/tracking/feeds.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "storage/common/fixed_bytes.h"

namespace torc::node {

Feeds::Event Feeds::on_tick() {
  const ClusterView& view = *cluster_.view;
  std::erase_if(feeds_, [&](const auto& one) { return !view.counts(one.first); });
  Event event = Event::kNone;
  for (const pb::TopologyMember& member : view.topology().body().members()) {
    const NodeId id{member.id()};
    if (!view.counts(id)) continue;
    Feed& feed = feeds_[id];
    if (runtime_.now.at >= feed.lease_end && std::exchange(feed.is_heard, false))
      event = Event::kLost;
    if (runtime_.now.at >= feed.ask_at && cluster_.may_live(id)) ask(id, feed);
  }
  return event;
}

void Feeds::ask(NodeId member, Feed& feed) {
  feed.ask_at = runtime_.now.at + kAskAgain;
  pb::Envelope message;
  pb::JournalRequest& request = *message.mutable_journal_request();
  request.set_journal(feed.journal);
  request.set_position(feed.position);
  request.set_wants_reads(wants_reads_);
  request.set_sent_us(runtime_.now.at.time_since_epoch().count());
  runtime_.send_to(member, cluster_.address_of(member), Channel::kStream, message);
}

Feeds::Event Feeds::on_reply(const pb::Envelope& message, const OnChange& on_change) {
  const pb::JournalReply& reply = message.journal_reply();
  const auto found = feeds_.find({message.from()});
  const Instant asked_at{Duration(reply.request().sent_us())};
  if (found == feeds_.end() || asked_at > runtime_.now.at) return Event::kNone;
  Feed& feed = found->second;
  if (reply.request().journal() != feed.journal || reply.request().position() != feed.position)
    return Event::kNone;

  const bool was_heard = feed.is_heard;
  const bool has_gap = reply.journal() != feed.journal || reply.position() != feed.position;
  feed.journal = reply.journal();
  feed.position = reply.position() + reply.changes().size();
  for (storage::FixedReader reader(reply.changes()); !reader.rest().empty();) {
    const auto change = reader.take<ChangeHead>();
    const std::string_view key = reader.take(change.key_bytes);
    if (reader.is_sound()) on_change(change, key);
  }
  // A later epoch may have a flush, or owners that this daemon does not know.
  if (reply.is_complete() && reply.epoch() <= cluster_.view->epoch())
    feed.lease_end = std::max(feed.lease_end, asked_at + kLease);
  feed.is_heard |= runtime_.now.at < feed.lease_end;
  ask(found->first, feed);
  const bool begins_reads = reply.request().wants_reads() && !std::exchange(feed.lists_reads, true);
  if (!was_heard) return feed.is_heard ? Event::kGained : Event::kNone;
  if (has_gap) return Event::kLost;
  return begins_reads ? Event::kListsReads : Event::kNone;
}

bool Feeds::want_reads() {
  if (std::exchange(wants_reads_, true)) return false;
  for (Feed& feed : feeds_ | std::views::values) feed.ask_at = runtime_.now.at;
  return true;
}

bool Feeds::hears(NodeId member) const {
  const auto found = feeds_.find(member);
  return found != feeds_.end() && found->second.is_heard;
}

bool Feeds::hears_all_living() const {
  return std::ranges::all_of(feeds_, [this](const auto& one) {
    const auto& [member, feed] = one;
    return (feed.is_heard && feed.lists_reads == wants_reads_) || !cluster_.may_live(member);
  });
}

bool Feeds::may_miss_majority() const {
  const auto unheard = std::ranges::count(feeds_ | std::views::values, false, &Feed::is_heard);
  return std::cmp_greater(unheard, cluster_.view->owners(0).size() / 2);
}

}  // namespace torc::node
