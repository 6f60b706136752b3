// XDELEX and XACKDEL, which delete entries of a stream with regard to its consumer groups. Where
// Valkey 9.2 and Redis 8 answer differently, they follow Valkey.
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/values/types/commands.h"
#include "daemon/node/values/types/stream_words.h"

namespace torc::node::commands {
namespace {

struct DeletionOptions {
  // KEEPREF leaves an entry pending in the groups, DELREF does not, and ACKED deletes only an entry
  // that every group has got and acknowledged.
  enum class Mode : uint8_t { kKeepReferences, kDeleteReferences, kOnlyAcknowledged };

  Mode mode = Mode::kKeepReferences;
  Range ids{};  // These are words of the call.
};

// Takes word `i` if it is a mode.
bool take_deletion_mode(const Call& call, size_t& i, DeletionOptions& options) {
  if (i >= call.size()) return false;
  if (call.is(i, "DELREF")) {
    options.mode = DeletionOptions::Mode::kDeleteReferences;
  } else if (call.is(i, "ACKED")) {
    options.mode = DeletionOptions::Mode::kOnlyAcknowledged;
  } else if (!call.is(i, "KEEPREF")) {
    return false;
  }
  ++i;
  return true;
}

// Reads the words from `i` on. Redis also takes the mode behind the ids.
DeletionOptions deletion_options(Call& call, size_t i) {
  DeletionOptions options;
  const bool has_mode = take_deletion_mode(call, i, options);
  if (!call.is_option(i, "IDS")) {
    call.fail(kSyntaxError);
    return {};
  }
  const size_t count = call.at_least(i + 1, 1, "ERR Number of IDs must be a positive integer");
  options.ids = {i + 2, i + 2 + count};
  i = options.ids.end;
  if (!has_mode) take_deletion_mode(call, i, options);
  if (i != call.size()) call.fail(kSyntaxError);
  return call.failed() ? DeletionOptions() : options;
}

class EntryDeleter {
 public:
  // The command's options begin at the word `first_option`.
  EntryDeleter(Call& call, size_t first_option)
      : call_(call), stream_(call, 1), options_(deletion_options(call, first_option)) {
    if (options_.mode != DeletionOptions::Mode::kKeepReferences) groups_ = stream_.groups();
  }

  void delete_all() {
    if (!stream_.exists()) return answer_none();
    answer_each([this](StreamId id) { return delete_entry(id); });
  }

  // An entry that was pending counts as deleted even if it was gone before.
  void acknowledge_and_delete_all(std::string_view group) {
    if (!stream_.find_group(group) && !call_.is_void()) return answer_none();
    answer_each([&](StreamId id) {
      if (!stream_.erase_pending(group, id)) return kNotFound;
      return delete_entry(id) == kStillNeeded ? kStillNeeded : kDeleted;
    });
  }

 private:
  // These are the numbers in the reply.
  enum Answer : int8_t { kNotFound = -1, kDeleted = 1, kStillNeeded = 2 };

  void answer_none() {
    call_.reply.array(options_.ids.size());
    for (size_t i = 0; i < options_.ids.size(); ++i) call_.reply.integer(kNotFound);
  }

  template <typename Delete>
  void answer_each(const Delete& delete_one) {
    constexpr uint64_t kWorkPerGroup = 20;
    const uint64_t length_before = stream_.head.length;
    call_.reply.array(options_.ids.size());
    for (size_t i = options_.ids.begin; i < options_.ids.end; ++i) {
      const StreamId id = id_at(call_, i);
      if (!call_.spend(kWorkPerGroup * groups_.size())) return;
      call_.reply.integer(delete_one(id));
    }
    const bool has_deleted = stream_.head.length < length_before;
    stream_.store();
    if (has_deleted) call_.notify(1, "xdel");
  }

  Answer delete_entry(StreamId id) {
    if (options_.mode == DeletionOptions::Mode::kOnlyAcknowledged && is_needed(id))
      return kStillNeeded;
    if (options_.mode == DeletionOptions::Mode::kDeleteReferences) {
      for (const auto& [name, group] : groups_) stream_.erase_pending(name, id);
    }
    return stream_.erase_entry(id) ? kDeleted : kNotFound;
  }

  // Returns true if a group has the entry pending, or has yet to get it.
  bool is_needed(StreamId id) {
    const bool exists = stream_.find_entry(id).has_value();
    for (const auto& [name, group] : groups_) {
      if ((exists && id > group.last_id) || stream_.find_pending(name, id)) return true;
    }
    return false;
  }

  Call& call_;
  Stream stream_;
  const DeletionOptions options_;
  std::vector<std::pair<std::string_view, StreamGroup>> groups_;
};

}  // namespace

void xdelex(Call& call) {
  EntryDeleter(call, 2).delete_all();
}

void xackdel(Call& call) {
  EntryDeleter(call, 3).acknowledge_and_delete_all(call[2]);
}

}  // namespace torc::node::commands
