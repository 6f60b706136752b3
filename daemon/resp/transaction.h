// Transaction: the key that a connection watches, and what it has queued since MULTI, as one atomic
// command on one key. What does not fit into it becomes the reason for which EXEC refuses all of
// it. A plain value, owned by a Connection.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/request.h"
#include "daemon/resp/rendering.h"

namespace torc::resp {

struct Transaction {
  static constexpr size_t kStepsMax = 1024;
  static constexpr size_t kBytesMax = node::kValueBytesMax;  // of all values together
  static constexpr const char* kUnreadWords = ": the key that it watches could not be read";
  static constexpr const char* kPreviousErrorsWords = " because of previous errors.";

  bool is_open = false;              // between MULTI and EXEC
  std::optional<std::string> key{};  // of everything below
  pb::AtomicCommand command{};       // with the watched version, and a step for each queued command
  node::Level level{};               // the highest of their writes
  std::vector<Rendering> renderings{};  // of the steps
  size_t bytes = 0;                     // of the values in the steps
  std::string refusal{};  // if not empty: what EXEC says behind "Transaction discarded"

  // Memory, about.
  size_t held_bytes() const {
    return (key ? key->size() : 0) + renderings.size() * node::AtomicRequest::kStepBytes + bytes;
  }
  // Whether this can be a key of the transaction. If not, EXEC will say why.
  bool takes_key(std::string_view name);
  // Adds a queued command. REQUIRES: `request` has one step.
  void add(node::AtomicRequest request, Rendering rendering);
  // Adds UNWATCH, which has no effect here: EXEC looks at the watched key before it runs anything.
  void add_unwatch();
  // EXEC will refuse everything. The first reason counts.
  void refuse(std::string reason);
  // WATCH has read its key.
  void on_watched(const node::Reply& reply);
  // A WATCH of so many keys was refused. EXEC will be, too: a pipeline has sent it already.
  void on_watch_refused(std::string_view first_key, size_t keys);

 private:
  void add_step(pb::AtomicStep step, Rendering rendering);
};

}  // namespace torc::resp
