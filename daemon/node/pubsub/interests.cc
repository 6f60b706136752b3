#include "daemon/node/pubsub/interests.h"

#include <algorithm>
#include <utility>

namespace torc::node {

uint64_t Interests::start() {
  if (start_ == 0) start_ = runtime_.env.random() | 1;
  return start_;
}

void Interests::set(const std::string& topic, uint32_t subscribers) {
  own_.set(topic, subscribers);
  ++version_;
  changes_.push_back(topic);
  if (changes_.size() > kChangesKept) changes_.pop_front();
}

void Interests::spread() {
  if (version_ == 1 && followers_.empty()) return;
  bool is_any_behind = false;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (id == cluster_.self) continue;
    Follower& follower = followers_[id];
    const membership::MemberInfo* const heard = cluster_.heard_of(id);
    if (heard != nullptr &&
        std::exchange(follower.incarnation, heard->incarnation) != heard->incarnation)
      follower.version = 0;
    if (follower.version >= version_ || (version_ == 1 && !follower.has_asked)) continue;
    is_any_behind = true;
    if (cluster_.may_live(id) && follower.sent.may_send(runtime_.now.at)) send(id, follower);
  }
  if ((is_any_behind || !own_.counts().empty()) && timer_ == 0)
    timer_ = runtime_.deadlines.set(runtime_.now.at + kPubsubResend, *this, 0);
}

void Interests::send(NodeId member, Follower& follower) {
  pb::Envelope message;
  pb::Interests& interests = *message.mutable_interests();
  interests.set_start(start());
  interests.set_version(version_);
  const auto add = [&](const std::string& topic) {
    pb::Interests::Entry& entry = *interests.add_entries();
    entry.set_topic(topic);
    entry.set_subscribers(own_.count(topic));
  };
  if (const uint64_t lacking = version_ - follower.version; lacking <= changes_.size()) {
    interests.set_since(follower.version);
    std::for_each(changes_.end() - static_cast<std::ptrdiff_t>(lacking), changes_.end(), add);
  } else {
    for (const auto& [topic, subscribers] : own_.counts()) add(topic);
  }
  follower.sent.on_sent(runtime_.now.at);
  runtime_.send(cluster_.address_of(member), Channel::kStream, message);
}

bool Interests::is_spread(uint64_t version) const {
  return std::ranges::all_of(followers_, [&](const auto& entry) {
    const auto& [member, follower] = entry;
    return follower.version >= version || !cluster_.may_live(member) ||
           follower.sent.is_overdue(runtime_.now.at);
  });
}

const Interests::Copy* Interests::copy_of(NodeId member) const {
  const auto found = copies_.find(member);
  return found != copies_.end() && found->second.version != 0 ? &found->second : nullptr;
}

void Interests::on_unknown_at(NodeId member) {
  Follower& follower = followers_[member];
  follower.version = 0;
  follower.has_asked = true;
  spread();
}

void Interests::on_interests(const pb::Envelope& message) {
  // Nothing is published to it until gossip tells that it is back. It sends them again.
  if (!cluster_.may_live({message.from()})) return;
  const pb::Interests& interests = message.interests();
  Copy& copy = copies_[{message.from()}];
  if (copy.of.is_replaced_by(interests.start(), message))
    copy = {.of = {interests.start(), message.hlc()}};
  if (copy.of.start != interests.start()) return;
  if (interests.since() <= copy.version && copy.version < interests.version()) {
    if (interests.since() == 0) copy.topics = {};
    for (const pb::Interests::Entry& entry : interests.entries()) {
      if (entry.topic().size() <= 1 + kPatternBytesMax)
        copy.topics.set(entry.topic(), entry.subscribers());
    }
    copy.version = interests.version();
  }
  pb::Envelope ack;
  ack.mutable_interests_ack()->set_start(interests.start());
  ack.mutable_interests_ack()->set_number(copy.version);
  runtime_.send(Address::from_bytes(message.sender()), Channel::kStream, ack);
}

void Interests::on_ack(const pb::Envelope& message) {
  const auto follower = followers_.find({message.from()});
  if (follower == followers_.end() || message.interests_ack().start() != start_) return;
  follower->second.version = std::min(message.interests_ack().number(), version_);
  follower->second.sent = {};
  spread();
}

void Interests::on_view_changed() {
  const auto is_gone = [this](const auto& entry) {
    return cluster_.named_in_topology(entry.first) == nullptr;
  };
  std::erase_if(followers_, is_gone);
  std::erase_if(copies_, is_gone);
  spread();
}

void Interests::on_deadline(uint64_t /*cookie*/) {
  timer_ = 0;
  spread();
}

}  // namespace torc::node
