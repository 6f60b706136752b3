#include "daemon/node/values/outlook.h"

#include "daemon/node/values/step_options.h"
#include "daemon/node/values/types/blocking_pops.h"
#include "daemon/node/values/types/stream_words.h"
#include "daemon/node/values/words.h"

namespace torc::node::outlooks {
namespace {

Outlook of_options(const ParsedStep& step, std::string_view value = {}) {
  if (!step) return {.error = step.error(), .value = value};
  Outlook outlook{.value = value, .compared_bytes = step->expected().size()};
  if (step->has_expires_in_ms()) outlook.expires_in_ms = step->expires_in_ms();
  if (step->has_expires_at_ms()) outlook.expires_at_ms = step->expires_at_ms();
  outlook.reveals = outlook.has_large_reply = step->wants_value();
  outlook.replaces = step->kind() == pb::AtomicStep::SET && !step->wants_value() &&
                     step->condition() == pb::AtomicStep::ALWAYS;
  outlook.is_blind_set = outlook.replaces && !step->keeps_expiry();
  return outlook;
}

// Nullopt if the words are wrong: then it runs at once, and says why.
template <typename Parse>
std::optional<Blocking> blocking_in(const Arguments& arguments, Parse parse) {
  Caller caller;
  Keyspace no_keys;
  std::string unused;
  Call call(arguments, caller, no_keys, unused);
  std::optional<Blocking> blocking = parse(call);
  if (call.failed()) blocking.reset();
  return blocking;
}

}  // namespace

Outlook add(const Arguments& arguments) {
  Outlook outlook = arguments.size() > 2 ? of_options(parse_add(arguments)) : Outlook();
  outlook.reveals = true;
  return outlook;
}

Outlook bitfield(const Arguments& arguments) {
  constexpr size_t kFewWordsMax = 1024;  // their answers have less than 8 KiB
  bool writes = false;
  for (size_t i = 2; i < arguments.size(); ++i)
    writes |= equals_word(arguments[i], "SET") || equals_word(arguments[i], "INCRBY");
  return {
      .only_reads = !writes, .reveals = true, .has_large_reply = arguments.size() > kFewWordsMax};
}

Outlook blocking_pop(const Arguments& arguments) {
  return {.has_large_reply = true, .blocking = blocking_in(arguments, commands::blocking_of_pop)};
}

Outlook brings_value(const Arguments& arguments) {
  return {.value = arguments[2]};
}

Outlook del(const Arguments& /*arguments*/) {
  return {.replaces = true};
}

Outlook exchange(const Arguments& arguments) {
  return {.value = arguments.size() > 2 ? arguments[2] : std::string_view(),
          .reveals = true,
          .has_large_reply = true};
}

Outlook expire(const Arguments& arguments) {
  return of_options(parse_expire(arguments));
}

Outlook getex(const Arguments& arguments) {
  if (arguments.size() == 2) return {.only_reads = true, .reveals = true};
  return of_options(parse_getex(arguments));
}

Outlook incrbyfloat(const Arguments& arguments) {
  return {.value = arguments[2], .reveals = true};
}

Outlook mset(const Arguments& arguments) {
  return {.value = arguments.size() == 3 ? arguments[2] : std::string_view(), .replaces = true};
}

Outlook set(const Arguments& arguments) {
  if (arguments.size() == 3) return {.value = arguments[2], .replaces = true, .is_blind_set = true};
  return of_options(parse_set(arguments), arguments[2]);
}

Outlook setex(const Arguments& arguments) {
  return of_options(parse_setex(arguments), arguments[3]);
}

Outlook setrange(const Arguments& arguments) {
  return of_options(parse_setrange(arguments), arguments[3]);
}

Outlook stream_subcommand(const Arguments& arguments) {
  return {.error = commands::flaw_of_subcommand(arguments), .is_refused = true};
}

Outlook takes_elements(const Arguments& /*arguments*/) {
  return {.has_large_reply = true};
}

Outlook xread(const Arguments& arguments) {
  return {.has_large_reply = true, .blocking = blocking_in(arguments, commands::blocking_of_read)};
}

}  // namespace torc::node::outlooks
