#include "daemon/node/epochs/return_check.h"

#include <algorithm>
#include <utility>

#include "daemon/node/epochs/disk_doubt.h"

namespace torc::node {

void ReturnCheck::start() {
  context_.deadlines.set(context_.now.at + DiskDoubt::kPatience - kPatience, *this, kStart);
}

void ReturnCheck::on_return() {
  started_.clear();
  begin();
  if (!silent_.empty()) holds_until_ = asks_until_;
}

void ReturnCheck::on_moved(NodeId member) {
  const membership::MemberInfo* const heard = context_.heard_of(member);
  if (heard != nullptr && heard->start == marks_.seen(member).start) on_return();
}

void ReturnCheck::on_heard(const pb::Envelope& message, bool is_starting) {
  const NodeId from{message.from()};
  if (std::erase(unheard_, from) > 0) std::erase(down_, from);
  if (is_starting && holds_back(message) && context_.named_in_topology(from) != nullptr)
    started_[from] = message.disk_start();
}

bool ReturnCheck::holds_back(const pb::Envelope& message) const {
  if (context_.now.at >= holds_until_) return false;
  const auto started = started_.find({message.from()});
  return started == started_.end() || started->second != message.disk_start();
}

void ReturnCheck::hold(const pb::Envelope& message) {
  const size_t bytes = message.ByteSizeLong() + 2 * sizeof message;
  if (held_bytes_ + bytes > kHeldBytesMax) return;
  held_bytes_ += bytes;
  held_.push_back(message);
}

std::vector<pb::Envelope> ReturnCheck::take_released() {
  if (held_.empty() || context_.now.at < holds_until_) return {};
  held_bytes_ = 0;
  return std::exchange(held_, {});
}

void ReturnCheck::begin() {
  number_ = context_.env.random();
  silent_ = membership::voters(context_.view->topology());
  std::erase(silent_, context_.self);
  // Those of a check that still runs have not had their time yet.
  if (context_.now.at >= asks_until_) down_ = unheard_;
  unheard_ = silent_;
  waits_for_down_until_ = context_.now.at + kPatienceAgain;
  asks_until_ = context_.now.at + kPatience;
  ask();
}

void ReturnCheck::ask() {
  context_.deadlines.cancel(std::exchange(timer_, 0));
  if (silent_.empty() || context_.now.at >= asks_until_) return;
  for (const NodeId voter : silent_) {
    if (context_.named_in_topology(voter) == nullptr) continue;
    pb::Envelope message;
    message.mutable_marks_question()->set_number(number_);
    context_.send(context_.address_of(voter), Channel::kStream, message);
    message.mutable_marks_question()->mutable_padding()->resize(kPaddingBytes);
    send_datagram(context_.address_of(voter), message);
  }
  timer_ = context_.deadlines.set(context_.now.at + kAskInterval, *this, kAsk);
}

void ReturnCheck::send_datagram(const Address& to, pb::Envelope& message) {
  context_.tick();  // no two datagrams have the same clock
  context_.send(to, Channel::kDatagram, message);
}

void ReturnCheck::on_question(const pb::Envelope& message) {
  if (context_.named_in_topology({message.from()}) == nullptr) return;
  const pb::MarksQuestion& question = message.marks_question();
  const Address asker = Address::from_bytes(message.sender());
  pb::Envelope reply;
  pb::MarksAnswer& answer = *reply.mutable_marks_answer();
  answer.set_number(question.number());
  answer.set_marks(marks_.of_others());
  if (question.padding().empty()) {
    context_.send(asker, Channel::kStream, reply);
  } else if (answer.marks().size() <= std::min(question.padding().size(), kPaddingBytes)) {
    send_datagram(asker, reply);
  }
}

void ReturnCheck::on_answer(const pb::Envelope& message) {
  const pb::MarksAnswer& answer = message.marks_answer();
  if (answer.number() != number_ || std::erase(silent_, NodeId{message.from()}) == 0) return;
  marks_.learn(answer.marks());
  end_if_answered();
}

void ReturnCheck::end_if_answered() {
  const auto awaited = static_cast<size_t>(std::ranges::count_if(silent_, [this](NodeId voter) {
    return context_.now.at < waits_for_down_until_ || std::ranges::count(down_, voter) == 0;
  }));
  // A copy serves only once a majority, itself counted, has confirmed its disk.
  const size_t voters = membership::voters(context_.view->topology()).size();
  if (awaited == 0 || awaited + 1 < membership::majority_of(voters)) holds_until_ = {};
}

void ReturnCheck::on_deadline(uint64_t cookie) {
  if (cookie == kAsk) {
    timer_ = 0;
    end_if_answered();
    ask();
  } else if (context_.is_doubtful) {
    begin();
  }
}

}  // namespace torc::node
