#include "daemon/ctl/transfer/lag.h"

#include <algorithm>
#include <format>
#include <nlohmann/json.hpp>
#include <utility>

#include "daemon/ctl/counted.h"
#include "daemon/ctl/migration_text.h"

namespace torc::ctl {
namespace {

constexpr size_t kNamedKeysMax = 3;
constexpr std::chrono::seconds kNamingLagMin(1);
constexpr auto kBytesOfKey = &std::pair<const std::string, size_t>::second;

}  // namespace

void Lag::begin_round() {
  earlier_largest_ = std::exchange(largest_, {});
}

void Lag::note_copied(const KeyPiece& piece) {
  largest_[key_text(piece.key, piece.database)] += piece.bytes();
  if (piece.is_last && largest_.size() > kNamedKeysMax)
    largest_.erase(std::ranges::min_element(largest_, {}, kBytesOfKey));
}

std::chrono::milliseconds Lag::time() const {
  return std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - caught_up_at_.load());
}

std::string Lag::text() const {
  if (waiting_keys_ == 0) return "in sync";
  const std::chrono::milliseconds lag = time();
  std::string words =
      std::format("behind by {} and {} ms", counted(waiting_keys_, "key"), lag.count());
  if (lag < kNamingLagMin) return words;
  KeySizes sizes = largest_;
  for (const auto& [key, bytes] : earlier_largest_) sizes[key] = std::max(sizes[key], bytes);
  for (size_t named = 0; named < kNamedKeysMax && !sizes.empty(); ++named) {
    const auto largest = sizes.extract(std::ranges::max_element(sizes, {}, kBytesOfKey));
    words += std::format("{} {} ({})", named == 0 ? ", held back by" : ",", largest.key(),
                         bytes_text(largest.mapped()));
  }
  return words;
}

std::string Lag::metrics() const {
  constexpr std::string_view kPage =
      R"(# HELP torc_follow_lag_seconds Time since the last moment of which the target has all changes.
# TYPE torc_follow_lag_seconds gauge
torc_follow_lag_seconds {}
# HELP torc_follow_waiting_keys Keys that are known to have changed, and are not copied yet.
# TYPE torc_follow_waiting_keys gauge
torc_follow_waiting_keys {}
# HELP torc_follow_full_copies_total How often a copy of all keys has begun.
# TYPE torc_follow_full_copies_total counter
torc_follow_full_copies_total {}
)";
  const std::string seconds =
      has_caught_up_ ? std::format("{:.3f}", std::chrono::duration<double>(time()).count())
                     : "+Inf";
  return std::format(kPage, seconds, waiting_keys_.load(), full_copies_.load());
}

}  // namespace torc::ctl
