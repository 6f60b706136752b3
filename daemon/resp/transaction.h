// Transaction: the keys that a connection watches, and what it has queued since MULTI, as one
// list of steps, and the answers of commands without a step. What does not fit into it becomes the
// reason for which EXEC refuses all of it. A plain value, owned by a Connection.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/node/base/interface/request.h"
#include "daemon/resp/client_names.h"
#include "daemon/resp/rendering.h"
#include "daemon/resp/tracking.h"

namespace torc::resp {

// What the request of a command on values does not tell; as in node::Outlook.
struct StepFacts {
  size_t value_bytes = 0;  // of the strings that it brings
  bool replaces = false;
  bool reveals = false;
};

struct Transaction {
  static constexpr size_t kStepsMax = 100'000;
  static constexpr size_t kQuestionsMax = 16;
  static constexpr size_t kBytesMax =
      node::TransactionRequest::kBytesMax;  // of all values together
  static constexpr size_t kKeyBytesMax = node::TransactionRequest::kKeyBytesMax;
  static constexpr const char* kUnreadWords = ": the key that it watches could not be read";
  static constexpr const char* kPreviousErrorsWords = " because of previous errors.";

  struct Key {
    pb::StepList watch{};               // the version that WATCH has found
    std::optional<bool> needs_value{};  // as the first step on it has; none: it is only watched
  };

  bool is_open = false;  // between MULTI and EXEC
  std::map<std::string, Key, std::less<>> keys{};
  pb::StepList command{};                    // the steps
  node::Level level{};                       // the highest of their writes
  std::vector<QueuedAnswer> answers{};       // one for each queued command
  std::vector<node::Request> questions{};    // of those that ask the Node, and have no key
  std::optional<ClientNames> names{};        // of the connection after EXEC, if they change
  std::optional<node::Database> database{};  // likewise
  std::optional<Tracking> tracking{};        // likewise
  std::optional<uint16_t> slot{};            // of its first key, at the cluster port
  size_t bytes = 0;                          // of the values in the steps, and of the texts
  size_t key_bytes = 0;
  std::string refusal{};  // if not empty: what EXEC says behind "Transaction discarded"
  std::string unread{};   // the key whose WATCH has failed, if that is the refusal

  // Memory, about.
  size_t held_bytes() const {
    return key_bytes + (answers.size() + keys.size() / 2) * node::StepsRequest::kStepBytes + bytes;
  }
  bool watches(std::string_view key) const;
  bool watches_any() const;
  // Null if there are too many; then EXEC will say so.
  Key* add_key(std::string_view name);
  // Adds a queued command. REQUIRES: `request` has the steps that `rendering` takes.
  void add(node::Request request, Rendering rendering, const StepFacts& facts);
  // Adds a command whose answer is known already.
  void add_text(std::string text);
  void add_question(node::Request question, Rendering rendering);
  // EXEC will refuse everything. The first reason counts.
  void refuse(std::string reason);
  // WATCH has read this key.
  void on_watched(std::string_view key, const node::RecordReply& read);
  // A WATCH of so many keys was refused. EXEC will be, too: a pipeline has sent it already.
  void on_watch_refused(std::string_view first_key, size_t count);
  // What EXEC asks the Node for: on one key a StepsRequest. None: it has no step and no key.
  std::optional<node::Request> take_request();

 private:
  // Counts one more command with so many bytes. False: EXEC will refuse everything.
  bool takes_command(size_t more_bytes);
  void use_key(std::string_view name, bool needs_value);
};

}  // namespace torc::resp
