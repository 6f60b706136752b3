// The words of SET, EXPIRE and their kin, which both their functions and their outlooks read. Each
// reader fails the call if the words are wrong, and looks at no key. Pure.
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
  std::string_view expected{};  // of kEqual and kUnequal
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

  // The times are those of KeyState.
  bool allows(uint64_t before, uint64_t after) const;
};

struct FieldOptions {
  SetOptions::Condition of_key = SetOptions::Condition::kAlways;
  SetOptions::Condition of_fields = SetOptions::Condition::kAlways;
  std::string_view unit{};  // EX, PX, EXAT, PXAT, KEEPTTL, PERSIST or nothing
  size_t number = 0;        // its word; 0: it has none

  Expiry expiry(Call& call) const;
};

// The time in word `i`. `unit` is the option or command that says how it counts, such as PXAT.
Expiry expiry_in_word(Call& call, size_t i, std::string_view unit, int64_t least);
// These two read the words before `end`.
ExpireOptions expire_conditions(Call& call, size_t end);  // without the expiry
FieldOptions field_options(Call& call, size_t end);       // HSETEX HGETEX

SetOptions set_options(Call& call);        // SET
SetOptions setex_options(Call& call);      // SETEX PSETEX
SetOptions msetex_options(Call& call);     // MSETEX; without a value
ExpireOptions expire_options(Call& call);  // EXPIRE PEXPIRE EXPIREAT PEXPIREAT
Expiry getex_expiry(Call& call);           // GETEX with options
int64_t increment_of(Call& call);          // INCR DECR INCRBY DECRBY
size_t setrange_offset(Call& call);        // SETRANGE

// Of EXPIRE and its kin: set_expiry(), with its event.
void change_expiry(Call& call, Key& key, const Expiry& expiry);

}  // namespace torc::node::commands
