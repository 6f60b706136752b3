#include "daemon/ctl/transfer/group_copier.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "daemon/ctl/transfer/stream_state.h"

namespace torc::ctl {
namespace {

constexpr size_t kStreamsAtOnce = 250;
constexpr size_t kGroupCommandsAtOnce = 1000;

// Runs the commands of each key in transactions, which a daemon stores with one write each. Returns
// the keys for which any may have failed.
Words run_by_key(Client& client, const std::map<std::string, std::vector<Words>>& changes) {
  std::set<std::string_view> failed;
  std::vector<WordViews> pipeline;
  WordViews keys;  // of each command in it
  const auto send = [&] {
    const auto replies = client.run_all(pipeline);
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!replies || first_error(std::span(*replies).subspan(i, 1)) != nullptr)
        failed.insert(keys[i]);
    }
    pipeline.clear();
    keys.clear();
  };
  for (const auto& [key, commands] : changes) {
    for (size_t at = 0; at < commands.size() && !failed.contains(key); at += kGroupCommandsAtOnce) {
      const size_t count = std::min(kGroupCommandsAtOnce, commands.size() - at);
      pipeline.push_back({"MULTI"});
      for (const Words& command : std::span(commands).subspan(at, count))
        pipeline.emplace_back(command.begin(), command.end());
      pipeline.push_back({"EXEC"});
      keys.resize(pipeline.size(), key);
      if (pipeline.size() >= kGroupCommandsAtOnce) send();
    }
  }
  if (!pipeline.empty()) send();
  return {failed.begin(), failed.end()};
}

// The target has refused the stream, which has been reported, or it has expired there.
bool says_no_stream(std::string_view error) {
  return error.starts_with("ERR no such key") || error.starts_with("WRONGTYPE");
}

// A failure of the target only names the keys: the writer of whole keys judges and reports it.
GroupCopier::Result write_states(Client& target, uint32_t database, const Words& keys,
                                 const std::vector<StreamState>& wanted) {
  if (const Outcome selected = target.select(database); !selected)
    return {.failed = selected.error().starts_with("ERR") ? Words() : keys};
  const auto found = read_stream_states(target, keys);
  if (!found) return {.failed = keys};
  std::map<std::string, std::vector<Words>> changes;
  Words changed;
  std::vector<const StreamState*> aims;  // of these
  Words failed;
  for (size_t i = 0; i < keys.size(); ++i) {
    const StreamState& there = (*found)[i];
    if (!there.error.empty()) {
      if (!says_no_stream(there.error)) failed.push_back(keys[i]);
      continue;
    }
    std::vector<Words> commands = commands_between(keys[i], there, wanted[i]);
    if (commands.empty()) continue;
    changes[keys[i]] = std::move(commands);
    changed.push_back(keys[i]);
    aims.push_back(&wanted[i]);
  }
  failed.append_range(run_by_key(target, changes));
  // A command can succeed and do something else, as XCLAIM does for a deleted message.
  const auto written = read_stream_states(target, changed);
  for (size_t i = 0; i < changed.size(); ++i) {
    if (!written || !(*written)[i].is_equal_but_for_times(*aims[i])) failed.push_back(changed[i]);
  }
  return {changed.size(), std::move(failed)};
}

}  // namespace

void GroupCopier::note(const KeyPiece& piece) {
  if (!piece.is_last || piece.is_abandoned) return;
  if (piece.type == "stream" && piece.flaw.empty()) {
    digests_[piece.database][piece.key].reset();
  } else {
    digests_[piece.database].erase(piece.key);
  }
}

std::vector<GroupCopier::Batch> GroupCopier::batches() const {
  std::vector<Batch> all;
  for (const auto& [database, streams] : digests_) {
    size_t count = 0;
    for (const auto& [key, digest] : streams) {
      if (count++ % kStreamsAtOnce == 0) all.push_back({database});
      all.back().keys.push_back(key);
    }
  }
  return all;
}

std::expected<GroupCopier::Result, std::string> GroupCopier::copy(const Batch& batch) {
  if (const Outcome selected = source_->select(batch.database); !selected)
    return std::unexpected(selected.error());
  auto states = read_stream_states(*source_, batch.keys);
  if (!states) return std::unexpected(states.error());
  Words unread;
  Words keys;
  std::vector<StreamState> wanted;
  for (size_t i = 0; i < batch.keys.size(); ++i) {
    StreamState& state = (*states)[i];
    if (!state.error.empty()) {
      unread.push_back(batch.keys[i]);
      continue;
    }
    const uint64_t digest = state.digest();
    if (std::exchange(digests_[batch.database][batch.keys[i]], digest) == digest) continue;
    keys.push_back(batch.keys[i]);
    wanted.push_back(std::move(state));
  }
  Result result = keys.empty() ? Result() : write_states(*target_, batch.database, keys, wanted);
  result.failed.append_range(unread);
  return result;
}

}  // namespace torc::ctl
