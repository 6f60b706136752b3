// Transaction: the key that a connection watches, and what it has queued since MULTI, as one atomic
// command on one key, and the answers of commands without a key. What does not fit into it becomes
// the reason for which EXEC refuses all of it. A plain value, owned by a Connection.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/request.h"
#include "daemon/resp/client_names.h"
#include "daemon/resp/rendering.h"

namespace torc::resp {

struct Transaction {
  static constexpr size_t kStepsMax = 1024;
  static constexpr size_t kQuestionsMax = 16;
  static constexpr size_t kBytesMax = node::kValueBytesMax;  // of all values together
  static constexpr const char* kUnreadWords = ": the key that it watches could not be read";
  static constexpr const char* kPreviousErrorsWords = " because of previous errors.";

  bool is_open = false;                    // between MULTI and EXEC
  std::optional<std::string> key{};        // of everything below
  pb::AtomicCommand command{};             // with the watched version, and the steps
  node::Level level{};                     // the highest of their writes
  std::vector<QueuedAnswer> answers{};     // one for each queued command
  std::vector<node::Request> questions{};  // of those that ask the Node, and have no key
  std::optional<ClientNames> names{};      // of the connection after EXEC, if they change
  size_t bytes = 0;                        // of the values in the steps, and of the texts
  std::string refusal{};  // if not empty: what EXEC says behind "Transaction discarded"

  // Memory, about.
  size_t held_bytes() const {
    return (key ? key->size() : 0) + answers.size() * node::AtomicRequest::kStepBytes + bytes;
  }
  // Whether this can be a key of the transaction. If not, EXEC will say why.
  bool takes_key(std::string_view name);
  // Adds a queued command. REQUIRES: `request` has one step.
  void add(node::AtomicRequest request, Rendering rendering, ByteRange range);
  // Adds a command whose answer is known already.
  void add_text(std::string text);
  void add_question(node::Request question, Rendering rendering);
  // EXEC will refuse everything. The first reason counts.
  void refuse(std::string reason);
  // WATCH has read its key.
  void on_watched(const node::Reply& reply);
  // A WATCH of so many keys was refused. EXEC will be, too: a pipeline has sent it already.
  void on_watch_refused(std::string_view first_key, size_t keys);

 private:
  // Counts one more command with so many bytes. False: EXEC will refuse everything.
  bool takes_command(size_t more_bytes);
};

}  // namespace torc::resp
