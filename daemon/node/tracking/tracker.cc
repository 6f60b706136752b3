#include "daemon/node/tracking/tracker.h"

#include <algorithm>
#include <functional>
#include <memory>

#include "daemon/node/base/util/key_hash.h"

namespace torc::node {
namespace {

// The keys that a reply tells of. `key`: of its request, if that has no steps.
std::vector<pb::UsedKey> take_used_keys(Reply& reply, std::string key, bool is_tracked,
                                        bool writes) {
  std::vector<pb::UsedKey> used;
  if (auto* const done = std::get_if<StepsReply>(&reply)) {
    for (pb::UsedKey& one : *done->outcome.mutable_used_keys()) used.push_back(std::move(one));
    done->outcome.clear_used_keys();
    return used;
  }
  const auto* const read = std::get_if<RecordReply>(&reply);
  const bool is_causal = std::holds_alternative<CausalReply>(reply);
  if (read == nullptr && !is_causal && !std::holds_alternative<PutReply>(reply)) return used;
  pb::UsedKey& one = used.emplace_back();
  one.set_key(std::move(key));
  one.set_is_read(!writes);
  one.set_is_tracked(is_tracked);
  one.set_is_written(writes);
  if (read != nullptr) one.set_stamp(read->changed);
  if (read != nullptr && read->found)
    one.set_expires_at_ms(static_cast<uint64_t>(read->expires_at_ms));
  if (is_causal && is_tracked) one.set_expires_at_ms(1);  // the reply does not tell when
  return used;
}

}  // namespace

Tracker::Tracker(Runtime& runtime, const ClusterState& cluster, const ExpiryClock& expiry,
                 bool is_busy)
    : runtime_(runtime),
      cluster_(cluster),
      expiry_(expiry),
      tally_(std::bind_front(&Tracker::broadcast, this)),
      authors_(runtime.clock() + (is_busy ? storage::Hlc::from_ms(10'000) : 0)),
      recent_(kRecentSlots),
      invalidated_at_(runtime.now.at),
      ready_at_(runtime.now.at + kStartMax),
      answers_at_(ready_at_) {
  if (cluster.view) layout_and_flush_ = {cluster.view->layout_epoch(), cluster.view->last_flush()};
  runtime_.reply_hook = std::bind_front(&Tracker::on_reply, this);
  timer_ = runtime_.deadlines.set(runtime_.now.at, *this, 0);
}

Tracker::~Tracker() {
  runtime_.reply_hook = nullptr;
  runtime_.deadlines.cancel(timer_);
}

// ---- Clients

void Tracker::on_track(RequestId id, const TrackRequest& request) {
  const uint32_t connection = connection_of(id);
  if (request.verb == TrackRequest::Verb::kBroken) {
    const auto found = clients_.find(connection);
    if (found == clients_.end() || found->second.options.redirect != request.redirect ||
        std::exchange(found->second.is_broken, true)) {
      return;
    }
    auto message = std::make_shared<pb::Publication>();
    message->mutable_invalidation()->set_broken_redirect(request.redirect);
    return runtime_.env.answer(id, MessageReply{std::move(message)});
  }
  end(connection);
  if (request.verb == TrackRequest::Verb::kOff)
    return runtime_.env.answer(id, TextReply{"+OK\r\n"});
  clients_.emplace(connection, Client{request});
  for (const std::string& prefix : request.prefixes)
    listeners_[prefix.size()][prefix].insert(connection);
  starting_.push_back(id);
  if (!request.prefixes.empty() && feeds_.want_reads()) answers_at_ = runtime_.now.at + kStartMax;
  if (runtime_.now.at >= answers_at_) answer_starting();
}

// It stays among the readers of its keys, where it is passed over.
void Tracker::end(uint32_t connection) {
  const auto client = clients_.extract(connection);
  if (client.empty()) return;
  for (const std::string& prefix : client.mapped().options.prefixes) {
    auto& of_length = listeners_[prefix.size()];
    of_length[prefix].erase(connection);
    if (of_length[prefix].empty()) of_length.erase(prefix);
    if (of_length.empty()) listeners_.erase(prefix.size());
  }
}

void Tracker::answer_starting() {
  ready_at_ = answers_at_ = runtime_.now.at;
  for (const RequestId id : std::exchange(starting_, {}))
    runtime_.env.answer(id, TextReply{"+OK\r\n"});
}

// ---- Their requests

void Tracker::on_request(RequestId id, Request& request) {
  const auto* const get = std::get_if<RecordRequest>(&request);
  const auto* const put = std::get_if<PutRequest>(&request);
  pb::StepList* const command = command_of(request);
  if (get == nullptr && put == nullptr && command == nullptr) return;
  // Any client may fill the cache of one in mode BCAST, which has to be told of the expiry.
  const bool is_followed = !listeners_.empty() || clients_.contains(connection_of(id));
  if (get != nullptr && !is_followed) return;
  Running running{.since = news_,
                  .is_tracked = get != nullptr && get->chain.is_tracked,
                  .writes = put != nullptr,
                  .claims = authors_.begin(connection_of(id), request, runtime_.clock())};
  if (!is_followed && running.claims.empty()) return;
  if (command != nullptr) command->set_lists_used_keys(is_followed);
  if (command == nullptr && is_followed) running.key = get != nullptr ? get->key : put->key;
  running_.insert_or_assign(id, std::move(running));
}

void Tracker::on_reply(RequestId id, Reply&& reply) {
  auto found = running_.extract(id);
  if (found.empty()) return runtime_.env.answer(id, std::move(reply));
  Running& running = found.mapped();
  authors_.end(running.claims, runtime_.clock());
  const std::vector<pb::UsedKey> used =
      take_used_keys(reply, std::move(running.key), running.is_tracked, running.writes);
  runtime_.env.answer(id, std::move(reply));
  const uint32_t connection = connection_of(id);
  const auto client = clients_.find(connection);
  const bool loops = client != clients_.end() && !client->second.options.is_noloop;
  for (const pb::UsedKey& one : used) {
    if (one.is_read()) on_read(connection, one, running.since);
    // With the reply, so that its next read does not come from its cache.
    if (one.is_written() && loops && cached_.remove_reader(one.key(), connection))
      invalidate(connection, one.key());
  }
  send_broadcasts();
}

void Tracker::on_read(uint32_t connection, const pb::UsedKey& read, uint64_t since) {
  const uint32_t reader = read.is_tracked() ? connection : 0;
  if (reader == 0 && !has_listeners(read.key())) return;
  const uint64_t stamp = is_ordered_stamp(read.stamp()) ? read.stamp() : 0;
  const Recent& recent = recent_[KeyHash()(read.key()) % kRecentSlots];
  if (since >= doubted_until_ && (since >= recent.news || stamp >= recent.stamp))
    return remember(read.key(), stamp, read.expires_at_ms(), reader);
  invalidate(reader, read.key());
  broadcast(read.key(), 0);
}

void Tracker::remember(std::string_view key, uint64_t stamp, uint64_t expires_at_ms,
                       uint32_t reader) {
  cached_.add(key, stamp, expires_at_ms, reader);
  while (const auto entry = cached_.take_beyond(runtime_.config.tracking_bytes_max))
    invalidate(*entry);
}

// ---- The owners' news

void Tracker::on_journal(const pb::Envelope& message) {
  on_event(
      feeds_.on_reply(message, std::bind_front(&Tracker::on_change, this, NodeId{message.from()})));
  send_broadcasts();
  if (!starting_.empty() && feeds_.hears_all_living()) answer_starting();
}

void Tracker::on_change(NodeId owner, const ChangeHead& change, std::string_view key) {
  const uint64_t stamp = change.stamp;
  if (stamp == kReadStamp) return on_listed_read(change, key);
  Recent& recent = recent_[KeyHash()(key) % kRecentSlots];
  recent = {++news_, std::max(recent.stamp, stamp)};
  const uint32_t author = change.is_fresh != 0 && change.node == cluster_.self.value
                              ? authors_.author_of(key, change.hlc)
                              : 0;
  const auto entry = cached_.take_older(key, stamp);
  if (entry) {
    for (const uint32_t reader : entry->readers) {
      const auto client = clients_.find(reader);
      if (client == clients_.end()) continue;
      // It may keep what it has written. Should the write fail, the old value expires.
      if (reader == author && client->second.options.is_noloop) {
        remember(key, entry->stamp, entry->expires_at_ms, reader);
        remember(key, entry->stamp, change.expires_at_ms, reader);
      } else {
        invalidate(reader, key);
      }
    }
  }
  if (!has_listeners(key)) return;
  if (tally_.add(*cluster_.view, owner, change, key, author)) {
    remember(key, is_ordered_stamp(stamp) ? stamp : 0, change.expires_at_ms, 0);
  } else if (entry) {
    remember(key, entry->stamp, entry->expires_at_ms, 0);
  }
}

void Tracker::on_listed_read(const ChangeHead& read, std::string_view key) {
  const uint64_t stamp = is_ordered_stamp(read.hlc) ? read.hlc : 0;
  if (!has_listeners(key) || (stamp != 0 && tally_.is_outdated(key, stamp))) return;
  remember(key, stamp, read.expires_at_ms, 0);
}

void Tracker::on_records(NodeId owner) {
  if (feeds_.hears(owner)) return;
  doubted_until_ = ++news_;
  is_in_doubt_ |= runtime_.now.at >= ready_at_;
}

void Tracker::on_event(Feeds::Event event) {
  // It may have read before its journal began, and its answer be under way.
  if (event == Feeds::Event::kGained) doubted_until_ = ++news_;
  if (event == Feeds::Event::kLost) invalidate_all();
  // A client in mode BCAST has begun without this owner's reads.
  if (event == Feeds::Event::kListsReads && starting_.empty()) invalidate_all();
}

// An epoch that only sets the classes of notifications changes no key and no owner.
void Tracker::on_view_changed() {
  const std::pair state(cluster_.view->layout_epoch(), cluster_.view->last_flush());
  if (std::exchange(layout_and_flush_, state) != state) invalidate_all();
}

void Tracker::on_redirects_begun() {
  for (const auto& [connection, client] : clients_) {
    if (client.options.is_cluster_port && !client.options.prefixes.empty())
      send(connection, client, {});
  }
}

void Tracker::on_deadline(uint64_t /*cookie*/) {
  const Instant now = runtime_.now.at;
  timer_ = runtime_.deadlines.set(now + kTick, *this, 0);
  if (now >= answers_at_) answer_starting();
  if (cluster_.view == nullptr) return;
  on_event(feeds_.on_tick());
  // Reads fail here, but a client in mode BCAST may read elsewhere.
  is_in_doubt_ |=
      !listeners_.empty() && now >= invalidated_at_ + Feeds::kLease && feeds_.may_miss_majority();
  if (is_in_doubt_) invalidate_all();
  // By the latest that the time can be, since other daemons may go by that.
  const uint64_t time_ms = expiry_.begin_ms().value_or(UINT64_MAX);
  while (const auto entry = cached_.take_expired(time_ms)) invalidate(*entry);
  tally_.on_tick();
  send_broadcasts();
}

// ---- Messages

template <typename Visit>
void Tracker::visit_listeners(std::string_view key, Visit visit) const {
  const std::string_view name = storage::plain_name(key);
  for (const auto& [length, prefixes] : listeners_) {
    if (length > name.size()) return;
    const auto found = prefixes.find(name.substr(0, length));
    if (found != prefixes.end()) std::ranges::for_each(found->second, visit);
  }
}

bool Tracker::has_listeners(std::string_view key) const {
  bool has_any = false;
  visit_listeners(key, [&](uint32_t) { has_any = true; });
  return has_any;
}

void Tracker::broadcast(std::string_view key, uint32_t author) {
  visit_listeners(key, [&](uint32_t connection) {
    Client& client = clients_.at(connection);
    if (connection == author && client.options.is_noloop) return;
    if (client.options.is_cluster_port && cluster_.masters != nullptr &&
        cluster_.masters->partitions[cluster_.view->partition_of(key)].redirects) {
      return;
    }
    if (client.unsent.keys().empty()) unsent_.push_back(connection);
    client.unsent.add_keys(std::string(storage::plain_name(key)));
    client.unsent_bytes += sizeof(std::string) + key.size();
    if (client.unsent_bytes < kSmallBytesMax) return;
    send(connection, client, std::exchange(client.unsent, {}));
    client.unsent_bytes = 0;
  });
}

void Tracker::send_broadcasts() {
  for (const uint32_t connection : std::exchange(unsent_, {})) {
    Client& client = clients_.at(connection);
    if (std::exchange(client.unsent_bytes, 0) != 0)
      send(connection, client, std::exchange(client.unsent, {}));
  }
}

void Tracker::invalidate(const CachedKeys::Entry& entry) {
  for (const uint32_t reader : entry.readers) invalidate(reader, entry.key);
  if (entry.expires_at_ms != 0) broadcast(entry.key, 0);
}

void Tracker::invalidate(uint32_t reader, std::string_view key) {
  const auto client = clients_.find(reader);
  if (client == clients_.end() || !client->second.options.prefixes.empty()) return;
  pb::Invalidation invalidation;
  invalidation.add_keys(std::string(storage::plain_name(key)));
  send(reader, client->second, std::move(invalidation));
}

void Tracker::invalidate_all() {
  is_in_doubt_ = false;
  doubted_until_ = ++news_;
  invalidated_at_ = runtime_.now.at;
  cached_ = {};
  if (runtime_.now.at < ready_at_) return;  // no client has begun
  for (const auto& [connection, client] : clients_) send(connection, client, {});
}

void Tracker::send(uint32_t connection, const Client& client, pb::Invalidation invalidation) {
  if (client.is_broken) return;
  const uint32_t redirect = client.options.redirect;
  if (redirect != 0) {
    invalidation.set_source(connection);
    invalidation.set_user(client.options.user);
  }
  auto message = std::make_shared<pb::Publication>();
  *message->mutable_invalidation() = std::move(invalidation);
  runtime_.env.answer(first_request_of(redirect != 0 ? redirect : connection),
                      MessageReply{std::move(message)});
}

}  // namespace torc::node
