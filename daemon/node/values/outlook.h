// Outlook: what the words of a command tell before it runs, beyond the flags of its row. A session
// chooses the request by it, and checks rights and limits. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/node/values/arguments.h"
#include "daemon/node/values/expiry.h"

namespace torc::node {

// How a command waits when it is alone and finds nothing.
struct Blocking {
  int64_t timeout_ms = 0;  // 0: never
  size_t first_key = 0;    // the word of the first key that it waits for
  size_t keys = 0;
  std::string line{};  // as in BlockingRequest
};

struct Outlook {
  std::string error{};           // its answer whatever the keys hold; empty: it has to run
  bool is_refused = false;       // that error discards a transaction, as a wrong arity does
  std::string_view value{};      // the string that it brings
  size_t compared_bytes = 0;     // of a second one, that the key must have
  Expiry expiry{};               // of a blind set
  bool only_reads = false;       // though its row says that it writes
  bool reveals = false;          // it is refused without the right to read
  bool has_large_reply = false;  // it writes, and its reply can be as large as a value
  bool replaces = false;         // all its keys, and needs none of their values
  bool is_blind_set = false;     // it stores `value` with `expiry`, and answers OK
  std::optional<Blocking> blocking{};
};

// The last column of command_table.cc. REQUIRES: the command takes so many words.
namespace outlooks {

Outlook bitfield(const Arguments& arguments);
Outlook blocking_pop(const Arguments& arguments);
Outlook brings_value(const Arguments& arguments);  // as its third word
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
Outlook per_field(const Arguments& arguments);  // it answers with a small number for each
Outlook set(const Arguments& arguments);
Outlook setex(const Arguments& arguments);
Outlook setrange(const Arguments& arguments);
Outlook subcommand(const Arguments& arguments);
Outlook takes_elements(const Arguments& arguments);
Outlook xread(const Arguments& arguments);

}  // namespace outlooks
}  // namespace torc::node
