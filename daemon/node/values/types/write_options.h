// Reads the words of SET, EXPIRE and related commands, for both their functions and their outlooks.
// Each reader fails the call if the words are invalid, and looks at no key. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "daemon/node/values/call.h"
#include "daemon/node/values/expiry.h"

namespace torc::node::commands {

struct SetOptions {
  enum class Condition : uint8_t { kAlways, kAbsent, kPresent, kEqual, kUnequal };

  std::string_view value{};
  Condition condition = Condition::kAlways;
  std::string_view expected{};  // kEqual and kUnequal compare with this value.
  bool answers_former = false;
  bool keeps_expiry = false;
  Expiry expiry{};
};

// A key that never expires counts as one that lives for ever.
struct ExpireOptions {
  Expiry expiry{};
  bool if_none = false;
  bool if_some = false;
  bool if_later = false;
  bool if_earlier = false;

  // Returns true if the conditions allow this change of the expiry. The times are as in KeyState.
  bool allows(uint64_t before, uint64_t after) const;
};

struct FieldOptions {
  SetOptions::Condition of_key = SetOptions::Condition::kAlways;
  SetOptions::Condition of_fields = SetOptions::Condition::kAlways;
  std::string_view unit{};  // This is EX, PX, EXAT, PXAT, KEEPTTL, PERSIST or empty.
  size_t number = 0;        // This word has the time, unless it is 0.

  Expiry expiry(Call& call) const;
};

// Returns the expiry in word `i`. `unit` is the option or command that tells how it counts, such as
// PXAT.
Expiry expiry_in_word(Call& call, size_t i, std::string_view unit, int64_t least);
// These two read the words before `end`.
ExpireOptions expire_conditions(Call& call, size_t end);  // It leaves the expiry unset.
FieldOptions field_options(Call& call, size_t end);       // HSETEX HGETEX

SetOptions set_options(Call& call);        // SET
SetOptions setex_options(Call& call);      // SETEX PSETEX
SetOptions msetex_options(Call& call);     // MSETEX (it leaves the value unset)
ExpireOptions expire_options(Call& call);  // EXPIRE PEXPIRE EXPIREAT PEXPIREAT
Expiry getex_expiry(Call& call);           // GETEX with options
int64_t increment_of(Call& call);          // INCR DECR INCRBY DECRBY
size_t setrange_offset(Call& call);        // SETRANGE

// Calls set_expiry() and notifies the event, for EXPIRE and related commands.
void change_expiry(Call& call, Key& key, const Expiry& expiry);

}  // namespace torc::node::commands
