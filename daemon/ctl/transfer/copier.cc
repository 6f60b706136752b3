#include "daemon/ctl/transfer/copier.h"

#include <absl/hash/hash.h>

#include <algorithm>
#include <format>
#include <utility>

#include "daemon/ctl/cluster_status.h"
#include "daemon/input/command_limit.h"
#include "storage/types/collection.h"

namespace torc::ctl {
namespace {

size_t hash_of_key(const KeyPiece& piece) {
  return absl::HashOf(piece.database, piece.key);
}

}  // namespace

Outcome Copier::copy(const Source& source) {
  const Outcome read = source([this](KeyPiece piece) { return add(std::move(piece)); });
  const Outcome written = flush();
  return written ? read : written;
}

Outcome Copier::add(KeyPiece piece) {
  const size_t name = hash_of_key(piece);
  if (Outcome ordered = await_earlier_writes(piece, name); !ordered) return ordered;
  const size_t bytes = piece.bytes();
  // An error inside EXEC would not undo the DEL, and only a server can judge these.
  const bool may_fail = piece.type == "stream" || bytes > kPieceBytesMax;
  const bool needs_name = may_fail || rule_.conflict == Conflict::kKeep;
  const bool is_whole = piece.is_first && piece.is_last;
  const bool is_staged =
      piece.is_compound() && piece.replaces && (!is_whole || (needs_name && !piece.is_abandoned));
  Verdict verdict = verdict_before(piece, bytes);
  // The next piece depends on the outcome of this one, and a flaw may end the copy. Very long keys
  // can share their staging key.
  const bool is_urgent =
      !is_whole || verdict.fate != Fate::kStored || piece.key.size() >= kStagingStemBytesMax;
  // A rename, a second try and the deletion of a refused key come after the rest of the group.
  waiting_keys_[name] = is_staged || rule_.retries || rule_.deletes_refused;
  waiting_.push_back({std::move(piece), std::move(verdict), is_staged});
  bytes_ += bytes;
  if (is_staged) staged_bytes_ += bytes;
  const bool is_full = waiting_.size() >= kKeysWrittenAtOnce || bytes_ >= kPieceBytesMax;
  if (!is_urgent && !is_full) return {};
  // Large values and renames would only wait for each other at the daemon, and might time out.
  const bool is_light = staged_bytes_ < 2 * kPieceBytesMax && bytes_ < 2 * kPieceBytesMax;
  return is_light && !is_urgent ? send_group() : write_in_order();
}

// A group asks its questions before its first write.
Outcome Copier::await_earlier_writes(const KeyPiece& piece, size_t name) {
  const auto same = waiting_keys_.find(name);
  if (same != waiting_keys_.end() && (same->second || piece.depends_on_target()))
    return write_in_order();
  if (!sent_keys_.contains(name)) return {};
  Outcome sent = pool_.finish();
  if (!sent) take_group();
  return sent;
}

Verdict Copier::verdict_before(const KeyPiece& piece, size_t bytes) {
  Verdict verdict = piece.is_first ? Verdict() : earlier_verdict_;
  if (verdict.fate != Fate::kStored) return verdict;
  if (!piece.flaw.empty()) return {Fate::kRefused, piece.flaw};
  if (bytes <= storage::kValueBytesMax) return verdict;
  if (!is_redis_) is_redis_ = is_redis(client_).value_or(true);
  if (*is_redis_) return verdict;
  for (const Words& command : piece.commands) {
    const size_t longest = std::ranges::max_element(command, {}, &std::string::size)->size();
    if (longest > storage::kValueBytesMax) {
      return {Fate::kRefused, std::format("TOOBIG a value has {} bytes, and the limit is {}",
                                          longest, storage::kValueBytesMax)};
    }
  }
  // At a longer command a daemon closes the connection, and so gives no answer that can be skipped.
  if (bytes <= input::kCommandBytesMax) return verdict;
  return {Fate::kRefused, std::format("TOOBIG the command has {} bytes", bytes)};
}

Outcome Copier::flush() {
  const Outcome written = write_in_order();
  return written ? pool_.close() : written;
}

Copier::Group Copier::take_group() {
  waiting_keys_.clear();
  bytes_ = 0;
  return std::exchange(waiting_, {});
}

Outcome Copier::send_group() {
  for (const auto& [name, may_end_late] : waiting_keys_) sent_keys_.insert(name);
  Outcome started =
      pool_.start([this, group = take_group(),
                   staged_bytes = std::exchange(staged_bytes_, 0)](Client& client) mutable {
        const Outcome written = write_group(client, rule_, group, staged_bytes);
        return [this, written, done = std::move(group)] {
          for (const PieceWrite& write : done) sent_keys_.erase(hash_of_key(write.piece));
          return report(done, written);
        };
      });
  if (!started) sent_keys_.clear();
  // More full groups are likely to follow.
  waiting_.reserve(kKeysWrittenAtOnce);
  waiting_keys_.reserve(kKeysWrittenAtOnce);
  return started;
}

// On the copier's own client, behind all that was sent before.
Outcome Copier::write_in_order() {
  Group group = take_group();
  if (Outcome earlier = pool_.finish(); !earlier || group.empty()) return earlier;
  const Outcome written = write_group(client_, rule_, group, staged_bytes_);
  if (group.back().piece.is_last) staged_bytes_ = 0;
  earlier_verdict_ = group.back().verdict;
  return report(group, written);
}

Outcome Copier::report(const Group& group, const Outcome& written) {
  if (!written && rule_.retries) return written;
  if (!written) {
    const uint64_t line = group.front().piece.line;
    return std::unexpected(written.error() + "; " +
                           (line == 0 ? "" : "from line " + std::to_string(line) + " on, ") +
                           "keys may be missing, and the import can be started again");
  }
  Outcome outcome;
  for (const PieceWrite& write : group) {
    // After a failure, the keys that are stored are still counted.
    if (!outcome && write.verdict.fate != Fate::kStored) continue;
    if (Outcome judged = tally_.count(write.piece, write.verdict); outcome)
      outcome = std::move(judged);
  }
  return outcome;
}

}  // namespace torc::ctl
