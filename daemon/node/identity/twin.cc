#include "daemon/node/identity/twin.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "daemon/node/base/messages/frame.h"

namespace torc::node {
namespace {

std::string words_of(const Address& other) {
  return "another process with this daemon's identity runs at " + other.to_string();
}

constexpr uint64_t kFreshUs = 1'000'000;
// Two that hear of each other only through others have decided by then.
constexpr uint64_t kContestUsMax = 30'000'000;
// Well within the half second after which members believe that a daemon has moved.
constexpr Duration kObjectionDelay = std::chrono::milliseconds(50);

// Of two that cannot compare; one more for the one that is not second by its address.
enum Rank { kBehind = 0, kUnproven = 2, kAboveUnproven = 4, kServed = 6 };
// How many contradictions a process of this rank bears.
constexpr int patience_of(int rank) {
  constexpr int kMargin = 2;  // the two count in turn, so their counts can differ by one
  return Twin::kContradictionsMax + rank * kMargin;
}

// For how long a process has not been away, up to kContestUsMax; that much if it never was.
uint64_t present_us(uint64_t age_us, uint64_t away_until_us) {
  return away_until_us == 0 ? kContestUsMax : std::min(age_us - away_until_us, kContestUsMax);
}

// The greater claim stays. One that members have confirmed may hold writes that the other lacks. Of
// two such, either may have served while the other was paused or cut off. Of two others, the
// one with the older epoch is out of date. Else the disk that has stored less most likely is.
auto claim_of(const pb::DuplicateIdentity& word, const pb::DuplicateIdentity& rival) {
  return std::tuple(
      !word.has_lost_writes(), word.is_confirmed(),
      word.is_confirmed() ? present_us(word.age_us(), word.away_until_us()) : word.epoch(),
      rival.disk_mark() != 0 ? word.disk_mark() : 0, word.age_us());
}

}  // namespace

void Twin::start() {
  since_ = heard_at_ = runtime_.now.at;
  const bool is_alone = cluster_.view->has_one_member();
  if (runtime_.config.listens)
    runtime_.deadlines.set(is_alone ? since_ : since_ + kSearchInterval, *this, kUnheard);
  if (!is_alone && has_moved()) say(cluster_.last_address_of(cluster_.self), 0);
  search();
}

bool Twin::awaits_search() const {
  return cluster_.view->has_one_member() && runtime_.now.at - since_ < kSearchMax &&
         (!former_.empty() || (runtime_.config.listens && !hears_itself_));
}

void Twin::search() {
  std::erase_if(former_, [this](const FormerAddress& former) {
    return former.others.empty() != cluster_.view->has_one_member();
  });
  if (former_.empty()) return;
  runtime_.deadlines.set(runtime_.now.at + kSearchInterval, *this, kSearch);
  // As a datagram it does not disturb another cluster that has the address by now
  // (base/messages/frame.h).
  pb::Envelope message = introduction();
  message.mutable_duplicate_identity()->set_is_search(true);
  for (const FormerAddress& former : former_) {
    if (is_searched(former)) runtime_.send(former.own, Channel::kDatagram, message);
  }
}

bool Twin::is_searched(const FormerAddress& former) const {
  if (former.others.empty()) return true;
  if (disk_.is_doubtful && former.own == cluster_.last_address_of(cluster_.self)) return true;
  // Members that it does not hear may serve with its original. Not if all have moved: that may be a
  // clone of the cluster, which must leave its original alone.
  bool has_unmoved = false;
  bool may_miss_one = runtime_.now.at - since_ < kContested;  // gossip has yet to tell
  for (const pb::TopologyMember& member : cluster_.view->topology().body().members()) {
    const NodeId id{member.id()};
    if (cluster_.liveness_of(id) != membership::Liveness::kAlive) {
      may_miss_one = true;
    } else if (const auto then = former.others.find(id); then != former.others.end()) {
      has_unmoved |= cluster_.address_of(id) == then->second;
    }
  }
  return has_unmoved && may_miss_one;
}

void Twin::call_own_address() {
  if (heard_at_ != since_) return;
  pb::Envelope message = introduction();
  message.mutable_duplicate_identity()->set_to(cluster_.gossip->self().start);
  message.mutable_duplicate_identity()->set_listens(runtime_.config.listens.to_bytes());
  runtime_.send(runtime_.config.peer, Channel::kStream, message);
  if (disk_.is_doubtful) runtime_.deadlines.set(runtime_.now.at + kSearchInterval, *this, kUnheard);
}

bool Twin::take_call(Instant& next) const {
  if (runtime_.now.at < next) return false;
  next = runtime_.now.at + kCallInterval;
  return true;
}

void Twin::heard_of(const membership::MemberInfo& other) {
  // Rumors outlast their process.
  if (other.start == beaten_ && won_at_ && runtime_.now.at - *won_at_ < kSilence)
    return cluster_.gossip->outbid(runtime_.now.at);
  contested_until_ = runtime_.now.at + kContested;
  if (timer_ == 0) {
    if (std::exchange(silent_, other.start) != other.start) contradictions_ = 0;
    // What it has borne in one rank must not stop it at once in another.
    const bool has_served = has_served_all_along();
    if (std::exchange(had_served_, has_served) != has_served && is_confirmed()) contradictions_ = 0;
    ++contradictions_;
    if (gives_way_to(other)) return stop(other.peer);
    // The members must hear another that insists: they tell it whether its disk is old. One that
    // has served all along first waits for a weaker one to stop by itself.
    const int objections = has_served ? patience_of(kAboveUnproven) : !disk_.is_doubtful;
    const bool objects = contradictions_ <= objections;
    const Duration wait = objects ? kObjectionDelay : kSilence;
    timer_ = runtime_.deadlines.set(runtime_.now.at + wait, *this, kNoAnswer);
  }
  if (take_call(call_at_)) say(other.peer, other.start);
}

void Twin::on_message(const pb::Envelope& message) {
  const Address other = Address::from_bytes(message.sender());
  if (!message.has_duplicate_identity()) {
    // It takes this address for that of a seed, or of another member.
    if (other != runtime_.config.peer && take_call(call_at_)) say(other, 0);
    return;
  }
  on_word(other, message.duplicate_identity());
}

void Twin::on_relayed(const pb::Envelope& message) {
  relay_.note_sender(message);
  const pb::RelayedIdentity& relayed = message.relayed_identity();
  if (relayed.member() != cluster_.self.value) return relay_.pass_on(message);
  if (const Address other = Address::from_bytes(relayed.origin())) on_word(other, relayed.word());
}

void Twin::on_word(const Address& other, const pb::DuplicateIdentity& word) {
  const uint64_t own = cluster_.gossip->self().start;
  if (const Address listens = Address::from_bytes(word.listens())) {
    hears_itself_ |= word.start() == own;
    const bool is_call = word.to() != 0 && word.to() == word.start() && word.start() != own;
    if (!is_call || disk_.is_doubtful || word.epoch() > cluster_.view->epoch()) return;
    say(listens, word.start(), word.start());
    if (word.start() != beaten_) note_beaten(listens, word.start());
    return;
  }
  if (word.start() == 0 || word.start() == own) return;
  if (is_twin_search(word) ? !take_call(answer_at_) : !relay_.take_first(word)) return;
  // What was meant for an earlier process at this address decides nothing.
  if (word.to() != 0 && word.to() != own) {
    if (take_call(call_at_)) say(other, word.start());
    return;
  }
  // A copy from before its cluster of one changed stops, whatever its age.
  if (word.lone_epoch() != 0 && word.lone_epoch() < cluster_.view->epoch()) beaten_ = word.start();

  if (word.to() != 0 && word.stops() == own) return stop(other);
  if (word.to() != 0 && word.stops() == word.start()) return stay(other, word.start());
  // Of two that are about as old, a second comparison could stop the other one as well.
  if (word.start() == beaten_) return say(other, beaten_, beaten_);
  // One that has said that it is not confirmed must not begin to serve, and then be told to stop.
  contested_until_ = std::max(contested_until_, runtime_.now.at + kSilence);
  // Ages are compared only when an answer shows that the other lives, and that neither was paused.
  const bool is_answer = word.heard_us() != 0 && age_us() - word.heard_us() <= kFreshUs;
  if (word.to() == 0 || word.start() > own || !is_answer) {
    return say(other, word.start(), 0, word.age_us());
  }
  const pb::DuplicateIdentity mine = introduction().duplicate_identity();
  const bool loses = claim_of(word, mine) > claim_of(mine, word);
  say(other, word.start(), loses ? own : word.start());
  if (loses) return stop(other);
  stay(other, word.start());
}

void Twin::on_deadline(uint64_t cookie) {
  if (cookie == kSearch) return search();
  if (cookie == kUnheard) return call_own_address();
  timer_ = 0;
  cluster_.gossip->outbid(runtime_.now.at);
}

bool Twin::gives_way_to(const membership::MemberInfo& other) const {
  // The weaker its claim, the sooner a process stops, and so ends the contradictions.
  const bool is_second = is_second_to(other);
  const bool has_served = has_served_all_along();
  if (has_served && !is_second) return false;
  const int rank = disk_.is_behind ? kBehind : has_served ? kServed : kUnproven;
  return contradictions_ > patience_of(rank + (is_second ? 0 : 1));
}

bool Twin::has_served_all_along() const {
  return is_confirmed() && !is_away() && present_us(age_us(), away_until_us_) == kContestUsMax;
}

bool Twin::is_second_to(const membership::MemberInfo& other) const {
  const pb::TopologyMember* self = cluster_.named_in_topology(cluster_.self);
  const Address recorded = self != nullptr ? Address::from_bytes(self->peer()) : Address{};
  if (recorded == other.peer) return true;
  return recorded != runtime_.config.peer && other.start < cluster_.gossip->self().start;
}

bool Twin::is_only_voter() const {
  return membership::voters(cluster_.view->topology()) == std::vector{cluster_.self};
}

pb::Envelope Twin::introduction() const {
  pb::Envelope message;
  pb::DuplicateIdentity& word = *message.mutable_duplicate_identity();
  word.set_start(cluster_.gossip->self().start);
  word.set_age_us(age_us());
  word.set_away_until_us(is_away() ? age_us() : away_until_us_);
  word.set_epoch(cluster_.view->epoch());
  word.set_is_confirmed(is_confirmed());
  word.set_has_lost_writes(disk_.has_lost_writes);
  // The only voter serves unconfirmed, and a start's writes would put a fresh copy ahead of it.
  if (!is_only_voter()) word.set_disk_mark(runtime_.disk_mark.stored);
  if (cluster_.view->has_one_member()) word.set_lone_epoch(cluster_.view->epoch());
  return message;
}

void Twin::say(const Address& address, uint64_t to, uint64_t stops, uint64_t heard_us) {
  pb::Envelope message = introduction();
  pb::DuplicateIdentity& word = *message.mutable_duplicate_identity();
  word.set_to(to);
  word.set_heard_us(heard_us);
  word.set_stops(stops);
  relay_.send(address, message);
}

void Twin::note_beaten(const Address& other, uint64_t start) {
  beaten_ = start;
  runtime_.env.log(LogLevel::kWarning, words_of(other) + " and is told to stop");
}

void Twin::stay(const Address& other, uint64_t start) {
  note_beaten(other, start);
  won_at_ = runtime_.now.at;
  contradictions_ = 0;
  contested_until_ = {};
  runtime_.deadlines.cancel(std::exchange(timer_, 0));
  cluster_.gossip->outbid(runtime_.now.at);
}

void Twin::stop(const Address& other) {
  runtime_.env.stop(ExitCode::kRefused,
                    words_of(other) + " and stays; is this data directory a copy?");
}

}  // namespace torc::node
