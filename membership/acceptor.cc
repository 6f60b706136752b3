#include "membership/acceptor.h"

namespace torc::membership {

std::optional<Acceptor> Acceptor::decode(std::string_view bytes) {
  pb::AcceptorState state;
  if (!state.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return std::nullopt;
  Acceptor acceptor(state.epoch());
  acceptor.promised_ = Ballot::from(state.promised());
  acceptor.accepted_ = Ballot::from(state.accepted());
  acceptor.record_ = std::move(*state.mutable_record());
  acceptor.must_end_ = state.must_end();
  if (acceptor.epoch_ == 0 || acceptor.accepted_ > acceptor.promised_) return std::nullopt;
  if (acceptor.accepted_ && acceptor.record_.body().empty()) return std::nullopt;
  return acceptor;
}

std::string Acceptor::encode() const {
  pb::AcceptorState state;
  state.set_epoch(epoch_);
  state.set_must_end(must_end_);
  promised_.to(*state.mutable_promised());
  if (accepted_) {
    accepted_.to(*state.mutable_accepted());
    *state.mutable_record() = record_;
  }
  return state.SerializeAsString();
}

bool Acceptor::prepare(Ballot ballot, bool must_end) {
  if (ballot < promised_) return false;
  must_end_ |= must_end;
  promised_ = ballot;
  return true;
}

bool Acceptor::accept(Ballot ballot, const pb::TopologyRecord& record) {
  if (ballot < promised_) return false;
  promised_ = ballot;
  if (accepted_ != ballot) {
    accepted_ = ballot;
    record_ = record;
  }
  return true;
}

}  // namespace torc::membership
