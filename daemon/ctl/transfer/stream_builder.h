// StreamBuilder: the standard commands that make a stream anew, for all readers of streams. XCLAIM
// makes no pending entry without its message, which may be deleted. So the pending entries are
// made first, each on a placeholder that the next one trims away, and then the messages. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/ctl/transfer/key_piece.h"
#include "storage/types/stream.h"

namespace torc::ctl {

// The id that no entry has.
constexpr const char* kNoStreamId = "0-0";
storage::StreamId stream_id_in(std::string_view text);

struct StreamMarks {
  std::string last_id = kNoStreamId;
  uint64_t entries_added = 0;
  std::string max_deleted_id = kNoStreamId;

  bool operator==(const StreamMarks&) const = default;
};

struct GroupPosition {
  std::string last_id = kNoStreamId;
  int64_t entries_read = -1;  // negative: unknown

  bool operator==(const GroupPosition&) const = default;
};

// Times are in ms since the Unix epoch.
struct Delivery {
  std::string id;
  std::string consumer;
  uint64_t at_ms = 0;
  uint64_t count = 0;
};

// The commands that set each of these in a stream that exists.
std::vector<Words> commands_to_mark(const std::string& key, const StreamMarks& marks);
Words command_to_position(const std::string& key, const std::string& group,
                          const GroupPosition& position);
Words command_to_deliver(const std::string& key, const std::string& group,
                         const Delivery& delivery);
// A Redis ignores it.
Words command_to_see(const std::string& key, const std::string& group, const std::string& consumer,
                     uint64_t seen_ms);
// Where the last two have their time.
constexpr size_t kClaimTimePosition = 7;

// The calls come in the order of the methods, but those of one group may follow each other.
// Deliveries and entries come by rising ids. Groups and consumers are in memory together.
class StreamBuilder {
 public:
  // It does not end the cutter, which must outlive it.
  StreamBuilder(std::string key, PieceCutter& cutter) : key_(std::move(key)), cutter_(cutter) {}

  void add_group(const std::string& name, GroupPosition position);
  void add_consumer(const std::string& group, const std::string& name, uint64_t seen_ms);
  void add_delivery(const std::string& group, const Delivery& delivery);
  void add_entry(const std::string& id, Words fields);
  void finish(const StreamMarks& marks);

  // The first failure of the cutter, after which nothing is added.
  const Outcome& outcome() const { return outcome_; }

 private:
  struct Group {
    GroupPosition position;
    std::map<std::string, uint64_t> seen_ms{};  // by consumer
  };

  void remove_placeholder();
  void add(Words command);

  const std::string key_;
  PieceCutter& cutter_;
  std::map<std::string, Group> groups_;
  std::optional<std::string> placeholder_of_;  // a group
  bool exists_ = false;
  Outcome outcome_;
};

// Builds the stream that it visits.
class VisitedStream : public storage::StreamVisitor {
 public:
  VisitedStream(std::string_view key, PieceCutter& cutter) : builder_(std::string(key), cutter) {}

  void on_group(std::string_view name, const storage::StreamGroup& group) override {
    builder_.add_group(std::string(name), {group.last_id.text(), group.entries_read});
  }
  void on_consumer(std::string_view group, std::string_view name, uint64_t seen_ms) override {
    builder_.add_consumer(std::string(group), std::string(name), seen_ms);
  }
  void on_pending(std::string_view group, storage::StreamId id,
                  const storage::PendingEntry& pending) override {
    builder_.add_delivery(std::string(group), {id.text(), std::string(pending.consumer),
                                               pending.delivered_ms, pending.deliveries});
  }
  void on_entry(storage::StreamId id, const WordViews& fields) override {
    builder_.add_entry(id.text(), Words(fields.begin(), fields.end()));
  }
  void on_head(const storage::StreamHead& head) override {
    builder_.finish({head.last_id.text(), head.entries_added, head.max_deleted_id.text()});
  }
  Status end_batch() override { return {}; }

  const Outcome& outcome() const { return builder_.outcome(); }

 private:
  StreamBuilder builder_;
};

}  // namespace torc::ctl
