#include "daemon/node/identity/return_check.h"

#include <algorithm>
#include <utility>

#include "daemon/node/identity/disk_doubt.h"

namespace torc::node {

void ReturnCheck::start() {
  runtime_.deadlines.set(runtime_.now.at + DiskDoubt::kPatience - kPatience, *this, kStart);
}

void ReturnCheck::on_return() {
  started_.clear();
  begin();
  if (!voters_.empty()) holds_until_ = asks_until_;
}

void ReturnCheck::on_moved(NodeId member) {
  const membership::MemberInfo* const heard = cluster_.heard_of(member);
  if (heard != nullptr && heard->start == marks_.seen(member).start) on_return();
}

void ReturnCheck::on_heard(const pb::Envelope& message, bool is_starting) {
  const NodeId from{message.from()};
  if (Voter* const voter = find(from)) {
    voter->is_heard = true;
    voter->is_down = false;
  }
  if (is_starting && holds_back(message) && cluster_.named_in_topology(from) != nullptr)
    started_[from] = message.disk_start();
}

ReturnCheck::Voter* ReturnCheck::find(NodeId id) {
  const auto at = std::ranges::find(voters_, id, &Voter::id);
  return at != voters_.end() ? &*at : nullptr;
}

bool ReturnCheck::has_started(const pb::Envelope& message) const {
  const auto started = started_.find({message.from()});
  return started != started_.end() && started->second == message.disk_start();
}

void ReturnCheck::hold(const pb::Envelope& message) {
  const size_t bytes = message.ByteSizeLong() + 2 * sizeof message;
  if (held_bytes_ + bytes > kHeldBytesMax) return;
  held_bytes_ += bytes;
  held_.push_back(message);
}

std::vector<pb::Envelope> ReturnCheck::take_released() {
  held_bytes_ = 0;
  return std::exchange(held_, {});
}

void ReturnCheck::begin() {
  number_ = runtime_.env.random();
  // Those of a check that still runs have not had their time yet.
  const bool has_ended = runtime_.now.at >= asks_until_;
  std::vector<Voter> voters;
  for (const NodeId id : membership::voters(cluster_.view->topology())) {
    if (id == cluster_.self) continue;
    const Voter* const before = find(id);
    voters.push_back({id, before != nullptr && (has_ended ? !before->is_heard : before->is_down)});
  }
  voters_ = std::move(voters);
  asks_until_ = runtime_.now.at + kPatience;
  ask();
}

void ReturnCheck::ask() {
  runtime_.deadlines.cancel(std::exchange(timer_, 0));
  if (std::ranges::all_of(voters_, &Voter::has_answered) || runtime_.now.at >= asks_until_) return;
  for (const Voter& voter : voters_) {
    if (voter.has_answered || cluster_.named_in_topology(voter.id) == nullptr) continue;
    pb::Envelope message;
    message.mutable_marks_question()->set_number(number_);
    runtime_.send(cluster_.address_of(voter.id), Channel::kStream, message);
    message.mutable_marks_question()->mutable_padding()->resize(kPaddingBytes);
    runtime_.send(cluster_.address_of(voter.id), Channel::kDatagram, message);
  }
  timer_ = runtime_.deadlines.set(runtime_.now.at + kAskInterval, *this, kAsk);
}

void ReturnCheck::on_question(const pb::Envelope& message) {
  if (cluster_.named_in_topology({message.from()}) == nullptr) return;
  const pb::MarksQuestion& question = message.marks_question();
  const Address asker = Address::from_bytes(message.sender());
  pb::Envelope reply;
  pb::MarksAnswer& answer = *reply.mutable_marks_answer();
  answer.set_number(question.number());
  answer.set_marks(marks_.of_others());
  if (question.padding().empty()) {
    runtime_.send(asker, Channel::kStream, reply);
  } else if (answer.marks().size() <= std::min(question.padding().size(), kPaddingBytes)) {
    runtime_.send(asker, Channel::kDatagram, reply);
  }
}

void ReturnCheck::on_answer(const pb::Envelope& message) {
  const pb::MarksAnswer& answer = message.marks_answer();
  Voter* const voter = find({message.from()});
  if (answer.number() != number_ || voter == nullptr || voter->has_answered) return;
  voter->has_answered = true;
  marks_.learn(answer.marks());
  end_if_answered();
}

void ReturnCheck::end_if_answered() {
  const bool waits_for_down = runtime_.now.at < asks_until_ - kPatience + kPatienceAgain;
  const auto awaited = static_cast<size_t>(std::ranges::count_if(voters_, [&](const Voter& voter) {
    return !voter.has_answered && (waits_for_down || !voter.is_down);
  }));
  // A copy serves only once a majority, itself counted, has confirmed its disk.
  const size_t voters = membership::voters(cluster_.view->topology()).size();
  if (awaited == 0 || awaited + 1 < membership::majority_of(voters)) holds_until_ = {};
}

void ReturnCheck::on_deadline(uint64_t cookie) {
  if (cookie == kAsk) {
    timer_ = 0;
    end_if_answered();
    ask();
  } else if (disk_.is_doubtful) {
    begin();
  }
}

}  // namespace torc::node
