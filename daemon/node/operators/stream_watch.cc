#include "daemon/node/operators/stream_watch.h"

#include <utility>
#include <vector>

#include "daemon/node/base/text.h"

namespace torc::node {

void StreamWatch::on_gossip(const pb::Envelope& message) {
  const NodeId member{message.from()};
  if (context_.named_in_topology(member) == nullptr) return;
  answers_probes_[member] = message.answers_stream_probes();
}

size_t StreamWatch::limit_of(NodeId member) const {
  if (member == context_.self || context_.named_in_topology(member) == nullptr) return 0;
  if (!context_.is_live(member)) return 0;
  const auto said = answers_probes_.find(member);
  if (said != answers_probes_.end()) return said->second ? kUnansweredMax : 0;
  // Gossip pings each member within two rounds. One that is silent for longer is heard only through
  // others.
  return kUnansweredMax + 2 * context_.view->topology().body().members().size();
}

void StreamWatch::on_probe(const pb::Envelope& message) {
  if (!message.stream_probe().is_answer()) return send(Address::from_bytes(message.sender()), true);
  const auto asked = unanswered_.find({message.from()});
  if (asked != unanswered_.end()) asked->second = 0;
}

void StreamWatch::on_deadline(uint64_t /*cookie*/) {
  context_.deadlines.set(context_.now.at + kInterval, *this, 0);
  std::erase_if(answers_probes_, [this](const auto& of) {
    return context_.named_in_topology(of.first) == nullptr || !context_.is_live(of.first);
  });
  std::erase_if(unanswered_, [this](const auto& of) { return limit_of(of.first) == 0; });
  for (const pb::TopologyMember& member : context_.view->topology().body().members()) {
    if (limit_of({member.id()}) != 0) unanswered_.try_emplace({member.id()}, 0);
  }
  if (!unanswered_.empty()) {
    const auto next = unanswered_.upper_bound(last_);
    last_ = (next != unanswered_.end() ? next : unanswered_.begin())->first;
  }
  context_.without_streams.clear();
  std::vector<std::string> names;
  for (auto& [member, count] : unanswered_) {
    // Of a suspect, gossip will tell.
    const bool is_alive = context_.liveness_of(member) == membership::Liveness::kAlive;
    if (count >= limit_of(member)) {
      context_.without_streams.insert(member);
      names.push_back(context_.name_of(member));
    }
    if (!is_alive || (count == 0 && member != last_)) continue;
    ++count;
    send(context_.address_of(member), false);
  }
  context_.restate(alarm_, names.empty()
                               ? ""
                               : "no TCP passes to and from " + list_of(std::move(names)) +
                                     ", although gossip does: is the peer port blocked?");
}

void StreamWatch::send(const Address& to, bool is_answer) {
  pb::Envelope message;
  message.mutable_stream_probe()->set_is_answer(is_answer);
  context_.send(to, Channel::kStream, message);
}

}  // namespace torc::node
