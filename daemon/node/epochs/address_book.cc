#include "daemon/node/epochs/address_book.h"

#include <algorithm>
#include <utility>

#include "daemon/node/epochs/identity.pb.h"

namespace torc::node {

void AddressBook::start(const std::string& stored) {
  if (context_.last_address_of(context_.self) == context_.config.peer) {
    if (!stored.empty()) context_.submit(*this, 0, storage::WriteMeta{{}, {std::string(kName)}});
    return;
  }
  pb::Addresses book;
  book.ParseFromString(stored);
  for (const pb::Addresses::Entry& entry : book.entries()) {
    context_.last_met[{entry.member()}] = Address::from_bytes(entry.peer());
  }
  if (context_.last_address_of(context_.self) == context_.config.peer) drop_seeds({});
  context_.deadlines.set(context_.now.at + kInterval, *this, 0);
}

void AddressBook::drop_seeds(const std::map<NodeId, Address>& before) {
  std::vector<Address> former;
  for (const auto& [member, address] : before) former.push_back(address);
  for (const pb::TopologyMember& member : context_.view->topology().body().members()) {
    former.push_back(Address::from_bytes(member.peer()));
  }
  for (const auto& [member, address] : context_.last_met) std::erase(former, address);
  for (const Address& address : former) {
    if (std::erase(config_.join, address) > 0) config_.left.push_back(address);
  }
}

void AddressBook::on_storage_done(uint64_t /*cookie*/, storage::StorageResult& result) {
  has_failed_ = !result.status.ok();
}

void AddressBook::on_deadline(uint64_t /*cookie*/) {
  context_.deadlines.set(context_.now.at + kInterval, *this, 0);
  // It may be a copy that has to stop, until other members have confirmed it.
  const bool is_alone = context_.view->topology().body().members_size() == 1;
  if (is_alone || context_.is_doubtful || twin_.is_contested()) return;
  std::map<NodeId, Address> met;
  for (const pb::TopologyMember& member : context_.view->topology().body().members()) {
    met[{member.id()}] = context_.address_of({member.id()});
  }
  if (met == context_.last_met && !std::exchange(has_failed_, false)) return;
  pb::Addresses book;
  for (const auto& [member, address] : met) {
    pb::Addresses::Entry& entry = *book.add_entries();
    entry.set_member(member.value);
    entry.set_peer(address.to_bytes());
  }
  drop_seeds(std::exchange(context_.last_met, std::move(met)));
  context_.submit(*this, 0, storage::WriteMeta{{{std::string(kName), book.SerializeAsString()}}});
}

}  // namespace torc::node
