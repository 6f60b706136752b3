// Writes values in the plainest encodings that Redis has, without compression. Redis 6 reads all
// but streams, whose counts need Redis 7; Valkey reads all. A hash with lifetimes gets Valkey's
// version, so that other servers refuse it. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/rdb/format.h"
#include "daemon/rdb/packed_list.h"
#include "storage/types/stream.h"

namespace torc::rdb {

constexpr std::string_view kFileHead = "REDIS0010";
constexpr std::string_view kValkeyFileHead = "VALKEY080";
constexpr uint16_t kPlainVersion = 9;
constexpr uint16_t kStreamVersion = 10;

void append_length(std::string& out, uint64_t length);
void append_string(std::string& out, std::string_view text);

// A value is this byte, the number of its elements unless it is a string, and these.
char code_of(ValueType type);
void append_element(std::string& out, ValueType type, const Element& element);
// Follows each field of a Code::kValkeyHashWithLifetimes.
void append_field_expiry(std::string& out, uint64_t expiry_ms);
// Of functions, in a file or in what FUNCTION DUMP answers.
void append_library(std::string& out, std::string_view code);
// Makes a value what DUMP answers.
void seal_payload(std::string& value, uint16_t version = kPlainVersion);

// Takes the parts of a stream in any order, but its entries by rising ids. It counts them itself.
class StreamWriter final : public storage::StreamVisitor {
 public:
  void on_group(std::string_view name, const storage::StreamGroup& group) override;
  void on_consumer(std::string_view group, std::string_view name, uint64_t seen_ms) override;
  void on_pending(std::string_view group, storage::StreamId id,
                  const storage::PendingEntry& pending) override;
  void on_entry(storage::StreamId id, const std::vector<std::string_view>& fields) override;
  void on_head(const storage::StreamHead& head) override { head_ = head; }
  Status end_batch() override { return {}; }

  // Appends what follows the code. The writer takes no more parts after that.
  void append_to(std::string& out);
  // See ListpackWriter::has_padding(). REQUIRES: append_to() was called.
  bool has_padding() const { return has_padding_; }

 private:
  struct Consumer {
    uint64_t seen_ms = 0;
    std::string ids{};
  };
  struct Delivery {
    uint64_t at_ms = 0;
    uint64_t count = 0;
    Consumer* consumer = nullptr;
  };
  struct Group {
    storage::StreamGroup position;
    std::map<std::string, Consumer> consumers;
    std::map<storage::StreamId, Delivery> pending;
  };
  struct Node {
    storage::StreamId base;
    std::vector<std::string> usual_fields;
    ListpackWriter entries;
    uint64_t length = 0;
  };

  void end_node();

  storage::StreamHead head_;
  storage::StreamId first_id_;
  uint64_t length_ = 0;
  Node node_;
  std::string ended_nodes_;
  uint64_t ended_count_ = 0;
  bool has_padding_ = false;
  std::map<std::string, Group> groups_;
};

}  // namespace torc::rdb
