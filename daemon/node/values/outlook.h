// Outlook: what the words of a command tell before it runs, beyond the flags of its row. A session
// uses it to choose the kind of request, and to check rights and limits. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/node/values/arguments.h"
#include "daemon/node/values/expiry.h"

namespace torc::node {

// Blocking tells how a command waits when it runs alone and finds nothing.
struct Blocking {
  int64_t timeout_ms = 0;  // 0 means that it waits for ever.
  size_t first_key = 0;    // This word is the first key that the command waits for.
  size_t keys = 0;
  std::string line{};  // This is as in BlockingRequest.
};

struct Outlook {
  std::string error{};        // If this is not empty, it is the answer whatever the keys contain.
  bool is_refused = false;    // `error` discards a transaction, as a wrong arity does.
  std::string_view value{};   // The command brings this string to be stored or compared.
  size_t compared_bytes = 0;  // The key must match a second string of this size.
  Expiry expiry{};            // A blind set stores its value with this expiry.
  bool only_reads = false;    // The command only reads, although its row says that it writes.
  bool reveals = false;       // The command is refused without the right to read.
  bool has_large_reply = false;  // The command writes, and its reply can be as large as a value.
  bool replaces = false;      // The command replaces all its keys, and needs none of their values.
  bool is_blind_set = false;  // The command stores `value` with `expiry`, and answers OK.
  std::optional<Blocking> blocking{};
};

// These functions are the last column of command_table.cc. REQUIRES: the command takes so many
// words.
namespace outlooks {

Outlook bitfield(const Arguments& arguments);
Outlook blocking_pop(const Arguments& arguments);
Outlook brings_value(const Arguments& arguments);  // The value is the command's third word.
Outlook del(const Arguments& arguments);
Outlook delex(const Arguments& arguments);
Outlook exchange(const Arguments& arguments);
Outlook expire(const Arguments& arguments);
Outlook georadius(const Arguments& arguments);
Outlook getex(const Arguments& arguments);
Outlook incr(const Arguments& arguments);
Outlook incrbyfloat(const Arguments& arguments);
Outlook mset(const Arguments& arguments);
Outlook msetex(const Arguments& arguments);
Outlook per_field(const Arguments& arguments);  // The reply has a small number for each field.
Outlook set(const Arguments& arguments);
Outlook setex(const Arguments& arguments);
Outlook setrange(const Arguments& arguments);
Outlook subcommand(const Arguments& arguments);
Outlook takes_elements(const Arguments& arguments);
Outlook xread(const Arguments& arguments);

}  // namespace outlooks
}  // namespace torc::node
