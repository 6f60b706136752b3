#include "daemon/node/epochs/address_book.h"

#include <algorithm>
#include <utility>

namespace torc::node {

void AddressBook::start(const std::string& stored) {
  const Address recorded = context_.last_address_of(context_.self);
  const bool has_moved = recorded != context_.config.peer;
  if (!has_moved && stored.empty()) return;
  pb::Addresses book;
  book.ParseFromString(stored);
  if (!has_moved) book.clear_entries();
  if (context_.view->has_one_member()) {
    note_own(book, recorded);
  } else if (!has_moved) {
    context_.submit(*this, 0, storage::WriteMeta{{}, {std::string(kName)}});
  }
  if (!has_moved) return;
  for (const pb::Addresses::Entry& entry : book.entries()) {
    context_.last_met[{entry.member()}] = Address::from_bytes(entry.peer());
  }
  if (context_.last_address_of(context_.self) == context_.config.peer) drop_seeds({});
  context_.deadlines.set(context_.now.at + kInterval, *this, 0);
}

void AddressBook::note_own(pb::Addresses& book, const Address& recorded) {
  std::vector<Address> former;
  const auto add = [&](const Address& address) {
    std::erase(former, address);
    if (address && address != context_.config.peer) former.push_back(address);
    if (former.size() > kFormerMax) former.erase(former.begin());
  };
  // A clone of a larger cluster must not meet its original: only where it has served counts.
  const auto met =
      std::ranges::find(book.entries(), context_.self.value, &pb::Addresses::Entry::member);
  add(met != book.entries().end() ? Address::from_bytes(met->peer()) : recorded);
  for (const std::string& bytes : book.own()) add(Address::from_bytes(bytes));
  book.clear_own();
  for (const Address& address : former) book.add_own(address.to_bytes());
  book.add_own(context_.config.peer.to_bytes());
  context_.submit(*this, 0, storage::WriteMeta{{{std::string(kName), book.SerializeAsString()}}});
  twin_.search_at(std::move(former));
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
  if (context_.view->has_one_member() || context_.is_doubtful || twin_.is_contested()) return;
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
