#include "daemon/node/identity/address_book.h"

#include <algorithm>
#include <utility>

namespace torc::node {
namespace {

std::map<NodeId, Address> entries_of(const pb::Addresses& book) {
  std::map<NodeId, Address> entries;
  for (const pb::Addresses::Entry& entry : book.entries())
    entries[{entry.member()}] = Address::from_bytes(entry.peer());
  return entries;
}

void add_entry(pb::Addresses& book, NodeId member, const Address& address) {
  pb::Addresses::Entry& entry = *book.add_entries();
  entry.set_member(member.value);
  entry.set_peer(address.to_bytes());
}

}  // namespace

void AddressBook::start(const std::string& stored) {
  const bool has_moved = cluster_.last_address_of(cluster_.self) != runtime_.config.peer;
  if (!has_moved && stored.empty()) return;
  static_cast<void>(book_.ParseFromString(stored));
  book_.clear_given();
  book_.clear_seeds();
  if (!has_moved) {
    // It is back at its address in the topology, unless that has caught up with its move.
    const Address last = entries_of(book_)[cluster_.self];
    if (last && last != runtime_.config.peer) restore_seeds();
    book_.clear_entries();
  }
  cluster_.last_met = entries_of(book_);
  const bool is_alone = cluster_.view->has_one_member();
  is_alone ? note_own() : note_move();
  if (is_alone || !has_moved) store();
  if (!has_moved) return;
  if (!cluster_.last_met.empty()) drop_seeds({});
  if (twin_.has_moved()) runtime_.deadlines.set(runtime_.now.at + kLeftAfter, *this, kLeft);
  runtime_.deadlines.set(runtime_.now.at + kInterval, *this, kNote);
}

void AddressBook::note_own() {
  std::vector<Address> former;
  const auto add = [&](const Address& address) {
    std::erase(former, address);
    if (address && address != runtime_.config.peer) former.push_back(address);
    if (former.size() > kFormerMax) former.erase(former.begin());
  };
  // A clone of a larger cluster must not meet its original: only where it has served counts.
  add(cluster_.last_address_of(cluster_.self));
  for (const std::string& bytes : book_.own()) add(Address::from_bytes(bytes));
  book_.clear_own();
  for (const Address& address : former) {
    book_.add_own(address.to_bytes());
    twin_.search_at({address});
  }
  book_.add_own(runtime_.config.peer.to_bytes());
}

void AddressBook::note_move() {
  book_.clear_own();
  auto& moves = *book_.mutable_before_moves();
  if (twin_.has_moved()) {
    pb::Addresses& before = *moves.Add();
    for (const pb::TopologyMember& member : cluster_.view->topology().body().members())
      add_entry(before, {member.id()}, cluster_.last_address_of({member.id()}));
    if (std::cmp_greater(moves.size(), kFormerMax)) moves.erase(moves.begin());
  }
  for (const pb::Addresses& before : moves) {
    std::map<NodeId, Address> others = entries_of(before);
    const Address own = others[cluster_.self];
    others.erase(cluster_.self);
    if (own && own != runtime_.config.peer) twin_.search_at({own, std::move(others)});
  }
}

void AddressBook::store() {
  runtime_.submit(storage::WriteMeta{{{std::string(kName), book_.SerializeAsString()}}},
                  [this](const auto& result) { has_failed_ = !result.status.ok(); });
}

void AddressBook::drop_seeds(const std::map<NodeId, Address>& before) {
  std::vector<Address> former;
  for (const auto& [member, address] : before) former.push_back(address);
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    former.push_back(Address::from_bytes(member.peer()));
  }
  for (const auto& [member, address] : cluster_.last_met) std::erase(former, address);
  for (const Address& address : former) {
    if (std::erase(config_.join, address) > 0) config_.left.push_back(address);
  }
}

void AddressBook::restore_seeds() {
  config_.join.insert(config_.join.end(), config_.left.begin(), config_.left.end());
  config_.left.clear();
}

void AddressBook::on_deadline(uint64_t cookie) {
  if (cookie == kLeft) {
    const auto is_live = [this](NodeId id) { return cluster_.is_live(id); };
    if (twin_.has_moved() && !membership::holds_for_most_voters(cluster_.view->topology(), is_live))
      restore_seeds();
    return;
  }
  runtime_.deadlines.set(runtime_.now.at + kInterval, *this, kNote);
  // It may be a copy that has to stop, until other members have confirmed it.
  if (cluster_.view->has_one_member() || disk_.is_doubtful || twin_.is_contested()) return;
  std::map<NodeId, Address> met;
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    met[{member.id()}] = cluster_.address_of({member.id()});
  }
  if (met == cluster_.last_met && !std::exchange(has_failed_, false)) return;
  book_.clear_own();
  book_.clear_entries();
  for (const auto& [member, address] : met) add_entry(book_, member, address);
  drop_seeds(std::exchange(cluster_.last_met, std::move(met)));
  store();
}

}  // namespace torc::node
