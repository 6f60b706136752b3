#include "daemon/node/health/login_guard.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "storage/common/fixed_bytes.h"

namespace torc::node {

void LoginGuard::on_own_users(uint64_t digest) {
  runtime_.users_digest = digest;
}

void LoginGuard::start(std::string_view stored) {
  if (!runtime_.users_digest) return;
  for (storage::FixedReader reader(stored); !reader.rest().empty();)
    stored_.insert({reader.take<uint64_t>()});
  with_users_ = stored_;
  on_deadline(0);
}

bool LoginGuard::has_data(NodeId member) const {
  if (cluster_.view == nullptr) return true;
  const pb::TopologyMember* const named = cluster_.named_in_topology(member);
  return named != nullptr && !membership::is_dataless(*named);
}

void LoginGuard::on_message(const pb::Envelope& message) {
  if (!runtime_.users_digest || !tells_of_users(message)) return;
  const NodeId from{message.from()};
  if (message.has_stream_probe()) compare(from, message.stream_probe());
  if (!has_data(from)) return;
  const NodeId named{message.member_with_users()};
  bool has_news = heard_.insert(from).second;
  if (named != from) has_news |= with_users_.erase(from) > 0;
  if (named == from || (named && named != cluster_.self && !heard_.contains(named)))
    has_news |= with_users_.insert(named).second;
  // An older release says nothing, which is no sign that the cluster has no users.
  if (message.has_member_with_users() && with_users_.empty()) has_known_open_ = true;
  if (has_news) judge();
}

void LoginGuard::compare(NodeId member, const pb::StreamProbe& probe) {
  if (probe.has_users_digest() && probe.users_digest() != runtime_.users_digest) {
    differs_since_.try_emplace(member, runtime_.now.at);
  } else {
    differs_since_.erase(member);
  }
}

void LoginGuard::judge() {
  if (!runtime_.users_digest) return;
  std::erase_if(with_users_, [this](NodeId member) { return !has_data(member); });
  store();
  if (runtime_.users_digest != 0 && has_data(cluster_.self)) {
    runtime_.member_with_users = cluster_.self;
  } else {
    runtime_.member_with_users = with_users_.empty() ? NodeId() : *with_users_.begin();
  }
  verdict_ = next_verdict();
  std::vector<std::string> names;
  if (verdict_ == Verdict::kDeny) {
    for (const NodeId member : with_users_) names.push_back(cluster_.name_of(member));
  }
  runtime_.conditions.set_names(Symptom::kLacksUsers, std::move(names));
}

LoginGuard::Verdict LoginGuard::next_verdict() {
  if (runtime_.users_digest != 0) return Verdict::kServe;
  if (cluster_.view == nullptr) return with_users_.empty() ? Verdict::kServe : Verdict::kDeny;
  const auto count_of_data_members = [this] {
    return std::ranges::count_if(cluster_.view->topology().body().members(),
                                 std::not_fn(membership::is_dataless));
  };
  if (with_users_.empty()) {
    logins_since_.reset();
    const bool is_known =
        !heard_.empty() || (has_data(cluster_.self) && count_of_data_members() == 1);
    return is_known ? Verdict::kServe : Verdict::kUnknown;
  }
  // While logins are being turned on, the daemons that wait for their turn keep their clients.
  if (!logins_since_) logins_since_ = runtime_.now.at;
  const bool waits_for_turn = has_known_open_ && verdict_ == Verdict::kServe &&
                              runtime_.now.at < *logins_since_ + kGrace &&
                              std::ssize(with_users_) < count_of_data_members();
  return waits_for_turn ? Verdict::kServe : Verdict::kDeny;
}

// A write that fails is repeated at the next interval.
void LoginGuard::store() {
  if (with_users_ == stored_ || std::exchange(is_storing_, true)) return;
  std::string bytes;
  for (const NodeId member : with_users_) storage::append_fixed(bytes, member.value);
  runtime_.submit(storage::WriteMeta{{{std::string(kName), std::move(bytes)}}},
                  [this, members = with_users_](const storage::StorageResult& result) {
                    is_storing_ = false;
                    if (!result.status.ok()) return;
                    stored_ = members;
                    store();
                  });
}

void LoginGuard::on_deadline(uint64_t /*cookie*/) {
  runtime_.deadlines.set(runtime_.now.at + kInterval, *this, 0);
  judge();
  std::erase_if(differs_since_, [this](const auto& entry) {
    return cluster_.named_in_topology(entry.first) == nullptr || !cluster_.is_live(entry.first);
  });
  std::vector<std::string> names;
  // A daemon without users will deny its clients, of which the operator must hear in time.
  const Duration patience = runtime_.users_digest == 0 ? kGrace / 5 : kGrace;
  for (const auto& [member, since] : differs_since_) {
    if (runtime_.now.at >= since + patience) names.push_back(cluster_.name_of(member));
  }
  runtime_.conditions.set_names(Symptom::kOtherUsers, std::move(names));
}

}  // namespace torc::node
