// Snapshot: a transaction that only reads, without locks. Its values are of one moment if each is
// steady (coordinator/groups.h), or has the version that the look before has found. Driven by its
// inner requests; it must live until it has called `on_end`.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "daemon/node/transactions/steps_run.h"
#include "daemon/node/transactions/window.h"

namespace torc::node {

class Snapshot {
 public:
  Snapshot(TransactionServices& services, RequestPointer request, Instant deadline)
      : services_(services), request_(std::move(request)), deadline_(deadline), bytes_(services) {}

  // Without a reply its keys have changed too often, and it has to take locks.
  void start(std::function<void(std::optional<Reply>)> on_end);

 private:
  void look();
  void read(size_t index, size_t bytes_max);
  void on_read(size_t index, Reply& reply);
  void on_looked();

  TransactionServices& services_;
  const RequestPointer request_;
  const Instant deadline_;
  std::function<void(std::optional<Reply>)> on_end_;
  std::vector<storage::Version> versions_;
  uint32_t looks_ = 0;

  // Of the look.
  std::shared_ptr<ReadGroup> group_;
  Window window_;
  std::vector<Key> keys_;
  ReadBytes bytes_;
  bool has_changed_ = false;
  bool lacks_room_ = false;
  std::optional<ErrorReply> error_;
};

}  // namespace torc::node
