#include "daemon/node/epochs/agreement_link.h"

#include <utility>

#include "daemon/node/base/util/text.h"
#include "daemon/node/epochs/durable_state.h"

namespace torc::node {

using membership::Proposer;

void AgreementLink::start(const std::string& stored) {
  agreement_ = std::make_unique<membership::EpochAgreement>(cluster_.self, *this);
  agreement_->set_abstaining(disk_.is_doubtful);
  if (stored.empty() || agreement_->resume(stored)) return;
  abstains_ = true;
  agreement_->set_abstaining(true);
  runtime_.conditions.raise(Symptom::kVoteDamaged);
}

void AgreementLink::on_view_changed() {
  if (abstains_ && has_view_) {
    abstains_ = false;
    agreement_->set_abstaining(disk_.is_doubtful);
    runtime_.conditions.clear(Symptom::kVoteDamaged);
  }
  has_view_ = true;
  // The pointer keeps the whole view alive.
  agreement_->set_topology({cluster_.view, &cluster_.view->topology()}, runtime_.now.at);
}

void AgreementLink::on_doubt_changed() {
  agreement_->set_abstaining(abstains_ || disk_.is_doubtful);
}

void AgreementLink::on_message(const pb::Envelope& message) {
  progress_ = true;
  if (keeper_.forked()) return;
  agreement_->on_message({message.from()}, message.agreement(), runtime_.now.at);
}

void AgreementLink::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  progress_ = true;
  if (!result.status.ok()) {
    runtime_.env.log(LogLevel::kError,
                     "a vote on an epoch cannot be stored: " + result.status.message());
    runtime_.deadlines.set(runtime_.now.at + kStoreRetry, *this, 0);
    return;
  }
  agreement_->on_persisted(runtime_.now.at);
}

void AgreementLink::on_deadline(uint64_t /*cookie*/) {
  store();
}

void AgreementLink::on_time() {
  if (agreement_ != nullptr && !keeper_.forked()) agreement_->on_time(runtime_.now.at);
}

std::string AgreementLink::holdouts() const {
  std::vector<std::string> names;
  for (const auto& [voter, why] : agreement_->holdouts()) {
    names.push_back(cluster_.name_of(voter));
    if (why == Proposer::Holdout::kAbstains) names.back() += " (abstains)";
    if (why == Proposer::Holdout::kUnfit) names.back() += " (cannot use the record)";
  }
  return list_of(std::move(names));
}

void AgreementLink::send(NodeId to, const pb::Agreement& message) {
  pb::Envelope envelope;
  *envelope.mutable_agreement() = message;
  runtime_.send(cluster_.address_of(to), Channel::kStream, envelope);
}

void AgreementLink::persist(std::string bytes) {
  storing_ = std::move(bytes);
  store();
}

void AgreementLink::store() {
  runtime_.submit(*this, 0,
                  storage::WriteMeta{{{std::string(DurableState::kAgreementName), storing_}}});
}

void AgreementLink::elsewhere(NodeId who, uint64_t epoch, uint64_t digest) {
  const Address address = cluster_.address_of(who);
  if (epoch < cluster_.view->epoch()) return keeper_.tell(address);
  keeper_.on_epoch_heard(address, epoch, digest);
}

void AgreementLink::decided(membership::TopologyPtr topology) {
  decided_digest_ = topology->digest();
  keeper_.offer(std::move(topology));
}

}  // namespace torc::node
